#include "cli/ctl/reconcile_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "runtime/base/parse_digits.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kNumberMark = "{}";

std::string Describe(const Observation& seen) {
  return seen.state == ClusterState::kDown ? "the cluster is down: its placement driver does not answer"
                                           : "the cluster's state is unknown" + seen.silence;
}

bool IsEmptied(const NumberedStore& store) {
  return store.condition == StoreCondition::kDraining && store.replicas == 0 && !store.holds_driver;
}

/// An installation has no processes for the surplus stores, whose directories are still needed.
Status CheckNoneMissing(const WantedStores& wanted, const Observation& seen) {
  std::vector<std::string> missing;
  uint32_t needed = 0;
  uint32_t shards = wanted.shards;
  for (const NumberedStore& store : seen.stores) {
    if (store.IsWanted(wanted) || IsEmptied(store)) continue;
    shards = std::max(shards, store.shard + 1);
    if (store.shard > 0) continue;
    missing.push_back(wanted.AddressOf(store.number));
    needed = std::max(needed, store.number + 1);
  }
  if (shards > wanted.shards) {
    return {StatusCode::kConflict,
            fmt::format("the cluster has stores with {0} shards: install it with {0} shards instead "
                        "of {1}, and lower the number afterwards",
                        shards, wanted.shards)};
  }
  if (missing.empty()) return Status::Ok();
  return {StatusCode::kConflict, fmt::format("the cluster also has stores at {}: install it with {} stores instead of "
                                             "{}, and lower the number afterwards",
                                             fmt::join(missing, " and "), needed, wanted.count)};
}

ReconcilePlan PlanInstalling(const WantedStores& wanted, const Observation& seen, bool has_stayed_down) {
  ReconcilePlan plan;
  const bool serves = seen.state == ClusterState::kServing;
  if (serves || (seen.state == ClusterState::kDown && has_stayed_down)) plan.refusal = CheckNoneMissing(wanted, seen);
  // An interrupted founding looks like a cluster that is down. Founding never touches a directory that has data.
  plan.founds = seen.state != ClusterState::kUnknown;
  plan.sets_settings = plan.is_done = serves;
  if (!serves) plan.note = seen.state == ClusterState::kNeverFounded ? "founding the cluster" : Describe(seen);
  return plan;
}

ReconcilePlan PlanServing(ReconcileStep step, const WantedStores& wanted, const Observation& seen) {
  ReconcilePlan plan;
  if (seen.stores.empty()) {
    plan.refusal = {StatusCode::kConflict, "the cluster has no store at an address like " + wanted.pattern};
  }
  std::vector<std::string> awaited;
  for (const NumberedStore& store : seen.stores) {
    const bool is_draining = store.condition == StoreCondition::kDraining;
    if (store.IsWanted(wanted)) {
      if (is_draining) plan.keep.push_back(store.id);
    } else if (!IsEmptied(store)) {
      if (!is_draining) plan.drain.push_back(store.id);
      awaited.push_back(fmt::format("store {} has {} replicas left{}", store.id.value(), store.replicas,
                                    store.holds_driver ? ", and is a member of the placement driver" : ""));
    } else if (step == ReconcileStep::kAfter) {
      // A store that is removed while it runs would join again under a new id.
      const bool keeps_machine = store.number < wanted.count;
      if (keeps_machine ? store.is_switched_off
                        : seen.knows_names && std::ranges::count(seen.surplus, store.number) == 0) {
        plan.remove.push_back(store.id);
      } else if (keeps_machine) {
        awaited.push_back(fmt::format("store {} may still run as shard {}", store.id.value(), store.shard));
      } else {
        awaited.push_back(fmt::format("the name of store {} may still exist", store.id.value()));
      }
    }
  }
  // A drain may need a lower number of replicas.
  plan.sets_settings = step == ReconcileStep::kAfter || !awaited.empty();
  plan.is_done = awaited.empty();
  for (const NumberedStore& store : seen.stores) {
    const bool is_away = store.condition == StoreCondition::kSilent || store.condition == StoreCondition::kDown;
    if (is_away && store.shard == 0 && !plan.is_done) awaited.push_back(wanted.AddressOf(store.number) + " is down");
  }
  plan.note = fmt::format("{}", fmt::join(awaited, "; "));
  return plan;
}

}  // namespace

std::string WantedStores::AddressOf(uint32_t number) const {
  return std::string(pattern).replace(pattern.find(kNumberMark), kNumberMark.size(), std::to_string(number));
}

std::optional<uint32_t> WantedStores::NumberOf(std::string_view address) const {
  const size_t others = pattern.size() - kNumberMark.size();
  if (address.size() <= others) return std::nullopt;
  const auto number = ParseDigits<uint32_t>(address.substr(pattern.find(kNumberMark), address.size() - others));
  return number && AddressOf(*number) == address ? number : std::nullopt;
}

ReconcilePlan PlanReconciling(ReconcileStep step, const WantedStores& wanted, const Observation& seen,
                              bool has_stayed_down) {
  if (step == ReconcileStep::kInstall) return PlanInstalling(wanted, seen, has_stayed_down);
  if (seen.state == ClusterState::kServing) return PlanServing(step, wanted, seen);
  ReconcilePlan plan;
  if (seen.state == ClusterState::kNeverFounded) {
    // Founding now would hide the loss of all directories.
    plan.note = "all stores are blank: restore a backup, or found a new cluster with `orrery ctl init`";
    plan.is_done = true;
    return plan;
  }
  plan.note = Describe(seen);
  if (step == ReconcileStep::kAfter) return plan;
  // A change that takes no process away may be the one that repairs the cluster.
  plan.is_done = seen.surplus.empty();
  if (plan.is_done) return plan;
  plan.note = fmt::format(
      "{} may still run and cannot be drained, because {}; repair the cluster before you lower the "
      "number of stores",
      wanted.AddressOf(seen.surplus.front()), plan.note);
  if (has_stayed_down) plan.refusal = {StatusCode::kConflict, plan.note};
  return plan;
}

}  // namespace orrery::cli
