#include "server/offline/inspection/compact.h"

#include "runtime/real/owner_guard.h"
#include "runtime/real/real_process.h"
#include "server/offline/inspection/engine_files.h"
#include "server/offline/inspection/verify.h"
#include "storage/offline/stored_options.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery::inspect {
namespace {

/// Stays free for the manifest, and for the next start.
constexpr uint64_t kSpareBytes = uint64_t{16} << 20;
/// Everything is read once, in order.
constexpr uint64_t kCompactionCacheBytes = uint64_t{8} << 20;

/// The recovery writes the write-ahead log to tables, and no guard stops it before the disk is full.
Status CheckSpaceForRecovery(StoppedDirectory& directory) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<EngineFile> files, ListFilesOnDisk(directory));
  uint64_t needed = kSpareBytes;
  for (const EngineFile& file : files) needed += file.kind == FileKind::kWal ? file.bytes : 0;
  if (directory.disk().FreeBytes().value_or(UINT64_MAX) >= needed) return Status::Ok();
  return Status(StatusCode::kNoSpace, "the disk has less than the " + std::to_string(needed) +
                                          " free bytes that are needed to begin; nothing was changed");
}

/// Only reads. Returns the options to compact with.
Result<EngineOptions> PrepareCompaction(StoppedDirectory& directory) {
  Verdict verdict;
  VerifyEngineFiles(directory, verdict);
  ORRERY_RETURN_IF_ERROR(verdict.ToStatus());
  ORRERY_RETURN_IF_ERROR(directory.OpenEngine().status());
  ORRERY_RETURN_IF_ERROR(CheckSpaceForRecovery(directory));
  ORRERY_ASSIGN_OR_RETURN(EngineOptions options, offline::ReadStoredOptions(directory.stored()));
  options.block_cache_bytes = kCompactionCacheBytes;
  options.reclaim_after = Duration::zero();
  return options;
}

/// Suspends.
Status CompactEngine(Runtime& runtime, const EngineOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenRocksEngine(runtime, options));
  const Status compacted = engine->Compact(
      [&](uint64_t bytes) { return runtime.disk.FreeBytes().value_or(UINT64_MAX) >= bytes + kSpareBytes; });
  if (compacted.code() != StatusCode::kCancelled) return compacted;
  return Status(StatusCode::kNoSpace,
                "the disk has too little free space for the new files; the compaction stopped, and no data is lost");
}

}  // namespace

Result<CompactedBytes> CompactDirectory(const std::string& path, const encryption::Options& keys) {
  ORRERY_ASSIGN_OR_RETURN(auto directory, StoppedDirectory::Open(path, keys));
  ORRERY_ASSIGN_OR_RETURN(const OwnerGuard owner, OwnerGuard::Take(path, OwnerGuard::Writers::kOwner, kStoreIdentFile));
  ORRERY_ASSIGN_OR_RETURN(const EngineOptions options, PrepareCompaction(*directory));
  CompactedBytes bytes{.before = directory->disk().UsedBytes()};
  const RealOptions real = directory->ProcessOptions();
  directory.reset();  // The process takes the directory's lock, and fails if a store has started since.
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(real));
  ORRERY_RETURN_IF_ERROR(process->RunFiber([&](Runtime& runtime) {
    const Status compacted = CompactEngine(runtime, options);
    bytes.after = runtime.disk.UsedBytes();
    return compacted;
  }));
  return bytes;
}

}  // namespace orrery::inspect
