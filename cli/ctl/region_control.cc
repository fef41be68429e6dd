#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "api/keys/key_text.h"
#include "api/keys/keys.h"
#include "cli/common/checks.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/current_regions.h"
#include "cli/ctl/placement_control.h"
#include "runtime/base/hex.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

constexpr Duration kReportPatience = seconds(5);
constexpr Duration kStoreSilentAfter = seconds(5);
constexpr Duration kLookAgain = milliseconds(100);

std::string StoresOf(const Region& region) {
  std::string stores;
  for (const RegionMember& member : region.members) {
    stores += (stores.empty() ? "" : " ") + ToString(member.life.store) + (member.learner ? " (learner)" : "");
  }
  return stores;
}

std::string LeaderOf(const RegionOverview& region) {
  return region.leader.valid() ? ToString(region.leader) : "-";
}

/// The stores whose heartbeats are missing. Suspends.
Result<std::set<StoreId>> SilentStores(const PdSession& session, const PdOverview& overview) {
  std::set<StoreId> silent;
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() == StoreCondition::kUp) continue;
    if (store.condition() == StoreCondition::kDraining) {  // That state hides whether it runs.
      ORRERY_ASSIGN_OR_RETURN(const StoreDetail detail,
                              session.Ask<StoreDetail>(PdAdminMethod::kShowStore, EncodePd(store.store.value())));
      if (detail.silent < kStoreSilentAfter) continue;
    }
    silent.insert(store.store);
  }
  return silent;
}

bool HasLiveMajority(const Region& region, const std::set<StoreId>& silent) {
  int margin = 0;
  for (const RegionMember& member : region.members) {
    if (!member.learner) margin += silent.contains(member.life.store) ? -1 : 1;
  }
  return margin > 0;
}

nlohmann::json Json(const RegionOverview& each) {
  const Region& region = each.region;
  nlohmann::json peers = nlohmann::json::array();
  for (const RegionMember& member : region.members) {
    peers.push_back({{"id", member.peer.value()}, {"store", member.life.store.value()}, {"learner", member.learner}});
  }
  return {{"id", region.id.value()},
          {"start_key", Hex(region.begin)},
          {"end_key", Hex(region.end)},
          {"epoch", {{"version", region.epoch.version}, {"conf_ver", region.epoch.conf_version}}},
          {"leader", each.leader.value()},
          {"peers", peers},
          {"size_bytes", each.size_bytes},
          {"doing", each.doing}};
}

Status ListRegions(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, session.pd.Overview(session.until()));
  ORRERY_ASSIGN_OR_RETURN(const std::set<StoreId> silent, SilentStores(session, overview));
  Table table({"region", "begins at", "epoch", "leader", "stores", "bytes", "doing"});
  nlohmann::json rows = nlohmann::json::array();
  for (const RegionOverview& each : overview.regions) {
    const Region& region = each.region;
    const bool has_majority = HasLiveMajority(region, silent);
    table.Add({ToString(region.id), BorderText(region.begin),
               fmt::format("{}.{}", region.epoch.version, region.epoch.conf_version),
               has_majority ? LeaderOf(each) : "NO MAJORITY", StoresOf(region), std::to_string(each.size_bytes),
               each.doing});
    rows.push_back(Json(each));
    rows.back()["has_majority"] = has_majority;
  }
  Print("{}", session.json() ? DumpJson(rows) + "\n" : table.ToString());
  return Status::Ok();
}

/// The row keys that --key names: user keys of raw data, or, with --hex, keys as `region list -o json` shows them.
Result<std::vector<Bytes>> RowKeys(const PdArguments& arguments) {
  std::vector<Bytes> rows;
  for (const std::string& key : arguments.keys) {
    if (!arguments.hex) {
      rows.push_back(RowKey(KeyMode::kRaw, Keyspace(), key));
      continue;
    }
    std::optional<Bytes> row = FromHex(key);
    if (!row) return Status(StatusCode::kInvalidArgument, "--key: \"" + Printable(key) + "\" is not hexadecimal");
    rows.push_back(*std::move(row));
  }
  std::sort(rows.begin(), rows.end());
  rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
  return rows;
}

/// The region that is named by its id or by a key of it.
Result<RegionOverview> FindRegion(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> rows, RowKeys(session.arguments));
  if ((session.arguments.region == 0) == rows.empty()) {
    return Status(StatusCode::kInvalidArgument, "specify a region: either --region or --key");
  }
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, session.pd.Overview(session.until()));
  for (const RegionOverview& each : overview.regions) {
    const bool meant =
        rows.empty() ? each.region.id.value() == session.arguments.region : each.region.Contains(rows.front());
    if (meant) return each;
  }
  return Status(StatusCode::kNotFound,
                rows.empty() ? "region " + std::to_string(session.arguments.region) + " is not known"
                             : "the region of key " + Printable(session.arguments.keys.front()) + " is not known");
}

