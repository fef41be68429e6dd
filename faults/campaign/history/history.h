#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "faults/campaign/history/failure_states.h"
#include "faults/campaign/history/ledger.h"
#include "faults/campaign/history/run_record.h"
#include "faults/capsule/files.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// The command-line options that locate a campaign's history.
struct HistoryOptions {
  std::string folder;       ///< Empty: there is no history.
  bool may_be_new = false;  ///< A missing history is begun, not refused.
  std::string repository;   ///< The git checkout that was tested; empty: none.
};

/// The plain folder in which campaigns remember their runs and failures: docs/simulate/history.md.
///
/// A run is in the history once its file in runs/ is. The files that it refers to are written before, and all that
/// follows from it afterwards, by Refresh(). So a writer may be killed at any moment, and the next one finishes its
/// work.
class CampaignHistory {
 public:
  static constexpr const char* kFailureListName = "failures.json";

  /// Reads it, and writes nothing. The nights of a ledger that have no file in runs/ become its oldest runs.
  /// kNotFound for a missing history, unless it may be new. kCorruption or kVersionMismatch name the file.
  static Result<CampaignHistory> Read(const HistoryOptions& options);
  /// Makes the folder, and waits until no other process writes it. Read() it afterwards, and hold the lock while
  /// writing.
  static Result<FileLock> Lock(const HistoryOptions& options);

  const std::vector<RunRecord>& runs() const { return runs_; }  ///< The oldest first.
  const Ledger& ledger() const { return ledger_; }
  /// The position of the run with this name, or runs().size().
  size_t PositionOf(const std::string& run) const;
  /// The runs before the one with this name; all if there is none.
  std::vector<RunRecord> RunsBefore(const std::string& run) const;

  /// The path of an example's capsule or story, relative to the history's folder.
  static std::string CapsuleOf(const std::string& signature, const FailureExample& example);
  static std::string StoryOf(const std::string& signature, const FailureExample& example);
  std::string PathOf(const std::string& relative) const { return folder_ + "/" + relative; }
  /// The whole path of an example's capsule. Empty if it has none that this build can read; its seed then stands in.
  std::string ReadableCapsuleOf(const std::string& signature, const FailureExample& example) const;
  /// The story of the failure's best example. Empty if it has none.
  std::string ReadStory(const TrackedFailure& failure) const;

  /// Writes `files`, by their relative paths, and then the run. Requires: the history has no run of that name, or it is
  /// the latest, which is replaced. Errors: SystemError().
  Status AddRun(RunRecord run, const std::map<std::string, std::string>& files);
  /// Adds what the seeds of the latest run saw to the ledger, unless it is there already. `existing`: see
  /// Ledger::Add().
  Status AddToLedger(const SightingsByScenario& sightings, const std::set<std::string>& existing);
  /// Rewrites failures.json and index.html, and removes the files of examples that are no longer kept.
  Status Refresh() const;

 private:
  explicit CampaignHistory(std::string folder) : folder_(std::move(folder)) {}

  Status ReadRuns();
  Status Write(const std::string& relative, std::string_view content) const;
  void RemoveUnusedFiles(const std::vector<TrackedFailure>& failures) const;

  std::string folder_;
  Ledger ledger_;
  std::vector<RunRecord> runs_;
};

/// The content of failures.json after `runs`, which are the history's or its first ones. Requires: there is a run.
std::string FailureListJson(const CampaignHistory& history, const std::vector<RunRecord>& runs);
/// The content of index.html: one page without scripts or external parts. `failures` are those of all the history's
/// runs. Requires: there is a run.
std::string HistoryPage(const CampaignHistory& history, const std::vector<TrackedFailure>& failures);

}  // namespace orrery::faults
