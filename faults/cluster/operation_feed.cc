#include "faults/cluster/operation_feed.h"

#include <algorithm>

namespace orrery::faults {

std::optional<OperationEntry> DrawnFeed::Next(Duration now, const Pace& pace) {
  // Longer pauses would prolong the phases that wait for a few operations of each client.
  constexpr Duration kLatePauseMax = seconds(1);
  constexpr uint64_t kRepetitionDrawsMax = 1000;
  const uint64_t ordinal = ++ordinal_;
  Random pauses = random_.Split("pauses").Split(ordinal);
  const Duration pause(ordinal == 1 ? 0 : pauses.Between(pause_.low.count(), pause_.high.count()));
  if (now + pause >= safety_ && !pace.outlasts_faults) return std::nullopt;
  OperationEntry entry{.client = client_, .start = std::min(now + pause, std::max(now, safety_) + kLatePauseMax)};
  if (pace.have_faults_ended) entry.start = now + std::min(pause, kLatePauseMax) + pace.rest;
  entry.operation = workload_.Draw(client_, random_.Split(ordinal));
  // The details are drawn anew, because they may choose a store that has gone for good.
  for (uint64_t draw = 1; pace.repeats && entry.operation.kind != last_.kind && draw <= kRepetitionDrawsMax; ++draw) {
    entry.operation = workload_.Draw(client_, random_.Split(ordinal).Split("repetition").Split(draw));
  }
  if (pace.repeats && entry.operation.kind == last_.kind) entry.operation.key = last_.key;
  last_ = entry.operation;
  entry.operation.ordinal = ordinal;
  return entry;
}

std::optional<Duration> RetiringFeed::DrawEnd(Random random, Duration safety) {
  constexpr double kRetiredShare = 0.7;
  if (!random.Chance(kRetiredShare)) return std::nullopt;
  return Duration(random.Between(safety.count() / 8, safety.count() / 2));
}

std::optional<OperationEntry> RetiringFeed::Next(Duration now, const Pace& pace) {
  if (now < end_) return inner_->Next(now, pace);
  ORRERY_PROBE(probes_, "faults.cold.client_retired");
  return std::nullopt;
}

ListedFeed::ListedFeed(const CapsuleWorkload& workload, uint32_t client) {
  const auto by_client = [](const OperationEntry& entry, uint32_t wanted) { return entry.client < wanted; };
  const auto& all = workload.operations;
  const auto first = std::lower_bound(all.begin(), all.end(), client, by_client);
  const auto last = std::lower_bound(first, all.end(), client + 1, by_client);
  left_ = std::span(first, last);
}

std::optional<OperationEntry> ListedFeed::Next(Duration, const Pace&) {
  if (left_.empty()) return std::nullopt;
  const OperationEntry entry = left_.front();
  left_ = left_.subspan(1);
  return entry;
}

}  // namespace orrery::faults
