#include <dlfcn.h>
#include <doctest/doctest.h>
#include <pthread.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <thread>

#include "runtime/real/real_process.h"
#include "runtime/real/test_folder.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_engine_impl.h"

// Forces the interleaving behind RocksDB's false "Missing WAL" on real threads. SyncWAL syncs the files, broadcasts
// that it has, and then locks the DB mutex to update the manifest. This program wraps those three libc calls to hold
// the thread just before that lock, as a busy scheduler could.

namespace {

enum class SyncStage : uint8_t { kIdle, kSynced, kAnnounced };

std::atomic<bool> hold_next_sync = false;
std::atomic<bool> sync_is_held = false;
thread_local SyncStage sync_stage = SyncStage::kIdle;

template <class Argument>
int CallLibc(const char* name, Argument argument) {
  return reinterpret_cast<int (*)(Argument)>(dlsym(RTLD_NEXT, name))(argument);
}

}  // namespace

extern "C" int fdatasync(int file) {
  if (hold_next_sync.exchange(false)) sync_stage = SyncStage::kSynced;
  return CallLibc("fdatasync", file);
}

extern "C" int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  if (sync_stage == SyncStage::kSynced) sync_stage = SyncStage::kAnnounced;
  return CallLibc("pthread_cond_broadcast", condition);
}

extern "C" int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  if (sync_stage == SyncStage::kAnnounced) {
    sync_stage = SyncStage::kIdle;
    sync_is_held = true;
    while (sync_is_held) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return CallLibc("pthread_mutex_lock", mutex);
}

namespace orrery {
namespace {

Status WithEngine(const TestFolder& folder, const std::function<void(RocksCore&)>& body) {
  const RealOptions real{.cluster = ClusterId(1), .node = NodeId(1), .data_directory = folder.path()};
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(real));
  return process->RunFiber([&](Runtime& runtime) {
    EngineOptions options;
    options.manifest_bytes_max = 4096;
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenRocksEngine(runtime, options));
    body(dynamic_cast<RocksSnapshot&>(*engine->TakeSnapshot()).core());
    return Status::Ok();
  });
}

/// Long enough that the record of its flush fills the manifest, so the next record starts a new one.
Bytes ManifestFillingKey() {
  return "u/" + Bytes(4000, 'k');
}

/// Writes a row and closes its WAL; the flush waits for ContinueBackgroundWork. Returns the WAL's path.
std::string CloseWal(RocksCore& core) {
  WriteBatch batch;
  batch.Put(ColumnFamily::kMeta, ManifestFillingKey(), "value");
  CHECK(core.Apply(batch).ok());
  std::unique_ptr<rocksdb::LogFile> wal;
  core.Inline([&] {
    CHECK(core.db->GetCurrentWalFile(&wal).ok());
    CHECK(core.db->PauseBackgroundWork().ok());
    rocksdb::FlushOptions flush;
    flush.wait = false;
    CHECK(core.db->Flush(flush, core.Handle(ColumnFamily::kMeta)).ok());
  });
  return core.db->GetName() + wal->PathName();
}

void SyncWhileFlushing(RocksCore& core) {
  const std::string wal = CloseWal(core);
  hold_next_sync = true;
  std::thread flush([&] {
    const auto pause = [] { std::this_thread::sleep_for(milliseconds(1)); };
    while (!sync_is_held) pause();
    CHECK(core.db->ContinueBackgroundWork().ok());
    for (int i = 0; i < 1000 && std::filesystem::exists(wal); ++i) pause();  // The flush's chance to overtake.
    sync_is_held = false;
    while (std::filesystem::exists(wal)) pause();
  });
  CHECK(core.Sync(Lane::kCommit).ok());
  flush.join();
}

TEST_CASE("WAL: a store opens after a sync was delayed across a flush and a new manifest") {
  const TestFolder folder;
  REQUIRE(WithEngine(folder, SyncWhileFlushing).ok());
  const Status reopened = WithEngine(folder, [](RocksCore& core) {
    CHECK(RocksGet(core, nullptr, ColumnFamily::kMeta, ManifestFillingKey()).value() == "value");
  });
  CHECK(reopened.ToString() == "OK");
}

TEST_CASE("WAL: a store that has lost a closed WAL with unflushed rows is refused") {
  const TestFolder folder;
  std::string wal;
  const Status written = WithEngine(folder, [&](RocksCore& core) {
    wal = CloseWal(core);
    CHECK(core.Sync(Lane::kCommit).ok());
  });
  REQUIRE(written.ok());
  REQUIRE(std::filesystem::remove(wal));
  CHECK(WithEngine(folder, [](RocksCore&) {}).code() == StatusCode::kCorruption);
}

}  // namespace
}  // namespace orrery
