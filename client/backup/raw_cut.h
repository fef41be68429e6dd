#pragma once

#include "client/backup/cluster.h"

/// A consistent snapshot of all raw rows. They have no versions, so leaders pause raw writes and pin their regions'
/// states. Then a timestamp is taken, and each leader confirms that its region has not changed since it was pinned. So
/// all pins show the state at that timestamp. Everything here suspends.
namespace orrery::backup {

/// Identifies one consistent snapshot of raw rows, and the pinned region states that form it.
struct RawCut {
  uint64_t id = 0;
  Timestamp at;                   ///< The timestamp of the snapshot; zero if the cluster has no PD.
  std::vector<PinnedRange> pins;  ///< The pinned states, in key order.
};

/// Pins the raw ranges among `ranges` for the time `hold`. `borders` are the probable region boundaries, in order.
/// Retries while regions change, and finally fails with kTimeout and the last cause.
Result<RawCut> TakeRawCut(Cluster& cluster, const std::vector<KeySpan>& ranges, const std::vector<Bytes>& borders,
                          Duration hold);
/// Keeps the pins of the snapshot `cut` for `hold` from now; zero releases them. Stores that do not answer are skipped.
void HoldPins(Cluster& cluster, uint64_t cut, const std::vector<PinnedRange>& pins, Duration hold);
/// Reads pinned rows like RowSource::Read. kCompacted if the store has lost the pin, or has not answered for a while.
Result<RowSource::Page> ReadPinned(Cluster& cluster, const std::vector<PinnedRange>& pins, const KeySpan& range,
                                   size_t bytes_max);

}  // namespace orrery::backup
