#pragma once

#include <optional>

#include "server/offline/inspection/pairs.h"
#include "txn/mvcc/records.h"

/// Visits the locks and versions of transactional keys, one at a time. Each record of a put comes with its value,
/// however long. A visit returns false to end the walk. Errors are kCorruption, kVersionMismatch and kIoError.
namespace orrery::inspect {

/// The locks in `rows` of all replicas that serve rows, in order of key.
Status ForEachLock(const offline::OfflineEngine& engine, const StoreReplicas& store, const KeyRange& rows,
                   FunctionRef<bool(const RowKeyParts& key, const txn::LockRecord& lock)> visit);

/// The commit and rollback records of one key, newest first. Requires: `region` holds the key.
Status ForEachVersion(const RegionSnapshot& region, ByteView row_key, FunctionRef<bool(const txn::Version&)> visit);

}  // namespace orrery::inspect
