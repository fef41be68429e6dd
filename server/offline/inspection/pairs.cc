#include "server/offline/inspection/pairs.h"

#include <algorithm>

#include "api/keys/raw_family.h"
#include "embedded/families.h"
#include "embedded/layout.h"
#include "txn/mvcc/scan.h"

namespace orrery::inspect {
namespace {

/// Returns false if `visit` has ended the walk.
Result<bool> Walk(EngineIterator& row, bool reverse, FunctionRef<Result<bool>(ByteView key, ByteView value)> visit) {
  for (reverse ? row.SeekToLast() : row.SeekToFirst(); row.Valid(); reverse ? row.Prev() : row.Next()) {
    ORRERY_ASSIGN_OR_RETURN(const bool goes_on, visit(row.key(), row.value()));
    if (!goes_on) return false;
  }
  ORRERY_RETURN_IF_ERROR(row.status());
  return true;
}

Result<bool> ScanRaw(const RegionSnapshot& region, uint64_t clock_ms, const PairQuery& query, PairVisitor visit) {
  const KeyRange rows = query.rows();
  const std::optional<RawFamily> family = RawFamilyNamed(query.column_family);
  if (!family) return Status(StatusCode::kInvalidArgument, "raw data has the column families default, lock and write");
  const auto row = region.Scan(ColumnFamily::kData, rows.begin, rows.end);
  return Walk(*row, query.reverse, [&](ByteView row_key, ByteView stored) -> Result<bool> {
    if (RawFamilyOf(row_key) != *family) return true;
    ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(row_key));
    ORRERY_ASSIGN_OR_RETURN(const RawValue raw, DecodeRawValue(stored));
    if (raw.ExpiredAt(clock_ms) && !query.with_expired) return true;
    return visit({.key = key.user_key, .value = raw.value, .expires_ms = ExpiryMs(raw)});
  });
}

Result<bool> ScanCommitted(const RegionSnapshot& region, const PairQuery& query, Caveats& caveats, PairVisitor visit) {
  const KeyRange rows = query.rows();
  txn::MvccScan scan(region, {.at = query.at}, {.begin = rows.begin, .end = rows.end, .reverse = query.reverse});
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<txn::SeenRow> row, scan.Next());
    if (!row) return true;
    const bool locked = row->lock.has_value();
    if (locked) {
      ++caveats.locked_keys;
      ORRERY_ASSIGN_OR_RETURN(row, txn::ReadRow(region, {.at = query.at, .minds_locks = false}, row->row_key));
      if (!row) continue;
    }
    ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(row->row_key));
    if (!visit({.key = key.user_key, .value = row->value, .commit = row->commit, .locked = locked})) return false;
  }
}

/// In order of key.
std::vector<const Replica*> ReplicasIn(const StoreReplicas& store, const KeyRange& rows) {
  std::vector<const Replica*> found;
  for (const Replica& replica : store.replicas) {
    if (replica.serves_rows() && RangesOverlap(replica.record.begin, replica.record.end, rows.begin, rows.end)) {
      found.push_back(&replica);
    }
  }
  return found;
}

bool HasGaps(const std::vector<const Replica*>& replicas, const KeyRange& rows) {
  ByteView covered = rows.begin;
  for (const Replica* replica : replicas) {
    if (replica->record.begin > covered) return true;
    if (replica->record.end.empty()) return false;
    covered = replica->record.end;
  }
  return covered < rows.end;
}

}  // namespace

KeyRange PairQuery::rows() const {
  const Bytes begin = RowKey(mode, keyspace, start);
  if (!end.empty()) return {.begin = begin, .end = RowKey(mode, keyspace, end)};
  if (keyspace.id < kKeyspaceMax) return {.begin = begin, .end = RowKey(mode, Keyspace{keyspace.id + 1}, "")};
  return {.begin = begin, .end = Bytes(1, static_cast<char>(static_cast<char>(mode) + 1))};
}

Result<Caveats> ScanStore(const offline::OfflineEngine& engine, const StoreReplicas& store, const PairQuery& query,
                          PairVisitor visit) {
  ORRERY_RETURN_IF_ERROR(store.FirstDamage());
  const KeyRange rows = query.rows();
  if (rows.begin >= rows.end) return Caveats();
  std::vector<const Replica*> replicas = ReplicasIn(store, rows);
  Caveats caveats{.has_gaps = HasGaps(replicas, rows)};
  if (query.reverse) std::ranges::reverse(replicas);
  offline::OfflineEngine reader = engine;
  for (const Replica* replica : replicas) {
    if (replica->last_index > replica->applied.applied) caveats.unapplied.push_back(replica->id);
    ORRERY_ASSIGN_OR_RETURN(const RegionTimes times, ReadRegionTimes(reader, replica->id));
    if (query.at < times.garbage.removed) caveats.collected = std::max(caveats.collected, times.garbage.removed);
    const RegionSnapshot region = SnapshotOf(engine, *replica);
    const Result<bool> goes_on = query.mode == KeyMode::kRaw ? ScanRaw(region, times.clock_ms, query, visit)
                                                             : ScanCommitted(region, query, caveats, visit);
    ORRERY_RETURN_IF_ERROR(goes_on.status().Wrap("region " + ToString(replica->id)));
    if (!*goes_on) break;
  }
  return caveats;
}

Status ScanEmbedded(EngineReader& engine, const PairQuery& query, PairVisitor visit) {
  if (!query.end.empty() && query.start >= query.end) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> stored, engine.Get(ColumnFamily::kMeta, embedded::kNewestKey));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp newest, stored ? embedded::DecodeTimestamp(*stored) : Timestamp());
  const auto take = [&](ByteView key, ByteView value) -> Result<bool> {
    ORRERY_ASSIGN_OR_RETURN(const embedded::Row row, embedded::DecodeRow(value));
    if (row.ExpiredAt(newest) && !query.with_expired) return true;
    return visit({.key = key, .value = row.value, .expires_ms = row.expires_ms, .commit = row.commit});
  };
  ORRERY_ASSIGN_OR_RETURN(const bool is_reserved, embedded::HasReservedMark(engine));
  const embedded::Bounds bounds = embedded::StoredBounds(query.column_family, {query.start, query.end});
  const std::unique_ptr<EngineIterator> rows =
      embedded::InFamily(engine.NewIterator({ColumnFamily::kData, bounds.begin, bounds.end}), query.column_family,
                         [is_reserved] { return is_reserved; });
  return Walk(*rows, query.reverse, take).status();
}

Result<const Replica*> ReplicaOfRow(const StoreReplicas& store, ByteView row_key) {
  ORRERY_RETURN_IF_ERROR(store.FirstDamage());
  for (const Replica& replica : store.replicas) {
    if (replica.id == kPdRegion || !replica.region().Contains(row_key)) continue;
    if (replica.serves_rows()) return &replica;
    if (replica.state != ReplicaState::kInstalling) continue;
    return Status(StatusCode::kWrongTarget, "region " + ToString(replica.id) +
                                                " was installing a snapshot, so its rows are incomplete on this store");
  }
  return Status(StatusCode::kWrongTarget, "this store has no replica of the key's region: inspect another store");
}

RegionSnapshot SnapshotOf(const offline::OfflineEngine& engine, const Replica& replica) {
  ORRERY_ASSERT(replica.serves_rows());
  return RegionSnapshot(replica.region(), replica.applied.applied, std::make_unique<offline::OfflineEngine>(engine));
}

}  // namespace orrery::inspect
