#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/indexed_map.h"
#include "storage/key_range.h"
#include "storage/write_batch.h"

namespace orrery::journal {

/// Names a row that nearly every applied batch replaces, and that is seldom read: the applied index of a region, or one
/// of the rows with the ids of its recent writes.
struct DeferredRow {
  RegionId region;
  std::optional<uint64_t> ordinal;  ///< The number of a row with write ids; absent for the row with the applied index.

  /// Parses a key. Returns nullopt if it does not name a row that may be deferred.
  static std::optional<DeferredRow> Of(ColumnFamily family, ByteView key);

  ColumnFamily family() const { return ordinal ? ColumnFamily::kMeta : ColumnFamily::kRaft; }
  Bytes Key() const;
};

/// Holds in memory the latest values of deferred rows, which are not yet written to RocksDB. In the journal they are
/// ordinary rows, which a recovery replays like any other.
class DeferredRows {
 public:
  /// The approximate memory that the rows take.
  uint64_t bytes() const { return bytes_; }
  /// Returns the row's value, or null if it is not held here. The pointer is valid until the next change.
  const Bytes* Find(const DeferredRow& row) const;
  /// The regions that have deferred rows, in ascending order.
  std::vector<RegionId> Regions() const;
  /// Puts the rows of `region`, or those in `range`, into `out`.
  void CopyTo(RegionId region, WriteBatch& out) const;
  void CopyTo(const KeyRange& range, WriteBatch& out) const;

  void Put(const DeferredRow& row, ByteView value);
  /// Does nothing if the row is not held here.
  void Erase(const DeferredRow& row);
  /// Erases the rows that CopyTo has put into `copied`.
  void Erase(const WriteBatch& copied);

 private:
  using Values = std::map<std::optional<uint64_t>, Bytes>;

  IndexedMap<RegionId, Values> regions_;  ///< The values by region and DeferredRow::ordinal. No inner map is empty.
  uint64_t bytes_ = 0;
};

}  // namespace orrery::journal
