#pragma once

#include <cstddef>
#include <cstdint>

#include "runtime/base/bytes.h"

/// What clients may send, and how much they are answered at a time. Clients check it before they ask, stores in any
/// case.
namespace orrery {

constexpr size_t kKeyBytesMax = 4096;
constexpr size_t kValueBytesMax = size_t{8} << 20;
/// Keys and values of one batch together, and how many of them.
constexpr size_t kBatchBytesMax = size_t{8} << 20;
constexpr size_t kBatchRowsMax = 65536;
/// Our own client cuts what need not be one batch into pieces of so many rows.
constexpr size_t kPieceRowsMax = 4096;
/// Of one answer. TiKV's clients may ask for all of a region, which is then split; a connection holds 128 MiB.
constexpr size_t kAnswerBytesMax = size_t{112} << 20;
/// A scan answers at most this many pairs and about this many bytes at a time.
constexpr uint32_t kScanPairsMax = 10240;
constexpr uint32_t kScanBytesMax = 4u << 20;

/// kInvalidArgument or kTooLarge naming what is out of its limits.
Status ValidateKey(ByteView key);
Status ValidateValue(ByteView value);

/// Adds up what a batch holds, row by row.
class BatchLimit {
 public:
  /// Whether one more row fits into a piece. The first one always does.
  bool HasRoom(ByteView key, ByteView value) const {
    return rows_ == 0 || (rows_ < kPieceRowsMax && bytes_ + key.size() + value.size() <= kBatchBytesMax);
  }
  void Count(ByteView key, ByteView value) {
    ++rows_;
    bytes_ += key.size() + value.size();
  }
  /// kInvalidArgument or kTooLarge if the row is not valid, or does not fit.
  Status Add(ByteView key, ByteView value);

 private:
  size_t rows_ = 0;
  size_t bytes_ = 0;
};

}  // namespace orrery
