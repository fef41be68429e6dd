#include "faults/invariants/catch_up_law.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace orrery::faults {
namespace {

double Seconds(Duration span) {
  return static_cast<double>(span.count()) / 1e9;
}

}  // namespace

std::string_view CatchUpLaw::Hindrance(const ClusterSight& sight, const ClusterSight::Store& store) const {
  if (!sight.electorate.members.contains(store.id)) return "it was not a member";
  if (!store.ails.empty()) return store.ails;
  const ClusterSight::Store* leader = sight.Find(sight.leader);
  if (leader == nullptr || !leader->awake || !leader->leads) return "there was no leader";
  if (!leader->ails.empty()) return "the leader was unhealthy";
  if (sight.leader != leader_) return "the leader was new";
  if (!sight.electorate.IsQuorum(sight.Around(leader->id))) return "the leader had no quorum";
  if (leader == &store) return "";
  return sight.HasPath(leader->id, store.id) ? "" : "it had no healthy path to the leader";
}

std::string_view CatchUpLaw::Advance(Member& member, const ClusterSight& sight, const ClusterSight::Store& store) {
  const bool moved = store.applied != member.applied;
  member.applied = store.applied;
  if (store.applied < member.goal) return moved ? "it had applied more" : "";
  member.goal = sight.committed;
  return "it had caught up";
}

std::string CatchUpLaw::Look(const ClusterSight& sight) {
  // Who waits until another was sent its snapshot gets on with that one.
  bool chunk_taken = false;
  for (const ClusterSight::Store& store : sight.stores) {
    Member& member = members_[store.id];
    const bool changed = std::exchange(chunks_seen_[store.id], store.chunks) != store.chunks;
    if (!changed) continue;
    chunk_taken |= store.chunks > member.chunks;
    member.chunks = std::max(member.chunks, store.chunks);
  }
  std::set<StoreId> occupied;
  for (const auto& [store, installs] : sight.other_installs) {
    if (std::exchange(other_installs_[store], installs) != installs) occupied.insert(store);
  }
  std::string wrong;
  for (const ClusterSight::Store& store : sight.stores) {
    Member& member = members_[store.id];
    std::string_view excuse = Hindrance(sight, store);
    if (sight.electorate.members.contains(store.id)) judged_.Count(excuse.empty());
    if (excuse.empty()) {
      excuse = Advance(member, sight, store);
      if (excuse.empty() && chunk_taken) excuse = "more of a snapshot had been taken than ever";
      if (excuse.empty() && (occupied.contains(store.id) || occupied.contains(sight.leader))) {
        excuse = "it or its leader had finished a snapshot of another region";
      }
    } else {
      member = Member{.goal = sight.committed, .applied = store.applied};
    }
    if (!excuse.empty()) {
      member.since = sight.now;
      member.excuse = excuse;
      member.may_await_snapshot = false;
    }
    member.may_await_snapshot |= sight.may_await_snapshot;
    const Duration bound = patience_ + (member.may_await_snapshot ? for_snapshots_ : Duration(0));
    if (!wrong.empty() || sight.now - member.since <= bound) continue;
    wrong = fmt::format(
        "store {} has applied {} of {} and has made no progress for {:.1f} s; the bound is {:.1f} s. It is healthy and "
        "connected to store {}, which leads a quorum. The last excuse was: {}",
        store.id.value(), store.applied.value(), member.goal.value(), Seconds(sight.now - member.since), Seconds(bound),
        sight.leader.value(), member.excuse);
  }
  leader_ = sight.leader;
  return wrong;
}

}  // namespace orrery::faults
