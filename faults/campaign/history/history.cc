#include "faults/campaign/history/history.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <tuple>

#include "faults/campaign/folders.h"
#include "faults/campaign/follow_up.h"
#include "faults/campaign/history/ledger_file.h"
#include "faults/campaign/history/record_json.h"
#include "faults/campaign/json_reader.h"
#include "faults/capsule/capsule.h"
#include "runtime/base/assert.h"

namespace orrery::faults {
namespace {

using nlohmann::json;

constexpr const char* kStoryEnding = ".story.txt";

json SightingJson(const RunRecord& run) {
  return {{"run", run.name}, {"label", run.label}, {"commit", run.commit}};
}

json FailureJson(const CampaignHistory& history, const std::vector<RunRecord>& runs, const TrackedFailure& failure) {
  json examples = json::array();
  for (const FailureExample& example : failure.examples) {
    json object = ExampleJson(example);
    object["capsule"] = example.has_capsule() ? CampaignHistory::CapsuleOf(failure.signature, example) : "";
    object["shrunk"] = example.form == ExampleForm::kShrunk;
    object["served"] = example.form == ExampleForm::kServed;
    examples.push_back(std::move(object));
  }
  const auto excuse = runs.back().excuses.find(failure.signature);
  const std::optional<FailureState> previous = failure.previous_state();
  return {{"id", failure.id},
          {"signature", failure.signature},
          {"exit_code", failure.exit_code},
          {"state", FailureStateName(failure.state())},
          {"previous_state", previous ? json(FailureStateName(*previous)) : json()},
          {"known", excuse == runs.back().excuses.end() ? "" : excuse->second},
          {"evidence", failure.evidence},
          {"first_seen", SightingJson(runs[failure.first_run])},
          {"last_seen", SightingJson(runs[failure.last_run])},
          {"story", history.ReadStory(failure)},
          {"examples", examples}};
}

}  // namespace

Result<CampaignHistory> CampaignHistory::Read(const HistoryOptions& options) {
  CampaignHistory history(options.folder);
  ORRERY_ASSIGN_OR_RETURN(history.ledger_, ReadLedger(options.folder));
  ORRERY_RETURN_IF_ERROR(history.ReadRuns());
  std::vector<RunRecord> taken_over;
  for (const Night& night : history.ledger_.nights) {
    if (history.PositionOf(night.run) == history.runs_.size()) taken_over.push_back(RunOfNight(night));
  }
  history.runs_.insert(history.runs_.begin(), taken_over.begin(), taken_over.end());
  if (!history.runs_.empty() || options.may_be_new) return history;
  return Status(StatusCode::kNotFound,
                options.folder + " holds no history of campaigns. Restore it, or begin one with --new-history");
}

Status CampaignHistory::ReadRuns() {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> files, ListFolder(PathOf("runs")));
  for (const std::string& file : files) {
    if (!file.ends_with(".json")) continue;
    ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadWholeFile(file));
    ORRERY_ASSIGN_OR_RETURN(RunRecord run, ParseRunRecord(text, file));
    if (!file.ends_with("/" + run.name + ".json")) {
      return {StatusCode::kCorruption, fmt::format("{}: holds the run {}, and must be named after it", file, run.name)};
    }
    runs_.push_back(std::move(run));
  }
  std::sort(runs_.begin(), runs_.end(), [](const RunRecord& a, const RunRecord& b) {
    return std::tie(a.number, a.name) < std::tie(b.number, b.name);
  });
  return Status::Ok();
}

Result<FileLock> CampaignHistory::Lock(const HistoryOptions& options) {
  ORRERY_RETURN_IF_ERROR(MakeFolder(options.folder));
  return FileLock::Wait(options.folder + "/history.lock");
}

size_t CampaignHistory::PositionOf(const std::string& run) const {
  const auto found = std::find_if(runs_.begin(), runs_.end(), [&](const RunRecord& one) { return one.name == run; });
  return static_cast<size_t>(found - runs_.begin());
}

std::vector<RunRecord> CampaignHistory::RunsBefore(const std::string& run) const {
  return {runs_.begin(), runs_.begin() + static_cast<ptrdiff_t>(PositionOf(run))};
}

std::string CampaignHistory::CapsuleOf(const std::string& signature, const FailureExample& example) {
  return fmt::format("failures/{}/{}{}", FailureId(signature), example.name, kCapsuleEnding);
}

