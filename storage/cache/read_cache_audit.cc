#include "storage/cache/read_cache_audit.h"

#include "runtime/base/probe.h"
#include "storage/cache/version_keys.h"
#include "storage/rocks/rocks_options.h"

namespace orrery {
namespace {

bool IsAuditWanted(RocksCore& core) {
  return core.runtime.probes.Buggify("storage.read_caches.audit", 1);  // Legal: it only reads.
}

/// Inside RocksDB.
std::unique_ptr<rocksdb::Iterator> AuditedRows(RocksCore& core, ColumnFamily family,
                                               const rocksdb::Snapshot* snapshot) {
  rocksdb::ReadOptions read = WalkOptions();
  read.snapshot = snapshot;
  read.fill_cache = false;
  return std::unique_ptr<rocksdb::Iterator>(core.db->NewIterator(read, core.Handle(family)));
}

/// Inside RocksDB.
void AuditJump(rocksdb::Iterator& rows, const KeySpan& jumped, uint64_t dead_at) {
  Bytes last;
  for (rows.Seek(ToSlice(jumped.begin)); rows.Valid(); rows.Next()) {
    const ByteView key = ToView(rows.key());
    if (!jumped.end.empty() && key >= jumped.end) {
      ORRERY_ASSERT_THAT(last.empty() || WithoutVersion(key) != WithoutVersion(last), Printable(key));
      return;
    }
    ORRERY_ASSERT_THAT(dead_at != 0 && TimestampOfVersion(key) <= dead_at, Printable(key));
    last = key;
  }
}

}  // namespace

void AuditGaps(RocksCore& core, ColumnFamily family, const KeySpan& span, const rocksdb::Snapshot* snapshot,
               KnownGaps::View view) {
  if (!IsAuditWanted(core) || (!span.end.empty() && span.end <= span.begin)) return;
  if (snapshot == nullptr && !core.imports.is_idle()) return;  // The caches are told when the import ends.
  for (KeySpan rest = span;;) {
    uint64_t dead_at = 0;
    const std::optional<KeySpan> stretch = core.caches.gaps(family)->FirstStretch(rest, view, dead_at);
    ORRERY_ASSERT(dead_at <= view.at);
    if (!stretch || stretch->begin != rest.begin) {
      const KeySpan jumped{rest.begin, stretch ? stretch->begin : rest.end};
      core.Inline([&] { AuditJump(*AuditedRows(core, family, snapshot), jumped, dead_at); });
    }
    if (!stretch || stretch->end == span.end) return;
    rest.begin = stretch->end;
  }
}

void AuditNewest(RocksCore& core, const rocksdb::Snapshot* snapshot, ByteView row_key,
                 const std::optional<EngineVersion>& newest, bool is_unlocked) {
  if (!IsAuditWanted(core)) return;
  core.Inline([&] {
    const auto versions = AuditedRows(core, ColumnFamily::kWrite, snapshot);
    versions->Seek(ToSlice(row_key));
    std::optional<EngineVersion> stored;
    if (versions->Valid() && versions->key().starts_with(ToSlice(row_key))) {
      stored = {.at = TimestampOfVersion(ToView(versions->key())), .value = versions->value().ToString()};
    }
    ORRERY_ASSERT_THAT(!versions->status().ok() || stored == newest, Printable(row_key));
    if (!is_unlocked) return;
    const auto locks = AuditedRows(core, ColumnFamily::kLock, snapshot);
    locks->Seek(ToSlice(row_key));
    ORRERY_ASSERT_THAT(!locks->Valid() || ToView(locks->key()) != row_key, Printable(row_key));
  });
}

void AuditImported(RocksCore& core, const KeyRange& range) {
  if (!IsAuditWanted(core) || core.caches.gaps(range.family) == nullptr) return;
  const rocksdb::Snapshot* present = nullptr;
  core.Inline([&] { present = core.db->GetSnapshot(); });
  AuditGaps(core, range.family, {range.begin, range.end}, present,
            {.sequence = core.caches.sequence(), .at = UINT64_MAX});
  core.caches.newest().ForEach([&](ByteView row_key, const std::optional<EngineVersion>& newest) {
    const bool is_inside = row_key >= range.begin && (range.end.empty() || row_key < range.end);
    if (is_inside && range.family == ColumnFamily::kWrite) AuditNewest(core, present, row_key, newest, false);
  });
  core.Inline([&] { core.db->ReleaseSnapshot(present); });
}

}  // namespace orrery
