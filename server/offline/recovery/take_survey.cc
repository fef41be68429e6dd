#include "server/offline/recovery/take_survey.h"

#include <algorithm>
#include <set>

#include "api/keys/keys.h"
#include "pd/state/pd_machine.h"
#include "raft/kv/data_machine.h"
#include "raft/region/region_keys.h"
#include "runtime/base/assert.h"
#include "runtime/base/parse_digits.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "server/offline/recovery/log_replay.h"
#include "server/offline/recovery/stopped_store.h"
#include "server/store/known_cluster.h"
#include "storage/for_each_row.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/version_key.h"

namespace orrery::recovery {
namespace {

Result<ClusterId> ClusterOf(const StoreIdent& ident) {
  if (const uint64_t id = ParseDigits<uint64_t>(ident.cluster).value_or(0); id != 0) return ClusterId(id);
  return CheckStoreIdent(ident, {.cluster = "a numbered one", .store = ident.store});
}

class Surveyor {
 public:
  Surveyor(Runtime& runtime, StoreDirectory& directory, Survey& survey)
      : runtime_(runtime), directory_(directory), engine_(directory.engine()), survey_(survey) {}

  Status Run() {
    ORRERY_ASSIGN_OR_RETURN(const Tombstones tombstones, ReadTombstones(engine_));
    survey_.digest = DigestOf(directory_.logs(), tombstones);
    for (const auto& [region, tombstone] : tombstones) {
      survey_.removed.push_back({.region = region, .peer = tombstone.peer});
      NoteRegion({.id = region});
    }
    for (const RegionId region : directory_.logs().Groups()) {
      const auto tombstone = tombstones.find(region);
      if (tombstone != tombstones.end() && tombstone->second.peer == Tombstone::kMerged) continue;
      ORRERY_RETURN_IF_ERROR(region == kPdRegion ? ReadPd() : ReadDataReplica(region));
    }
    for (const Replica& replica : survey_.replicas) {
      for (const Region& part : replica.parts) {
        ORRERY_ASSERT(part.id == kPdRegion || part.id.value() <= survey_.maxima.region_id);
        ORRERY_ASSERT(part.id == kPdRegion || part.epoch.version <= survey_.maxima.region_version);
      }
    }
    ORRERY_RETURN_IF_ERROR(ReadRows());
    survey_.keyspaces.assign(keyspaces_.begin(), keyspaces_.end());
    ReadKnownAddresses();
    return Status::Ok();
  }

 private:
  /// Keeps the rows as bytes, so that every kind of record is carried over.
  Status ReadPd() {
    const KeyRange rows = MachineRows(kPdRegion);
    const auto name_of = [&](ByteView key) { return Bytes(key.substr(rows.begin.size())); };
    ORRERY_RETURN_IF_ERROR(ForEachRow(engine_, rows, [&](ByteView key, ByteView value) {
      survey_.pd_rows[name_of(key)] = value;
      return Status::Ok();
    }));
    PdMachine machine;
    ORRERY_RETURN_IF_ERROR(machine.Load(engine_));
    const auto apply = [&](const LogPosition& at, ByteView command) {
      WriteBatch changes;
      ORRERY_RETURN_IF_ERROR(machine.Apply(at, command, changes).status());
      changes.ForEach([&](const WriteBatch::Change& change) {
        if (change.kind == WriteBatch::Kind::kPut) {
          survey_.pd_rows[name_of(change.key)] = change.value;
        } else {
          survey_.pd_rows.erase(name_of(change.key));
        }
      });
      return Status::Ok();
    };
    ORRERY_ASSIGN_OR_RETURN(Replica replica, ReplayLog(directory_, kPdRegion, {.on_command = apply}));
    survey_.replicas.push_back(std::move(replica));
    return Status::Ok();
  }

  Status ReadDataReplica(RegionId region) {
    DataMachine machine(region, runtime_.probes);
    ORRERY_RETURN_IF_ERROR(machine.Load(engine_).Wrap("region " + ToString(region)));
    NoteTime(machine.memory().clock_ms());
    NoteGarbage(machine.garbage());
    const auto note = [this](const LogPosition&, ByteView command) { return NoteCommand(command); };
    ORRERY_ASSIGN_OR_RETURN(Replica replica, ReplayLog(directory_, region, {.on_command = note}));
    NoteRegion(replica.applied);
    for (const Region& part : replica.parts) NoteRegion(part);
    survey_.replicas.push_back(std::move(replica));
    return Status::Ok();
  }