Result<Sentences> Why(const PdSession& session, RegionId region) {
  return session.Ask<Sentences>(PdAdminMethod::kWhy, EncodePd(region.value()));
}

Status ShowRegion(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const RegionOverview found, FindRegion(session));
  if (session.json()) {
    Print("{}\n", DumpJson(Json(found)));
    return Status::Ok();
  }
  const Region& region = found.region;
  Print("region {}, epoch {}.{}, {} bytes\n", region.id.value(), region.epoch.version, region.epoch.conf_version,
        found.size_bytes);
  Print("  from {}\n  to   {}\n", region.begin.empty() ? "the first key" : BorderText(region.begin),
        region.end.empty() ? "the last key" : BorderText(region.end));
  Print("  on stores {}, led by {}\n", StoresOf(region), LeaderOf(found));
  if (!found.doing.empty()) Print("  now: {}\n", found.doing);
  return Status::Ok();
}

Status ExplainRegion(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const RegionOverview found, FindRegion(session));
  ORRERY_ASSIGN_OR_RETURN(const Sentences why, Why(session, found.region.id));
  if (session.json()) {
    Print("{}\n", DumpJson({{"region", found.region.id.value()}, {"why", why.sentences}}));
    return Status::Ok();
  }
  for (const std::string& sentence : why.sentences) Print("{}\n", sentence);
  return Status::Ok();
}

/// Asks for an operator and, unless told otherwise, waits for its end.
Status Order(const PdSession& session, RegionWish wish) {
  wish.region = RegionId(session.arguments.region);
  wish.from = StoreId(session.arguments.from);
  wish.to = StoreId(session.arguments.to);
  std::optional<MethodEffect> effect;
  if (wish.kind == RegionWish::Kind::kSplit && wish.keys.empty()) {
    // A repetition would halve the region again. The only attempt must go to the leader, which this read finds.
    effect = MethodEffect::kAtMostOnce;
    ORRERY_RETURN_IF_ERROR(session.Ask<OperatorList>(PdAdminMethod::kOperators).status());
  }
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          session.pd.Ask({PdMethod::kChangeRegion, EncodePd(wish), effect}, session.until()));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t id, DecodePd<uint64_t>(answer));
  const bool done = id == 0 || !session.arguments.no_wait;
  if (id != 0 && done) ORRERY_RETURN_IF_ERROR(AwaitOperator(session, id));
  if (session.json()) {
    Print("{}\n", DumpJson({{"region", wish.region.value()}, {"operator", id}, {"done", done}}));
  } else if (id == 0) {
    Print("region {} needs no change\n", wish.region.value());
  } else if (done) {
    Print("done\n");
  } else {
    Print("operator {} is handling it\n", id);
  }
  return Status::Ok();
}

template <RegionWish::Kind kind>
Status OrderKind(const PdSession& session) {
  return Order(session, RegionWish{.kind = kind});
}

/// Each request takes one step: a replica moves to where the next region has one, or the two are merged.
Status MergeRegion(const PdSession& session) {
  Scheduler& scheduler = session.session.runtime.scheduler;
  const RegionWish wish{.kind = RegionWish::Kind::kMerge, .region = RegionId(session.arguments.region)};
  const auto is_late = [&] { return session.until().PassedAt(scheduler.now() + 2 * kLookAgain); };
  Status obstacle(StatusCode::kTimeout, "a store of the two regions may be down");
  for (bool asked = false;;) {
    if (is_late()) {
      if (!asked && obstacle.code() == StatusCode::kConflict) return obstacle;
      return Status(StatusCode::kTimeout,
                    "the merge has not finished, but still may: " + std::string(obstacle.message()));
    }
    const Result<uint64_t> id = session.Ask<uint64_t>(PdMethod::kChangeRegion, EncodePd(wish));
    if (asked && id.status().code() == StatusCode::kNotFound) break;
    const bool may_pass = id.status().code() == StatusCode::kBusy || id.status().code() == StatusCode::kConflict;
    asked |= id.ok() || id.code() == StatusCode::kUnknownOutcome;
    if (!asked && !may_pass && !is_late()) return id.status();
    const Status step = id.ok() ? AwaitOperator(session, *id) : id.status();
    if (!step.ok() && !is_late()) obstacle = step;
    if (!step.ok() || *id == 0) scheduler.SleepFor(kLookAgain);
  }
  Print("{}\n", session.json() ? DumpJson({{"region", wish.region.value()}, {"done", true}}) : "done");
  return Status::Ok();
}

/// In words that people know, before a store refuses it in its own.
Status CheckBorders(const PdSession& session, const std::vector<Bytes>& rows) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, session.pd.Overview(session.until()));
  for (const RegionOverview& each : overview.regions) {
    if (std::find(rows.begin(), rows.end(), each.region.begin) == rows.end()) continue;
    return Status(StatusCode::kInvalidArgument,
                  "region " + ToString(each.region.id) + " begins at " + BorderText(each.region.begin) + " already");
  }
  return Status::Ok();
}

