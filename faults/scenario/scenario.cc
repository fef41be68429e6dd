#include "faults/scenario/scenario.h"

#include <fmt/core.h>
#include <strings.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "api/pd/labels.h"
#include "faults/scenario/placement_shape.h"
#include "faults/scenario/scenario_folder.h"
#include "faults/scenario/shared_blocks.h"
#include "runtime/base/quote.h"
#include "server/store_config.h"
#include "server/table_reader.h"

namespace orrery::faults {
namespace {

constexpr double kHour = 3600;

/// The keys that describe somebody's own cluster. Requires: the other keys of the table have been read.
void ReadDeployment(TableReader& reader, Scenario& scenario) {
  const auto complain = [&reader](std::string_view key, const std::string& what) {
    if (reader.Has(key)) reader.Complain(reader.NodeOf(key), key, what);
  };
  scenario.replicas = reader.Number<uint32_t>("replicas", scenario.replicas, 1, 9);
  for (const auto& [zone, node] : reader.Texts("zones")) {
    if (!IsLabelText(zone)) reader.Complain(*node, "zones", std::string("a zone ") + kLabelRule);
    scenario.zones.push_back(zone);
  }
  scenario.config_path = reader.Text("config", "");
  for (const std::string_view key : {"replicas", "zones"}) {
    if (!scenario.placement) complain(key, "has no effect without cluster.placement");
  }
  if (scenario.other_replicas) complain("replicas", "excludes cluster.other_replicas");
  const uint32_t founders = scenario.other_sizes ? kOtherSizes.front() : scenario.stores_low;
  if (scenario.replicas > founders) {
    complain("replicas", fmt::format("is {}, but cluster.stores may be as low as {}", scenario.replicas, founders));
  }
  if (scenario.zones.empty()) complain("zones", "is empty");
  if (const uint32_t stores = scenario.stores_high + scenario.spare_stores; scenario.zones.size() > stores) {
    complain("zones", fmt::format("has {} entries, but there are at most {} stores", scenario.zones.size(), stores));
  }
  if (scenario.config_path.empty()) complain("config", "is empty");
  if (scenario.cold) complain("config", "excludes cluster.cold, which would replace its cache sizes");
}

Status ReadCluster(TableReader& root, std::string_view file, Scenario& scenario) {
  const toml::table* table = root.Table("cluster");
  if (table == nullptr) return Status::Ok();
  TableReader reader(*table, file, "cluster.");
  std::tie(scenario.stores_low, scenario.stores_high) = reader.NumberRange<uint32_t>("stores", 3, 1, 9);
  std::tie(scenario.spare_stores_low, scenario.spare_stores) =
      reader.NumberRange<uint32_t>("spare_stores", 0, 0, kSparesMax);
  scenario.random_knobs = reader.Flag("random_knobs", scenario.random_knobs);
  scenario.other_sizes = reader.Flag("other_sizes", scenario.other_sizes);
  scenario.cold = reader.Flag("cold", scenario.cold);
  scenario.placement = reader.Flag("placement", scenario.placement);
  scenario.tikv_clients = reader.Flag("tikv_clients", scenario.tikv_clients);
  if (scenario.tikv_clients && !scenario.placement) {
    reader.Complain(*table, "tikv_clients", "TiKV's clients need cluster.placement");
  }
  scenario.tikv_dimension = reader.Text("tikv_dimension", "");
  if (!scenario.tikv_dimension.empty() && !scenario.tikv_clients) {
    reader.Complain(*table, "tikv_dimension", "has no effect without cluster.tikv_clients");
  }
  scenario.other_replicas = reader.Flag("other_replicas", scenario.other_replicas);
  if (scenario.other_replicas && !scenario.placement) {
    reader.Complain(*table, "other_replicas", "has no effect without cluster.placement");
  }
  scenario.loses_majority = reader.Flag("loses_majority", scenario.loses_majority);
  if (scenario.loses_majority && !scenario.placement) {
    reader.Complain(*table, "loses_majority", "needs cluster.placement");
  }
  scenario.joins = reader.Flag("joins", scenario.joins);
  if (scenario.joins && scenario.loses_majority) reader.Complain(*table, "joins", "excludes cluster.loses_majority");
  scenario.lying_fsync = reader.Flag("lying_fsync", scenario.lying_fsync);
  ReadDeployment(reader, scenario);
  return reader.FinishListingKeys();
}

Status ReadRun(TableReader& root, std::string_view file, Scenario& scenario) {
  const toml::table* table = root.Table("run");
  if (table == nullptr) return Status::Ok();
  TableReader reader(*table, file, "run.");
  scenario.safety = reader.Seconds("safety_seconds", scenario.safety, 0, 24 * kHour);
  scenario.liveness_limit = reader.Seconds("liveness_limit_seconds", scenario.liveness_limit, 1, kHour);
  scenario.events_max = reader.Number<uint64_t>("events_max", scenario.events_max, 1000, uint64_t{1} << 40);
  scenario.safety_events = reader.Number<uint64_t>("safety_events", 0, 0, uint64_t{1} << 40);
  scenario.safety_only_share = reader.Number<uint32_t>("safety_only_percent", 0, 0, 100) / 100.0;
  return reader.FinishListingKeys();
}

Status ReadGeneration(TableReader& root, std::string_view file, Scenario& scenario) {
  const toml::table* table = root.Table("generate");
  if (table == nullptr) return Status::Ok();
  TableReader reader(*table, file, "generate.");
  Generation& generation = scenario.generation.emplace();
  generation.from = reader.Text("from", "");
  for (const std::string_view key : {"workloads", "faults", "past"}) reader.Ignore(key);
  if (reader.Has("workloads")) generation.workloads = reader.NumberRange<uint32_t>("workloads", 1, 1, 10);
  if (reader.Has("faults")) generation.faults = reader.NumberRange<uint32_t>("faults", 0, 0, 20);
  if (reader.Has("past")) generation.past = reader.NumberRange<uint32_t>("past", 0, 0, 20);
  if (!scenario.placement) reader.Complain(*table, "from", "generated runs need cluster.placement");
  return reader.FinishListingKeys();
}

Status ReadWorkload(const toml::table& table, std::string_view file, Scenario& scenario) {
  TableReader reader(table, file, "workload.");
  reader.Ignore("use");  // ForEachBlock has read it.
  WorkloadPlan plan;
  plan.name = reader.Text("name", "");
  plan.dimension = reader.Text("dimension", "");
  plan.options.clients = reader.Number<uint32_t>("clients", plan.options.clients, 1, 100);
  plan.options.keys = reader.Number<uint32_t>("keys", plan.options.keys, 1, 10000);
  plan.options.value_bytes = reader.Number<uint32_t>("value_bytes", plan.options.value_bytes, 16, 1u << 20);
  plan.options.operation_timeout =
      reader.Seconds("operation_timeout_seconds", plan.options.operation_timeout, 0.01, kHour);
  std::tie(plan.pause.low, plan.pause.high) =
      reader.SecondsRange("pause_seconds", {plan.pause.low, plan.pause.high}, 0, kHour);
  if (const Result<std::unique_ptr<Workload>> made = MakeWorkload(plan.name, plan.options); !made.ok()) {
    reader.Complain(table, "name", std::string(made.status().message()));
  } else if ((*made)->needs_placement() && !scenario.placement) {
    reader.Complain(table, "name", "\"" + plan.name + "\" needs cluster.placement");
  }
  scenario.workloads.push_back(std::move(plan));
  return reader.FinishListingKeys();
}

constexpr std::pair<std::string_view, Moment> kMoments[] = {
    {"election", Moment::kElection}, {"change", Moment::kChange},     {"install", Moment::kInstall},
    {"send", Moment::kSend},         {"receive", Moment::kReceive},   {"pin", Moment::kPin},
    {"new_log", Moment::kNewLog},    {"between", Moment::kBetween},   {"destroy", Moment::kDestroy},
    {"split", Moment::kSplit},       {"prewrite", Moment::kPrewrite}, {"commit", Moment::kCommit},
    {"collect", Moment::kCollect},   {"ingest", Moment::kIngest},     {"merge", Moment::kMerge},
    {"portion", Moment::kPortion},   {"rare", Moment::kRare},
};
constexpr std::pair<std::string_view, Aim> kAims[] = {{"usual", Aim::kUsual},
                                                      {"leader", Aim::kLeader},
                                                      {"deposed", Aim::kDeposed},
                                                      {"there", Aim::kThere},
                                                      {"placement", Aim::kPlacement}};

/// The value of a word; complains and says nullopt if there is none. `words` are pairs of word and value.
template <class Words>
auto ReadWord(TableReader& reader, const toml::table& table, std::string_view key, const std::string& word,
              const Words& words) -> std::optional<decltype(words[0].second)> {
  std::string known;
  for (const auto& [name, value] : words) {
    if (word == name) return value;
    known += (known.empty() ? "" : ", ") + std::string(name);
  }
  reader.Complain(table, key, "\"" + word + "\" is not known; there are " + known);
  return std::nullopt;
}

void ReadAim(TableReader& reader, const toml::table& table, FaultPlan& plan) {
  const std::string moment = reader.Text("moment", "");
  if (!moment.empty()) plan.moment = ReadWord(reader, table, "moment", moment, kMoments);
  std::tie(plan.delay.low, plan.delay.high) =
      reader.SecondsRange("delay_seconds", {Duration(0), Duration(0)}, 0, kHour);
  plan.aim = ReadWord(reader, table, "aim", reader.Text("aim", "usual"), kAims).value_or(Aim::kUsual);
  if (plan.aim == Aim::kThere && !plan.moment) reader.Complain(table, "aim", "\"there\" needs a moment");
  if (plan.delay.high > Duration(0) && !plan.moment) reader.Complain(table, "delay_seconds", "needs a moment");
}

/// Most members that a run of the scenario may have.
uint32_t MembersMax(const Scenario& scenario) {
  return scenario.other_sizes ? std::max(scenario.stores_high, kOtherSizes.back()) : scenario.stores_high;
}

/// Refuses what would be read and then do nothing.
void CheckEffect(TableReader& reader, const toml::table& table, const FaultPlan& plan, const Scenario& scenario) {
  const FaultLimits limits = LimitsOf(plan.kind);
  const std::string name = "\"" + std::string(FaultName(plan.kind)) + "\"";
  const auto needs = [&](std::string_view key, uint32_t least, uint32_t most) {
    if (most >= least) return;
    reader.Complain(table, "kind", fmt::format("{} has no effect with {} = {}: it needs {}", name, key, most, least));
  };
  needs("cluster.stores", limits.members_min, MembersMax(scenario));
  needs("cluster.stores + spare_stores", limits.stores_min, MembersMax(scenario) + scenario.spare_stores);
  needs("cluster.spare_stores", limits.spares_min, scenario.spare_stores);
  if (limits.placement && !scenario.placement) {
    reader.Complain(table, "kind", name + " has no effect without cluster.placement");
  }
  if (plan.aim == Aim::kPlacement && !scenario.placement) {
    reader.Complain(table, "aim", "\"placement\" matches no store without cluster.placement");
  }
  if (plan.kind == FaultKind::kZoneOutage && scenario.zones.empty()) {
    reader.Complain(table, "kind", name + " has no effect without cluster.zones");
  }
  if (plan.kind != FaultKind::kSlowDisk && plan.kind != FaultKind::kSlowLink && reader.Has("factor")) {
    reader.Complain(table, "factor", "has no effect on " + name + "; only slow_disk and slow_link have one");
  }
  if (!limits.lasts && reader.Has("lasts_seconds")) {
    reader.Complain(table, "lasts_seconds", "has no effect on " + name + ", which has no length");
  }
  if (plan.aim == Aim::kUsual) return;
  if (!limits.aims) reader.Complain(table, "aim", "has no effect on " + name + ", which chooses its own target");
  const bool at_leader = plan.aim == Aim::kLeader || (plan.aim == Aim::kThere && plan.moment == Moment::kElection);
  if (plan.kind == FaultKind::kTransferLeader && at_leader) {
    reader.Complain(table, "aim", "has no effect on " + name + ", which makes its target a leader");
  }
}

Status ReadFault(const toml::table& table, std::string_view file, Scenario& scenario) {
  TableReader reader(table, file, "fault.");
  reader.Ignore("use");  // ForEachBlock has read it.
  FaultPlan plan;
  const std::string kind = reader.Text("kind", "");
  plan.every = reader.Seconds("every_seconds", plan.every, 0.01, kHour);
  std::tie(plan.lasts.low, plan.lasts.high) =
      reader.SecondsRange("lasts_seconds", {plan.lasts.low, plan.lasts.high}, 0, kHour);
  plan.dimension = reader.Text("dimension", "");
  plan.start = reader.Seconds("start_seconds", plan.start, 0, 24 * kHour);
  plan.times = reader.Number<uint32_t>("times", plan.times, 1, 1'000'000);
  plan.factor = reader.NumberRange<int64_t>("factor", 0, 2, 1000);
  ReadAim(reader, table, plan);
  const std::optional<FaultKind> known = FaultByName(kind);
  if (known) {
    plan.kind = *known;
    CheckEffect(reader, table, plan, scenario);
  } else {
    std::string names;
    for (const FaultInfo& info : AllFaults()) names += (names.empty() ? "" : ", ") + std::string(info.name);
    reader.Complain(table, "kind", "\"" + kind + "\" is not known; there are " + names);
  }
  scenario.faults.push_back(plan);
  return reader.FinishListingKeys();
}

Result<std::string> ReadText(const std::filesystem::path& path) {
  const std::ifstream file(path, std::ios::binary);
  std::ostringstream text;
  text << file.rdbuf();
  if (!file) return Status(StatusCode::kInvalidArgument, "cannot read " + path.string());
  return text.str();
}

bool IsPath(const std::string& name_or_path) {
  return strcasecmp(std::filesystem::path(name_or_path).extension().c_str(), ".toml") == 0;
}

}  // namespace

Result<Scenario> ParseScenario(std::string_view text, std::string_view file) {
  Scenario scenario;
  ORRERY_ASSIGN_OR_RETURN(toml::table table, ParseToml(text, file));
  TableReader root(table, file, "");
  scenario.title = root.Text("title", "");
  ORRERY_RETURN_IF_ERROR(ReadCluster(root, file, scenario));
  ORRERY_RETURN_IF_ERROR(ReadRun(root, file, scenario));
  ORRERY_RETURN_IF_ERROR(ReadGeneration(root, file, scenario));
  for (const std::string_view key : {"workload", "fault"}) root.Tables(key);  // Checks their types.
  const auto read_workload = [&](const toml::table& block) { return ReadWorkload(block, file, scenario); };
  const auto read_fault = [&](const toml::table& block) { return ReadFault(block, file, scenario); };
  ORRERY_RETURN_IF_ERROR(ForEachBlock(table, kWorkloadBlock, file, read_workload));
  ORRERY_RETURN_IF_ERROR(ForEachBlock(table, kFaultBlock, file, read_fault));
  ORRERY_RETURN_IF_ERROR(root.FinishListingKeys());
  if (scenario.title.empty()) {
    return Status(StatusCode::kInvalidArgument, std::string(file) + ": title: is missing");
  }
  return scenario;
}

Status SetConfig(Scenario& scenario, std::string text, std::string_view file) {
  ORRERY_RETURN_IF_ERROR(ParseClusterConfig(text, file).status());
  scenario.config_text = std::move(text);
  return Status::Ok();
}

std::string FolderOption(const std::string& scenario, const std::string& folder, const std::string& usual) {
  std::error_code error;
  const bool same = folder == usual || std::filesystem::equivalent(folder, usual, error);
  return same || IsPath(scenario) ? "" : " --scenarios-dir " + QuoteForShell(folder);
}

std::string ScenarioPath(const std::string& name_or_path, const std::string& folder) {
  return IsPath(name_or_path) ? name_or_path : (std::filesystem::path(folder) / (name_or_path + ".toml")).string();
}

namespace {

Result<Scenario> LoadOneFile(const std::string& name_or_path, const std::string& folder) {
  const std::filesystem::path path = ScenarioPath(name_or_path, folder);
  if (!std::filesystem::exists(path)) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, ListScenarios(folder));
    std::string known;
    for (const std::string& name : names) known += (known.empty() ? "" : ", ") + name;
    return Status(StatusCode::kNotFound, "no scenario " + name_or_path + "; there are " + known);
  }
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadText(path));
  ORRERY_ASSIGN_OR_RETURN(Scenario scenario, ParseScenario(text, path.string()));
  scenario.name = path.stem().string();
  if (scenario.config_path.empty()) return scenario;
  const std::filesystem::path config = path.parent_path() / scenario.config_path;
  Result<std::string> settings = ReadText(config);
  const Status set = settings.ok() ? SetConfig(scenario, *std::move(settings), config.string()) : settings.status();
  ORRERY_RETURN_IF_ERROR(set.Wrap(path.string() + ": cluster.config"));
  return scenario;
}

}  // namespace

Result<Scenario> LoadScenario(const std::string& name_or_path, const std::string& folder) {
  ORRERY_ASSIGN_OR_RETURN(Scenario scenario, LoadOneFile(name_or_path, folder));
  if (!scenario.generation) return scenario;
  const std::filesystem::path path = ScenarioPath(name_or_path, folder);
  const auto wrong = [&](const std::string& what) {
    return Status(StatusCode::kInvalidArgument, path.string() + ": generate.from: " + what);
  };
  if (const std::string& from = scenario.generation->from; !from.empty()) {
    const Result<Scenario> pool = LoadOneFile(from, path.has_parent_path() ? path.parent_path().string() : ".");
    if (!pool.ok()) return wrong(std::string(pool.status().message()));
    if (pool->generation) return wrong(from + " is generated itself");
    scenario.workloads.insert(scenario.workloads.end(), pool->workloads.begin(), pool->workloads.end());
    scenario.faults.insert(scenario.faults.end(), pool->faults.begin(), pool->faults.end());
  }
  if (scenario.workloads.empty()) return wrong("there is no workload to draw from");
  return scenario;
}

}  // namespace orrery::faults
