#include "pd/state/pd_state.h"

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// The row beside those of records (pd/state/records.h) that holds decided_at().
constexpr ByteView kDecidedName = "d";

void PutRow(const PdRecord& record, PdState::RowSink rows) {
  rows(RecordName(record), EncodeRecord(record));
}

Bytes EncodeDecided(LogIndex at) {
  Bytes value;
  Encoder(value).Varint(at.value());
  return value;
}

}  // namespace

StatusCode PdState::Apply(LogIndex at, const PdCommand& command, RowSink rows) {
  if (command.decided_on && *command.decided_on != decided_at_) return StatusCode::kConflict;
  const bool had_limit = timestamps_below_ms_ > 0;
  for (const PdRecord& record : command.records) {
    std::visit([&](const auto& fields) { Take(fields, rows); }, record);
  }
  if (!had_limit) first_limit_ms_ = timestamps_below_ms_;
  if (command.decided_on) {
    decided_at_ = at;
    rows(kDecidedName, EncodeDecided(at));
  }
  return StatusCode::kOk;
}

void PdState::Take(const AccessRecord& record, RowSink rows) {
  access_ = record;
  PutRow(record, rows);
}

void PdState::Take(const ClusterFacts& facts, RowSink rows) {
  cluster_ = facts;
  PutRow(facts, rows);
}

void PdState::Take(const GcSafePoint& record, RowSink rows) {
  if (record.safe_point <= gc_safe_point_) return;  // What was removed does not come back.
  gc_safe_point_ = record.safe_point;
  PutRow(record, rows);
}

void PdState::Take(const IdsBelow& record, RowSink rows) {
  if (record.id <= ids_below_) return;
  ids_below_ = record.id;
  PutRow(record, rows);
}

void PdState::Take(const ProcessRecord& process, RowSink rows) {
  processes_[process.life.store] = process;
  PutRow(process, rows);
}

void PdState::Take(const SettingsRecord& record, RowSink rows) {
  settings_ = record.settings;
  if (settings_.empty()) return rows(RecordName(record), std::nullopt);
  PutRow(record, rows);
}

void PdState::Take(const PdConfig& config, RowSink rows) {
  config_ = config;
  PutRow(config, rows);
}

void PdState::Take(const PdPolicy& policy, RowSink rows) {
  policy_ = policy;
  PutRow(policy, rows);
}

void PdState::Take(const Region& region, RowSink rows) {
  std::vector<RegionId> displaced;
  if (regions_.Take(region, displaced) != RegionMap<Region>::News::kNew) return;
  for (const RegionId id : displaced) rows(RegionRecordName(id), std::nullopt);
  PutRow(region, rows);
}

void PdState::Take(const StoreRecord& store, RowSink rows) {
  stores_[store.life.store] = store;
  PutRow(store, rows);
}

void PdState::Take(const TimestampsBelow& record, RowSink rows) {
  if (record.physical_ms <= timestamps_below_ms_) return;
  timestamps_below_ms_ = record.physical_ms;
  PutRow(record, rows);
}

void PdState::Take(const ServiceSafePoint& service, RowSink rows) {
  if (service.expires_ms == 0) {
    if (services_.erase(service.service) > 0) rows(ServiceRecordName(service.service), std::nullopt);
    return;
  }
  services_[service.service] = service;
  PutRow(service, rows);
}

void PdState::Take(const KeyspaceRecord& keyspace, RowSink rows) {
  keyspaces_[keyspace.name] = keyspace.id;
  PutRow(keyspace, rows);
}

void PdState::Take(const ClusterVersion& record, RowSink rows) {
  if (record.version <= version_) return;
  version_ = record.version;
  PutRow(record, rows);
}

void PdState::Take(const Timeline& timeline, RowSink rows) {
  timeline_ = timeline;
  PutRow(timeline, rows);
}

void PdState::Take(const KeyspaceLife& life, RowSink rows) {
  keyspace_lives_[life.id] = life;
  PutRow(life, rows);
}

Status PdState::Restore(ByteView name, ByteView value) {
  if (name == kDecidedName) {
    Decoder in(value);
    decided_at_ = LogIndex(in.Varint());
    return in.Finish("where the placement driver last decided");
  }
  ORRERY_ASSIGN_OR_RETURN(const PdRecord record, DecodeRecord(name, value));
  const auto ignore = [](ByteView, std::optional<ByteView>) {};
  const size_t regions = regions_.size();
  std::visit([&](const auto& fields) { Take(fields, ignore); }, record);
  if (std::holds_alternative<Region>(record) && regions_.size() != regions + 1) {
    return Status(StatusCode::kCorruption, ToString(std::get<Region>(record)) + " overlaps another one");
  }
  return Status::Ok();
}

void PdState::VisitRows(RowSink visit) const {
  if (access_.revision > 0) PutRow(access_, visit);
  PutRow(cluster_, visit);
  visit(kDecidedName, EncodeDecided(decided_at_));
  PutRow(GcSafePoint{gc_safe_point_}, visit);
  if (timeline_ != Timeline()) PutRow(timeline_, visit);
  PutRow(IdsBelow{ids_below_}, visit);
  for (const auto& [name, id] : keyspaces_) PutRow(KeyspaceRecord{.name = name, .id = id}, visit);
  for (const auto& [id, life] : keyspace_lives_) PutRow(life, visit);
  for (const auto& [id, process] : processes_) PutRow(process, visit);
  if (!settings_.empty()) PutRow(SettingsRecord{settings_}, visit);
  PutRow(config_, visit);
  if (policy_) PutRow(*policy_, visit);
  for (const auto& [id, region] : regions_.by_id()) PutRow(region, visit);
  for (const auto& [id, store] : stores_) PutRow(store, visit);
  PutRow(TimestampsBelow{timestamps_below_ms_}, visit);
  if (version_ > kFirstClusterVersion) PutRow(ClusterVersion{version_}, visit);  // Release 00001bd hashes no such row.
  for (const auto& [name, service] : services_) PutRow(service, visit);
}

}  // namespace orrery
