// Which keys are asked for most, and how often they may be.

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <nlohmann/json.hpp>

#include "api/keys/keys.h"
#include "api/traffic_api.h"
#include "cli/common/checks.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/common/table.h"
#include "cli/ctl/hot_control.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/cluster_heat.h"
#include "server/redis/data/layout.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

constexpr size_t kShown = 10;
/// A store that needs longer is down.
constexpr Duration kPatience = seconds(2);

struct HotArguments {
  SessionOptions session;
  std::string key;
  std::string kind = "raw";
  uint32_t database = 0;
  uint32_t keyspace = 0;  ///< If it was given by number. A name goes to `session`.
  uint32_t per_second = 0;
};

std::string Text(const DataKey& name) {
  return Printable(name.key, 60) + (name.database == 0 ? "" : fmt::format(" (database {})", name.database)) +
         (name.keyspace == 0 ? "" : fmt::format(" (keyspace {})", name.keyspace));
}

/// Every store that belongs to the cluster, with its address learnt. Suspends.
Result<std::vector<StoreId>> StoresOf(Session& session) {
  std::vector<StoreId> stores;
  if (session.cluster.placement.members.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const MembersResponse members, session.admin.Members(session.until));
    for (const Member& member : members.members) stores.push_back(member.store);
    return stores;
  }
  ORRERY_RETURN_IF_ERROR(RunWithPd(session, PdArguments(), [&](const PdSession& placed) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, placed.pd.Overview(placed.until()));
    for (const StoreOverview& store : overview.stores) {
      if (store.condition() == StoreCondition::kTombstone) continue;
      if (!store.address.empty()) session.runtime.addresses.Set(NodeIdOf(store.store), store.address);
      stores.push_back(store.store);
    }
    return Status::Ok();
  }));
  return stores;
}

/// Asks all stores at once. Suspends.
std::vector<Result<Bytes>> AskAll(Session& session, const std::vector<StoreId>& stores, TrafficMethod method,
                                  const Bytes& request) {
  const Deadline soon = session.until.Earlier(Deadline::After(session.runtime.clock.Now(), kPatience));
  const auto by_store =
      Caller(session.runtime, session.rpc).CallAll(stores, {method, request}, soon, [](ByteView answer) {
        return Result<Bytes>(Bytes(answer));
      });
  std::vector<Result<Bytes>> answers;
  for (const StoreId store : stores) answers.push_back(by_store.at(store));
  return answers;
}

/// Of the stores that answer soon. Suspends.
Result<ClusterHeat> Measure(Session& session) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> stores, StoresOf(session));
  ClusterHeat heat;
  for (const Result<Bytes>& answer : AskAll(session, stores, TrafficMethod::kReport, Bytes())) {
    if (!answer.ok()) continue;
    ORRERY_ASSIGN_OR_RETURN(const TrafficReport report, DecodeTrafficReport(*answer));
    heat.Add(report);
  }
  return heat;
}

nlohmann::json Json(const DataKey& name) {
  nlohmann::json json = {{"kind", name.kind}};
  SetBytes(json, "key", name.key);
  if (name.kind == "redis") json["database"] = name.database;
  if (name.keyspace != 0) json["keyspace"] = name.keyspace;
  return json;
}

nlohmann::json Json(nlohmann::json json, const RequestRate& rate) {
  json["reads_per_second"] = rate.reads;
  json["writes_per_second"] = rate.writes;
  return json;
}

void PrintJson(const ClusterHeat& heat) {
  nlohmann::json all = {{"keys", nlohmann::json::array()},
                        {"regions", nlohmann::json::array()},
                        {"limits", nlohmann::json::array()},
                        {"refused", heat.refused}};
  for (const auto& [name, rate] : Hottest(heat.keys, kShown)) all["keys"].push_back(Json(Json(name), rate));
  for (const auto& [region, rate] : Hottest(heat.regions, kShown)) {
    all["regions"].push_back(Json({{"region", region.value()}}, rate));
  }
  for (const auto& [name, per_second] : heat.limits) {
    all["limits"].push_back(Json(name));
    all["limits"].back()["per_second"] = per_second;
  }
  Print("{}\n", all.dump());
}

std::string PerSecond(double rate) {
  return fmt::format("{:.1f}", rate);
}

