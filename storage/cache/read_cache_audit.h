#pragma once

#include "storage/rocks/rocks_core.h"

/// Assertions that the read caches agree with RocksDB. They cost far more than the caches save, and read on the event
/// loop, so they run only where Buggify asks for it. A read that fails proves nothing, and is ignored. `snapshot` null
/// stands for the present state. Nothing here suspends. Internal.
namespace orrery {

/// What `view` would jump over in `span` holds no row but whole keys with no version after their gap's timestamp.
void AuditGaps(RocksCore& core, ColumnFamily family, const KeySpan& span, const rocksdb::Snapshot* snapshot,
               KnownGaps::View view);
/// `newest` is the key's newest version, and with `is_unlocked` the key has no lock.
void AuditNewest(RocksCore& core, const rocksdb::Snapshot* snapshot, ByteView row_key,
                 const std::optional<EngineVersion>& newest, bool is_unlocked);
/// All that the caches know about `range` holds for the present state, although an import of it is still open.
void AuditImported(RocksCore& core, const KeyRange& range);

}  // namespace orrery
