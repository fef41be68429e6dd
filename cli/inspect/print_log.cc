#include <array>

#include "api/keys/key_text.h"
#include "api/keys/keys.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/inspect/print_rows.h"
#include "raft/kv/raw_value.h"
#include "server/offline/inspection/log_entries.h"

namespace orrery::inspect {
namespace {

/// One thing that an entry does, in both forms.
struct Effect {
  std::string text;
  nlohmann::json json;
};

Effect DataValueEffect(ByteView row_key, ByteView stored) {
  const bool is_raw = row_key.starts_with(static_cast<char>(KeyMode::kRaw));
  const RawValue value = is_raw ? DecodeRawValue(stored).value_or({.value = stored}) : RawValue{.value = stored};
  Effect effect{.text = Printable(value.value, kValueTextBytes)};
  cli::SetBytes(effect.json, "value", value.value);
  if (value.expires_s == 0) return effect;
  effect.json["expires_ms"] = ExpiryMs(value);
  effect.text += ", expires " + TimeText(ExpiryMs(value));
  return effect;
}

Result<Effect> RowEffect(const RowChangeView& row) {
  Effect effect;
  if (row.value && row.family == ColumnFamily::kLock) {
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(*row.value));
    effect = {.text = LockText(lock), .json = {{"lock", LockJson(lock)}}};
  } else if (row.value && row.family == ColumnFamily::kWrite) {
    ORRERY_ASSIGN_OR_RETURN(const txn::CommitRecord record, txn::DecodeCommit(*row.value));
    effect = {.text = CommitText(record), .json = {{"version", CommitJson(record)}}};
  } else if (row.value) {
    effect = DataValueEffect(row.key, *row.value);
  }
  const char* const type = row.value ? "put" : "delete";
  effect.text = fmt::format("{} {}: {}{}{}", type, ColumnFamilyName(row.family), PlaceText(row.family, row.key),
                            row.value ? " = " : "", effect.text);
  effect.json["type"] = type;
  effect.json["family"] = ColumnFamilyName(row.family);
  SetRowKey(effect.json, row.key);
  return effect;
}

Status AddDataEffects(const DataCommand& command, std::vector<Effect>& effects) {
  if (command.kind == DataCommandKind::kClock) {
    effects.push_back({"clock " + TimeText(command.clock_ms), {{"type", "clock"}, {"clock_ms", command.clock_ms}}});
  } else if (command.kind == DataCommandKind::kGarbage) {
    const uint64_t safe = command.garbage.safe.value();
    const uint64_t removed = command.garbage.removed.value();
    effects.push_back({fmt::format("garbage collection: safe point {}, removal up to {}", safe, removed),
                       {{"type", "gc"}, {"safe_ts", safe}, {"removed_ts", removed}}});
  } else if (command.kind == DataCommandKind::kFence) {
    const char* const phase = FencePhaseName(command.fence.phase);
    effects.push_back({fmt::format("fence of {}: {}", command.fence.ToString(), phase),
                       {{"type", "fence"}, {"job", fmt::format("{:016x}", command.fence.job)}, {"phase", phase}}});
  } else if (command.comparison_failed) {
    effects.push_back({"failed compare-and-swap", {{"type", "failed_cas"}}});
  }
  for (const RowChangeView& row : command.rows) {
    ORRERY_ASSIGN_OR_RETURN(effects.emplace_back(), RowEffect(row));
  }
  return Status::Ok();
}

/// Names the records of the placement driver.
struct PdRecordText {
  std::string operator()(const AccessRecord& record) const {
    return "users and roles, revision " + std::to_string(record.revision);
  }
  std::string operator()(const ClusterFacts&) const { return "cluster"; }
  std::string operator()(const GcSafePoint& record) const { return "safe point " + ToString(record.safe_point); }
  std::string operator()(const IdsBelow& record) const { return "ids below " + std::to_string(record.id); }
  std::string operator()(const PdConfig&) const { return "configuration"; }
  std::string operator()(const PdPolicy&) const { return "policy"; }
  std::string operator()(const Region& region) const { return ToString(region); }
  std::string operator()(const StoreRecord& store) const {
    return "store " + ToString(store.life.store) + " at " + Printable(store.address, SIZE_MAX);
  }
  std::string operator()(const TimestampsBelow& record) const {
    return "timestamps below " + TimeText(record.physical_ms);
  }
  std::string operator()(const ServiceSafePoint& record) const {
    return "safe point " + ToString(record.safe_point) + " of service " + Printable(record.service);
  }
  std::string operator()(const KeyspaceRecord& record) const {
    return "keyspace " + Printable(record.name) + " is " + std::to_string(record.id);
  }
  std::string operator()(const ClusterVersion& record) const {
    return "cluster version " + std::to_string(record.version);
  }
  std::string operator()(const ProcessRecord& process) const {
    return "origin and settings of store " + ToString(process.life.store);
  }
  std::string operator()(const SettingsRecord&) const { return "settings of the cluster"; }
  std::string operator()(const Timeline& timeline) const {
    return fmt::format("timeline, with PD leadership id {:016x}", timeline.eras.empty() ? 0 : timeline.eras.back().id);
  }
  std::string operator()(const KeyspaceLife& life) const {
    const bool is_deleted = life.deleted != Timestamp();
    return fmt::format("keyspace {} is {} at {}", life.id, is_deleted ? "deleted" : "created",
                       (is_deleted ? life.deleted : life.created).value());
  }
};

Effect Described(const char* type, const std::string& text) {
  return {fmt::format("{}: {}", type, text), {{"type", type}, {"text", text}}};
}

Effect MembersEffect(const raft::ConfChange& change) {
  std::string text = raft::ToString(change);
  for (const raft::ConfChangeStep& step : change.steps) {
    const Result<PeerAddress> address = DecodePeerAddress(step.context.view());
    if (address.ok()) text += fmt::format("; peer {} is on store {}", step.peer.value(), address->life.store.value());
  }
  return Described("members", text);
}

Effect RegionEffect(const RegionCommand& command) {
  constexpr std::array kMergeSteps = {"expect", "freeze", "absorb", "abandon", "thaw", "release"};
  switch (command.kind) {
    case RegionCommandKind::kHashState: return Described("hash", "of the state at this entry");
    case RegionCommandKind::kVerifyHash:
      return Described("verify_hash", fmt::format("{:016x} at entry {}", command.hash, command.index.value()));
    case RegionCommandKind::kCompactLog: return Described("compact_log", "up to entry " + ToString(command.index));
    case RegionCommandKind::kEndFill:
      return Described("end_fill",
                       command.index == LogIndex() ? "without a seal" : "seal after entry " + ToString(command.index));
    case RegionCommandKind::kMerge:
      return Described("merge", fmt::format("{}, region {} into region {}",
                                            kMergeSteps.at(static_cast<size_t>(command.merge_step) - 1),
                                            command.merge.source.value(), command.merge.target.value()));
    case RegionCommandKind::kSplit: break;
  }
  std::string text;
  for (const SplitPart& part : command.parts) {
    text += fmt::format("{}region {} up to {}", text.empty() ? "" : ", ", part.region.value(), BorderText(part.end));
  }
  return Described("split", text);
}

Result<std::vector<Effect>> EffectsOf(const LogEntry& entry) {
  std::vector<Effect> effects;
  for (const DataCommand& command : entry.data_commands) ORRERY_RETURN_IF_ERROR(AddDataEffects(command, effects));
  for (const PdCommand& command : entry.pd_commands) {
    for (const PdRecord& record : command.records)
      effects.push_back(Described("pd", std::visit(PdRecordText(), record)));
  }
  for (const EtcdCommand& command : entry.etcd_commands) {
    effects.push_back(Described(
        "etcd", fmt::format("revision {}, compacted at {}; {} changes of keys, {} of leases", command.head.revision,
                            command.head.compacted, command.versions.size(), command.leases.size())));
  }
  if (entry.conf_change) effects.push_back(MembersEffect(*entry.conf_change));
  if (entry.region_command) effects.push_back(RegionEffect(*entry.region_command));
  return effects;
}

Status PrintEntry(const Replica& replica, const LogEntry& entry, bool json) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<Effect> effects, EffectsOf(entry));
  const char* state = entry.index <= replica.known_commit() ? "committed" : "pending";
  if (entry.index <= replica.applied.applied) state = "applied";
  if (json) {
    nlohmann::json line = {{"index", entry.index.value()},
                           {"term", entry.term.value()},
                           {"state", state},
                           {"bytes", entry.payload.size()},
                           {"changes", nlohmann::json::array()}};
    if (entry.region_version != 0) line["region_version"] = entry.region_version;
    for (Effect& effect : effects) line["changes"].push_back(std::move(effect.json));
    PrintJsonLine(line);
    return Status::Ok();
  }
  if (effects.empty()) effects.push_back({.text = entry.payload.empty() ? "new leader" : "no change"});
  for (const Effect& effect : effects) {
    cli::Print("{:<10} {:<6} {:<10} {}\n", entry.index.value(), entry.term.value(), state, effect.text);
  }
  return Status::Ok();
}

}  // namespace

Status PrintLog(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
  ORRERY_ASSIGN_OR_RETURN(const Replica* const replica, store.Find(RegionId(arguments.region)));
  const LogIndex from(arguments.from);
  if (from != LogIndex() && from <= replica->log.base) {
    PrintNote("the log no longer holds the entries up to " + ToString(replica->log.base));
  }
  if (from > replica->last_index) PrintNote("the log ends at entry " + ToString(replica->last_index));
  if (!arguments.json) cli::Print("{:<10} {:<6} {:<10} {}\n", "index", "term", "state", "change");
  RowLimit limit(arguments);
  Status printed;
  ORRERY_RETURN_IF_ERROR(ForEachLogEntry(engine, *replica, from, [&](const LogEntry& entry) {
    if (!limit.Admit()) return false;
    printed = PrintEntry(*replica, entry, arguments.json).Wrap("entry " + ToString(entry.index));
    return printed.ok();
  }));
  ORRERY_RETURN_IF_ERROR(printed);
  return limit.Finish();
}

}  // namespace orrery::inspect