  Status ReadRows() {
    for (const ColumnFamily family : {ColumnFamily::kLock, ColumnFamily::kWrite}) {
      ORRERY_RETURN_IF_ERROR(ForEachRow(engine_, {family, {}, {}},
                                        [&](ByteView key, ByteView value) { return NoteRow(family, key, value); }));
    }
    // Raw rows have no timestamps: one row of each keyspace is enough.
    const auto row = engine_.NewIterator({ColumnFamily::kData, {}, RowKey(KeyMode::kTransactional, Keyspace(), "")});
    for (row->SeekToFirst(); row->Valid();) {
      ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(row->key()));
      keyspaces_.insert(parts.keyspace.id);
      if (parts.mode != KeyMode::kRaw || parts.keyspace.id == kKeyspaceMax) break;
      row->Seek(RowKey(KeyMode::kRaw, Keyspace{parts.keyspace.id + 1}, ""));
    }
    return row->status();
  }

  /// The file is only a hint, so a damaged one is ignored, as it is by a store.
  void ReadKnownAddresses() {
    KnownCluster known;
    runtime_.offload.Run(Lane::kBackground, [&] {
      known = ReadKnownCluster(runtime_.disk).value_or(std::nullopt).value_or(KnownCluster());
    });
    survey_.known_drivers = known.drivers;
    for (const StoreAddress& store : known.stores) survey_.known_addresses.push_back({store.store, store.address});
  }

  Status NoteCommand(ByteView bytes) {
    DataCommand command;
    ORRERY_RETURN_IF_ERROR(DecodeDataCommand(bytes, command));
    NoteTime(command.clock_ms);
    NoteGarbage(command.garbage);
    for (const RowChangeView& row : command.rows) {
      if (row.value) ORRERY_RETURN_IF_ERROR(NoteRow(row.family, row.key, *row.value));
    }
    return Status::Ok();
  }

  Status NoteRow(ColumnFamily family, ByteView key, ByteView value) {
    ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(key));
    keyspaces_.insert(parts.keyspace.id);
    if (family == ColumnFamily::kWrite) {
      ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts version, txn::ParseVersionKey(key));
      NoteTimestamp(version.at);
    } else if (family == ColumnFamily::kLock) {
      ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(value));
      for (const Timestamp timestamp : {lock.start, lock.for_update, lock.min_commit}) NoteTimestamp(timestamp);
    }
    return Status::Ok();
  }

  void NoteRegion(const Region& region) {
    Maxima& maxima = survey_.maxima;
    maxima.region_id = std::max(maxima.region_id, region.id.value());
    maxima.region_version = std::max(maxima.region_version, region.epoch.version);
  }

  void NoteGarbage(const GarbagePoints& points) {
    Maxima& maxima = survey_.maxima;
    maxima.safe_point = std::max(maxima.safe_point, points.safe);
    maxima.removal_point = std::max(maxima.removal_point, points.removed);
    NoteTimestamp(points.safe);
  }

  void NoteTimestamp(Timestamp timestamp) {
    if (timestamp != txn::kNewest) NoteTime(PhysicalMs(timestamp));
  }

  void NoteTime(uint64_t ms) { survey_.maxima.time_ms = std::max(survey_.maxima.time_ms, ms); }

  Runtime& runtime_;
  StoreDirectory& directory_;
  Engine& engine_;
  Survey& survey_;
  std::set<uint32_t> keyspaces_;
};

}  // namespace

Result<Survey> TakeSurvey(Runtime& runtime, const EngineOptions& engine) {
  ORRERY_ASSIGN_OR_RETURN(const StoreIdent ident, ReadIdent(runtime));
  ORRERY_ASSIGN_OR_RETURN(const ClusterId cluster, ClusterOf(ident));
  StoreDirectory directory(runtime);
  ORRERY_RETURN_IF_ERROR(OpenAs(directory, ident, engine));
  Survey survey{.cluster = cluster, .store = {ident.store, ident.incarnation}, .format = ident.format};
  ORRERY_RETURN_IF_ERROR(Surveyor(runtime, directory, survey).Run());
  return survey;
}

}  // namespace orrery::recovery
