#include "server/offline/recovery/census.h"

#include <algorithm>
#include <tuple>

#include "raft/region/store/store.h"
#include "runtime/base/assert.h"
#include "runtime/base/random.h"

namespace orrery::recovery {
namespace {

/// Among equal logs a hash decides, which spreads the rebuilt regions over the survivors.
auto LogRank(const Copy& copy) {
  const Replica& replica = *copy.replica;
  return std::tuple(replica.last_term, replica.last_index,
                    HashCombine(replica.applied.id.value(), copy.survey->store.store.value()));
}

std::vector<const Configuration*> ConfigurationsInForce(const std::vector<Copy>& copies) {
  const Replica& newest = *std::ranges::max(copies, {}, [](const Copy& copy) { return copy.replica->commit; }).replica;
  std::vector<const Configuration*> configurations = {&newest.configurations.front()};
  for (const Configuration& configuration : newest.configurations) {
    if (configuration.since <= newest.commit) configurations.front() = &configuration;
  }
  for (const Copy& copy : copies) {
    for (const Configuration& configuration : copy.replica->configurations) {
      if (configuration.since > newest.commit) configurations.push_back(&configuration);
    }
  }
  return configurations;
}

}  // namespace

Census::Census(std::span<const Survey> surveys) {
  for (const Survey& survey : surveys) {
    ORRERY_ASSERT(!survivors_.contains(survey.store.store));
    survivors_[survey.store.store] = survey.store.incarnation;
    for (const RemovedReplica& removed : survey.removed) removed_[removed.region][survey.store.store] = removed.peer;
    for (const Replica& replica : survey.replicas) {
      if (replica.initialised()) groups_[replica.applied.id].copies.push_back({&survey, &replica});
    }
  }
  for (auto& [id, group] : groups_) {
    std::ranges::sort(group.copies, std::greater<>(), LogRank);
    group.configurations = ConfigurationsInForce(group.copies);
  }
}

/// A member without a replica counts: it has acknowledged nothing, and gets one when its vote is needed. A member that
/// has given its replica up may have acknowledged entries that are gone with it.
bool Census::KeepsMajority(RegionId region, std::span<const GroupMember> members) const {
  const auto tombstones = removed_.find(region);
  const auto was_removed = [&](const GroupMember& member) {
    if (tombstones == removed_.end()) return false;
    return std::ranges::any_of(tombstones->second, [&](const auto& tombstone) {
      const auto& [store, peer] = tombstone;
      return peer == Tombstone::kMerged || (store == member.life.store && peer >= member.peer);
    });
  };
  for (const auto votes : {raft::VotesInOld, raft::VotesInNew}) {
    size_t voters = 0;
    size_t surviving = 0;
    for (const GroupMember& member : members) {
      if (!votes(member.role)) continue;
      ++voters;
      const auto store = survivors_.find(member.life.store);
      if (store != survivors_.end() && store->second == member.life.incarnation && !was_removed(member)) ++surviving;
    }
    if (surviving <= voters / 2) return false;
  }
  return true;
}

bool Census::KeepsMajorities(RegionId region) const {
  const auto group = groups_.find(region);
  return group != groups_.end() && std::ranges::all_of(group->second.configurations, [&](const Configuration* each) {
           return KeepsMajority(region, each->members);
         });
}

bool Census::IsComplete(RegionId region) const {
  if (!KeepsMajorities(region)) return false;
  const Replica& best = *groups_.at(region).copies.front().replica;
  if (!best.frozen_for.valid()) return true;
  // Only the target's log says whether the keys have passed to it, and were written there.
  return KeepsMajorities(best.frozen_for) &&
         groups_.at(best.frozen_for).copies.front().replica->merge_attempt == best.merge_attempt;
}

bool Census::IsComplete(const Copy& copy, const Region& part) const {
  const RegionId parent = copy.replica->applied.id;
  if (groups_.at(parent).copies.front().replica != copy.replica || !IsComplete(parent)) return false;
  if (part.id == parent) return true;
  if (groups_.contains(part.id)) return false;  // Its own replicas decide.
  // No survivor has founded the child, so it has acknowledged nothing if that needed one of them.
  std::vector<GroupMember> members;
  for (const RegionMember& member : part.members) {
    if (!member.learner) members.push_back({.peer = member.peer, .life = member.life});
  }
  return KeepsMajority(part.id, members);
}

bool Census::IsMember(const Replica& replica) const {
  const auto group = groups_.find(replica.applied.id);
  if (group == groups_.end()) return false;
  return std::ranges::any_of(group->second.configurations, [&](const Configuration* configuration) {
    return std::ranges::count(configuration->members, replica.self, &GroupMember::peer) > 0;
  });
}

const Region* Census::Intact(RegionId region) const {
  if (!IsComplete(region)) return nullptr;
  const std::vector<Copy>& copies = groups_.at(region).copies;
  const uint64_t version = copies.front().replica->parts.front().epoch.version;
  const Region* newest = nullptr;
  for (const Copy& copy : copies) {
    const Replica& replica = *copy.replica;
    if (!IsMember(replica)) continue;
    if (replica.reshaping || replica.applied.epoch.version != version) return nullptr;
    if (newest == nullptr || replica.applied.epoch.conf_version > newest->epoch.conf_version) newest = &replica.applied;
  }
  return newest;
}

}  // namespace orrery::recovery
