#include "faults/campaign/seed_result.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "sim/exit_codes.h"

namespace orrery::faults {
namespace {

using nlohmann::json;

/// Reads fields whose type may be anything: a report of another version is no crash.
class Fields {
 public:
  explicit Fields(const json& object) : object_(object) {}

  std::string Text(const char* key) const {
    const auto found = object_.find(key);
    return found != object_.end() && found->is_string() ? found->get<std::string>() : std::string();
  }
  uint64_t Count(const char* key) const {
    const auto found = object_.find(key);
    return found != object_.end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
  }
  double Number(const char* key) const {
    const auto found = object_.find(key);
    return found != object_.end() && found->is_number() ? found->get<double>() : 0;
  }
  bool Flag(const char* key) const {
    const auto found = object_.find(key);
    return found != object_.end() && found->is_boolean() && found->get<bool>();
  }
  std::map<std::string, uint64_t> Counts(const char* key) const {
    std::map<std::string, uint64_t> counts;
    const auto found = object_.find(key);
    if (found == object_.end() || !found->is_object()) return counts;
    for (const auto& [name, value] : found->get_ref<const json::object_t&>()) {
      if (value.is_number_unsigned()) counts.emplace_hint(counts.end(), name, value.get<uint64_t>());
    }
    return counts;
  }

 private:
  const json& object_;
};

Result<json> ParseObject(std::string_view text) {
  json object = json::parse(text, nullptr, false);
  const bool whole = object.is_object() && object.contains("scenario") && object["scenario"].is_string() &&
                     object.contains("seed") && object["seed"].is_number_unsigned() && object.contains("exit_code") &&
                     object["exit_code"].is_number_integer();
  if (!whole) return Status(StatusCode::kCorruption, "not the result of a run");
  return object;
}

DoubleRun ParseDoubleRun(const std::string& name) {
  for (const DoubleRun value : {DoubleRun::kEqual, DoubleRun::kDiffers}) {
    if (name == DoubleRunName(value)) return value;
  }
  return DoubleRun::kNone;
}

std::map<std::string, uint64_t> AcknowledgedByWorkload(const json& object) {
  std::map<std::string, uint64_t> counts;
  const auto workloads = object.find("workloads");
  if (workloads == object.end() || !workloads->is_array()) return counts;
  for (const json& workload : *workloads) {
    const Fields fields(workload);
    counts[fields.Text("name")] += fields.Count("acknowledged");
  }
  return counts;
}

SeedResult FromObject(const json& object) {
  const Fields fields(object);
  SeedResult result;
  result.scenario = fields.Text("scenario");
  result.seed = fields.Count("seed");
  result.exit_code = object["exit_code"].get<int>();
  result.outcome = fields.Text("outcome");
  result.words = fields.Text("words");
  result.fingerprint = fields.Text("fingerprint");
  result.signature = fields.Text("signature");
  result.double_run = ParseDoubleRun(fields.Text("double_run"));
  if (object.contains("exercised")) result.exercised = fields.Flag("exercised");
  result.confirmed = fields.Flag("confirmed");
  result.spent_seconds = fields.Number("spent_seconds");
  result.memory_bytes = fields.Count("memory_bytes");
  result.events = fields.Count("events");
  result.acknowledged = fields.Count("acknowledged");
  result.cpu_seconds = fields.Number("cpu_seconds");
  result.virtual_seconds = fields.Number("virtual_seconds");
  result.probes = fields.Counts("probes");
  result.faults = fields.Counts("faults");
  result.plans = fields.Counts("plans");
  if (object.contains("probes_during_faults")) result.probes_during_faults = fields.Counts("probes_during_faults");
  result.acknowledged_by_workload = AcknowledgedByWorkload(object);
  result.crash_at = fields.Text("crash_at");
  for (const json& step : object.value("procedure_steps", json::array())) {
    if (step.is_string()) result.procedure_steps.push_back(step.get<std::string>());
  }
  if (const auto code = object.find("command_exit_code"); code != object.end() && code->is_number_integer()) {
    result.command_exit_code = code->get<int>();
  }
  if (const auto judged = object.find("judged"); judged != object.end() && judged->is_object()) {
    for (const auto& [name, share] : judged->items()) {
      result.judged[name] = {.judged = Fields(share).Count("judged"), .total = Fields(share).Count("total")};
    }
  }
  return result;
}

}  // namespace

std::string_view DoubleRunName(DoubleRun value) {
  switch (value) {
    case DoubleRun::kNone: return "none";
    case DoubleRun::kEqual: return "equal";
    case DoubleRun::kDiffers: return "differs";
  }
  return "none";
}

bool SeedResult::finished() const {
  static constexpr std::string_view kUnfinished[] = {"cpu-limit", "wall-limit",      "out-of-memory", "killed",
                                                     "no-report", "harness-crashed", "not-reproduced"};
  return std::find(std::begin(kUnfinished), std::end(kUnfinished), outcome) == std::end(kUnfinished);
}

bool IsCutOff(const SeedResult& result) {
  const bool is_undecided = result.exit_code == static_cast<int>(sim::ExitCode::kUndecided);
  return !result.finished() && (is_undecided || result.signature.starts_with("not_reproduced/undecided/"));
}

std::string SeedText(const SeedResult& result) {
  return "seed " + std::to_string(result.seed) + (result.crash_at.empty() ? "" : " with --crash-at " + result.crash_at);
}

bool IsExitCodeOfRun(int code) {
  return code == 0 ||
         (code >= static_cast<int>(sim::ExitCode::kSafety) && code <= static_cast<int>(sim::ExitCode::kNotReproduced));
}

Result<SeedResult> ParseRunReport(std::string_view text) {
  ORRERY_ASSIGN_OR_RETURN(const json object, ParseObject(text));
  SeedResult result = FromObject(object);
  // A node that crashed has no end to hash.
  if (result.events == 0) result.fingerprint.clear();
  return result;
}

std::string ToResultLine(const SeedResult& result, std::string_view run_report) {
  json object = json::parse(run_report, nullptr, false);
  if (!object.is_object()) object = json::object();
  object["scenario"] = result.scenario;
  object["seed"] = result.seed;
  object["exit_code"] = result.exit_code;
  object["outcome"] = result.outcome;
  object["words"] = result.words;
  object["fingerprint"] = result.fingerprint;
  object["signature"] = result.signature;
  object["double_run"] = DoubleRunName(result.double_run);
  object["confirmed"] = result.confirmed;
  object["spent_seconds"] = result.spent_seconds;
  object["memory_bytes"] = result.memory_bytes;
  object["cpu_seconds"] = result.cpu_seconds;
  if (!result.crash_at.empty()) object["crash_at"] = result.crash_at;
  return object.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
}

Result<SeedResult> ParseResultLine(std::string_view line) {
  ORRERY_ASSIGN_OR_RETURN(const json object, ParseObject(line));
  return FromObject(object);
}

bool SameRun(const SeedResult& a, const SeedResult& b) {
  return a.exit_code == b.exit_code && a.outcome == b.outcome && a.fingerprint == b.fingerprint && a.events == b.events;
}

}  // namespace orrery::faults
