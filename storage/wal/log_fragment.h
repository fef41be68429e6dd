#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "runtime/base/bytes.h"

/// The framing of write-ahead logs and manifests, for which RocksDB publishes no reader. Pure. Internal.
namespace orrery::rocks_log {

// RocksDB's log format (the LevelDB log): blocks of 32 KiB; a record is checksum (4), length (2), type (1), payload,
// never across a block; what does not fit is split into first, middle..., last.
inline constexpr uint64_t kBlockBytes = 32768;
inline constexpr uint64_t kHeaderBytes = 7;
enum : uint8_t { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

/// The stored checksum is rotated, so that a checksum of checksummed data is not a fixed point.
inline uint32_t Masked(uint32_t crc) {
  return ((crc >> 15) | (crc << 17)) + 0xa282ead8u;
}

/// A record of RocksDB's log format, or the part of one that lies in one block. `end` is the offset just after it.
struct Fragment {
  uint8_t type = 0;
  ByteView payload;
  uint64_t end = 0;
};

/// The intact fragment at `offset`, if there is one.
inline std::optional<Fragment> FragmentAt(ByteView log, uint64_t offset) {
  const uint64_t block_end = (offset / kBlockBytes + 1) * kBlockBytes;
  const uint64_t limit = std::min<uint64_t>(block_end, log.size());
  if (offset + kHeaderBytes > limit) return std::nullopt;
  Decoder header(log.substr(offset, kHeaderBytes));
  const uint32_t stored = header.Fixed32();
  const uint64_t length_low = header.Fixed8();
  const uint64_t length = length_low | (static_cast<uint64_t>(header.Fixed8()) << 8);
  const uint8_t type = header.Fixed8();
  if (type < kFull || type > kLast) return std::nullopt;
  const uint64_t end = offset + kHeaderBytes + length;
  if (end > limit) return std::nullopt;
  if (Masked(Crc32c(log.substr(offset + 6, 1 + length))) != stored) return std::nullopt;
  return Fragment{type, log.substr(offset + kHeaderBytes, length), end};
}

}  // namespace orrery::rocks_log
