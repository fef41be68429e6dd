#include "faults/invariants/request_invariant.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>

#include "api/kv_api.h"
#include "api/methods.h"
#include "api/pd/pd_api.h"

namespace orrery::faults {
namespace {

/// An attempt that went to a store in trouble ends within this time.
constexpr Duration kLastAttempt = seconds(1);
/// The log may have seen a trouble for the last time so long before it ended.
constexpr Duration kSamplingError = milliseconds(200);
/// A silent store is noticed within 2 s, a broken link within 3 s, and a slow store within 8 s.
constexpr Duration kNoticedWithin = seconds(8);
/// The last look at an operation comes up to so long before its deadline.
constexpr Duration kLastLook = milliseconds(100);

}  // namespace

Duration RequestInvariant::LastHindrance(const Needs& needs) const {
  const auto driver = needs.regions.contains(kPdRegion) ? log_.regions().find(kPdRegion) : log_.regions().end();
  Duration last = log_.Of(needs.process).since;
  for (const auto& [id, region] : log_.regions()) {
    // Requests that wait for any other region may take up all the room in a crowded store.
    if (crowded_) last = std::max(last, region.unserved.since);
    if (!needs.regions.contains(id)) continue;
    const NodeId leader = NodeIdOf(region.server);
    last = std::max({last, region.unserved.since, region.needs_all.since, log_.Between(needs.process, leader).since});
    // The leader asks for timestamps itself.
    if (driver != log_.regions().end())
      last = std::max(last, log_.Between(leader, NodeIdOf(driver->second.server)).since);
    for (const StoreId store : needs.stores) last = std::max(last, LastFaulty(needs.process, store, id));
  }
  return last;
}

Duration RequestInvariant::ExcusedUntil(const Needs& needs, Duration now) const {
  // Nothing shows whether the stores have refused these as busy.
  if (crowded_ && needs.reach != Reach::kQuorum) return now;
  std::set<StoreId> members = needs.stores;
  Duration unserved{};
  for (const auto& [id, region] : log_.regions()) {
    if (!crowded_ && !needs.regions.contains(id)) continue;
    members.insert(region.electorate.members.begin(), region.electorate.members.end());
    unserved = std::max(unserved, region.unserved.since);
  }
  const Duration trouble = std::max(log_.LastTrouble(members), log_.LastTrouble(needs.process, members));
  if (trouble == Duration(0)) return Duration(0);
  Duration hindered = std::max(trouble, unserved);
  if (needs.reach != Reach::kMembers) {
    const Duration unnoticed =
        needs.reach == Reach::kIndirect ? log_.LastNewTrouble(members, kNoticedWithin) : Duration(0);
    hindered = std::min(hindered, std::max(LastHindrance(needs), unnoticed));
  }
  return std::min(hindered + kLastAttempt, trouble + log_.recovery());
}

Duration RequestInvariant::LastFaulty(NodeId client, StoreId store, RegionId region) const {
  const NodeId node = NodeIdOf(store);
  const Duration last = std::max(log_.Of(node).since, log_.Between(client, node).since);
  const auto found = log_.regions().find(region);
  return found == log_.regions().end() ? last
                                       : std::max(last, log_.Between(node, NodeIdOf(found->second.server)).since);
}

void RequestInvariant::OnAwaits(Request& request, uint64_t sequence, const RegionTap::Attempt& attempt, Duration sent,
                                Duration now) const {
  if (request.counted >= now) return;
  const auto since_sent = [&](Duration last) { return last > Duration(0) && last + kSamplingError >= sent; };
  const NodeId process = request.needs.process;
  const RegionId region = attempt.region.valid() ? attempt.region : kPdRegion;
  if (attempt.first_hop != attempt.store) {
    // A client draws the store that forwards its request, and may well draw the same one again.
    const Duration onward = log_.Between(NodeIdOf(attempt.first_hop), NodeIdOf(attempt.store)).since;
    if (since_sent(std::max(onward, LastFaulty(process, attempt.first_hop, RegionId())))) request.counted = now;
  }
  if (!since_sent(LastFaulty(process, attempt.store, region))) return;
  // An attempt that is excused anyway is not the one: until there is a leader, the client has to ask every member.
  if (std::max(request.counted, ExcusedUntil(request.needs, now)) >= now) return;
  const bool is_lookup = attempt.method == static_cast<uint16_t>(KvMethod::kRegions);
  const std::pair key(attempt.store, is_lookup ? RegionId() : region);
  if (request.lost_attempts.try_emplace(key, sequence).first->second == sequence) request.counted = now;
}

void RequestInvariant::Look(Request& request, Duration now) const {
  if (request.waited == now) request.stall = Duration(0);
  const Duration from = std::max({request.began, request.counted, request.waited, ExcusedUntil(request.needs, now)});
  request.stall += std::max(now - from, Duration(0));
  request.counted = std::max(from, now);
  request.longest_stall = std::max(request.longest_stall, request.stall);
}

size_t RequestInvariant::CountFaultyStores(const Needs& needs, Duration now) const {
  std::set<StoreId> faulty;
  for (const auto& [id, region] : log_.regions()) {
    if (!needs.regions.contains(id)) continue;
    for (const StoreId store : region.electorate.members) {
      if (LastFaulty(needs.process, store, id) == now) faulty.insert(store);
    }
  }
  return faulty.size();
}

/// It may lose an attempt and a lookup at each faulty store, and wait once for its turn at a crowded one.
Duration RequestInvariant::StallNeeded(const Ended& ended) const {
  const Duration at_each = 2 * ended.attempt_timeout;
  return kPatience + at_each * static_cast<int64_t>(ended.faulty_stores) + (crowded_ ? kLastAttempt : Duration(0));
}

void RequestInvariant::Follow(const Request& request) {
  if (!is_counting_) return;
  timeouts_.Count(request.longest_stall >= kPatience);
  if (request.longest_stall >= kPatience || request.timeout < kPatience) return;
  // An attempt at the placement driver takes as long for every client.
  const bool only_asks_driver = request.needs.regions.size() == 1 && request.needs.regions.contains(kPdRegion);
  ended_[request.needs].push_back({.deadline = request.began + request.timeout - kLastLook,
                                   .counted = std::max({request.began, request.counted, request.waited}),
                                   .stall = request.stall,
                                   .attempt_timeout = only_asks_driver ? kLastAttempt : request.attempt_timeout});
}

void RequestInvariant::FollowEnded(Duration now) {
  for (auto group = ended_.begin(); group != ended_.end();) {
    const Needs& needs = group->first;
    const Duration excused = ExcusedUntil(needs, now);
    const size_t faulty_stores = excused < now ? CountFaultyStores(needs, now) : 0;
    for (Ended& ended : group->second) {
      const Duration from = std::max(ended.counted, excused);
      ended.stall += std::max(std::min(now, ended.deadline) - from, Duration(0));
      ended.counted = std::max(from, now);
      ended.faulty_stores = std::max(ended.faulty_stores, faulty_stores);
    }
    std::erase_if(group->second, [&](const Ended& ended) {
      const Duration missing = StallNeeded(ended) - ended.stall;
      if (missing <= Duration(0)) ++timeouts_.judged;
      return missing <= Duration(0) || ended.deadline - ended.counted < missing;
    });
    group = group->second.empty() ? ended_.erase(group) : std::next(group);
  }
}

JudgedShare RequestInvariant::JudgedForTimeouts(bool is_healed) const {
  JudgedShare share = timeouts_;
  if (!is_healed) return share;
  for (const auto& [needs, group] : ended_) {
    for (const Ended& ended : group) {
      const Duration excused = ExcusedUntil(needs, ended.counted);
      // A region that has not recovered yet may take the rest of the time.
      if (excused < ended.counted && ended.stall + ended.deadline - ended.counted >= StallNeeded(ended)) ++share.judged;
    }
  }
  return share;
}

bool RequestInvariant::WasServed(const Request& request) const {
  const auto before = [&](const TroubleLog::Spell& spell) { return spell.since + kSamplingError < request.began; };
  const NodeId process = request.needs.process;
  if (request.waited >= request.began || !before(log_.Of(process))) return false;
  return std::ranges::all_of(request.needs.regions, [&](RegionId id) {
    const auto region = log_.regions().find(id);
    if (region == log_.regions().end()) return true;
    return before(region->second.unserved) && before(log_.Between(process, NodeIdOf(region->second.server)));
  });
}

LawReport RequestInvariant::OnAnswered(const Request& request, bool succeeded, bool may_be_refused) {
  const bool served = !may_be_refused && WasServed(request);
  if (is_counting_) failures_.Count(served);
  Follow(request);
  uint32_t& failures = failures_in_a_row_[request.workload];
  if (succeeded) {
    failures = failures_of_all_in_a_row_ = 0;
    return LawReport::Holds();
  }
  if (request.longest_stall >= kPatience) {
    return LawReport::Broken(
        "unavailable",
        fmt::format("client {} failed after {:.1f} s of waiting that no fault in its regions ({}) explains",
                    request.client, std::chrono::duration<double>(request.longest_stall).count(),
                    Names(request.needs.regions)),
        "timeout");
  }
  if (!served) return LawReport::Holds();
  ++failures;
  ++failures_of_all_in_a_row_;
  if (std::max(failures, failures_of_all_in_a_row_) < kFailuresMax) return LawReport::Holds();
  return LawReport::Broken(
      "unavailable",
      fmt::format("client {} failed, as {} operations of {} have since the last success, though the regions "
                  "of each (now {}) had a healthy leader of a healthy quorum",
                  request.client, kFailuresMax, failures < kFailuresMax ? "all workloads" : "its workload",
                  Names(request.needs.regions)),
      "failures");
}

}  // namespace orrery::faults
