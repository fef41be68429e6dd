#include "faults/invariants/cluster_clock_invariant.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

namespace orrery::faults {
namespace {

/// A leader trusts its own clock up to 3 s ahead, and its successor begins 3 s beyond that.
constexpr Duration kLeadersAhead = seconds(6);
/// Of clocks that no fault has touched.
constexpr int64_t kUsualDriftPpb = 100'000;
constexpr Duration kUsualSkew = milliseconds(300);

}  // namespace

ClusterClockInvariant::ClusterClockInvariant(uint32_t founders, WallTime epoch)
    : epoch_ms_(Duration(epoch.nanos) / milliseconds(1)) {
  std::set<NodeId> voters;
  for (uint64_t id = 1; id <= founders; ++id) voters.emplace(id);
  OnVoters(voters);
}

void ClusterClockInvariant::OnVoters(const std::set<NodeId>& voters) {
  if (!voters.empty() && memberships_.insert(voters).second) UpdateBound();
}

void ClusterClockInvariant::OnTimeSet(uint64_t time_ms, Duration now) {
  majority_ahead_ = std::max<Duration>(majority_ahead_, milliseconds(static_cast<int64_t>(time_ms) - epoch_ms_) - now);
}

void ClusterClockInvariant::OnFault(const FaultEntry& fault) {
  if (fault.kind == FaultKind::kClockDrift) drift_ppb_ = std::max(drift_ppb_, fault.amount);
  if (fault.kind != FaultKind::kWallStep) return;
  for (const NodeId node : fault.targets) {
    Offset& offset = offsets_[node];
    offset.present += Duration(fault.amount);
    offset.highest = std::max(offset.highest, offset.present);
  }
  UpdateBound();
}

void ClusterClockInvariant::UpdateBound() {
  for (const std::set<NodeId>& voters : memberships_) {
    std::vector<Duration> highest;
    highest.reserve(voters.size());
    for (const NodeId voter : voters) {
      highest.push_back(offsets_.contains(voter) ? offsets_.at(voter).highest : Duration());
    }
    std::sort(highest.begin(), highest.end(), std::greater<>());
    majority_ahead_ = std::max(majority_ahead_, highest.at(voters.size() / 2));
  }
}

std::string ClusterClockInvariant::Look(std::span<const uint64_t> times_ms, Duration now) const {
  const auto latest = static_cast<int64_t>(times_ms.empty() ? 0 : std::ranges::max(times_ms));
  if (latest == 0) return "";
  const Duration ahead = milliseconds(latest - epoch_ms_) - now;
  const Duration drift(now / milliseconds(1) * std::max(drift_ppb_, kUsualDriftPpb) / 1000);
  if (ahead <= majority_ahead_ + kUsualSkew + kLeadersAhead + drift) return "";
  std::string words = fmt::format("the cluster's time is {} s ahead, but a majority of clocks was at most {} s ahead",
                                  ahead / seconds(1), majority_ahead_ / seconds(1));
  for (const std::set<NodeId>& voters : memberships_) {
    words += "; the voters were stores";
    for (const NodeId voter : voters) words += fmt::format(" {}", voter.value());
  }
  for (const auto& [node, offset] : offsets_) {
    words += fmt::format("; the clock of store {} was up to {} s ahead", node.value(), offset.highest / seconds(1));
  }
  return words;
}

}  // namespace orrery::faults
