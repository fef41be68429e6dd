#include "server/offline/inspection/versions.h"

#include "txn/mvcc/reader.h"

namespace orrery::inspect {

Status ForEachLock(const offline::OfflineEngine& engine, const StoreReplicas& store, const KeyRange& rows,
                   FunctionRef<bool(const RowKeyParts& key, const txn::LockRecord& lock)> visit) {
  ORRERY_RETURN_IF_ERROR(store.FirstDamage());
  for (const Replica& replica : store.replicas) {
    if (!replica.serves_rows()) continue;
    const RegionSnapshot region = SnapshotOf(engine, replica);
    const auto row = region.Scan(ColumnFamily::kLock, rows.begin, rows.end);
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(row->key()));
      ORRERY_ASSIGN_OR_RETURN(txn::LockRecord lock, txn::DecodeLock(row->value()));
      if (lock.kind == txn::LockKind::kPut) {
        ORRERY_ASSIGN_OR_RETURN(lock.value, txn::MvccReader(region).ValueOf(row->key(), lock));
      }
      if (!visit(key, lock)) return Status::Ok();
    }
    ORRERY_RETURN_IF_ERROR(row->status());
  }
  return Status::Ok();
}

Status ForEachVersion(const RegionSnapshot& region, ByteView row_key, FunctionRef<bool(const txn::Version&)> visit) {
  txn::VersionWalk walk(region, row_key, txn::kNewest);
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<txn::Version> version, walk.Next());
    if (!version) return Status::Ok();
    if (version->record.kind == txn::CommitKind::kPut) {
      ORRERY_ASSIGN_OR_RETURN(version->record.value, txn::MvccReader(region).ValueOf(row_key, version->record));
    }
    if (!visit(*version)) return Status::Ok();
  }
}

}  // namespace orrery::inspect
