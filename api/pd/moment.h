#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/keys/keys.h"
#include "api/pd/pd_api.h"
#include "api/timestamp.h"

/// Positions in a cluster's history (docs/internals/decisions/0023-histories.md). A timestamp alone does not identify
/// one: a cluster that was initialised again, or whose directories were replaced by older copies, passes the same times
/// with other data. Nothing here suspends.
namespace orrery {

/// A position in a cluster's history. Anything that outlives a request and refers to a state of the cluster keeps one,
/// and passes it to CheckMoment (client/history_witness.h) before it relies on that state again.
struct Moment {
  Timestamp at = {};  ///< The state's timestamp. Zero means no position, and every cluster contains that.
  /// The id of the PD leadership during which the state was read. Zero without Feature::kHistories.
  uint64_t era = 0;
  Keyspace keyspace = {};  ///< The moment also becomes invalid when this keyspace is deleted.

  friend bool operator==(const Moment&, const Moment&) = default;
};

/// PD's answer to whether the cluster's history contains a Moment.
struct MomentVerdict {
  uint8_t is_contained = 0;
  uint8_t is_keyspace_deleted = 0;
  Timestamp now;     ///< A newly issued timestamp.
  uint64_t era = 0;  ///< The id of the PD leadership that issued `now`.
};

/// The lifetime of a keyspace. Its number is never used again in the same history.
struct KeyspaceLife {
  uint32_t id = 0;
  std::string name;
  Timestamp created = {};  ///< Zero if the keyspace was created without Feature::kHistories.
  Timestamp deleted = {};  ///< Zero while the keyspace exists.

  bool Includes(Timestamp at) const { return created <= at && (deleted == Timestamp() || at < deleted); }
  friend bool operator==(const KeyspaceLife&, const KeyspaceLife&) = default;
};

/// The lifetimes of a cluster's keyspaces.
struct KeyspaceLives {
  std::vector<KeyspaceLife> lives;  ///< Sorted by number. It includes the default keyspace.
  uint32_t numbers_below = 1;       ///< No keyspace has had this number or a larger one.
};

/// The keyspaces of a cluster whose numbers need not rise.
struct KeyspaceHistory {
  std::vector<KeyspaceLife> lives;  ///< As in KeyspaceLives.
  std::vector<uint32_t> deleted;    ///< The numbers of all keyspaces whose deletion has ever begun, ascending.
};

Bytes EncodePd(const Moment& message);
Bytes EncodePd(const MomentVerdict& message);
Bytes EncodePd(const KeyspaceLives& message);
Bytes EncodePd(const KeyspaceHistory& message);

template <>
Result<Moment> DecodePd(ByteView bytes);
template <>
Result<MomentVerdict> DecodePd(ByteView bytes);
template <>
Result<KeyspaceLives> DecodePd(ByteView bytes);
template <>
Result<KeyspaceHistory> DecodePd(ByteView bytes);

}  // namespace orrery
