#pragma once

#include <boost/container/deque.hpp>
#include <compare>
#include <optional>

#include "runtime/base/ids.h"
#include "runtime/base/indexed_map.h"
#include "storage/journal/format.h"
#include "storage/write_batch.h"

namespace orrery::journal {

/// Names a log row: a Raft entry, or with index 0 a hard state. The order is that of their keys.
struct LogRow {
  RegionId region;
  LogIndex index;

  /// nullopt for any other row.
  static std::optional<LogRow> Of(ColumnFamily family, ByteView key);
  /// No log row before the result has a key at or behind `key`.
  static LogRow AtOrBefore(ByteView key);

  bool is_entry() const { return index != LogIndex(); }
  /// No log row lies between this one and the result.
  LogRow Next() const { return {region, index.Next()}; }
  Bytes Key() const;
  /// kCorruption unless `value` has the checksum of this row.
  Status Verify(ByteView value) const;

  friend auto operator<=>(const LogRow&, const LogRow&) = default;
};

/// Where the values of the live log rows lie that only the journal holds. Appending to a log, and deleting at either of
/// its ends, take constant time.
class HeldRows {
 public:
  struct Row {
    LogRow name;
    Extent extent;
  };

  size_t size() const { return size_; }
  std::optional<Extent> Find(const LogRow& row) const;
  /// The first row that is `row` or behind it.
  std::optional<Row> From(const LogRow& row) const;

  void Put(const LogRow& row, const Extent& extent);
  /// Does nothing if it is not held.
  void Erase(const LogRow& row);
  /// Applies the changes of log rows in `batch`, whose encoding lies at `at`.
  void Track(const WriteBatch& batch, Position at);

 private:
  struct Slot {
    LogIndex index;
    std::optional<Extent> extent;  ///< Absent: it was erased between two others.
  };
  struct Log {
    std::optional<Extent> hard_state;
    boost::container::deque<Slot> entries;  ///< Ascending. The first and the last are not erased.

    /// The place of the first slot at or behind `index`.
    size_t PlaceOf(LogIndex index) const;
    bool Has(size_t place, LogIndex index) const { return place < entries.size() && entries[place].index == index; }
  };

  IndexedMap<RegionId, Log> logs_;  ///< None is empty.
  size_t size_ = 0;
};

}  // namespace orrery::journal
