#include "storage/rocks/rocks_wal.h"

#include <algorithm>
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

/// A write first replaces every full write buffer. If the first replacement fails to begin a new log, RocksDB 7.8 keeps
/// its references to the other full families, and a build with assertions then aborts when it closes. A flush has no
/// such fault, and leaves the log empty, so that the replacements which follow need no new one and cannot fail.
rocksdb::Status RocksWal::PrepareWrite(bool logged) {
  rocksdb::Status status;
  // Writes that bypass the log leave it empty, so an early flush ends these checks for good.
  if (!is_empty_ && core_.job_errors->First().ok()) status = FlushFullBuffer(logged ? 1 : 0);
  if (logged) is_empty_ = false;
  return status;
}

rocksdb::Status RocksWal::FlushFullBuffer(int tolerated) {
  constexpr uint64_t kBufferBytesMin = uint64_t{64} << 10;  // RocksDB raises smaller sizes to this.
  const uint64_t nearly_full = std::max(core_.options.write_buffer_bytes, kBufferBytesMin) / 8 * 7;
  for (int number = 0; number < kColumnFamilyCount; ++number) {
    const auto family = static_cast<ColumnFamily>(number);
    if (core_.Property(family, rocksdb::DB::Properties::kCurSizeActiveMemTable) < nearly_full) continue;
    if (tolerated-- > 0) continue;
    rocksdb::FlushOptions flush;
    flush.wait = false;
    flush.allow_write_stall = true;
    const rocksdb::Status flushed = core_.db->Flush(flush, core_.Handle(family));
    is_empty_ = flushed.ok();
    return flushed.IsTryAgain() ? rocksdb::Status::Incomplete() : flushed;
  }
  return rocksdb::Status::OK();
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
