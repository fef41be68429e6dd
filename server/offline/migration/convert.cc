#include "server/offline/migration/convert.h"

#include "api/keys/keys.h"
#include "raft/kv/raw_value.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/region_keys.h"
#include "runtime/real/real_process.h"
#include "storage/committer.h"
#include "storage/for_each_row.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery::migrate {
namespace {

constexpr size_t kConvertBatchBytes = size_t{1} << 20;

Result<std::unique_ptr<Engine>> OpenScratchEngine(Runtime& runtime, const std::string& folder) {
  // Everything is read once, in order: a large cache would only take memory.
  return OpenRocksEngine(
      runtime, {.folder = folder, .wal_bytes_max = uint64_t{128} << 20, .block_cache_bytes = uint64_t{8} << 20});
}

Status WithScratchEngine(const std::string& scratch, const std::string& folder,
                         FunctionRef<Status(Runtime&, Engine&, Committer&)> body) {
  RealOptions options{.cluster = ClusterId(1), .node = NodeId(1), .data_directory = scratch};
  options.log.level = LogLevel::kError;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(options));
  return process->RunFiber([&](Runtime& runtime) {
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenScratchEngine(runtime, folder));
    Committer committer(runtime, *engine, CommitterOptions());
    return body(runtime, *engine, committer);
  });
}

Status CopyPairs(Runtime& runtime, Engine& old, PairDigest& digest) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenScratchEngine(runtime, EngineOptions().folder));
  Committer committer(runtime, *engine, CommitterOptions());
  WriteBatch batch;
  const Status copied = ForEachFormat0Pair(old, [&](ByteView key, ByteView value) {
    if (batch.size_bytes() >= kConvertBatchBytes) {
      ORRERY_RETURN_IF_ERROR(committer.Commit(batch, Durability::kBuffered));
      batch.Clear();
    }
    digest.Add(key, value);
    batch.Put(ColumnFamily::kData, RowKey(KeyMode::kRaw, Keyspace(), key), EncodeRawValue({.value = value}));
    return Status::Ok();
  });
  if (!copied.ok() || batch.empty()) return copied;
  ORRERY_RETURN_IF_ERROR(committer.Commit(batch, Durability::kSync));
  return engine->Flush();
}

/// As after a snapshot. The log keeps its position because peer ids are made of positions.
Status PutReplica(Runtime& runtime, Engine& engine, const Baseline& baseline, PeerId peer, WriteBatch& batch) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<LogStore> logs, LogStore::Open(runtime, engine, LogStoreOptions()));
  const LastEntry& last = baseline.last;
  GroupStorage storage(logs->Create(batch, kFirstRawRegion, last.index, last.term));
  storage.PutRegion(batch, {.self = peer, .epoch = {.version = 1, .conf_version = 1}, .conf = baseline.membership});
  storage.PutApplied(batch, {.applied = last.index, .term = last.term});
  raft::Ready ready;
  ready.hard_state = raft::HardState{.term = last.term, .vote = PeerId(), .commit = last.index};
  storage.Put(batch, ready);
  return storage.Load();
}

Status VerifyPairs(Engine& engine, const PairDigest& expected) {
  PairDigest found;
  const Status read = ForEachRow(engine, {ColumnFamily::kData, {}, {}}, [&](ByteView row_key, ByteView stored) {
    ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(row_key));
    ORRERY_ASSIGN_OR_RETURN(const RawValue value, DecodeRawValue(stored));
    found.Add(key.user_key, value.value);
    return Status::Ok();
  });
  if (!read.ok() || found == expected) return read;
  return Status(StatusCode::kCorruption, "the " + std::to_string(found.pairs) + " keys read back differ from the " +
                                             std::to_string(expected.pairs) + " keys converted");
}

}  // namespace

Result<Format0Replica> InspectOldEngine(const std::string& scratch) {
  Format0Replica replica;
  const Status status = WithScratchEngine(scratch, kOldEngineCopy, [&](Runtime&, Engine& old, Committer&) {
    ORRERY_ASSIGN_OR_RETURN(replica, ReadFormat0Replica(old));
    return Status::Ok();
  });
  if (!status.ok()) return status;
  return replica;
}

Result<PairDigest> ConvertPairs(const std::string& scratch, const Format0Replica& replica) {
  PairDigest digest;
  const Status status =
      WithScratchEngine(scratch, kOldEngineCopy, [&](Runtime& runtime, Engine& old, Committer& writer) {
        ORRERY_RETURN_IF_ERROR(ReplayFormat0Log(old, writer, replica.applied));
        return CopyPairs(runtime, old, digest);
      });
  if (!status.ok()) return status;
  return digest;
}

Status FinishNewEngine(const std::string& scratch, const Baseline& baseline, PeerId peer,
                       const std::optional<Bytes>& founders) {
  return WithScratchEngine(scratch, EngineOptions().folder, [&](Runtime& runtime, Engine& engine, Committer& writer) {
    WriteBatch batch;
    // Also without data: a repeated `ctl init` must not found the cluster on this store a second time.
    if (founders) batch.Put(ColumnFamily::kMeta, kClusterRecordKey, *founders);
    if (peer.valid()) ORRERY_RETURN_IF_ERROR(PutReplica(runtime, engine, baseline, peer, batch));
    if (!batch.empty()) ORRERY_RETURN_IF_ERROR(writer.Commit(batch, Durability::kSync));
    ORRERY_RETURN_IF_ERROR(engine.Flush());
    return VerifyPairs(engine, peer.valid() ? baseline.digest : PairDigest());
  });
}

}  // namespace orrery::migrate
