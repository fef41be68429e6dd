#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "api/limits.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

/// What raw clients ask and are told. Keys are the user's own.
namespace orrery {

struct KeyValue {
  Bytes key;
  Bytes value;
  bool operator==(const KeyValue&) const = default;
};

/// The half-open range [start, end); without `end` to the end of the key space. Reverse scans walk the same range from
/// its end.
struct ScanRequest {
  Bytes start;
  std::optional<Bytes> end;
  uint32_t limit = kScanPairsMax;      ///< 1 to kScanPairsMax.
  uint32_t bytes_max = kScanBytesMax;  ///< About so many; 1 to kScanBytesMax.
  bool reverse = false;
  bool keys_only = false;
  /// \deprecated Ignored: the client finds the regions of the range.
  RegionId region = RegionId();

  /// kInvalidArgument naming the field.
  Status Validate() const;
};

struct ScanResponse {
  std::vector<KeyValue> pairs;
  bool more = false;  ///< A limit was reached before the end of the range.
};

/// For how long a key will be there.
struct TimeToLive {
  bool found = false;
  uint64_t seconds = 0;  ///< 0: for ever.
};

/// Of all pairs of a range, whatever regions they lie in.
struct RangeChecksum {
  uint64_t checksum = 0;  ///< The CRC-64/XZ of each pair's key and value, combined by exclusive or.
  uint64_t pairs = 0;
  uint64_t bytes = 0;
  bool operator==(const RangeChecksum&) const = default;
};

}  // namespace orrery
