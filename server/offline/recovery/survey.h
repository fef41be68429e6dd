#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/region.h"
#include "api/timestamp.h"
#include "raft/core/conf_state.h"

/// The value types of a survey, which is one surviving store's input to a recovery plan. It holds the store's Raft
/// state and its largest ids and timestamps, but no user data.
namespace orrery::recovery {

/// One member of a Raft group.
struct GroupMember {
  PeerId peer;
  StoreLife life;
  std::string address;  ///< Empty where the placement driver keeps it.
  raft::MemberRole role = raft::MemberRole::kVoter;
};

/// The members of a group from one log index on.
struct Configuration {
  LogIndex since;
  std::vector<GroupMember> members;
};

/// The Raft state of one replica on a surviving store.
struct Replica {
  PeerId self;
  Region applied;  ///< Without members while it waits for its first snapshot; the fields below are then empty.
  LogIndex commit;
  /// The applied configuration, then each one that the rest of the log leads to.
  std::vector<Configuration> configurations;
  /// The last entry that can be replayed on this store.
  Term last_term;
  LogIndex last_index;
  /// What holds its keys after that entry: first the region itself, then those that the log splits off.
  std::vector<Region> parts;
  /// It takes part in a merge, or entries behind the applied one split or merge it.
  bool reshaping = false;
  /// The merge that it takes part in after the last entry (EncodeMergeAttempt); empty: none.
  Bytes merge_attempt;
  RegionId frozen_for;  ///< The target, if it is the source of that merge.

  bool initialised() const { return !applied.members.empty(); }
};

/// Records that the store has removed its replicas of `region` with ids up to `peer`.
struct RemovedReplica {
  RegionId region;
  PeerId peer;
};

/// The largest values in a store's records, rows and logs.
struct Maxima {
  uint64_t region_id = 0;
  uint64_t region_version = 0;
  uint64_t time_ms = 0;  ///< Since 1970: timestamps and region clocks.
  Timestamp safe_point;
  Timestamp removal_point;
};

/// The last known address of a store.
struct KnownAddress {
  StoreId store;
  std::string address;
};

/// The rows of the placement driver (pd/state/records.h), by name.
using PdRows = std::map<Bytes, Bytes>;

/// Everything that a recovery plan needs to know about one surviving store.
struct Survey {
  ClusterId cluster;
  StoreLife store;
  uint32_t format = 1;  ///< StoreIdent::format.
  uint64_t digest = 0;  ///< Of its Raft state: see DigestOf.
  std::vector<Replica> replicas;
  std::vector<RemovedReplica> removed;
  Maxima maxima;
  std::vector<uint32_t> keyspaces;  ///< Those that have rows or log entries here, ascending.
  PdRows pd_rows;                   ///< After the last entry of its replica of the placement driver.
  /// What it last heard from the placement driver.
  std::vector<StoreId> known_drivers;
  std::vector<KnownAddress> known_addresses;
};

}  // namespace orrery::recovery
