#pragma once

#include <boost/container/deque.hpp>
#include <compare>
#include <optional>

#include "runtime/base/ids.h"
#include "runtime/base/indexed_map.h"
#include "storage/journal/format.h"
#include "storage/write_batch.h"

namespace orrery::journal {

/// Names a log row: a Raft entry, or a region's hard state if `index` is 0. LogRows sort like their keys.
struct LogRow {
  RegionId region;
  LogIndex index;

  /// Parses a key. Returns nullopt if it does not name a log row.
  static std::optional<LogRow> Of(ColumnFamily family, ByteView key);
  /// Returns a row from which to search for `key`: all log rows before the result have keys less than `key`.
  static LogRow AtOrBefore(ByteView key);

  bool is_entry() const { return index != LogIndex(); }
  /// The immediate successor of this row in key order.
  LogRow Next() const { return {region, index.Next()}; }
  Bytes Key() const;
  /// kCorruption unless `value` has the checksum of this row.
  Status Verify(ByteView value) const;

  friend auto operator<=>(const LogRow&, const LogRow&) = default;
};

/// An index of the live log rows that only the journal holds, with the location of each value. Appending to a Raft log,
/// and deleting at either of its ends, take constant time.
class HeldRows {
 public:
  struct Row {
    LogRow name;
    Extent extent;
  };

  size_t size() const { return size_; }
  std::optional<Extent> Find(const LogRow& row) const;
  /// Returns the first held row at or after `row`; nullopt if there is none.
  std::optional<Row> From(const LogRow& row) const;

  void Put(const LogRow& row, const Extent& extent);
  /// Does nothing if the row is not in the index.
  void Erase(const LogRow& row);
  /// Applies the puts and deletes of log rows in `batch`, whose encoding lies at `at` in the journal.
  void Track(const WriteBatch& batch, Position at);

 private:
  struct Slot {
    LogIndex index;
    std::optional<Extent> extent;  ///< Absent if the entry was erased from the middle of the log.
  };
  struct Log {
    std::optional<Extent> hard_state;
    boost::container::deque<Slot> entries;  ///< Sorted by index. The first and the last slot are never erased ones.

    /// The position in `entries` of the first slot at or after `index`.
    size_t PlaceOf(LogIndex index) const;
    bool Has(size_t place, LogIndex index) const { return place < entries.size() && entries[place].index == index; }
  };

  IndexedMap<RegionId, Log> logs_;  ///< A region without held rows has no element.
  size_t size_ = 0;
};

}  // namespace orrery::journal
