#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// A cardinality estimator whose serialized form, hash function and estimates are those of Redis.
///
/// A value is a header of 16 bytes ("HYLL", the encoding, three unused bytes, a cached estimate in little-endian order
/// whose top bit marks it as stale) and 16,384 registers. The dense encoding packs them into six bits each, low bits
/// first. The sparse one is a sequence of runs:
///
///   00llllll            l + 1 zeros
///   01llllll llllllll   l + 1 zeros
///   1vvvvvll            l + 1 registers of the value v + 1
///
/// Only Add() may yield to the event loop.
class HyperLogLog {
 public:
  static constexpr size_t kRegisters = 16384;

  /// Whether `value` has a valid header and, if it is dense, the right length.
  static bool HasHeader(ByteView value);
  /// nullopt: it is stale. Requires: HasHeader(value).
  static std::optional<int64_t> CachedEstimate(ByteView value);
  /// nullopt: the runs do not add up to kRegisters. Requires: HasHeader(value).
  static std::optional<HyperLogLog> Decode(ByteView value);

  /// With a stale cache. Sparse until that is too long or cannot hold a register; dense from then on.
  Bytes Encode() const;
  /// Whether a register changed.
  bool Add(ByteView element);
  void Merge(const HyperLogLog& other);
  /// Of the number of distinct elements, with a standard error of 0.81 %.
  int64_t Estimate() const;

 private:
  std::vector<uint8_t> registers_ = std::vector<uint8_t>(kRegisters);
  bool dense_ = false;
};

}  // namespace orrery