std::string CampaignHistory::ReadableCapsuleOf(const std::string& signature, const FailureExample& example) const {
  const std::string path = PathOf(CapsuleOf(signature, example));
  return example.has_capsule() && ReadCapsule(path).ok() ? path : "";
}

std::string CampaignHistory::StoryOf(const std::string& signature, const FailureExample& example) {
  return fmt::format("failures/{}/{}{}", FailureId(signature), example.name, kStoryEnding);
}

std::string CampaignHistory::ReadStory(const TrackedFailure& failure) const {
  if (failure.examples.empty()) return {};
  return ReadWholeFile(PathOf(StoryOf(failure.signature, failure.examples.front()))).value_or("");
}

Status CampaignHistory::Write(const std::string& relative, std::string_view content) const {
  const std::string path = PathOf(relative);
  ORRERY_RETURN_IF_ERROR(MakeFolder(std::filesystem::path(path).parent_path().string()));
  return WriteFileAtomically(path, content);
}

Status CampaignHistory::AddRun(RunRecord run, const std::map<std::string, std::string>& files) {
  const size_t position = PositionOf(run.name);
  ORRERY_ASSERT(position + 1 >= runs_.size());
  run.number = position == 0 ? 1 : runs_[position - 1].number + 1;
  for (const auto& [relative, content] : files) ORRERY_RETURN_IF_ERROR(Write(relative, content));
  ORRERY_RETURN_IF_ERROR(Write("runs/" + run.name + ".json", FormatRunRecord(run)));
  runs_.resize(position);
  runs_.push_back(std::move(run));
  return Status::Ok();
}

Status CampaignHistory::AddToLedger(const SightingsByScenario& sightings, const std::set<std::string>& existing) {
  const RunRecord& run = runs_.back();
  const auto is_this_run = [&](const Night& night) { return night.run == run.name; };
  if (std::any_of(ledger_.nights.begin(), ledger_.nights.end(), is_this_run)) return Status::Ok();
  Night night{.label = run.label, .seeds = run.SeedsOf(), .run = run.name};
  for (const auto& [signature, failure] : run.failures) night.failures[signature] = run.FailedSeeds(signature);
  ORRERY_ASSIGN_OR_RETURN(const LedgerFile file, LedgerFile::Open(folder_));
  ORRERY_RETURN_IF_ERROR(file.Add(sightings, night, existing));
  ORRERY_ASSIGN_OR_RETURN(ledger_, file.Read());
  return Status::Ok();
}

Status CampaignHistory::Refresh() const {
  const std::vector<TrackedFailure> failures = TrackFailures(runs_);
  ORRERY_RETURN_IF_ERROR(Write(kFailureListName, FailureListJson(*this, runs_)));
  ORRERY_RETURN_IF_ERROR(Write("index.html", HistoryPage(*this, failures)));
  RemoveUnusedFiles(failures);
  return Status::Ok();
}

void CampaignHistory::RemoveUnusedFiles(const std::vector<TrackedFailure>& failures) const {
  std::set<std::string> used;
  const auto use = [&](const std::vector<TrackedFailure>& some) {
    for (const TrackedFailure& failure : some) {
      for (const FailureExample& example : failure.examples) {
        used.insert(PathOf(StoryOf(failure.signature, example)));
        if (example.has_capsule()) used.insert(PathOf(CapsuleOf(failure.signature, example)));
      }
    }
  };
  use(failures);
  // An incomplete run may yet be replaced, by one that chooses among the examples before it.
  if (!runs_.back().complete) use(TrackFailures(RunsBefore(runs_.back().name)));
  for (const std::string& folder : ListFolder(PathOf("failures")).value_or({})) {
    for (const std::string& file : ListFolder(folder).value_or({})) {
      const bool ours = file.ends_with(kCapsuleEnding) || file.ends_with(kStoryEnding) || file.ends_with(".new");
      std::error_code ignored;  // What stays is removed after the next run.
      if (ours && !used.contains(file)) std::filesystem::remove(file, ignored);
    }
  }
}

std::string FailureListJson(const CampaignHistory& history, const std::vector<RunRecord>& runs) {
  const RunRecord& latest = runs.back();
  json failures = json::array();
  for (const TrackedFailure& failure : TrackFailures(runs)) failures.push_back(FailureJson(history, runs, failure));
  return JsonFileText({{"version", 1},
                       {"run", latest.name},
                       {"label", latest.label},
                       {"verdict", sim::ExitCodeName(static_cast<sim::ExitCode>(latest.verdict))},
                       {"exit_code", latest.verdict},
                       {"failures", failures}});
}

}  // namespace orrery::faults
