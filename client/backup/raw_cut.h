#pragma once

#include "client/backup/cluster.h"

/// One state of all raw rows. They have no versions, so leaders pause raw writes and pin their regions' states. Then a
/// timestamp is taken, and each leader confirms that its region has not changed since it was pinned. So all pins show
/// the moment of the timestamp. Everything here suspends.
namespace orrery::backup {

struct RawCut {
  uint64_t id = 0;
  Timestamp at;                   ///< Zero without a placement driver.
  std::vector<PinnedRange> pins;  ///< In key order.
};

/// Pins the raw ones of `ranges` for `hold`. `borders`: where regions probably end, in order. Tries again while regions
/// change, then ends with kTimeout and the last cause.
Result<RawCut> TakeRawCut(Cluster& cluster, const std::vector<KeySpan>& ranges, const std::vector<Bytes>& borders,
                          Duration hold);
/// Keeps a cut's pins for `hold` from now; zero releases them. Stores that do not answer are passed over.
void HoldPins(Cluster& cluster, uint64_t cut, const std::vector<PinnedRange>& pins, Duration hold);
/// As RowSource::Read. kCompacted: the store has lost the pin, or has not answered for a while.
Result<RowSource::Page> ReadPinned(Cluster& cluster, const std::vector<PinnedRange>& pins, const KeySpan& range,
                                   size_t bytes_max);

}  // namespace orrery::backup
