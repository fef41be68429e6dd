#include <cstdlib>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/collection.h"
#include "server/redis/commands/collections/random_members.h"

// Members that chance chooses: SRANDMEMBER, HRANDFIELD and ZRANDMEMBER.

namespace orrery {
namespace {

/// A negative count asks for so many, be they the same.
constexpr int64_t kRepeatedMax = 10'000;

struct Wish {
  std::optional<int64_t> count;  ///< nullopt: one, and not in an array.
  bool values = false;           ///< With what is stored with them, or their scores.
};

Result<Wish> ParseWish(const RedisCall& call, RedisType type) {
  Wish wish;
  if (call.size() == 2) return wish;
  ORRERY_ASSIGN_OR_RETURN(wish.count, RequireInteger(call[2]));
  if (call.size() > 3) {
    const bool is_known = IsWord(call[3], type == RedisType::kHash ? "WITHVALUES" : "WITHSCORES");
    if (type == RedisType::kSet || call.size() > 4 || !is_known) return RedisSyntaxError();
    wish.values = true;
  }
  if (*wish.count < -kRepeatedMax || (wish.values && *wish.count > INT64_MAX / 2))
    return RedisError("ERR value is out of range");
  return wish;
}

Status Choose(RedisCall& call) {
  const RedisType type = CollectionTypeOf(call.command);
  ORRERY_ASSIGN_OR_RETURN(const Wish wish, ParseWish(call, type));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  const int64_t count = wish.count.value_or(1);
  RedisDrawnRows drawn;
  const TrashOnExit free_rows(call.trash(), drawn.rows);
  if (found) {
    ORRERY_ASSIGN_OR_RETURN(drawn, DrawRows(call, *found, static_cast<uint64_t>(std::abs(count)), count < 0));
  }
  if (!wish.count && drawn.order.empty()) return call.ReplyNull();
  const bool in_pairs = wish.values && call.reply.protocol() == 3;
  if (wish.count) call.reply.Array(drawn.order.size() * (wish.values && !in_pairs ? 2 : 1));
  for (const size_t index : drawn.order) {
    if (call.reply.full()) return RedisReplyTooLarge(call.reply);
    const KeyValue& row = drawn.rows[index];
    if (in_pairs) call.reply.Array(2);
    call.reply.Bulk(found->MemberOf(row.key));
    if (wish.values) type == RedisType::kHash ? call.reply.Bulk(row.value) : call.reply.Double(ScoreOf(row.value));
  }
  return Status::Ok();
}

constexpr RedisCommand kRandomField[] = {{"hrandfield", -2, kRedisReads, Choose, 1, 1, 1}};
constexpr RedisCommand kRandomMember[] = {{"srandmember", -2, kRedisReads, Choose, 1, 1, 1}};
constexpr RedisCommand kRandomScoredMember[] = {{"zrandmember", -2, kRedisReads, Choose, 1, 1, 1}};

}  // namespace

std::span<const RedisCommand> RedisRandomHashCommands() {
  return kRandomField;
}

std::span<const RedisCommand> RedisRandomSetCommands() {
  return kRandomMember;
}

std::span<const RedisCommand> RedisRandomSortedSetCommands() {
  return kRandomScoredMember;
}

}  // namespace orrery
