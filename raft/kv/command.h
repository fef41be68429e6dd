#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "api/fence.h"
#include "api/timestamp.h"
#include "api/write_id.h"
#include "raft/kv/erased_ranges.h"
#include "runtime/base/bytes.h"
#include "storage/column_family.h"

/// What stands in the log of a region with data: plain changes of rows, which the leader has decided on before it
/// proposed them. Stored and sent: numbers are never renumbered, the format is versioned (golden test).
///
///   command := version:u8 kind:u8 body
///   write   := flags:u8 [opened_ms:varint random:u64 number:varint (number - lowest_unanswered):varint]
///              count:varint { row } [erased range, as in raft/kv/erased_ranges.h]
///   row     := (family * 2 + deleted):u8 key:length-prefixed [value:length-prefixed]
///   clock   := milliseconds:varint
///   garbage := safe:varint removed:varint
///   fence   := as in api/fence.h
namespace orrery {

enum class DataCommandKind : uint8_t {
  kWrite = 1,    ///< Changes rows and remembers the write's name.
  kClock = 2,    ///< Moves the region's clock on.
  kGarbage = 3,  ///< Moves the region's GarbagePoints on.
  kFence = 4,    ///< Changes the region's Fences. Needs cluster version 2.
};

/// Up to where old versions of transactional data are not needed any more. Both only grow.
struct GarbagePoints {
  /// Nobody reads below it, and transactions that began at or before it lock nothing any more.
  Timestamp safe;
  /// Versions that nobody can read at it or later, and rollbacks up to it, may have been removed. At most `safe`.
  Timestamp removed;
  friend bool operator==(const GarbagePoints&, const GarbagePoints&) = default;
};

/// A new value for a row, or its removal.
struct RowChange {
  ColumnFamily family = ColumnFamily::kData;
  Bytes key;
  std::optional<Bytes> value;  ///< Absent: the row is removed.

  friend bool operator==(const RowChange&, const RowChange&) = default;
};

/// The same as it stands in a command.
struct RowChangeView {
  ColumnFamily family = ColumnFamily::kData;
  ByteView key;
  std::optional<ByteView> value;
};

/// Later changes of the same row win. Requires: CheckWriteId(id) holds, the rows are in families of replicated data.
Bytes EncodeWrite(const WriteId& id, std::span<const RowChange> rows);
/// An unnamed write that removes history. Needs cluster version 3.
Bytes EncodeErasure(std::span<const RowChange> rows, const ErasedRange& erased);
/// A write whose comparison failed: changes nothing, but closes its number, so that a repeat fails, too.
Bytes EncodeFailedComparison(const WriteId& id);
/// Milliseconds since 1970.
Bytes EncodeClock(uint64_t ms);
/// Requires: points.removed <= points.safe.
Bytes EncodeGarbage(const GarbagePoints& points);
/// Requires: `change` is valid.
Bytes EncodeFenceChange(const Fence& change);

/// A decoded command. Views point into its bytes.
struct DataCommand {
  DataCommandKind kind = DataCommandKind::kWrite;

  WriteId id;
  bool comparison_failed = false;
  std::vector<RowChangeView> rows;
  std::optional<ErasedRange> erased;

  uint64_t clock_ms = 0;  ///< kClock
  GarbagePoints garbage;  ///< kGarbage
  Fence fence;            ///< kFence
};
/// Replaces `command`, whose memory is used again. kCorruption if malformed, kVersionMismatch for an unknown version.
Status DecodeDataCommand(ByteView bytes, DataCommand& command);

}  // namespace orrery
