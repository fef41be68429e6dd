#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/function_ref.h"
#include "server/redis/commands/command.h"

/// Replies that are as long as a collection: read page by page, and sent while they are read.
namespace orrery {

class RedisClient;
struct Runtime;

/// Sends the beginning of one command's reply before its end is known. What has gone cannot be taken back, so only a
/// command that writes nothing and has a transaction of its own is given one.
class RedisOutlet {
 public:
  /// Both outlive it. A null `client` is one of another store, which counts as gone.
  RedisOutlet(Runtime& runtime, RedisClient* client) : runtime_(runtime), client_(client) {}

  /// How many rows to read next, where `usual` would do.
  uint32_t PageRows(uint32_t usual);
  /// Between two pages: sends the reply so far if it is large, and gives the transaction time for another page.
  /// Suspends while the client takes it in. kClosed: the client has gone. kConflict: as ConfirmRedisRights.
  Status PassOn(RedisCall& call);
  /// A part has gone: the command can neither be repeated nor end with an error.
  bool begun() const { return begun_; }

 private:
  Runtime& runtime_;
  RedisClient* client_;
  bool begun_ = false;
};

/// Some full rows of a collection (members/member_rows.h).
struct RedisSelection {
  std::vector<RedisRange> parts;  ///< In the order of the reply. Their own limits do not count.
  uint64_t skip = 0;
  uint64_t limit = UINT64_MAX;  ///< Of those that are not skipped.
  bool exact = false;           ///< The collection's record says that there are `limit` of them.
  bool sorted = false;          ///< By full key; else long members with the same stem come in any order.
  bool may_end_early = false;   ///< Its reader may need only the first few.
};

/// Shows `visit` the rows one by one, for as long as it returns true. Holds one page at a time. Suspends. Errors as of
/// the transaction and of `visit`.
Status WalkRows(RedisCall& call, const RedisSelection& selection, FunctionRef<Result<bool>(KeyValue& row)> visit);

/// All of them. Suspends. Errors as of the transaction; kInvalidArgument also beyond kRedisMemoryBytesMax.
Result<std::vector<KeyValue>> CollectRows(RedisCall& call, const RedisSelection& selection);

/// How many there are. Holds one page at a time. Suspends. Errors as of the transaction.
Result<uint64_t> CountRows(RedisCall& call, RedisSelection selection);

/// Answers with rows: `begin` writes how many there are, `tell` one of them. RESP wants the number first, so a long
/// selection that is not exact is read twice. Suspends. Errors as of the transaction and the outlet; kCorruption: rows
/// are missing.
Status TellRows(RedisCall& call, RedisSelection selection, FunctionRef<void(uint64_t count)> begin,
                FunctionRef<void(const KeyValue& row)> tell);

}  // namespace orrery
