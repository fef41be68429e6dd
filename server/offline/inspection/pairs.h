#pragma once

#include <algorithm>
#include <vector>

#include "api/keys/keys.h"
#include "raft/kv/raw_value.h"
#include "raft/region/region_snapshot.h"
#include "server/offline/inspection/replicas.h"
#include "storage/offline/offline_engine.h"
#include "txn/mvcc/version_key.h"

/// Reads users' keys and values from a stopped store or embedded database, one pair at a time. Errors are kCorruption,
/// kVersionMismatch and kIoError.
namespace orrery::inspect {

/// Selects the pairs that a scan returns.
struct PairQuery {
  KeyMode mode = KeyMode::kRaw;
  Keyspace keyspace;
  std::string column_family = {};  ///< Of raw or embedded data. Empty: the default one.
  Bytes start;                     ///< The first user key.
  Bytes end;                       ///< The first one behind; empty: there is no end.
  bool reverse = false;
  bool with_expired = false;
  Timestamp at = txn::kNewest;  ///< Of transactional data.

  /// The rows that it covers; `family` means nothing.
  KeyRange rows() const;
};

/// One pair that a scan has found. Its views are valid only during the visit.
struct StoredPair {
  ByteView key;
  ByteView value;
  uint64_t expires_ms = 0;  ///< Since 1970; 0: never.
  Timestamp commit;         ///< Zero for raw data.
  bool locked = false;      ///< A transaction that may be committed holds a change of it.
};

/// As StoredPair::expires_ms.
inline uint64_t ExpiryMs(const RawValue& value) {
  return std::min(value.expires_s, UINT64_MAX / 1000) * 1000;
}

/// The reasons why a running cluster might answer a query differently than this stopped store.
struct Caveats {
  bool has_gaps = false;            ///< Some of the range is in no replica that serves rows.
  std::vector<RegionId> unapplied;  ///< Regions whose logs go on behind the applied entry.
  uint64_t locked_keys = 0;         ///< As StoredPair::locked, with or without a committed value.
  Timestamp collected;              ///< If not zero: it is above the query's `at`, and older versions may be gone.
};

/// Returns false to end the scan.
using PairVisitor = FunctionRef<bool(const StoredPair&)>;

/// The applied, committed pairs of a store, in order. Raw values expire by their region's clock. Fails if a replica is
/// damaged, because its range is unknown.
Result<Caveats> ScanStore(const offline::OfflineEngine& engine, const StoreReplicas& store, const PairQuery& query,
                          PairVisitor visit);
/// The present pairs of an embedded database, which expire by the time of its last commit. Mode, keyspace and `at` are
/// ignored.
Status ScanEmbedded(EngineReader& engine, const PairQuery& query, PairVisitor visit);

/// The replica that serves a row; points into `store`. kWrongTarget if there is none.
Result<const Replica*> ReplicaOfRow(const StoreReplicas& store, ByteView row_key);
/// For the readers of txn/mvcc. Requires: replica.serves_rows().
RegionSnapshot SnapshotOf(const offline::OfflineEngine& engine, const Replica& replica);

}  // namespace orrery::inspect