Status ListHot(Session& session, const HotArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterHeat heat, Measure(session));
  if (arguments.session.json) {
    PrintJson(heat);
    return Status::Ok();
  }
  std::map<DataKey, uint32_t> cold = heat.limits;
  Table keys({"kind", "key", "reads/s", "writes/s", "limit/s"});
  for (const auto& [name, rate] : Hottest(heat.keys, kShown)) {
    const auto limit = heat.limits.find(name);
    const bool limited = limit != heat.limits.end();
    keys.Add({name.kind, Text(name), PerSecond(rate.reads), PerSecond(rate.writes),
              limited ? std::to_string(limit->second) : ""});
    cold.erase(name);
  }
  for (const auto& [name, per_second] : cold) {
    keys.Add({name.kind, Text(name), "-", "-", std::to_string(per_second)});
  }
  Table regions({"region", "reads/s", "writes/s"});
  for (const auto& [region, rate] : Hottest(heat.regions, kShown)) {
    regions.Add({ToString(region), PerSecond(rate.reads), PerSecond(rate.writes)});
  }
  Print("{}\n{}", keys.ToString(), regions.ToString());
  if (heat.refused > 0) Print("\n{} requests were refused because of a limit\n", heat.refused);
  return Status::Ok();
}

/// Tells every store. One that is not reached may lead the key's region next.
Status SetLimit(Session& session, const HotArguments& arguments, uint32_t per_second) {
  const uint32_t keyspace = arguments.session.keyspace.empty() ? arguments.keyspace : session.keyspace.id;
  if (arguments.kind == "redis" && keyspace != 0) {
    return Status(StatusCode::kInvalidArgument, "--keyspace: Redis keys are always in keyspace 0");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> stores, StoresOf(session));
  const DataKey key{.kind = arguments.kind, .key = arguments.key, .database = arguments.database, .keyspace = keyspace};
  const Bytes request = EncodeKeyLimit({.row_key = key.Row(), .per_second = per_second});
  const std::vector<Result<Bytes>> answers = AskAll(session, stores, TrafficMethod::kLimit, request);
  for (size_t i = 0; i < stores.size(); ++i) {
    if (answers[i].ok()) continue;
    return answers[i].status().Wrap("store " + ToString(stores[i]) +
                                    " did not receive the change; repeat this when it is reachable");
  }
  return Status::Ok();
}

template <class Function>
CLI::App* AddVerb(CLI::App& noun, Action& action, const std::shared_ptr<HotArguments>& arguments, const char* name,
                  const char* help, Function function) {
  CLI::App* verb = noun.add_subcommand(name, help);
  AddSessionOptions(*verb, arguments->session);
  verb->callback([arguments, &action, function] {
    action = [arguments, function] {
      return RunSession(arguments->session, [&](Session& session) { return function(session, *arguments); });
    };
  });
  return verb;
}

/// Digits are a number, as in `orrery inspect`. A number also reaches the limits of a keyspace that was deleted.
void ChooseKeyspace(const std::string& word, HotArguments& arguments) {
  if (word.find_first_not_of("0123456789") != std::string::npos) {
    arguments.session.keyspace = word;
    return;
  }
  const bool is_parsed = std::from_chars(word.data(), word.data() + word.size(), arguments.keyspace).ec == std::errc();
  if (!is_parsed || arguments.keyspace > kKeyspaceMax) {
    throw CLI::ValidationError("--keyspace", fmt::format("{} is not a number from 0 to {}", word, kKeyspaceMax));
  }
}

void AddKeyOptions(CLI::App& command, HotArguments& arguments) {
  command.add_option("key", arguments.key, "The key")->required();
  command.add_option("--kind", arguments.kind, "The kind of key")
      ->check(CLI::IsMember({"raw", "txn", "redis"}))
      ->capture_default_str();
  command
      .add_option_function<std::string>(
          "--keyspace", [&arguments](const std::string& word) { ChooseKeyspace(word, arguments); },
          "Its name or number (default: DEFAULT)")
      ->check(NotEmptyCheck());
  command.add_option("--database", arguments.database, "Redis database number")
      ->check(CLI::Range(0u, kRedisDatabases - 1));
}

}  // namespace

void AddHotCommands(CLI::App& control, Action& action) {
  const auto arguments = std::make_shared<HotArguments>();
  CLI::App* noun = control.add_subcommand("hot", "The most requested keys and regions, and rate limits for keys");
  noun->require_subcommand(1);
  AddVerb(*noun, action, arguments, "list", "List the hot keys and regions of the last minute, and all rate limits",
          ListHot);
  CLI::App* limit = AddVerb(*noun, action, arguments, "limit", "Limit the rate of requests for a key",
                            [](Session& session, const HotArguments& a) { return SetLimit(session, a, a.per_second); });
  AddKeyOptions(*limit, *arguments);
  limit->add_option("rate", arguments->per_second, "Requests per second")
      ->required()
      ->check(CLI::Range(1u, 1000000000u));
  AddKeyOptions(*AddVerb(*noun, action, arguments, "free", "Remove the rate limit of a key",
                         [](Session& session, const HotArguments& a) { return SetLimit(session, a, 0); }),
                *arguments);
}

}  // namespace orrery::cli
