#pragma once

#include <map>
#include <vector>

#include "pd/state/pd_state.h"
#include "raft/kv/command.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/store/envelope.h"
#include "raft/region/store/store.h"
#include "storage/key_codec.h"
#include "storage/pending_import.h"

namespace orrery::inspect {

enum class ReplicaState : uint8_t {
  kNormal,      ///< Its rows are the region's as of the applied entry.
  kEmpty,       ///< It waits for its first snapshot.
  kInstalling,  ///< A snapshot was replacing its rows, which are incomplete. The next start finishes that.
  kMerged,      ///< Its rows belong to another region now. The next start removes it.
  kDamaged,     ///< Its records cannot be read.
};

/// One member of a replica's Raft configuration.
struct ReplicaMember {
  PeerId peer;
  raft::MemberRole role = raft::MemberRole::kVoter;
  PeerAddress address;
};

/// The stored metadata of a store's replica of one region. It is a value type.
struct Replica {
  RegionId id;
  ReplicaState state = ReplicaState::kNormal;
  Status damage;  ///< Of kDamaged; the fields below are incomplete then.

  RegionRecord record;
  std::vector<ReplicaMember> members;  ///< record.conf, decoded.
  MergeState merge;
  std::vector<Fence> fences;  ///< Of unfinished restores: the rows in their ranges are incomplete.
  raft::HardState hard_state;
  ApplyRecord applied;
  LogState log;  ///< The log begins behind log.base.
  LogIndex last_index;
  Term last_term;

  /// The leader may have committed more.
  LogIndex known_commit() const { return std::max(hard_state.commit, applied.applied); }
  /// Whether the rows of its range can be read.
  bool serves_rows() const { return state == ReplicaState::kNormal && id != kPdRegion; }
  /// Without members.
  Region region() const { return {.id = id, .epoch = record.epoch, .begin = record.begin, .end = record.end}; }
};

/// All metadata that a store keeps about regions.
struct StoreReplicas {
  std::vector<Replica> replicas;  ///< The placement driver's first, then in order of key.
  std::map<RegionId, Tombstone> tombstones;
  std::vector<PendingImport> imports;

  /// Points into `replicas`. kNotFound says what became of the region here. kCorruption: it is damaged.
  Result<const Replica*> Find(RegionId region) const;
  /// The damage of the first replica that has any.
  Status FirstDamage() const;
};

/// A replica whose records cannot be read is listed as kDamaged. Other errors are the engine's, and kCorruption.
Result<StoreReplicas> ReadReplicas(EngineReader& engine);

/// The clock and the garbage collection points that a data region stores beside its rows.
struct RegionTimes {
  uint64_t clock_ms = 0;  ///< Since 1970. Raw values expire by it.
  GarbagePoints garbage;
};
/// Decodes all rows of its state machine. kCorruption, kVersionMismatch, and the engine's errors.
Result<RegionTimes> ReadRegionTimes(EngineReader& engine, RegionId region);
/// The same for the placement driver. Empty if the store has no replica of it.
Result<PdState> ReadPdState(EngineReader& engine);

}  // namespace orrery::inspect
