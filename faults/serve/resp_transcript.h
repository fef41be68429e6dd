#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "api/protocol/resp/resp_reader.h"
#include "server/redis/commands/command_table.h"

namespace orrery::faults {

/// Turns the bytes of one Redis connection into short lines of printable ASCII, without passwords. Bytes may arrive in
/// any pieces. Pure.
class RespTranscript {
 public:
  /// `commands` says which arguments are keys, and outlives the transcript.
  explicit RespTranscript(const RedisCommandTable& commands) : commands_(commands), requests_(RespLimits()) {}

  /// A line for each command that these bytes complete: SET key "a" "1".
  std::vector<std::string> OnRequestBytes(ByteView bytes);
  /// A line for each reply that these bytes complete, with its command where that is known: INCR key "a" -> 5.
  /// Requires: the bytes are a store's, in RESP2 or RESP3.
  std::vector<std::string> OnReplyBytes(ByteView bytes);
  /// The commands without a reply, oldest first, with their keys only.
  const std::deque<std::string>& unanswered() const { return unanswered_; }

 private:
  std::string Describe(const RespCommand& words);
  /// Takes one scalar or the head of one aggregate from the start of `bytes`, if it is all there.
  bool TakeElement(ByteView& bytes);
  void AppendToReply(const std::string& text);
  std::string FinishReply();

  const RedisCommandTable& commands_;
  RespReader requests_;
  bool requests_malformed_ = false;
  /// False once the client has subscribed or turned replies off: replies no longer match commands one to one.
  bool pairs_replies_ = true;
  std::deque<std::string> unanswered_;
  Bytes reply_bytes_;
  std::string reply_;
  std::vector<uint64_t> elements_left_;  ///< Of each open aggregate.
};

}  // namespace orrery::faults
