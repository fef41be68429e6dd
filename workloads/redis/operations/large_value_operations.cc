#include "workloads/redis/operations/large_value_operations.h"

#include <boost/algorithm/string/case_conv.hpp>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/redis/operations/large_value_draws.h"

namespace orrery {

Status LargeValueOperations::Run(const CommandOperations::Access& access, const Operation& operation) {
  constexpr RedisType kTypes[] = {RedisType::kString, RedisType::kList, RedisType::kSortedSet};
  /// Any time after all the expiry times that are drawn.
  constexpr uint64_t kNowMs = 1'000'000'000'000;
  Random random = Random(operation.detail);
  const RedisType type = kTypes[random.Below(std::size(kTypes))];
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  RedisLink link{.visit = std::move(visit)};
  // It stays out of the map while its state is in doubt, also if this fiber is killed.
  auto known = values_.extract({access.client.index, type});
  Value value = known.empty() ? Value() : std::move(known.mapped());
  if (known.empty())
    value.key = prefix_ + "paged/" + std::to_string(ValueNumber(access.client.index, operation.ordinal));
  LargeValueDraws draws(random.Split("commands"), type == RedisType::kString ? 600 : 150, value.key);
  RedisRequest request;
  if (value.reference.rows().empty()) request.commands.push_back(draws.Fill(type));
  for (int64_t left = random.Between(1, 5); left > 0; --left) request.commands.push_back(draws.Draw(type));
  for (RedisWords& words : request.commands) boost::to_upper(words.front(), std::locale::classic());
  if (value.if_applied) {
    request.commands.clear();
    for (const Bytes& key : {value.key, draws.LongKey()}) {
      request.commands.push_back(type == RedisType::kString ? RedisWords{"GET", key}
                                 : type == RedisType::kList ? RedisWords{"LRANGE", key, "0", "-1"}
                                                            : RedisWords{"ZRANGE", key, "0", "-1", "WITHSCORES"});
    }
  }
  const Result<std::vector<RedisAnswer>> replies = link.Transact(request.commands, access.deadline);
  if (replies.code() == StatusCode::kUnknownOutcome && !value.if_applied) {
    value.if_applied = value.reference;
    value.if_applied->Run(request, kNowMs);
  } else if (replies.ok()) {
    ORRERY_PROBE(access.client.runtime.probes, "redis.large_value.judged");
    std::string wrong = value.reference.Check(request, *replies, kNowMs);
    if (value.if_applied) {
      if (wrong.empty()) return Status::Ok();
      value.reference = *std::exchange(value.if_applied, {});
      wrong = value.reference.Check(request, *replies, kNowMs);
    }
    if (violation_.empty()) violation_ = std::move(wrong);
  }
  values_[{access.client.index, type}] = std::move(value);
  return replies.status();
}

LawReport LargeValueOperations::Judge() const {
  return violation_.empty() ? LawReport() : LawReport::Broken("redis-large-value", violation_);
}

}  // namespace orrery
