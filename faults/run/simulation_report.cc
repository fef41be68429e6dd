#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "faults/run/count_text.h"
#include "faults/run/signature.h"
#include "faults/run/simulation.h"

namespace orrery::faults {

std::string ReproLine(const std::string& scenario, uint64_t seed) {
  return fmt::format("repro: orrery-sim run --scenario {} --seed {}", scenario, seed);
}

std::string SimulationReport::ToJson() const {
  nlohmann::json json = {{"scenario", scenario},
                         {"seed", seed},
                         {"outcome", outcome},
                         {"exit_code", static_cast<int>(exit_code)},
                         {"signature", Signature(*this)},
                         {"words", words},
                         {"synced_losses", synced_losses},
                         {"fingerprint", fingerprint.ToString()},
                         {"events", events},
                         {"virtual_seconds", virtual_seconds},
                         {"cpu_seconds", cpu_seconds},
                         {"safety_only", safety_only},
                         {"stores", stores},
                         {"acknowledged", acknowledged},
                         {"unknown", unknown},
                         {"failed", failed},
                         {"refused", refused},
                         {"elections", elections},
                         {"entries", entries},
                         {"restarts", restarts},
                         {"replaced", replaced},
                         {"snapshots_since_healing", snapshots_since_healing},
                         {"costs", costs},
                         {"faults", faults},
                         {"plans", tally.begun},
                         {"left_out", tally.left_out},
                         {"probes", probes},
                         {"probes_during_faults", probes_during_faults}};
  for (const auto& [name, share] : judged) json["judged"][name] = {{"judged", share.judged}, {"total", share.total}};
  if (tally.exercised) json["exercised"] = *tally.exercised;
  if (!procedure_steps.empty()) json["procedure_steps"] = procedure_steps;
  for (const WorkloadReport& workload : workloads) {
    json["workloads"].push_back({{"name", workload.name},
                                 {"law", workload.law.law},
                                 {"words", workload.law.words},
                                 {"acknowledged", workload.stats.acknowledged},
                                 {"unknown", workload.stats.unknown},
                                 {"failed", workload.stats.failed},
                                 {"refused", workload.stats.refused}});
  }
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string SimulationReport::ToText() const {
  uint64_t fault_count = 0;
  for (const auto& [name, count] : tally.begun) fault_count += count;
  std::string text = fmt::format("{} seed {}: {}\n", scenario, seed, outcome);
  text += fmt::format("  {}, {:.1f} virtual s in {:.2f} CPU s, {}, fingerprint {}\n", CountText(stores, "store"),
                      virtual_seconds, cpu_seconds, CountText(events, "event"), fingerprint.ToString());
  text += fmt::format("  operations: {} acknowledged, {} failed, {} with an unknown outcome, {} refused\n",
                      acknowledged, failed, unknown, refused);
  text += fmt::format("  {}{}, {}, {} replaced, {}\n", CountText(fault_count, "fault"),
                      tally.begun.size() > 1 ? " of " + CountText(tally.begun.size(), "kind") : "",
                      CountText(restarts, "restart"), CountText(replaced, "store"), CountText(elections, "election"));
  if (const std::string shares = ToString(judged); !shares.empty()) text += "  " + shares + "\n";
  if (safety_only) text += "  this seed skips the checks of placement, garbage collection and sleep after the faults\n";
  if (!words.empty()) text += words + "\n";
  for (const std::string& loss : synced_losses) text += loss + "\n";
  if (exit_code != sim::ExitCode::kOk) text += repro + "\n";
  return text;
}

}  // namespace orrery::faults
