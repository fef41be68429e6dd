#include "faults/campaign/conclusion.h"

#include <fmt/core.h>

#include <cstdio>
#include <filesystem>

#include "faults/campaign/folders.h"
#include "faults/campaign/follow_up.h"
#include "faults/campaign/history/history_step.h"
#include "faults/capsule/files.h"
#include "runtime/base/escape.h"

namespace orrery::faults {
namespace {

/// Copies the file at `path` into `out` unless it is there, and makes `path` name the copy. The copy keeps the mode,
/// because only the owner may read a recording.
Status BringInto(const std::string& out, std::string& path) {
  if (path.empty()) return Status::Ok();
  const std::string copy = out + "/" + std::filesystem::path(path).filename().string();
  std::error_code error;
  if (!std::filesystem::equivalent(path, copy, error)) {
    std::filesystem::copy_file(path, copy, std::filesystem::copy_options::overwrite_existing, error);
    if (error) return SystemError(copy, error.value());
  }
  path = copy;
  return Status::Ok();
}

/// Finds the files that the report names, and brings them beside it.
Status GatherFiles(CampaignSummary& summary, const ConclusionOptions& options) {
  for (FailureGroup& group : summary.groups) {
    for (FailureKind& kind : group.kinds) {
      const SeedResult& cheapest = summary.results[kind.seeds.front()];
      const std::string stem = FileStemOf(cheapest.scenario, cheapest.seed);
      kind.recording = FindInFolders(options.folders, stem + kRecordingEnding);
      kind.output = FindInFolders(options.folders, stem + kOutputEnding);
      if (options.out.empty()) continue;
      std::string page = FindInFolders(options.folders, stem + kPageEnding);
      std::string whole = cheapest.crash_at.empty() ? "" : FindInFolders(options.folders, stem + kWholeCapsuleEnding);
      for (std::string* path : {&whole, &kind.capsule, &kind.recording, &kind.output, &page}) {
        ORRERY_RETURN_IF_ERROR(BringInto(options.out, *path));
      }
      if (kind.capsule.empty()) kind.capsule = whole;
      if (!page.empty()) kind.page = stem + kPageEnding;
    }
  }
  return Status::Ok();
}

void NoteLostResults(CampaignSummary& summary) {
  summary.facts.machines.have_kept_results = false;
  summary.verdict = VerdictOf(summary.facts);
}

Status WriteReports(const CampaignSummary& summary, const std::string& out, const std::string& failure_list) {
  ORRERY_RETURN_IF_ERROR(WriteFileAtomically(out + "/report.txt", ToText(summary)));
  ORRERY_RETURN_IF_ERROR(WriteFileAtomically(out + "/report.html", ToHtml(summary)));
  ORRERY_RETURN_IF_ERROR(WriteFileAtomically(out + "/junit.xml", ToJunit(summary)));
  ORRERY_RETURN_IF_ERROR(WriteFileAtomically(out + "/matrix.json", MatrixJson(summary.matrix)));
  if (failure_list.empty()) return Status::Ok();
  return WriteFileAtomically(out + "/" + CampaignHistory::kFailureListName, failure_list);
}

}  // namespace

std::set<std::string> WatchedNames(const CampaignSetup& setup, const KnownFailures& known) {
  std::set<std::string> names = ExistingNames();
  std::erase_if(names, [&](const std::string& name) {
    return known.retired.contains(name) || (!setup.command.empty() && name.starts_with("probe "));
  });
  return names;
}

Status Conclude(CampaignSummary& summary, const ConclusionOptions& options) {
  summary.history_folder = options.history.folder;
  Result<std::string> failure_list = std::string();
  if (!summary.history_folder.empty() && summary.scope == SummaryScope::kMerged) {
    failure_list = FinishIntoHistory(summary, options.history, options.folders, options.watched);
  } else {
    FinishSummary(summary, options.watched);
  }
  if (!failure_list.ok()) {
    summary.blindness.push_back(fmt::format("the history was not written: {}", failure_list.status().message()));
    NoteLostResults(summary);
  }
  const Status gathered = GatherFiles(summary, options);
  const Status written =
      options.out.empty() ? Status::Ok() : WriteReports(summary, options.out, failure_list.ok() ? *failure_list : "");
  ORRERY_RETURN_IF_ERROR(failure_list.status());
  return gathered.ok() ? written : gathered;
}

sim::ExitCode PrintConclusion(CampaignSummary& summary, const Status& written) {
  if (!written.ok()) NoteLostResults(summary);
  fmt::print("{}", ToText(summary));
  (void)std::fflush(stdout);
  if (!written.ok()) fmt::print(stderr, "orrery-sim: {}\n", EscapeLine(written.ToString()));
  return summary.verdict;
}

sim::ExitCode RefuseCampaign(const Status& status) {
  fmt::print(stderr, "orrery-sim: {}\n", EscapeLine(status.ToString()));
  const bool disk = status.code() == StatusCode::kNoSpace || status.code() == StatusCode::kIoError;
  return disk ? sim::ExitCode::kHarness : sim::ExitCode::kUsage;
}

}  // namespace orrery::faults
