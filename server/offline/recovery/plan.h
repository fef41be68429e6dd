#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/offline/recovery/survey.h"

/// The value types of a recovery plan, which says what each surviving store must do so that together they form a new
/// cluster.
namespace orrery::recovery {

/// A surviving store, and the replicas that it keeps.
struct Survivor {
  StoreLife store;
  uint64_t digest = 0;          ///< Survey::digest.
  std::vector<RegionId> stays;  ///< Its replicas that are left as they are, ascending. All others are removed.
};

/// A region that the recovery creates anew, with one voter.
struct Piece {
  Region region;
  std::string address;  ///< Of that voter, in a cluster without a placement driver.
  RegionId source;      ///< The replica on that store whose log is replayed. Invalid: the region begins empty.
  LogIndex last_index;  ///< Where that log ends.
  /// It has every acknowledged write, and is rebuilt only because a split or merge was under way.
  bool complete = false;

  StoreId store() const { return region.members.front().life.store; }
};

/// The initial state of the new cluster's PD. It has no members if the cluster has no PD.
struct PdFounding {
  std::vector<GroupMember> members;
  LogIndex index;         ///< Its log goes on behind this one.
  StoreId source;         ///< Whose replica the rows come from. Invalid: none survived.
  bool complete = false;  ///< That replica has every acknowledged change.
  PdRows rows;
  std::vector<KnownAddress> addresses;  ///< Of the survivors, as far as they are known.
};

/// A complete recovery plan. Every surviving store applies the same one.
struct Plan {
  ClusterId old_cluster;
  ClusterId new_cluster;  ///< A hash of all other fields, so that stores that applied different plans stay apart.
  std::vector<Survivor> survivors;
  std::vector<StoreId> lost;
  /// These and the pieces, each in order of key, cover every key once.
  std::vector<Region> kept;
  std::vector<Piece> pieces;
  std::vector<RegionId> retired;  ///< Ids that get a tombstone on every survivor, ascending.
  PdFounding pd;
  uint64_t first_id = 0;       ///< The new cluster issues none below.
  uint64_t first_time_ms = 0;  ///< The same for timestamps, since 1970.
  Timestamp safe_point;
  /// Locks in pieces of transactions that began at or before it are rolled back: their outcome is no longer recorded.
  Timestamp removal_point;
  std::vector<uint32_t> unnamed_keyspaces;  ///< They have rows, and get the name RecoveredKeyspaceName.

  bool has_pd() const { return !pd.members.empty(); }
};

/// Keys for which acknowledged writes may be missing.
struct LossRange {
  Bytes begin;
  Bytes end;           ///< Empty: no end.
  bool empty = false;  ///< No copy survived.
};

/// In order of key; neighbours of the same kind are joined.
std::vector<LossRange> LossRanges(const Plan& plan);

std::string RecoveredKeyspaceName(uint32_t keyspace);

}  // namespace orrery::recovery
