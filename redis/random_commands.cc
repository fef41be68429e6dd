#include <algorithm>

#include "redis/arguments.h"
#include "redis/collection.h"
#include "redis/shared.h"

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
  if (*wish.count < -kRepeatedMax) return RedisError("ERR value is out of range");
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
  std::vector<KeyValue> rows;
  const TrashOnExit free_rows(call.trash(), rows);
  if (found && count != 0) {
    const uint64_t drawn = count < 0 ? found->size() : static_cast<uint64_t>(count);
    ORRERY_ASSIGN_OR_RETURN(rows, DrawRows(call, *found, count < 0 ? std::min(drawn, kRedisDrawnFrom) : drawn));
  }
  const bool scores = type == RedisType::kSortedSet;
  if (!wish.count) {
    rows.empty() ? call.reply.Null() : TellOne(call, *found, wish, rows.front(), scores);
    return Status::Ok();
  }
  const bool repeats = count < 0 && !rows.empty();
  const size_t told = repeats ? static_cast<size_t>(-count) : rows.size();
  const bool flat = wish.values && call.reply.protocol() != 3;
  call.reply.Array(flat ? told * 2 : told);
  for (size_t i = 0; i < told; ++i) {
    TellOne(call, *found, wish, rows[repeats ? call.shared.draws.Below(rows.size()) : i], scores);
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
