#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"

/// Reads and writes Redis' compact sequences of strings and integers, which payloads (rdb.h) hold as strings. All
/// functions may yield.
namespace orrery {

enum class RdbPack : uint8_t { kListpack, kZiplist, kIntset };

/// Reads the elements of a listpack, ziplist or intset. After a failed read, ok() is false and AtEnd() is true.
class RdbPackReader {
 public:
  /// `bytes` outlives it.
  RdbPackReader(RdbPack kind, ByteView bytes);

  bool AtEnd() const { return !ok() || in_.AtEnd(); }
  /// An integer comes as its digits.
  Bytes Next();
  int64_t NextInteger();
  bool ok() const { return in_.ok() && !is_malformed_; }

 private:
  Bytes NextOfListpack();
  Bytes NextOfZiplist();

  RdbPack kind_;
  Decoder in_;
  size_t integer_bytes_ = 0;  ///< Of an intset.
  bool is_malformed_ = false;
};

/// Builds a listpack from strings and integers.
class ListpackWriter {
 public:
  /// Requires: less than 4 GiB in all.
  void Add(ByteView bytes);
  void AddInteger(int64_t number);
  void Append(const ListpackWriter& other);
  size_t size() const { return entries_.size(); }
  Bytes Finish() const;

 private:
  /// Of the entry that begins at `begin`.
  void EndEntry(size_t begin);

  Bytes entries_;
  size_t count_ = 0;
};

}  // namespace orrery
