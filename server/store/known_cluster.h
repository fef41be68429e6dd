#pragma once

#include <optional>
#include <vector>

#include "api/pd/pd_api.h"

namespace orrery {

class Disk;

/// What a store has last heard of its cluster, kept in its data directory: so that stores find the placement driver and
/// each other after they were all down, though processes have been added or replaced since their configuration was
/// written. A hint: who holds the driver stands in the driver's own log.
struct KnownCluster {
  std::vector<StoreId> drivers;      ///< Whose processes hold the placement driver.
  std::vector<StoreAddress> stores;  ///< Where stores are reached.

  /// Whether `self` got its id by joining, and has not heard from the placement driver since. Until then it is listed
  /// without an address.
  bool IsProvisional(StoreId self) const;

  friend bool operator==(const KnownCluster&, const KnownCluster&) = default;
};

inline constexpr char kKnownClusterFile[] = "CLUSTER";

Bytes EncodeKnownCluster(const KnownCluster& known);
/// kCorruption, kVersionMismatch.
Result<KnownCluster> DecodeKnownCluster(ByteView bytes);

/// Nothing if there is no such file yet. Blocking, like every use of Disk.
Result<std::optional<KnownCluster>> ReadKnownCluster(Disk& disk);
Status WriteKnownCluster(Disk& disk, const KnownCluster& known);

}  // namespace orrery