/// Whoever looks at the map next shall find the new region there: its first leader reports it. Suspends.
void AwaitKnown(const PdSession& session, RegionId region) {
  Runtime& runtime = session.session.runtime;
  const Deadline patience =
      Deadline::After(runtime.scheduler.now(), std::min(kReportPatience, session.session.timeout));
  PollUntil(runtime, kLookAgain, patience, [&] {
    const Result<PdOverview> overview = session.pd.Overview(patience);
    return !overview.ok() ||
           std::ranges::any_of(overview->regions, [&](const auto& each) { return each.region.id == region; });
  });
}

/// Returns the region that ends at `row`, also if somebody else has just split there. Suspends.
Result<uint64_t> SplitAt(const PdSession& session, const Bytes& row) {
  const Deadline deadline = session.session.deadline();  // For each key: those before it stay split.
  ORRERY_ASSIGN_OR_RETURN(const uint64_t id, session.pd.GetIds(1, deadline));
  const Status split = session.session.admin.Split(row, RegionId(id), deadline);
  if (split.ok()) return id;
  if (split.code() != StatusCode::kInvalidArgument && split.code() != StatusCode::kUnknownOutcome) return split;
  const Result<RegionMap<Region>> regions =
      ListCurrentRegions(session.session.runtime, session.pd, session.session.admin.rpc(), deadline);
  const Region* before = regions.ok() ? regions->FindBefore(row) : nullptr;
  if (before == nullptr || before->end != row) return split;
  return before->id.value();
}

/// With --region the placement driver orders it; a key alone is enough for whoever leads its region.
Status SplitRegion(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> rows, RowKeys(session.arguments));
  if (session.arguments.region != 0) {
    return Order(session, RegionWish{.kind = RegionWish::Kind::kSplit, .keys = std::move(rows)});
  }
  if (rows.empty()) return Status(StatusCode::kInvalidArgument, "specify what to split: --key, --region, or both");
  ORRERY_RETURN_IF_ERROR(CheckBorders(session, rows));
  ChangeScope splits;
  for (const Bytes& row : rows) {
    ORRERY_ASSIGN_OR_RETURN(const uint64_t id, splits.Conclude(SplitAt(session, row)));
    if (session.json()) {
      Print("{}\n", DumpJson({{"region", id}, {"end_key", Hex(row)}}));
    } else {
      Print("region {} holds the keys before {}\n", id, BorderText(row));
    }
    if (&row == &rows.back()) AwaitKnown(session, RegionId(id));
  }
  return Status::Ok();
}

void AddKeyOptions(CLI::App& command, PdArguments& arguments, const char* help) {
  // With extra arguments allowed, the parser would read the key "[a,b]" as a list of two.
  command.add_option("--key", arguments.keys, help)->expected(1, 100'000)->allow_extra_args(false);
  command.add_flag("--hex", arguments.hex, "Keys are hexadecimal, as region list -o json prints them");
}

void AddRegionIdOption(CLI::App& command, PdArguments& arguments) {
  command.add_option("--region", arguments.region, "Id of the region")->check(RegionIdCheck());
}

}  // namespace

void AddRegionCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("region", "List, split, merge and move regions");
  noun->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, PdCommand command) {
    return AddPdCommand(*noun, action, arguments, name, help, std::move(command));
  };
  const auto add_order = [&](const char* name, const char* help, PdCommand command) {
    CLI::App* verb = add(name, help, std::move(command));
    verb->add_flag("--no-wait", arguments->no_wait, "Start it and do not wait");
    return verb;
  };
  add("list", "Every region, by key", ListRegions);
  for (CLI::App* verb : {add("show", "One region, by its id or by a key", ShowRegion),
                         add("why", "Explain why a region is or is not being changed", ExplainRegion)}) {
    AddRegionIdOption(*verb, *arguments);
    AddKeyOptions(*verb, *arguments, "A key that the region holds");
  }
  CLI::App* split = add_order("split", "Split a region: before each --key, or --region in half", SplitRegion);
  AddRegionIdOption(*split, *arguments);
  AddKeyOptions(*split, *arguments, "Split key");

  CLI::App* transfer =
      add_order("transfer", "Transfer leadership to another replica", OrderKind<RegionWish::Kind::kTransfer>);
  CLI::App* move = add_order("move", "Move a replica to another store", OrderKind<RegionWish::Kind::kMove>);
  CLI::App* scatter = add_order("scatter", "Move a replica, or else the leadership, to a store that has fewer",
                                OrderKind<RegionWish::Kind::kScatter>);
  for (CLI::App* verb : {transfer, move, scatter}) AddRegionOption(*verb, *arguments);
  AddRegionOption(*add("merge", "Merge a region into the next one", MergeRegion), *arguments);
  AddStoreOption(*transfer, arguments->to, "--to", "Store of the new leader");
  AddStoreOption(*move, arguments->from, "--from", "Store that the replica leaves");
  AddStoreOption(*move, arguments->to, "--to", "Store that receives it");
}

}  // namespace orrery::cli
