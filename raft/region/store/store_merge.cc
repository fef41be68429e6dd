#include <algorithm>

#include "raft/region/observer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

// The source of a merge ends with the batch in which its target takes its range, by an entry or by a snapshot: that
// batch holds its tombstone. Its log and its machine's rows are deleted afterwards, or at the next start.

namespace orrery {

bool Store::IsInstalling(RegionId source) const {
  const auto found = peers_.find(source);
  return found != peers_.end() && found->second->installing();
}

bool Store::IsExpected(RegionId source) const {
  return std::ranges::any_of(merging_, [&](RegionId region) {
    const MergeState& merge = peers_.at(region)->merge();
    return merge.role == MergeRole::kExpecting && merge.attempt.source == source;
  });
}

Peer* Store::FrozenSource(const MergeAttempt& attempt) {
  Peer* source = Find(attempt.source);
  return source != nullptr && source->frozen() && source->merge().attempt == attempt ? source : nullptr;
}

/// The frozen source that a state of `target` which begins at `begin` has absorbed; null if there is none. No merge
/// goes on without this store, so a snapshot is at most one merge ahead of a replica.
Peer* Store::SourceWithin(const Peer& target, ByteView begin) {
  const bool has_absorbed = target.merge().role == MergeRole::kExpecting && begin < target.region().begin;
  return has_absorbed ? FrozenSource(target.merge().attempt) : nullptr;
}

/// Whether the batch that absorbs it may be on its way into the engine.
bool Store::IsBeingAbsorbed(const Peer& source) {
  const Peer* target = source.frozen() ? Find(source.merge().attempt.target) : nullptr;
  return target != nullptr && !target->settled();
}

const StateMachine* Store::PrepareAbsorb(const MergeAttempt& attempt, WriteBatch& batch) {
  const Peer* source = FrozenSource(attempt);
  if (source == nullptr) return nullptr;
  batch.Put(ColumnFamily::kMeta, TombstoneKey(attempt.source), EncodeTombstone({.peer = Tombstone::kMerged}));
  return &source->machine();
}

void Store::RetireSource(Peer& source) {
  ORRERY_ASSERT(!source.installing());
  if (source.stopped()) return;
  if (parts_.observer != nullptr) parts_.observer->OnDestroyed(source.region_id(), source.id());
  source.Retire();
}

void Store::OnAbsorbed(RegionId source, RegionId target, ByteView begin, ByteView end) {
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "region {} has absorbed region {}", target.value(),
             source.value());
  RetireSource(*peers_.at(source));
  removals_.NoteMerged(source);
  ranges_.Remove(source);
  ranges_.Set(target, begin, end);
  removals_.Want(source);
  Wake();
}

/// Requires: the tombstone is in the engine, and all that the replica wrote has been handed to the committer.
void Store::DestroyMerged(RegionId region) {
  receiver_.Drop(region);
  peers_.erase(region);
  Touch(region);
  parts_.logs.Destroy(carried_, region);
  const KeyRange rows = MachineRows(region);
  carried_.DeleteRange(rows.family, rows.begin, rows.end);
  Wake();
}

}  // namespace orrery
