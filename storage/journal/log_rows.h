#pragma once

#include <compare>
#include <map>
#include <optional>

#include "runtime/base/ids.h"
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
  Bytes Key() const;
  /// kCorruption unless `value` has the checksum of this row.
  Status Verify(ByteView value) const;

  friend auto operator<=>(const LogRow&, const LogRow&) = default;
};

/// Where the values of the live log rows lie that only the journal holds.
using HeldRows = std::map<LogRow, Extent>;

/// Applies the changes of log rows in `batch`, whose encoding lies at `at`.
void TrackLogRows(const WriteBatch& batch, Position at, HeldRows& held);

}  // namespace orrery::journal
