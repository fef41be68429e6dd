#include "storage/rocks/rocks_wal.h"

#include <string>

#include "storage/key_codec.h"
#include "storage/rocks/rocks_engine_impl.h"

namespace orrery {

uint64_t RocksWal::storage_format() const {
  return kStorageFormat;
}

rocksdb::Status RocksWal::Apply(const WriteBatch& batch) {
  return core_.Write(batch, RocksCore::WalUse::kThrough);
}

Status RocksWal::Sync(Lane lane) {
  ORRERY_ASSERT(core_.log == this);
  // On the loop, which is the only writer: beside a write under way the log may end within a record.
  Result<WalMarker::Position> position = WalMarker::Position();
  core_.Inline([&] { position = core_.marker.Here(*core_.db); });
  ORRERY_RETURN_IF_ERROR(core_.WriteStatus(position.status(), "sync"));
  rocksdb::Status outcome;
  core_.InJob(lane, [&] { outcome = core_.sync_barrier->SyncWal(*core_.db); });
  if (outcome.ok()) {
    core_.marker.Synced(*position);
    core_.synced.log = {position->log, position->bytes};
  }
  Status status = FromRocks(outcome);
  if (status.code() == StatusCode::kBusy) status = Status(StatusCode::kIoError, std::string(status.message()));
  return core_.WriteStatus(status, "sync");
}

Status RocksWal::ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) {
  return RocksScanNow(core_, nullptr, range, visit);
}

Status RocksWal::Empty(bool /*is_routine*/) {
  return core_.FlushFamilies();
}

}  // namespace orrery
