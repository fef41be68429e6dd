#pragma once

#include <cstdint>

#include "runtime/base/ids.h"

namespace orrery {

/// Joining stores get ids above this one, which the default ids of shards do not reach.
inline constexpr uint64_t kJoinedIdsAbove = 65'000;

/// How a store got its id. PD keeps a new data directory from taking an id of another origin.
struct StoreOrigin {
  /// The numbers are stored and sent.
  enum class Kind : uint8_t {
    kUnknown = 0,  ///< The store runs release 0.4.0 or an earlier one.
    kListed = 1,   ///< An operator chose the id, in a cluster file or with --id.
    kShard = 2,    ///< The store is a further shard of a listed one.
    kJoined = 3,   ///< The cluster gave the id to a store with --join.
  };

  Kind kind = Kind::kUnknown;
  StoreId shard_of = {};  ///< For a shard, the listed store. Invalid if that is not known.

  friend bool operator==(const StoreOrigin&, const StoreOrigin&) = default;
};

/// Returns the kind with this number. Numbers of later releases count as unknown.
constexpr StoreOrigin::Kind OriginKindOf(uint64_t number) {
  return number <= static_cast<uint64_t>(StoreOrigin::Kind::kJoined) ? static_cast<StoreOrigin::Kind>(number)
                                                                     : StoreOrigin::Kind::kUnknown;
}

}  // namespace orrery
