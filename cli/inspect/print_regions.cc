#include <array>

#include "api/keys/key_text.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/inspect/print_rows.h"
#include "runtime/base/hex.h"

namespace orrery::inspect {
namespace {

const char* StateName(ReplicaState state) {
  constexpr std::array kNames = {"normal", "empty", "installing", "merged", "damaged"};
  return kNames.at(static_cast<size_t>(state));
}

const char* MergeRoleName(MergeRole role) {
  constexpr std::array kNames = {"none", "expecting", "abandoning", "frozen"};
  return kNames.at(static_cast<size_t>(role));
}

const char* TombstoneState(const Tombstone& tombstone) {
  if (tombstone.peer == Tombstone::kMerged) return "merged";
  return tombstone.clearing ? "clearing" : "removed";
}

std::string MembersText(const Replica& replica) {
  std::string text;
  for (const ReplicaMember& member : replica.members) {
    text += (text.empty() ? "" : " ") + ToString(member.address.life.store);
    if (member.role != raft::MemberRole::kVoter) text += fmt::format(" ({})", raft::MemberRoleName(member.role));
  }
  return text;
}

std::vector<std::string> ReplicaCells(const Replica& replica) {
  const RegionRecord& record = replica.record;
  std::string state = StateName(replica.state);
  if (replica.merge.role != MergeRole::kNone) state += fmt::format(" ({})", MergeRoleName(replica.merge.role));
  if (!replica.fences.empty()) state += " (closed)";
  const auto border = [&](ByteView key) { return key.empty() || replica.id == kPdRegion ? "-" : BorderText(key); };
  const bool has_entries = replica.last_index > replica.log.base;
  return {ToString(replica.id) + (replica.id == kPdRegion ? " (PD)" : ""),
          state,
          border(record.begin),
          border(record.end),
          fmt::format("{}.{}", record.epoch.version, record.epoch.conf_version),
          MembersText(replica),
          ToString(replica.hard_state.term),
          ToString(replica.known_commit()),
          ToString(replica.applied.applied),
          has_entries ? fmt::format("{}-{}", replica.log.base.value() + 1, replica.last_index.value()) : "empty"};
}

/// The members that `ctl region list` has too are named as there.
nlohmann::json ReplicaJson(const Replica& replica) {
  nlohmann::json json = {{"id", replica.id.value()}, {"state", StateName(replica.state)}};
  if (!replica.damage.ok()) {
    json["error"] = replica.damage.message();
    return json;
  }
  const RegionRecord& record = replica.record;
  json["start_key"] = Hex(record.begin);
  json["end_key"] = Hex(record.end);
  json["epoch"] = {{"version", record.epoch.version}, {"conf_ver", record.epoch.conf_version}};
  json["peer"] = record.self.value();
  json["peers"] = nlohmann::json::array();
  for (const ReplicaMember& member : replica.members) {
    json["peers"].push_back({{"id", member.peer.value()},
                             {"store", member.address.life.store.value()},
                             {"incarnation", member.address.life.incarnation.value()},
                             {"incarnation_hex", fmt::format("{:016x}", member.address.life.incarnation.value())},
                             {"role", raft::MemberRoleName(member.role)}});
  }
  json["merge"] = MergeRoleName(replica.merge.role);
  json["closed_by"] = nlohmann::json::array();
  for (const Fence& fence : replica.fences) json["closed_by"].push_back(fence.ToString());
  json["term"] = replica.hard_state.term.value();
  json["vote"] = replica.hard_state.vote.value();
  json["commit"] = replica.known_commit().value();
  json["applied"] = replica.applied.applied.value();
  json["first_index"] = replica.log.base.value() + 1;
  json["last_index"] = replica.last_index.value();
  json["last_term"] = replica.last_term.value();
  return json;
}

}  // namespace

Status PrintRegions(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
  const RegionId only(arguments.region);
  if (only.valid()) ORRERY_RETURN_IF_ERROR(store.Find(only).status());
  const std::vector<std::string> header = {"region", "state", "begins at", "ends at", "epoch",
                                           "stores", "term",  "commit",    "applied", "log"};
  cli::Table table(header);
  const auto add_bare = [&](RegionId id, const char* state) {
    std::vector<std::string> cells = {ToString(id), state};
    cells.resize(header.size(), "-");
    table.Add(cells);
  };
  nlohmann::json all = nlohmann::json::array();
  std::map<RegionId, Tombstone> gone = only.valid() ? std::map<RegionId, Tombstone>() : store.tombstones;
  for (const Replica& replica : store.replicas) {
    if (only.valid() && replica.id != only) continue;
    gone.erase(replica.id);
    replica.damage.ok() ? table.Add(ReplicaCells(replica)) : add_bare(replica.id, StateName(replica.state));
    all.push_back(ReplicaJson(replica));
  }
  for (const auto& [id, tombstone] : gone) {
    add_bare(id, TombstoneState(tombstone));
    all.push_back({{"id", id.value()}, {"state", TombstoneState(tombstone)}});
  }
  cli::Print("{}", arguments.json ? cli::DumpJson(all) + "\n" : table.ToString());
  return only.valid() ? Status::Ok() : store.FirstDamage();
}

}  // namespace orrery::inspect
