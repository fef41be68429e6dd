#pragma once

#include <vector>

#include "api/methods.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"

/// What a store tells of its hottest keys and regions, and is told of their limits: plain structs and their codec.
namespace orrery {

/// A key that clients ask for too often. Of transactional data the start of its rows.
struct KeyLimit {
  Bytes row_key;
  uint32_t per_second = 0;  ///< Requests at one store. Zero: as many as come.
  friend bool operator==(const KeyLimit&, const KeyLimit&) = default;
};

struct HotKey {
  Bytes row_key;
  uint64_t reads = 0;  ///< Within the window, about.
  uint64_t writes = 0;
  friend bool operator==(const HotKey&, const HotKey&) = default;
};
struct HotRegion {
  RegionId region;
  uint64_t reads = 0;
  uint64_t writes = 0;
  friend bool operator==(const HotRegion&, const HotRegion&) = default;
};
/// The hottest first.
struct TrafficReport {
  seconds window{0};
  uint64_t refused = 0;  ///< Requests about limited keys, since the start.
  std::vector<HotKey> keys;
  std::vector<HotRegion> regions;
  std::vector<KeyLimit> limits;  ///< By row key.
  friend bool operator==(const TrafficReport&, const TrafficReport&) = default;
};

Bytes EncodeTrafficReport(const TrafficReport& report);
Bytes EncodeKeyLimit(const KeyLimit& limit);
/// With a checksum, as they stand on the disk.
Bytes EncodeKeyLimits(const std::vector<KeyLimit>& limits);
// kCorruption, kVersionMismatch.
Result<TrafficReport> DecodeTrafficReport(ByteView bytes);
Result<KeyLimit> DecodeKeyLimit(ByteView bytes);
Result<std::vector<KeyLimit>> DecodeKeyLimits(ByteView bytes);

}  // namespace orrery
