#include "cli/recover/print_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "api/keys/key_text.h"
#include "api/keys/keys.h"
#include "cli/common/json_bytes.h"
#include "cli/common/table.h"
#include "runtime/base/hex.h"
#include "runtime/base/utc_text.h"

namespace orrery::recovery {
namespace {

template <class Items, class StoreOf>
std::vector<uint64_t> StoreIds(const Items& items, StoreOf store_of) {
  std::vector<uint64_t> ids;
  ids.reserve(items.size());
  for (const auto& item : items) ids.push_back(store_of(item).value());
  return ids;
}

std::vector<uint64_t> SurvivorIds(const Plan& plan) {
  return StoreIds(plan.survivors, [](const Survivor& survivor) { return survivor.store.store; });
}

std::vector<uint64_t> LostIds(const Plan& plan) {
  return StoreIds(plan.lost, std::identity());
}

std::vector<uint64_t> PdMemberIds(const Plan& plan) {
  return StoreIds(plan.pd.members, [](const GroupMember& member) { return member.life.store; });
}

std::string Listed(const std::vector<uint64_t>& ids) {
  return ids.empty() ? "none" : fmt::format("{}", fmt::join(ids, ", "));
}

std::string BorderOr(ByteView border, const char* if_open) {
  return border.empty() ? if_open : KeyText(border);
}

std::string LossText(const Plan& plan) {
  const std::vector<LossRange> ranges = LossRanges(plan);
  if (ranges.empty()) return "No range has lost writes.\n";
  cli::Table table({"from", "to (excluded)", "data"});
  for (const LossRange& range : ranges) {
    table.Add({BorderOr(range.begin, "(first key)"), BorderOr(range.end, "(no end)"),
               range.empty ? "ALL LOST: no copy survives" : "the latest writes may be missing"});
  }
  return "These ranges MAY HAVE LOST ACKNOWLEDGED WRITES. Transactions that touched them may be torn.\n" +
         table.ToString();
}

std::string RegionsText(const Plan& plan) {
  std::string text = fmt::format("Regions left as they are: {}. Regions rebuilt with one replica: {}.\n",
                                 plan.kept.size(), plan.pieces.size());
  if (plan.pieces.empty()) return text;
  cli::Table table({"region", "store", "from", "to (excluded)", "source", "writes"});
  for (const Piece& piece : plan.pieces) {
    const bool has_source = piece.source.valid();
    const char* const incomplete = has_source ? "may be missing" : "all lost";
    table.Add(
        {ToString(piece.region.id), ToString(piece.store()), BorderOr(piece.region.begin, "(first key)"),
         BorderOr(piece.region.end, "(no end)"),
         has_source ? fmt::format("region {} to index {}", piece.source.value(), piece.last_index.value()) : "none",
         piece.complete ? "complete" : incomplete});
  }
  return text + table.ToString();
}

std::string PdText(const Plan& plan) {
  std::string text = fmt::format("Members of the placement driver: {}.\n", Listed(PdMemberIds(plan)));
  if (!plan.pd.source.valid()) {
    text +=
        "No replica of it survives: its SETTINGS, KEYSPACE NAMES, USERS AND SAFE POINT HOLDS ARE LOST.\n"
        "The stores' own flags and files apply afterwards: check the retention before you start them.\n";
  } else {
    text += fmt::format("Its state comes from store {}{}.\n", plan.pd.source.value(),
                        plan.pd.complete ? ", which has every change"
                                         : ", and MAY LACK THE LATEST CHANGES to settings, keyspaces and users");
    text += "The settings and requirements in that state apply afterwards; `ctl config show` will list them.\n";
  }
  for (const uint32_t keyspace : plan.unnamed_keyspaces) {
    text +=
        fmt::format("Keyspace {} has data but no name, and becomes {}.\n", keyspace, RecoveredKeyspaceName(keyspace));
  }
  text += fmt::format("Ids resume at {}, and timestamps at {} or later.\n", plan.first_id,
                      UtcText(PhysicalMs(MakeTimestamp(plan.first_time_ms, 0))));
  if (plan.removal_point == Timestamp() || plan.pieces.empty()) return text;
  return text + fmt::format("In rebuilt regions, locks up to timestamp {} are rolled back; `apply` lists them.\n",
                            plan.removal_point.value());
}

/// Null for an open end. Between raw and transactional data, the first transactional key.
nlohmann::json BorderJson(ByteView border) {
  if (border.empty()) return nullptr;
  nlohmann::json json = {{"hex", Hex(border)}};
  const bool is_first_transactional = IsModeBorder(border);
  const Result<RowKeyParts> parts =
      is_first_transactional ? RowKeyParts{.mode = KeyMode::kTransactional} : ParseRowKey(border);
  if (!parts.ok()) return json;
  json["kind"] = parts->mode == KeyMode::kRaw ? "raw" : "txn";
  json["keyspace"] = parts->keyspace.id;
  cli::SetBytes(json, "key", parts->user_key);
  return json;
}

nlohmann::json RangeJson(ByteView begin, ByteView end) {
  return {{"start", BorderJson(begin)}, {"end", BorderJson(end)}};
}

}  // namespace

std::string KeyText(ByteView row_key) {
  const Result<RowKeyParts> parts = ParseRowKey(row_key);
  if (!parts.ok()) return BorderText(row_key);
  const std::string keyspace = parts->keyspace.id == 0 ? "" : fmt::format(" (keyspace {})", parts->keyspace.id);
  return (parts->mode == KeyMode::kRaw ? "raw " : "txn ") + Printable(parts->user_key, SIZE_MAX) + keyspace;
}

std::string PlanText(const Plan& plan) {
  return fmt::format("Cluster {} becomes cluster {}.\nSurviving stores: {}. Lost stores: {}.\n\n{}\n{}{}",
                     plan.old_cluster.value(), plan.new_cluster.value(), Listed(SurvivorIds(plan)),
                     Listed(LostIds(plan)), LossText(plan), RegionsText(plan),
                     plan.has_pd() ? "\n" + PdText(plan) : "");
}

std::string PlanJson(const Plan& plan) {
  using nlohmann::json;
  json all = {{"old_cluster_id", plan.old_cluster.value()},
              {"new_cluster_id", plan.new_cluster.value()},
              {"survivors", SurvivorIds(plan)},
              {"lost", LostIds(plan)},
              {"loss_ranges", json::array()},
              {"kept_regions", json::array()},
              {"rebuilt_regions", json::array()},
              {"pd", nullptr}};
  for (const LossRange& range : LossRanges(plan)) {
    all["loss_ranges"].emplace_back(RangeJson(range.begin, range.end))["empty"] = range.empty;
  }
  for (const Region& region : plan.kept) {
    all["kept_regions"].emplace_back(RangeJson(region.begin, region.end))["region"] = region.id.value();
  }
  for (const Piece& piece : plan.pieces) {
    all["rebuilt_regions"]
        .emplace_back(RangeJson(piece.region.begin, piece.region.end))
        .update({{"region", piece.region.id.value()},
                 {"store", piece.store().value()},
                 {"source_region", piece.source.valid() ? json(piece.source.value()) : json()},
                 {"last_index", piece.last_index.value()},
                 {"complete", piece.complete}});
  }
  if (plan.has_pd()) {
    all["pd"] = {{"members", PdMemberIds(plan)},
                 {"source_store", plan.pd.source.valid() ? json(plan.pd.source.value()) : json()},
                 {"complete", plan.pd.complete},
                 {"unnamed_keyspaces", plan.unnamed_keyspaces},
                 {"first_id", plan.first_id},
                 {"first_time_ms", plan.first_time_ms},
                 {"safe_point", plan.safe_point.value()},
                 {"removal_point", plan.removal_point.value()}};
  }
  return cli::DumpJson(all) + "\n";
}

}  // namespace orrery::recovery
