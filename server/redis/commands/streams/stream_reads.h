#pragma once

#include <optional>
#include <vector>

#include "server/redis/commands/streams/stream.h"

/// What the commands that read streams share: the options of XREAD and XREADGROUP, and the form of replies. Functions
/// may yield.
namespace orrery {

/// The parsed options of XREAD or XREADGROUP.
struct RedisStreamRead {
  uint32_t count = UINT32_MAX;            ///< Of entries from each stream.
  std::optional<Duration> block_timeout;  ///< nullopt: does not block.
  size_t keys = 0;                        ///< The word that is the first key.
  size_t key_count = 0;                   ///< As many IDs follow the keys.
  size_t group = 0;                       ///< Of XREADGROUP: the word that names the group. The consumer follows it.
  bool no_ack = false;
};
/// kInvalidArgument with Redis' error text.
Result<RedisStreamRead> ParseStreamRead(const RedisCall& call);

/// Buffers the items of a reply whose count must be sent first but is known only at the end.
class RedisReplyItems {
 public:
  /// They are written in the protocol of `reply`.
  explicit RedisReplyItems(const RespWriter& reply) {
    items_.set_protocol(reply.protocol());
    items_.Watch(reply.memory());
  }

  /// Where to write one more item.
  RespWriter& Add();
  /// The same for the entries of the stream `key`, in the reply of XREAD or XREADGROUP.
  RespWriter& AddStream(ByteView key);
  size_t count() const { return count_; }
  bool full() const { return items_.full(); }
  /// Appends them as an array, or as a map. An error if they are too large.
  Status MoveTo(RespWriter& reply, bool as_map = false);

 private:
  RespWriter items_;
  size_t count_ = 0;
};

/// Replies with `streams`. If there is none, the command blocks if it may.
Status FinishStreamRead(RedisCall& call, const RedisStreamRead& read, RedisReplyItems& streams);

void ReplyStreamEntry(RespWriter& reply, const RedisStream::Entry& entry);
void ReplyStreamEntries(RespWriter& reply, const std::vector<RedisStream::Entry>& entries);

}  // namespace orrery
