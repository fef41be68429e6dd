#include "pd/service/majority_clock.h"

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>

#include "api/region.h"
#include "client/caller.h"
#include "client/inspect.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/mutex.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"

namespace orrery {
namespace {

constexpr TunableDuration kClockPollTimeout("timeout.pd.clock_poll", seconds(1), milliseconds(20));

/// Shared with the calls, which may outlast the fiber that made them.
struct ClockPoll {
  /// An answer is taken to be of the moment it arrives, so a slow one makes a clock seem behind, never ahead.
  struct Answer {
    Instant at;
    uint64_t wall_ms = 0;

    uint64_t At(Instant now) const { return wall_ms + static_cast<uint64_t>((now - at) / milliseconds(1)); }
  };

  std::optional<ClockReading> Reading(Instant now, size_t voters) const {
    std::vector<uint64_t> walls_ms;
    walls_ms.reserve(answers.size());
    for (const auto& [store, answer] : answers) walls_ms.push_back(answer.At(now));
    return MajorityReading(now, std::move(walls_ms), voters);
  }

  std::map<StoreId, Answer> answers;
  size_t pending = 0;
  Condition changed{"clocks"};
};

}  // namespace

std::set<StoreId> VotingStores(const Region& region) {
  std::set<StoreId> voters;
  for (const RegionMember& member : region.members) {
    if (!member.learner) voters.insert(member.life.store);
  }
  return voters;
}

std::optional<ClockReading> MajorityReading(Instant at, std::vector<uint64_t> walls_ms, size_t voters) {
  const size_t majority = voters / 2 + 1;
  if (walls_ms.size() < majority) return std::nullopt;
  std::sort(walls_ms.begin(), walls_ms.end(), std::greater<>());
  const uint64_t reached = walls_ms[majority - 1];
  const auto is_near = [reached](uint64_t ms) {
    return std::max(ms, reached) - std::min(ms, reached) <= kClockToleranceMs;
  };
  const auto near = static_cast<size_t>(std::count_if(walls_ms.begin(), walls_ms.end(), is_near));
  return ClockReading{.at = at, .wall_ms = reached, .agreed = near >= majority};
}

std::optional<ClockReading> MajorityClock::Read(const std::set<StoreId>& voters, bool waits_for_all) {
  Clock& clock = runtime_.clock;
  const ClockPoll::Answer own{.at = clock.Now(), .wall_ms = WallMs(clock)};
  const Deadline deadline = Deadline::After(own.at, kClockPollTimeout.Get());
  const auto poll = std::make_shared<ClockPoll>();
  Caller caller(runtime_, rpc_);
  for (const StoreId store : voters) {
    if (store == self_) {
      poll->answers[store] = own;
      continue;
    }
    ++poll->pending;
    caller.Start(store, {ClusterMethod::kInspect}, deadline, [poll, store, own, &clock](const RpcReply& reply) {
      const Result<clusterpb::ProcessInfo> info = ProcessInfoOf(reply);
      if (info.ok()) poll->answers[store] = {.at = clock.Now(), .wall_ms = info->wall_ms()};
      if (info.code() == StatusCode::kVersionMismatch) poll->answers[store] = own;
      --poll->pending;
      poll->changed.NotifyAll();
    });
  }
  std::ignore = poll->changed.AwaitUntil(deadline, [&] {
    if (poll->pending == 0) return true;
    return !waits_for_all && poll->Reading(clock.Now(), voters.size()).value_or(ClockReading()).agreed;
  });
  const std::optional<ClockReading> reading = poll->Reading(clock.Now(), voters.size());
  std::erase_if(wrong_, [&voters](StoreId store) { return !voters.contains(store); });
  if (!reading) return reading;
  for (const auto& [store, answer] : poll->answers) {
    Note(store, static_cast<int64_t>(answer.At(reading->at) - reading->wall_ms));
  }
  return reading;
}

void MajorityClock::Note(StoreId store, int64_t ahead_ms) {
  constexpr auto kTolerance = static_cast<int64_t>(kClockToleranceMs);
  if (ahead_ms >= -kTolerance && ahead_ms <= kTolerance) {
    if (wrong_.erase(store) == 0) return;
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "pd", "the clock of store {} agrees with the majority again",
               store.value());
    return;
  }
  ORRERY_PROBE(runtime_.probes, "pd.clock.outvoted");
  if (!wrong_.insert(store).second) return;
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "pd", "the clock of store {} is {} s {} the majority's, and is ignored",
             store.value(), std::abs(ahead_ms / 1000), ahead_ms > 0 ? "ahead of" : "behind");
}

}  // namespace orrery
