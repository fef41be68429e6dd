#include "workloads/redis/operations/large_value_draws.h"

#include <fmt/core.h>

#include <cmath>

#include "api/limits.h"
#include "server/redis/data/member_rows.h"
#include "workloads/boundaries.h"

namespace orrery {
namespace {

/// Boundary values are rarer here than elsewhere, because an extreme range empties a value that should stay large.
constexpr double kLargeValueBoundaryShare = 0.05;

}  // namespace

RespCommand LargeValueDraws::Draw(RedisType type) {
  if (random_.Chance(0.03)) return OfKey();
  return type == RedisType::kString ? OfString() : type == RedisType::kList ? OfList() : OfSortedSet();
}

RespCommand LargeValueDraws::Fill(RedisType type) {
  if (type == RedisType::kString) return {"setrange", key_, std::to_string(scale_ * 40), "x"};
  RespCommand words = {type == RedisType::kList ? "rpush" : "zadd", key_};
  for (int64_t i = 0; i < scale_; ++i) {
    if (type != RedisType::kList) words.push_back(Score());
    words.push_back("m" + std::to_string(i));
  }
  return words;
}

Bytes LargeValueDraws::LongKey() const {
  return key_ + Bytes(kRedisStemBytes - 40 - key_.size(), 'k');
}

Bytes LargeValueDraws::Key() {
  return random_.Chance(0.9) ? key_ : LongKey();
}

Bytes LargeValueDraws::Index(int64_t factor) {
  if (random_.Chance(kLargeValueBoundaryShare)) return std::to_string(Boundaries(random_).Number<int64_t>());
  return Number(-scale_ * factor, scale_ * factor);
}

/// It is always a number, because one invalid score would void a command with many members.
Bytes LargeValueDraws::Score() {
  if (is_lexical_) return "0";
  if (!random_.Chance(kLargeValueBoundaryShare)) return Number(0, scale_ / 4);
  const double score = Boundaries(random_).Real(false);
  return std::isnan(score) ? Score() : fmt::format("{}", score);
}

Bytes LargeValueDraws::Text(int64_t bytes_max) {
  const char filler = OneOf({Bytes(1, '\0'), "\xff", "x"}).front();
  Bytes text(static_cast<size_t>(random_.Between(0, bytes_max)), filler);
  const auto other = static_cast<char>(random_.Below(256));
  if (!text.empty() && random_.Chance(0.7)) text[random_.Below(text.size())] = other;
  return text;
}

// The operands of + are evaluated in no fixed order, so these two draw in separate statements.
Bytes LargeValueDraws::Member() {
  const Bytes stem = random_.Chance(0.05) ? Bytes(kKeyBytesMax, 'm') : "m";
  return stem + Number(0, scale_);
}

Bytes LargeValueDraws::Lex() {
  if (random_.Chance(0.2)) return OneOf({"-", "+"});
  const Bytes bracket = OneOf({"[", "("});
  return bracket + Member();
}

RespCommand LargeValueDraws::OfKey() {
  switch (random_.Below(4)) {
    case 0: return {"del", Key()};
    case 1: return {"rename", Key(), Key()};
    case 2: return {"copy", Key(), Key(), "REPLACE"};
    default: return {"pexpireat", Key(), OneOf({"1", "9000000"})};
  }
}

RespCommand LargeValueDraws::OfString() {
  const int64_t bytes = scale_ * 40;
  switch (random_.Below(14)) {
    case 0: return {"set", Key(), Text(bytes), "GET", "PXAT", OneOf({"1", "9000000"})};
    case 1: return {"set", Key(), Text(bytes)};
    case 2: return {"append", Key(), Text(scale_)};
    case 3: return {"setrange", Key(), Number(0, bytes), Text(bytes / 4)};
    case 4: return {"getrange", Key(), Index(40), Index(40)};
    case 5: return {"bitcount", Key(), Index(80), Index(80), OneOf({"BIT", "BYTE"})};
    case 6: return {"bitpos", Key(), Number(0, 1), Index(80), Index(80), OneOf({"BIT", "BYTE"})};
    case 7: return {"bitpos", Key(), Number(0, 1)};
    case 8: return {"bitop", OneOf({"AND", "OR", "XOR"}), Key(), Key(), Key()};
    case 9: return {"bitfield", Key(), "INCRBY", "i61", Number(0, 8 * bytes), Index(), "GET", "u9", Number(0, bytes)};
    case 10: return {OneOf({"get", "mget", "strlen", "getdel", "incr"}), Key()};
    case 11: return {"getex", Key(), "PXAT", OneOf({"1", "9000000"})};
    case 12: return {"getbit", Key(), Number(0, 8 * bytes)};
    default: return {"setbit", Key(), Number(0, 8 * bytes), Number(0, 1)};
  }
}

RespCommand LargeValueDraws::OfList() {
  RespCommand push = {OneOf({"lpush", "rpush"}), Key()};
  switch (random_.Below(14)) {
    case 0: return {OneOf({"lpop", "rpop"}), Key(), Number(0, scale_ / 8)};
    case 1: return {"lmove", Key(), Key(), OneOf({"LEFT", "RIGHT"}), OneOf({"LEFT", "RIGHT"})};
    case 2: return {"ltrim", Key(), Number(0, scale_ / 8), Number(-scale_ / 8, -1)};
    case 3: return {"lrange", Key(), Index(), Index()};
    case 4: return {"lindex", Key(), Index()};
    case 5: return {"lset", Key(), Index(), Member()};
    case 6: return {"lpos", Key(), Member(), "RANK", OneOf({"1", "-1", "2"}), "COUNT", Number(0, 2)};
    case 7:
    case 8: return {"lrem", Key(), Number(-2, 2), Member()};
    case 9: return {"linsert", Key(), OneOf({"BEFORE", "AFTER"}), Member(), Member()};
    case 10:
    case 11: return {"linsert", Key(), OneOf({"BEFORE", "AFTER"}), "m1", Member()};
    default: break;
  }
  for (int64_t left = random_.Between(1, scale_ / 3); left > 0; --left) push.push_back(Member());
  return push;
}

RespCommand LargeValueDraws::OfSortedSet() {
  RespCommand add = {"zadd", Key()};
  switch (random_.Below(13)) {
    case 0: return {OneOf({"zpopmin", "zpopmax"}), Key(), Number(1, scale_ / 8)};
    case 1: return {"zremrangebyrank", Key(), Index(), Index()};
    case 2: return {"zrem", Key(), Member(), Member()};
    case 3: return {OneOf({"zrange", "zrevrange"}), Key(), Index(), Index()};
    case 4:
    case 5: return {OneOf({"zrank", "zrevrank"}), Key(), Member()};
    case 6: return {"zcount", Key(), OneOf({"", "("}).append(Score()), OneOf({Score(), "inf"})};
    case 7: return {"zlexcount", Key(), Lex(), Lex()};
    case 8: return {"zunionstore", Key(), "2", Key(), Key()};
    default: break;
  }
  for (int64_t left = random_.Between(1, scale_ / 3); left > 0; --left) add.insert(add.end(), {Score(), Member()});
  return add;
}

}  // namespace orrery
