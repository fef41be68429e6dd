#include "faults/invariants/request_invariant.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>

namespace orrery::faults {
namespace {

/// An attempt that went to a store in trouble ends within this time.
constexpr Duration kLastAttempt = seconds(1);
/// The log may have seen a trouble for the last time so long before it ended.
constexpr Duration kSamplingError = milliseconds(200);

}  // namespace

Duration RequestInvariant::UnexcusedSince(const Request& request) const {
  std::set<StoreId> members;
  Duration unserved{};
  for (const RegionId id : request.regions) {
    const auto region = log_.regions().find(id);
    if (region == log_.regions().end()) continue;
    members.insert(region->second.electorate.members.begin(), region->second.electorate.members.end());
    unserved = std::max(unserved, region->second.unserved.since);
  }
  const Duration trouble = std::max(log_.LastTrouble(members), log_.LastTrouble(request.process, members));
  if (trouble == Duration(0)) return request.waited;
  return std::max(request.waited, std::min(std::max(trouble, unserved) + kLastAttempt, trouble + log_.recovery()));
}

bool RequestInvariant::WasServed(const Request& request) const {
  const auto before = [&](const TroubleLog::Spell& spell) { return spell.since + kSamplingError < request.began; };
  if (request.waited >= request.began || !before(log_.Of(request.process))) return false;
  return std::ranges::all_of(request.regions, [&](RegionId id) {
    const auto region = log_.regions().find(id);
    if (region == log_.regions().end()) return true;
    return before(region->second.unserved) && before(log_.Between(request.process, NodeIdOf(region->second.server)));
  });
}

void RequestInvariant::Look(Request& request, Duration now) const {
  if (now - request.began < kPatience) return;
  request.longest_stall = std::max(request.longest_stall, now - std::max(request.began, UnexcusedSince(request)));
}

LawReport RequestInvariant::OnAnswered(const Request& request, bool succeeded, bool may_be_refused) {
  const bool served = !may_be_refused && WasServed(request);
  timeouts_.Count(UnexcusedSince(request) < request.began);
  failures_.Count(served);
  uint32_t& failures = failures_in_a_row_[request.workload];
  if (succeeded) {
    failures = failures_of_all_in_a_row_ = 0;
    return LawReport::Holds();
  }
  if (request.longest_stall >= kPatience) {
    return LawReport::Broken(
        "unavailable",
        fmt::format("client {} failed after a wait of {:.1f} s in which no fault touched its regions ({})",
                    request.client, std::chrono::duration<double>(request.longest_stall).count(),
                    Names(request.regions)),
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
                  Names(request.regions)),
      "failures");
}

}  // namespace orrery::faults
