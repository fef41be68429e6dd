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
  std::optional<uint64_t> ordinal;  ///< Absent: the applied index.

  /// nullopt for any other row.
  static std::optional<DeferredRow> Of(ColumnFamily family, ByteView key);

  ColumnFamily family() const { return ordinal ? ColumnFamily::kMeta : ColumnFamily::kRaft; }
  Bytes Key() const;
};

/// The latest values of such rows, where RocksDB has older ones or none. In the journal they are ordinary rows, which a
/// recovery replays like any other.
class DeferredRows {
 public:
  /// About the memory that they take.
  uint64_t bytes() const { return bytes_; }
  /// Null if it is not deferred. Dies with the next change.
  const Bytes* Find(const DeferredRow& row) const;
  /// Ascending.
  std::vector<RegionId> Regions() const;
  /// Puts the rows of `region`, or those in `range`, into `out`.
  void CopyTo(RegionId region, WriteBatch& out) const;
  void CopyTo(const KeyRange& range, WriteBatch& out) const;

  void Put(const DeferredRow& row, ByteView value);
  /// Does nothing if it is not deferred.
  void Erase(const DeferredRow& row);
  /// Erases the rows that CopyTo has put into `copied`.
  void Erase(const WriteBatch& copied);

 private:
  using Values = std::map<std::optional<uint64_t>, Bytes>;

  IndexedMap<RegionId, Values> regions_;  ///< None is empty.
  uint64_t bytes_ = 0;
};

}  // namespace orrery::journal
