#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/keys.h"
#include "api/pd_api.h"
#include "api/timestamp.h"

/// Points in a cluster's history (docs/internals/decisions/0023-histories.md). A timestamp alone does not name one: a
/// cluster that was founded again, or whose directories were put back, passes the same times with other data. Nothing
/// here suspends.
namespace orrery {

/// Whatever outlives a request and refers to a state of the cluster keeps one of these, and passes it to CheckMoment
/// (client/history_witness.h) before it relies on that state again.
struct Moment {
  Timestamp at = {};  ///< Zero: no moment. Every cluster contains that.
  /// The leadership of the placement driver during which the state was read. Zero without Feature::kHistories.
  uint64_t era = 0;
  Keyspace keyspace = {};  ///< The moment is also lost when this keyspace is deleted.

  friend bool operator==(const Moment&, const Moment&) = default;
};

/// The placement driver's answer about a Moment.
struct MomentVerdict {
  uint8_t is_contained = 0;
  uint8_t is_keyspace_deleted = 0;
  Timestamp now;     ///< A new timestamp.
  uint64_t era = 0;  ///< In which it was issued.
};

/// When a keyspace existed. Its number is never used again in the same history.
struct KeyspaceLife {
  uint32_t id = 0;
  std::string name;
  Timestamp created = {};  ///< Zero: it was created without Feature::kHistories.
  Timestamp deleted = {};  ///< Zero: it still exists.

  bool Includes(Timestamp at) const { return created <= at && (deleted == Timestamp() || at < deleted); }
  friend bool operator==(const KeyspaceLife&, const KeyspaceLife&) = default;
};

struct KeyspaceLives {
  std::vector<KeyspaceLife> lives;  ///< By number, with the default keyspace.
  uint32_t numbers_below = 1;       ///< No keyspace has had this number or a larger one.
};

Bytes EncodePd(const Moment& message);
Bytes EncodePd(const MomentVerdict& message);
Bytes EncodePd(const KeyspaceLives& message);

template <>
Result<Moment> DecodePd(ByteView bytes);
template <>
Result<MomentVerdict> DecodePd(ByteView bytes);
template <>
Result<KeyspaceLives> DecodePd(ByteView bytes);

}  // namespace orrery
