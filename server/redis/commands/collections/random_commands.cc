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

Result<Wish> ParseWish(const RedisCall& call, std::string_view values) {
  Wish wish;
  if (call.size() == 2) return wish;
  wish.count = ParseInteger(call[2]);
  if (!wish.count) return RedisNotAnInteger();
  if (call.size() > 3) {
    if (values.empty() || call.size() > 4 || !IsWord(call[3], values)) return RedisSyntaxError();
    wish.values = true;
  }
  if (*wish.count < -kRepeatedMax || (wish.values && *wish.count > INT64_MAX / 2))
    return RedisError("ERR value is out of range");
  return wish;
}

void TellOne(RedisCall& call, const RedisCollection& collection, const Wish& wish, const KeyValue& row, bool scores) {
  const bool pairs = wish.values && call.reply.protocol() == 3;
  if (pairs) call.reply.Array(2);
  call.reply.Bulk(collection.MemberOf(row.key));
  if (!wish.values) return;
  scores ? call.reply.Double(ScoreOf(row.value)) : call.reply.Bulk(row.value);
}

/// `values`: the word that asks for more than members; empty: there is none.
Status Choose(RedisCall& call, RedisType type, std::string_view values) {
  ORRERY_ASSIGN_OR_RETURN(const Wish wish, ParseWish(call, values));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  const int64_t count = wish.count.value_or(1);
  RedisDrawnRows drawn;
  const TrashOnExit free_rows(call.trash(), drawn.rows);
  if (found) {
    ORRERY_ASSIGN_OR_RETURN(drawn, DrawRows(call, *found, static_cast<uint64_t>(std::abs(count)), count < 0));
  }
  if (wish.count) {
    const bool flat = wish.values && call.reply.protocol() != 3;
    call.reply.Array(drawn.order.size() * (flat ? 2 : 1));
  } else if (drawn.order.empty()) {
    call.reply.Null();
  }
  for (const size_t index : drawn.order) {
    if (call.reply.full()) return RedisReplyTooLarge(call.reply);
    TellOne(call, *found, wish, drawn.rows[index], type == RedisType::kSortedSet);
  }
  return Status::Ok();
}

Status ChooseMember(RedisCall& call) {
  return Choose(call, RedisType::kSet, "");
}
Status ChooseField(RedisCall& call) {
  return Choose(call, RedisType::kHash, "WITHVALUES");
}
Status ChooseScored(RedisCall& call) {
  return Choose(call, RedisType::kSortedSet, "WITHSCORES");
}

constexpr RedisCommand kCommands[] = {
    {"hrandfield", -2, kRedisReads, ChooseField, 1, 1, 1},
    {"srandmember", -2, kRedisReads, ChooseMember, 1, 1, 1},
    {"zrandmember", -2, kRedisReads, ChooseScored, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisRandomCommands() {
  return kCommands;
}

}  // namespace orrery
