#include "faults/campaign/history/ledger.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "faults/scenario/fault_kind.h"
#include "sim/disk/disk_fault.h"
#include "sim/faults.h"
#include "sim/sim_probes.h"

namespace orrery::faults {
namespace {

using nlohmann::json;

constexpr int kVersion = 1;

void AddCounts(ScenarioSightings& scenario, std::string_view prefix, const std::map<std::string, uint64_t>& counts) {
  std::string key(prefix);
  for (const auto& [name, count] : counts) {
    if (count == 0) continue;
    key.replace(prefix.size(), std::string::npos, name);
    Sightings& sightings = scenario.seen[key];
    sightings.hits += count;
    ++sightings.seeds;
  }
}

bool SeenIn(const SightingsByScenario& night, const std::string& name) {
  for (const auto& [scenario, sightings] : night) {
    if (sightings.seen.contains(name)) return true;
  }
  return false;
}

/// The logarithm of the number of ways to choose `some` of `all`.
double LogOfChoices(double all, double some) {
  int sign = 0;
  return lgamma_r(all + 1, &sign) - lgamma_r(some + 1, &sign) - lgamma_r(all - some + 1, &sign);
}

/// A number of seeds or hits. Throws json::exception for anything else.
uint64_t CountIn(const json& value) {
  if (!value.is_number_unsigned()) throw json::type_error::create(302, "must be a number, 0 or above", &value);
  return value.get<uint64_t>();
}

ScenarioSightings ScenarioFromJson(const json& object) {
  ScenarioSightings scenario{.seeds = CountIn(object.at("seeds")), .seen = {}};
  for (const auto& [what, counts] : object.at("seen").items()) {
    const Sightings sightings{.hits = CountIn(counts.at(0)), .seeds = CountIn(counts.at(1))};
    if (sightings.seeds > scenario.seeds || sightings.hits < sightings.seeds) {
      throw json::out_of_range::create(401, what + " has impossible counts of seeds or occurrences", &counts);
    }
    scenario.seen[what] = sightings;
  }
  return scenario;
}

/// Throws json::exception.
Ledger FromJson(const json& root) {
  Ledger ledger;
  for (const auto& [name, scenario] : root.at("scenarios").items()) {
    ledger.scenarios[name] = ScenarioFromJson(scenario);
  }
  const json seeds_since = root.value("seeds_since", json::object());  // Release 0.4.0 does not write it.
  for (const auto& [name, names] : seeds_since.items()) {
    for (const auto& [what, count] : names.items()) {
      ScenarioSightings& scenario = ledger.scenarios[name];
      const auto sightings = scenario.seen.find(what);
      if (sightings == scenario.seen.end() || CountIn(count) > scenario.seeds - sightings->second.seeds) {
        throw json::out_of_range::create(401, what + " has an impossible count of seeds since it was seen", &count);
      }
      sightings->second.seeds_since = CountIn(count);
    }
  }
  for (const json& night : root.at("nights")) {
    Night& mine = ledger.nights.emplace_back(
        Night{.label = night.at("label").get<std::string>(), .seeds = CountIn(night.at("seeds")), .failures = {}});
    mine.run = night.value("run", "");
    for (const auto& [signature, count] : night.at("failures").items()) mine.failures[signature] = CountIn(count);
  }
  return ledger;
}

}  // namespace

void AddToNight(Night& night, const SeedResult& result) {
  night.seeds += result.finished() ? 1 : 0;
  if (!result.ok()) ++night.failures[result.signature];
}

void AddSightings(SightingsByScenario& sightings, const SeedResult& result) {
  if (!result.finished()) return;
  ScenarioSightings& scenario = sightings[result.scenario];
  ++scenario.seeds;
  AddCounts(scenario, "probe ", result.probes);
  AddCounts(scenario, "fault ", result.faults);
  AddCounts(scenario, "plan ", result.plans);
}

std::vector<Silence> Ledger::Silent(const SightingsByScenario& night, const std::set<std::string>& existing) const {
  struct Absence {
    double expected = 0;
    double log_chance = 0;
    bool could_be_seen = false;  ///< The night has run a scenario that reaches it.
  };
  std::map<std::string, Absence> absences;
  for (const auto& [name, earlier] : scenarios) {
    const uint64_t tonight = night.contains(name) ? night.at(name).seeds : 0;
    for (const auto& [what, sightings] : earlier.seen) {
      const auto hit = static_cast<double>(sightings.seeds);
      const auto before = static_cast<double>(earlier.seeds - sightings.seeds_since);
      const auto since = static_cast<double>(sightings.seeds_since + tonight);
      if (hit == 0 || !existing.contains(what)) continue;
      Absence& absence = absences[what];
      absence.expected += hit / before * since;
      // Fisher's exact test: at one rate for all seeds, each choice of the seeds that hit it is equally likely.
      absence.log_chance += LogOfChoices(before, hit) - LogOfChoices(before + since, hit);
      absence.could_be_seen |= tonight > 0;
    }
  }
  std::erase_if(absences,
                [](const auto& each) { return !each.second.could_be_seen || each.second.expected < kExpectedMin; });
  std::vector<Silence> silent;
  for (const auto& [what, absence] : absences) {
    const bool is_unlikely = absence.log_chance <= std::log(kFalseAlarmRate / static_cast<double>(absences.size()));
    if (is_unlikely && !SeenIn(night, what)) silent.push_back({what, absence.expected});
  }
  return silent;
}

void Ledger::Add(const SightingsByScenario& night, const Night& failures, const std::set<std::string>& existing) {
  for (const auto& [name, theirs] : night) {
    ScenarioSightings& mine = scenarios[name];
    mine.seeds += theirs.seeds;
    for (const auto& [what, sightings] : theirs.seen) {
      mine.seen[what].hits += sightings.hits;
      mine.seen[what].seeds += sightings.seeds;
    }
  }
  for (auto& [name, scenario] : scenarios) {
    std::erase_if(scenario.seen, [&](const auto& entry) { return !existing.contains(entry.first); });
    const uint64_t tonight = night.contains(name) ? night.at(name).seeds : 0;
    for (auto& [what, sightings] : scenario.seen) {
      sightings.seeds_since = SeenIn(night, what) ? 0 : sightings.seeds_since + tonight;
    }
  }
  const auto same = std::find_if(nights.begin(), nights.end(), [&](const Night& one) {
    return one.label == failures.label && one.run == failures.run;
  });
  if (same == nights.end()) {
    nights.push_back(failures);
  } else {
    same->seeds += failures.seeds;
    for (const auto& [signature, count] : failures.failures) same->failures[signature] += count;
  }
  if (nights.size() > kNightsMax) nights.erase(nights.begin());
}

std::string Ledger::ToJson() const {
  json root = {{"version", kVersion}, {"scenarios", json::object()}, {"nights", json::array()}};
  for (const auto& [name, scenario] : scenarios) {
    json seen = json::object();
    for (const auto& [what, sightings] : scenario.seen) {
      seen[what] = {sightings.hits, sightings.seeds};
      if (sightings.seeds_since > 0) root["seeds_since"][name][what] = sightings.seeds_since;
    }
    root["scenarios"][name] = {{"seeds", scenario.seeds}, {"seen", std::move(seen)}};
  }
  for (const Night& night : nights) {
    root["nights"].push_back({{"label", night.label}, {"seeds", night.seeds}, {"failures", night.failures}});
    if (!night.run.empty()) root["nights"].back()["run"] = night.run;
  }
  return root.dump(1, ' ', false, json::error_handler_t::replace) + "\n";
}

Result<Ledger> ParseLedger(std::string_view text, const std::string& file) {
  const json root = json::parse(text, nullptr, false);
  if (!root.is_object()) return Status(StatusCode::kCorruption, file + ": is truncated or not a JSON object");
  if (root.value("version", json(0)) != kVersion) {
    return Status(StatusCode::kCorruption, file + ": is of another version than " + std::to_string(kVersion));
  }
  try {
    return FromJson(root);
  } catch (const json::exception& error) {
    return Status(StatusCode::kCorruption, file + ": " + error.what());
  }
}

std::set<std::string> ExistingNames() {
  std::set<std::string> names;
  for (const std::string_view probe : sim::AllProbeNames()) names.insert("probe " + std::string(probe));
  for (const FaultInfo& info : AllFaults()) names.insert("plan " + std::string(info.name));
  for (int i = 0; i < sim::kWorldFaultCount; ++i) {
    names.insert("fault " + std::string(sim::WorldFaultName(static_cast<sim::WorldFault>(i))));
  }
  for (int i = 0; i < sim::kDiskFaultCount; ++i) {
    names.insert("fault disk_" + std::string(sim::DiskFaultName(static_cast<sim::DiskFault>(i))));
  }
  return names;
}

}  // namespace orrery::faults
