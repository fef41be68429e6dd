// Runs that are recorded, replayed and cut: the working folder is the root of the sources.

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>

#include "faults/capsule/capsule.h"
#include "faults/run/recording.h"
#include "faults/run/replay_verdict.h"
#include "faults/run/signature.h"
#include "faults/run/simulation.h"
#include "faults/scenario/run_features.h"
#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_folder.h"

namespace orrery::faults {
namespace {

struct Recorded {
  SimulationReport report;
  Capsule capsule;
};

Recorded Record(const Scenario& scenario, uint64_t seed) {
  Recording recording;
  SimulationOptions options;
  options.choices.seed = seed;
  options.recording = &recording;
  SimulationReport report = RunSimulation(scenario, options);
  Capsule capsule = recording.Finish(report);
  return {std::move(report), std::move(capsule)};
}

/// As a process of its own would do it: through the text. Also tells what happened.
Recorded Replay(const Capsule& capsule) {
  const Result<Capsule> read = ParseCapsule(FormatCapsule(capsule), "c.toml");
  REQUIRE_MESSAGE(read.ok(), read.status().ToString());
  Recording recording;
  SimulationOptions options;
  options.choices = read->choices;
  options.recording = &recording;
  SimulationReport report = ReplayCapsule(*read, options);
  Capsule again = recording.Finish(report);
  return {std::move(report), std::move(again)};
}

/// A small scenario of a few seconds.
Scenario Small() {
  Result<Scenario> scenario = ParseScenario(R"(
title = "Small"
[run]
safety_seconds = 8
[[workload]]
name = "register"
clients = 3
keys = 4
[[workload]]
name = "set"
clients = 2
[[fault]]
kind = "kill"
every_seconds = 2
lasts_seconds = [0.1, 1]
[[fault]]
kind = "clog_pair"
every_seconds = 3
[[fault]]
kind = "clock_drift"
every_seconds = 2
[[fault]]
kind = "kill"
every_seconds = 4
lasts_seconds = 0.2
)",
                                            "small.toml");
  REQUIRE(scenario.ok());
  scenario->name = "small";
  return *std::move(scenario);
}

std::vector<std::string> IdsOf(const Capsule& capsule) {
  std::vector<std::string> ids;
  for (const FaultEntry& fault : capsule.faults) ids.push_back(fault.id);
  return ids;
}

TEST_CASE("Capsule: a recorded run of every scenario replays with the same fingerprint") {
  const auto names = ListScenarios("workloads/scenarios");
  REQUIRE(names.ok());
  for (const std::string& name : *names) {
    CAPTURE(name);
    const auto scenario = LoadScenario(name, "workloads/scenarios");
    REQUIRE(scenario.ok());
    const Recorded recorded = Record(*scenario, 11);
    CHECK(FormatCapsule(recorded.capsule).size() <= size_t{1} << 20);
    const Recorded replayed = Replay(recorded.capsule);
    CHECK(replayed.report.fingerprint.ToString() == recorded.report.fingerprint.ToString());
    CHECK(replayed.report.stale.empty());
    CHECK(FormatCapsule(replayed.capsule) == FormatCapsule(recorded.capsule));
    CHECK(JudgeReplay(recorded.capsule, replayed.report, true, ThisBuild()).reproduced);
  }
}

TEST_CASE("Capsule: the seed of a capsule draws no fault and no operation") {
  const Recorded recorded = Record(Small(), 5);
  REQUIRE(recorded.capsule.faults.size() >= 4);
  Capsule other = recorded.capsule;
  other.choices.seed = 999;
  other.safety += seconds(30);  // Under another seed clients may be slower, and they stop with the safety phase.
  const Recorded replayed = Replay(other);
  CHECK(IdsOf(replayed.capsule).size() + replayed.report.stale.size() == recorded.capsule.faults.size());
  CHECK(replayed.report.fingerprint.ToString() != recorded.report.fingerprint.ToString());
  for (size_t i = 0; i < other.workloads.size(); ++i) {
    CHECK(replayed.capsule.workloads[i].operations == other.workloads[i].operations);
  }
}

TEST_CASE("Capsule: without one fault, the others keep ids, times and targets") {
  uint64_t seed = 6;
  Recorded recorded = Record(Small(), seed);
  while (recorded.capsule.faults.size() < 4) recorded = Record(Small(), ++seed);  // Some runs have few, but long ones.
  const std::vector<FaultEntry>& all = recorded.capsule.faults;
  for (size_t dropped = 0; dropped < all.size(); ++dropped) {
    Capsule without = recorded.capsule;
    without.faults.erase(without.faults.begin() + static_cast<std::ptrdiff_t>(dropped));
    const Recorded replayed = Replay(without);
    CHECK(replayed.capsule.faults.size() + replayed.report.stale.size() == all.size() - 1);
    for (const FaultEntry& fault : replayed.capsule.faults) {
      CHECK(std::find(all.begin(), all.end(), fault) != all.end());
      CHECK(fault.id != all[dropped].id);
    }
  }
}

/// What the clients of the first workload wrote in a replay, by number, as its history has it.
std::set<uint64_t> NumbersWritten(const Capsule& capsule) {
  const std::filesystem::path folder = std::filesystem::temp_directory_path() / "orrery_capsule_replay_test";
  std::filesystem::create_directories(folder);
  SimulationOptions options;
  options.choices = capsule.choices;
  options.history_folder = folder.string();
  REQUIRE(ReplayCapsule(capsule, options).outcome == "ok");
  std::ifstream file(folder / (capsule.workloads[0].name + "0.jsonl"));
  std::set<uint64_t> numbers;
  for (std::string line; std::getline(file, line);) {
    const nlohmann::json json = nlohmann::json::parse(line);
    if (json.value("type", "") != "invoke") continue;
    for (const auto& micro : json["ops"]) {
      const bool writes = micro[0] == "w" || micro[0] == "cas";
      if (writes && micro.back().is_number()) numbers.insert(micro.back().get<uint64_t>());
    }
  }
  std::filesystem::remove_all(folder);
  return numbers;
}

std::set<uint64_t> NumbersOf(const std::vector<OperationEntry>& operations) {
  std::set<uint64_t> numbers;
  for (const OperationEntry& entry : operations) {
    const OperationKind kind = entry.operation.kind;
    if (kind != OperationKind::kPut && kind != OperationKind::kSwap) continue;
    numbers.insert(ValueNumber(entry.client, entry.operation.ordinal));
  }
  return numbers;
}

/// Just these, but for a client's last one: the run may have ended while it waited to begin it.
bool WrittenAsPlanned(const std::set<uint64_t>& written, const CapsuleWorkload& workload) {
  const std::set<uint64_t> planned = NumbersOf(workload.operations);
  return std::includes(planned.begin(), planned.end(), written.begin(), written.end()) &&
         planned.size() <= written.size() + workload.options.clients;
}

TEST_CASE("Capsule: without some operations, the others keep ids and values") {
  const Recorded recorded = Record(Small(), 7);
  CHECK(WrittenAsPlanned(NumbersWritten(recorded.capsule), recorded.capsule.workloads[0]));
  Capsule without = recorded.capsule;
  std::vector<OperationEntry>& operations = without.workloads[0].operations;
  REQUIRE(operations.size() > 20);
  operations.erase(operations.begin() + 3, operations.begin() + 10);
  const Recorded replayed = Replay(without);
  for (size_t i = 0; i < without.workloads.size(); ++i) {
    // Clients that wait longer this time do not come to their last ones.
    const std::vector<OperationEntry>& planned = without.workloads[i].operations;
    const std::vector<OperationEntry>& done = replayed.capsule.workloads[i].operations;
    CHECK(done.size() > planned.size() * 9 / 10);
    for (const OperationEntry& entry : done) CHECK(std::find(planned.begin(), planned.end(), entry) != planned.end());
  }
  CHECK(WrittenAsPlanned(NumbersWritten(without), replayed.capsule.workloads[0]));
  CHECK(NumbersOf(operations).size() < NumbersOf(recorded.capsule.workloads[0].operations).size());
}

TEST_CASE("Capsule: a fault that does not fit any more is stale, named, and not done") {
  Recorded recorded = Record(Small(), 8);
  FaultEntry kill;
  kill.id = "kill#first";
  kill.kind = FaultKind::kKill;
  kill.at = seconds(1);
  kill.lasts = seconds(5);
  kill.targets = {NodeIdOf(StoreId(1))};
  FaultEntry again = kill;
  again.id = "kill#again";
  again.at = seconds(2);
  FaultEntry late = kill;
  late.id = "kill#anchored";
  late.at = Duration(0);
  late.anchor = Anchor{.store = StoreId(2), .boot = 77, .event = AnchorEvent::kBoot, .count = 1};
  recorded.capsule.faults = {kill, again, late};
  recorded.capsule.choices.buggify_active = 0;  // Some sites crash stores too.
  recorded.capsule.choices.buggify_sites.clear();
  const Recorded replayed = Replay(recorded.capsule);
  CHECK(IdsOf(replayed.capsule) == std::vector<std::string>{"kill#first"});
  REQUIRE(replayed.report.stale.size() == 2);
  CHECK(replayed.report.stale[0].id == "kill#again");
  CHECK(replayed.report.stale[0].why == "store1 is down");
  CHECK(replayed.report.stale[1].why == "its anchor was never reached");
}

TEST_CASE("Capsule: a latency by name that nothing was sent under is stale, and the others change the run") {
  Scenario faultless = Small();
  faultless.faults.clear();  // Otherwise the stores may be down during the slots below.
  Recorded recorded = Record(faultless, 8);
  // Whoever leads sends messages all the time: some of these slots are used.
  auto& latencies = recorded.capsule.choices.latencies;
  for (const std::string_view way : {"node1>node2", "node2>node1", "node2>node3", "node3>node1"}) {
    for (uint64_t slot = 50'000; slot < 56'000; ++slot) latencies[sim::LatencyName(way, 2, slot)] = milliseconds(3);
  }
  const std::string never = sim::LatencyName("node1>node2", 9, 30'000);
  latencies[never] = milliseconds(3);
  const Recorded replayed = Replay(recorded.capsule);
  CHECK(replayed.report.fingerprint.ToString() != recorded.report.fingerprint.ToString());
  CHECK(replayed.report.stale.size() < latencies.size());
  const auto is_never = [&](const StaleEntry& entry) { return entry.id == never; };
  const auto found = std::find_if(replayed.report.stale.begin(), replayed.report.stale.end(), is_never);
  REQUIRE(found != replayed.report.stale.end());
  CHECK(found->why == "nothing was sent on this way and channel then");
  // What the replay writes has the used ones only, and is the same run.
  CHECK(replayed.capsule.choices.latencies.size() + replayed.report.stale.size() == latencies.size());
  const Recorded again = Replay(replayed.capsule);
  CHECK(again.report.stale.empty());
  CHECK(again.report.fingerprint.ToString() == replayed.report.fingerprint.ToString());
}

TEST_CASE("Capsule: an anchored fault comes when its anchor is reached, whatever the time") {
  Recorded recorded = Record(Small(), 9);
  // These would add restarts of their own.
  for (const std::string_view site : {kCrashesInStart, kCrashesAtRareOperations}) {
    recorded.capsule.choices.buggify_sites[std::string(site)] = false;
  }
  FaultEntry kill;
  kill.id = "kill#1";
  kill.kind = FaultKind::kKill;
  kill.at = seconds(2);
  kill.lasts = milliseconds(100);
  kill.targets = {NodeIdOf(StoreId(2))};
  for (const AnchorEvent event : {AnchorEvent::kBoot, AnchorEvent::kLogSync, AnchorEvent::kLogWrite}) {
    FaultEntry next = kill;
    next.id = "kill#2";
    next.at = Duration(0);
    next.anchor =
        Anchor{.store = StoreId(2), .boot = event == AnchorEvent::kBoot ? 0u : 2u, .event = event, .count = 1};
    recorded.capsule.faults = {kill, next};
    const Recorded replayed = Replay(recorded.capsule);
    CHECK(IdsOf(replayed.capsule) == std::vector<std::string>{"kill#1", "kill#2"});
    CHECK(replayed.report.restarts == 2);
    CHECK(replayed.report.outcome == "ok");
  }
}

TEST_CASE("Capsule: calm streams and salts give other runs of the same faults and operations") {
  const Recorded recorded = Record(Small(), 10);
  Capsule calm = recorded.capsule;
  calm.choices.calm.fill(true);
  const Recorded first = Replay(calm);
  CHECK(first.report.outcome == "ok");
  CHECK(Replay(calm).report.fingerprint.ToString() == first.report.fingerprint.ToString());
  Capsule salted = recorded.capsule;
  salted.choices.salts.fill(3);
  CHECK(Replay(salted).report.fingerprint.ToString() != recorded.report.fingerprint.ToString());
}

TEST_CASE("Replay: what the capsule promises and does not come is not reproduced") {
  Recorded recorded = Record(Small(), 12);
  recorded.capsule.expected = {sim::ExitCode::kSafety, "lost-write", "safety/lost-write", ""};
  const Recorded replayed = Replay(recorded.capsule);
  const ReplayVerdict verdict = JudgeReplay(recorded.capsule, replayed.report, true, ThisBuild());
  CHECK_FALSE(verdict.reproduced);
  CHECK(verdict.ExitCode(replayed.report) == sim::ExitCode::kNotReproduced);
  for (const sim::ExitCode shows_nothing : {sim::ExitCode::kHarness, sim::ExitCode::kUndecided}) {
    CHECK(verdict.ExitCode({.exit_code = shows_nothing}) == shows_nothing);
  }
  CHECK(ReplayText(replayed.report, verdict).ends_with("not reproduced: expected safety/lost-write, got ok\n"));
  CHECK(ReplayText(replayed.report, verdict).find("recorded by") == std::string::npos);
  recorded.capsule.build = {.commit = "abc1234\n", .patch = "77", .rocksdb = "1.2.3", .modules = "88"};
  const std::string text =
      ReplayText(replayed.report, JudgeReplay(recorded.capsule, replayed.report, true, ThisBuild()));
  CHECK(text.find(
            "recorded by: commit abc1234\\x0a with uncommitted changes 77, RocksDB 1.2.3, modules 88\nreplayed by: " +
            ToString(ThisBuild()) + "\nThe builds differ") != std::string::npos);
}

TEST_CASE("Replay: a capsule keeps a deployment, with whole zones that fail and the factors of its faults") {
  Result<Scenario> scenario = LoadScenario("zones", "workloads/scenarios");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  scenario->config_path = "c.toml";
  REQUIRE(SetConfig(*scenario, "cluster_id = 1\n[[store]]\nid = 1\naddress = 'a:1'\n[raft]\ntick_ms = 77", "c").ok());
  scenario->random_knobs = false;
  scenario->safety = seconds(2);
  scenario->safety_only_share = 1;
  for (FaultPlan& fault : scenario->faults) fault.every = seconds(1);
  const Recorded recorded = Record(*scenario, 1);
  CHECK_MESSAGE(recorded.report.outcome == "ok", recorded.report.words);
  CHECK(recorded.capsule.cluster.knobs.at("region.tick_nanoseconds") == 77'000'000);
  CHECK(recorded.report.tally.begun.at("zone_outage") > 0);
  CHECK(recorded.report.tally.begun.at("slow_disk") > 0);
  for (const FaultEntry& fault : recorded.capsule.faults) {
    if (fault.kind == FaultKind::kSlowLink) CHECK(fault.amount == 50);
    if (fault.kind == FaultKind::kSlowDisk) CHECK(fault.amount <= 20);
    if (fault.kind != FaultKind::kZoneOutage) continue;
    REQUIRE(fault.targets.size() == 2);
    CHECK(fault.targets[1].value() == fault.targets[0].value() + 3);
  }
  const Recorded replayed = Replay(recorded.capsule);
  CHECK(replayed.capsule.cluster.driver.zones == scenario->zones);
  CHECK(replayed.report.fingerprint.ToString() == recorded.report.fingerprint.ToString());
}

TEST_CASE("Initialisation: two voters may end it late only by the time for which they were paused") {
  Capsule capsule = Record(Small(), 13).capsule;
  capsule.faults.clear();
  capsule.choices.buggify_active = 0;
  capsule.choices.buggify_sites.clear();
  capsule.cluster = {};
  capsule.cluster.placement = capsule.cluster.finalized = true;
  capsule.cluster.slow_founder = StoreId(1);
  const auto is_initialised = [&](uint32_t stores, bool pauses, uint32_t disk_factor) {
    capsule.cluster.stores = stores;
    capsule.cluster.slow_founder_factor = disk_factor;
    capsule.choices.buggify_sites["sim.clock.fresh_jump"] = pauses;
    return !Replay(capsule).report.words.starts_with("initialise:");
  };
  // With these, the disk alone takes a few seconds longer than the first deadline. The pauses add up to about 10 s.
  constexpr uint32_t kSlightlyLate[] = {5200, 5100, 5300, 5150, 5250};
  CHECK(std::ranges::any_of(kSlightlyLate, [&](uint32_t factor) { return is_initialised(2, true, factor); }));
  CHECK_FALSE(is_initialised(2, false, kSlightlyLate[0]));
  constexpr uint32_t kLate = 6700;  // By more than the pauses.
  CHECK_FALSE(is_initialised(2, true, kLate));
  CHECK_FALSE(is_initialised(1, true, kLate));
}

TEST_CASE("Replay: another fingerprint is told of the same build only, under the capsule's own choices") {
  const Recorded recorded = Record(Small(), 13);
  Capsule edited = recorded.capsule;
  edited.expected.fingerprint = std::string(32, '0');
  BuildId here = edited.build;
  here.commit = edited.build.commit = "abc";
  CHECK(JudgeReplay(edited, recorded.report, true, here).other_fingerprint);
  CHECK_FALSE(JudgeReplay(edited, recorded.report, false, here).other_fingerprint);
  here.patch = "else";
  CHECK_FALSE(JudgeReplay(edited, recorded.report, true, here).other_fingerprint);
}

TEST_CASE("Capsule: a run that spends its budget of events and judges safety alone replays to the same fingerprint") {
  Scenario scenario = Small();
  scenario.safety_events = 3000;
  const Recorded whole = Record(scenario, 1);
  scenario.safety_only_share = 1;
  const Recorded run = Record(scenario, 1);
  REQUIRE(run.report.outcome == "ok");
  CHECK(run.capsule.safety < scenario.safety / 2);
  CHECK(run.capsule.safety == whole.capsule.safety);
  CHECK(run.report.safety_only);
  CHECK_FALSE(whole.report.safety_only);
  CHECK(run.report.events < whole.report.events);
  CHECK(Replay(run.capsule).report.fingerprint == run.report.fingerprint);
  CHECK(Replay(whole.capsule).report.fingerprint == whole.report.fingerprint);
}

TEST_CASE("Capsule: a run that exceeds events_max in any phase says so, and its replay ends at the same event") {
  Scenario scenario = Small();
  for (FaultPlan& fault : scenario.faults) fault.every = milliseconds(100);  // Many are due and left out.
  const uint64_t events = Record(scenario, 1).report.events;
  for (uint64_t tenths = 2; tenths <= 9; ++tenths) {
    CAPTURE(tenths);
    scenario.events_max = events * tenths / 10;
    const Recorded run = Record(scenario, 1);
    if (tenths > 2 && run.report.outcome == "ok") break;  // Events of one instant may count as one.
    CHECK(run.report.outcome == "event_budget");
    CHECK(Replay(run.capsule).report.fingerprint == run.report.fingerprint);
  }
}

}  // namespace
}  // namespace orrery::faults
