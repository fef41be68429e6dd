#include <algorithm>

#include <fmt/core.h>

#include "api/keys/key_text.h"
#include "api/keys/keys.h"
#include "api/keys/raw_family.h"
#include "embedded/layout.h"
#include "raft/kv/raw_value.h"
#include "server/offline/inspection/pairs.h"
#include "server/offline/inspection/verify.h"
#include "storage/for_each_row.h"
#include "txn/mvcc/key_state.h"

namespace orrery::inspect {
namespace {

Status BadRow(const std::string& what) {
  return Status(StatusCode::kCorruption, what);
}

Status CheckKeyShape(const RowKeyParts& key, KeyMode mode, size_t suffix_bytes) {
  return key.mode == mode && key.rest.size() == suffix_bytes ? Status::Ok() : BadRow("the key does not belong here");
}

Status CheckDataRow(const RowKeyParts& key, RawFamily family, ByteView value) {
  if (key.mode == KeyMode::kTransactional) return CheckKeyShape(key, key.mode, kVersionBytes);
  ORRERY_RETURN_IF_ERROR(CheckKeyShape(key, KeyMode::kRaw, family == RawFamily::kDefault ? 0 : 1));
  return DecodeRawValue(value).status();
}

Status CheckLockRow(const RegionSnapshot& region, ByteView row_key, ByteView value) {
  ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(value));
  if (!lock.prewritten()) return Status::Ok();
  if (lock.kind == txn::LockKind::kPut) ORRERY_RETURN_IF_ERROR(txn::MvccReader(region).ValueOf(row_key, lock).status());
  ORRERY_ASSIGN_OR_RETURN(const txn::KeyState state, txn::ReadKeyState(region, row_key, lock.start));
  if (state.fate != txn::KeyState::Fate::kCommitted) return Status::Ok();
  return BadRow("transaction " + ToString(lock.start) + " holds the lock, but has committed the key at " +
                ToString(state.commit));
}

Status CheckWriteRow(const RegionSnapshot& region, ByteView stored_key, ByteView value) {
  ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts key, txn::ParseVersionKey(stored_key));
  ORRERY_ASSIGN_OR_RETURN(const txn::CommitRecord record, txn::DecodeCommit(value));
  const bool is_rollback = record.kind == txn::CommitKind::kRollback;
  if (is_rollback ? key.at != record.start : key.at <= record.start) {
    return BadRow("transaction " + ToString(record.start) + (is_rollback ? " is rolled back" : " is committed") +
                  " at " + ToString(key.at));
  }
  if (record.kind != txn::CommitKind::kPut || record.value) return Status::Ok();
  return txn::MvccReader(region).ValueOf(key.row_key, record).status();
}

Status CheckRegionRow(const RegionSnapshot& region, ColumnFamily family, ByteView stored_key, ByteView value) {
  ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(stored_key));
  // The readers of versions require it.
  const Bytes row_key(stored_key.substr(0, stored_key.size() - key.rest.size()));
  const bool is_within = region.region().Contains(row_key) &&
                         (key.mode == KeyMode::kRaw || region.region().Contains(txn::VersionKey(row_key, Timestamp())));
  if (!is_within) return BadRow("a border of the region divides the versions of the key");
  if (family == ColumnFamily::kData) return CheckDataRow(key, RawFamilyOf(stored_key), value);
  const bool is_lock = family == ColumnFamily::kLock;
  ORRERY_RETURN_IF_ERROR(CheckKeyShape(key, KeyMode::kTransactional, is_lock ? 0 : kVersionBytes));
  return is_lock ? CheckLockRow(region, stored_key, value) : CheckWriteRow(region, stored_key, value);
}

/// Whether the next start deletes or replaces the row.
bool IsOnItsWayOut(const StoreReplicas& store, ByteView key) {
  const auto holds = [&](ByteView begin, ByteView end) { return key >= begin && (end.empty() || key < end); };
  for (const PendingImport& import : store.imports) {
    for (const PendingImport::File& file : import.files) {
      if (file.range.family != ColumnFamily::kMeta && holds(file.range.begin, file.range.end)) return true;
    }
  }
  return std::ranges::any_of(store.tombstones, [&](const auto& entry) {
    return entry.second.clearing && holds(entry.second.begin, entry.second.end);
  });
}

/// Walks all of a family and the replicas side by side. Returns how many rows belong to nobody.
uint64_t VerifyFamily(offline::OfflineEngine engine, const StoreReplicas& store, ColumnFamily family,
                      Verdict& verdict) {
  auto next = store.replicas.begin();
  std::optional<RegionSnapshot> region;
  uint64_t strays = 0;
  verdict.Expect(ForEachRow(engine, {family, {}, {}}, [&](ByteView key, ByteView value) {
    ++verdict.rows;
    for (; next != store.replicas.end() && (!next->serves_rows() || next->record.begin <= key); ++next) {
      if (next->serves_rows()) region.emplace(SnapshotOf(engine, *next));
    }
    if (!region || !region->region().Contains(key)) {
      strays += IsOnItsWayOut(store, key) ? 0 : 1;
    } else if (const Status checked = CheckRegionRow(*region, family, key, value); !checked.ok()) {
      verdict.Expect(checked.Wrap(fmt::format("region {}, family {}, key {}", region->region().id.value(),
                                              ColumnFamilyName(family), BorderText(key))));
    }
    return Status::Ok();
  }));
  return strays;
}

Status CheckEmbeddedRow(ColumnFamily family, ByteView key, ByteView value) {
  if (family == ColumnFamily::kMeta) {
    if (key == embedded::kNewestKey || key == embedded::kKeptSinceKey) return embedded::DecodeTimestamp(value).status();
    for (const ByteView marks : {embedded::kExpiryMarks, embedded::kReplacedMarks}) {
      if (key.starts_with(marks)) return embedded::ParseMarkKey(marks, key).status();
    }
    return Status::Ok();
  }
  if (family == ColumnFamily::kWrite) ORRERY_RETURN_IF_ERROR(embedded::ParseVersionKey(key).status());
  return embedded::DecodeRow(value).status();
}

}  // namespace

void VerifyStoreRows(const offline::OfflineEngine& engine, const StoreReplicas& store, Verdict& verdict) {
  uint64_t strays = 0;
  for (const ColumnFamily family : kReplicatedFamilies) strays += VerifyFamily(engine, store, family, verdict);
  if (strays == 0) return;
  verdict.warnings.push_back({.message = fmt::format("{} rows lie outside every replica and are not checked", strays)});
}

void VerifyEmbeddedRows(EngineReader& engine, Verdict& verdict) {
  for (const ColumnFamily family : {ColumnFamily::kMeta, ColumnFamily::kData, ColumnFamily::kWrite}) {
    verdict.Expect(ForEachRow(engine, {family, {}, {}}, [&](ByteView key, ByteView value) {
      ++verdict.rows;
      if (const Status checked = CheckEmbeddedRow(family, key, value); !checked.ok()) {
        verdict.Expect(checked.Wrap(fmt::format("family {}, key {}", ColumnFamilyName(family), Printable(key))));
      }
      return Status::Ok();
    }));
  }
}

}  // namespace orrery::inspect
