#pragma once

#include "storage/rocks/rocks_core.h"

/// Assertions that the read caches agree with RocksDB. They cost far more than the caches save, and read on the event
/// loop, so they run only when Buggify enables them. A read that fails proves nothing, and is ignored. A null
/// `snapshot` means the current state. Nothing here suspends. Internal.
namespace orrery {

/// Asserts that the gaps that `view` would skip in `span` hide no live row: a key in a gap lies there with all its
/// versions, and none of them is newer than the gap's timestamp.
void AuditGaps(RocksCore& core, ColumnFamily family, const KeySpan& span, const rocksdb::Snapshot* snapshot,
               KnownGaps::View view);
/// Asserts that `newest` is the key's newest version and, if `is_unlocked` is set, that the key has no lock.
void AuditNewest(RocksCore& core, const rocksdb::Snapshot* snapshot, ByteView row_key,
                 const std::optional<EngineVersion>& newest, bool is_unlocked);
/// Asserts that everything cached about `range` is true of the current state, while an import of it is still open.
void AuditImported(RocksCore& core, const KeyRange& range);

}  // namespace orrery
