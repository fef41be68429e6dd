#include "server/cleanup/expired_raw_rows.h"

#include <algorithm>

#include "raft/kv/known_time.h"
#include "raft/kv/raw_store.h"
#include "raft/kv/raw_value.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "server/store/raw/await_done.h"

namespace orrery {
namespace {

/// Rows that are written again soon after they have expired need no removal.
constexpr uint64_t kRawGraceMs = 60'000;

/// 0: never, or the value is damaged, and whoever reads it stops the store.
uint64_t RawExpiryMs(ByteView stored) {
  const Result<RawValue> value = DecodeRawValue(stored);
  return value.ok() && value->expires_s < UINT64_MAX / 1000 ? value->expires_s * 1000 : 0;
}

}  // namespace

ExpiredRawRows::ExpiredRawRows(Runtime& runtime, RawStore& raw, const KnownTime& time)
    : CleanupTask("raw", SpanOfPrefix("r")), runtime_(runtime), raw_(raw), time_(time) {}

uint64_t ExpiredRawRows::NowMs() {
  // Legal: sooner is more work.
  const uint64_t grace_ms = runtime_.probes.Buggify("server.raw.sweep_at_once", 0.5) ? 0 : kRawGraceMs;
  return time_.ms() - std::min(time_.ms(), grace_ms);
}

void ExpiredRawRows::OnPuts(std::span<const WriteBatch::Change> puts) {
  for (const WriteBatch::Change& put : puts) {
    if (const uint64_t expiry_ms = RawExpiryMs(put.value); expiry_ms != 0) due().Note(SpanOfPrefix(put.key), expiry_ms);
  }
}

Result<Bytes> ExpiredRawRows::Read(const KeySpan& span, CleanupBatch& batch) {
  const std::unique_ptr<EngineIterator> row = batch.Scan(ColumnFamily::kData, span);
  for (; row->Valid(); row->Next()) {
    if (row->key() > span.begin && batch.is_full()) return Bytes(row->key());
    batch.Count(row->key().size() + row->value().size());
    const uint64_t expiry_ms = RawExpiryMs(row->value());
    if (expiry_ms != 0) batch.findings.push_back({.span = SpanOfPrefix(row->key()), .due_ms = expiry_ms});
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return span.end;
}

Status ExpiredRawRows::Remove(const RegionSnapshot& state, std::vector<Bytes> rows) {
  const auto await = [&](FunctionRef<void(RegionWrites&, WriteDone)> begin) -> Status {
    ORRERY_ASSIGN_OR_RETURN(RegionWrites* const writes, raw_.Find(state.region().id));
    return AwaitDone([&](WriteDone done) { begin(*writes, std::move(done)); }, Deadline::Never()).status();
  };
  // The region has to know the time by which they have expired before they go.
  ORRERY_RETURN_IF_ERROR(await([](RegionWrites& writes, WriteDone done) { writes.LogTime(std::move(done)); }));
  ORRERY_PROBE(runtime_.probes, "server.raw.sweeps");
  std::vector<Bytes> cached;
  for (Bytes& row : rows) {
    ORRERY_RETURN_IF_ERROR(state.Get(ColumnFamily::kData, row).status());
    if (state.TryGet(ColumnFamily::kData, row)) {
      cached.push_back(std::move(row));
      continue;
    }
    // RemoveExpired spares what the cache cannot hold. For a comparison, an expired row is absent.
    ORRERY_PROBE(runtime_.probes, "server.raw.sweeps_uncached");
    ORRERY_RETURN_IF_ERROR(await([&](RegionWrites& writes, WriteDone done) {
      writes.CompareAndSwap(WriteId(), {.row_key = row}, Deadline::Never(), std::move(done));
    }));
  }
  return await([&](RegionWrites& writes, WriteDone done) { writes.RemoveExpired(std::move(cached), std::move(done)); });
}

}  // namespace orrery
