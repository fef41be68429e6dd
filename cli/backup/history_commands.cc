#include "cli/backup/history_commands.h"

#include <nlohmann/json.hpp>

#include "api/access/access_denied.h"
#include "cli/backup/reporting.h"
#include "cli/backup/spill_store.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/moment.h"
#include "cli/common/output.h"
#include "client/backup/replay.h"
#include "runtime/base/escape.h"
#include "runtime/fiber/scheduler.h"

namespace orrery::cli {
namespace {

using backup::History;
using backup::OffLoop;

constexpr Duration kFollowRetryPause = seconds(2);

bool HasBase(const History& history, const std::string& id) {
  return std::ranges::find(history.bases, id, &backup::BaseBackup::id) != history.bases.end();
}

/// Blocks.
Result<History*> ChooseHistory(std::vector<History>& histories, const std::string& id, backup::Repository& repository) {
  std::vector<History*> fitting;
  for (History& history : histories) {
    if (id.empty() || HasBase(history, id)) fitting.push_back(&history);
  }
  // Also if only one of them has changes: the data that is wanted may be in the other.
  if (id.empty() && !fitting.empty()) ORRERY_RETURN_IF_ERROR(repository.CheckOneHistory(fitting.front()->subject));
  const std::string location = repository.Describe();
  if (fitting.size() == 1) return fitting.front();
  if (fitting.empty()) {
    return Status(StatusCode::kNotFound, location + " holds no changes" +
                                             (id.empty() ? "" : " for backup " + Printable(id)) +
                                             ": `orrery backup follow` stores them");
  }
  return Status(StatusCode::kInvalidArgument,
                fmt::format("{} holds changes of {} and of {}: name a backup with --backup", location,
                            fitting[0]->subject, fitting[1]->subject));
}

}  // namespace

Status FollowUntilStopped(backup::Cluster& cluster, backup::Repository& repository, backup::FollowOptions options,
                          bool json) {
  bool has_begun = false;
  options.base.notice = [&has_begun](const std::string& text) {
    has_begun = true;
    Print(stderr, "{}\n", EscapeLine(text));
  };
  bool has_saved = false;
  options.saved = [json, &has_saved](Timestamp to) {
    if (json) Print("{}\n", DumpJson({{"restorable_ms", PhysicalMs(to)}, {"timestamp", to.value()}}));
    if (!std::exchange(has_saved, true) && !json) Print("changes are stored up to {}\n", backup::MomentText(to));
    std::fflush(stdout);
  };
  const StopHint hint("the same command goes on while the GC hold lasts; `orrery ctl gc remove` releases it");
  while (true) {
    Status status = backup::FollowChanges(cluster, repository, options);
    const StatusCode code = status.code();
    const bool may_pass = (IsRetryable(code) && code != StatusCode::kWrongTarget) ||
                          code == StatusCode::kUnknownOutcome || code == StatusCode::kCompacted ||
                          code == StatusCode::kIoError || code == StatusCode::kNoSpace || code == StatusCode::kConflict;
    // The arguments have worked, so the location must have changed under it.
    const bool is_bad_path =
        code == StatusCode::kInvalidArgument || code == StatusCode::kNotFound || code == StatusCode::kAlreadyExists;
    const bool is_location_gone = has_saved && is_bad_path && !IsAccessDenied(status);
    if (!(may_pass && has_begun) && !is_location_gone) return status;
    Print(stderr, "{}; trying again\n", ErrorLine(status));
    options.is_retry = true;
    cluster.runtime().scheduler.SleepFor(kFollowRetryPause);
  }
}

Result<std::vector<History>> LoadFollowed(Runtime& runtime, backup::Repository& repository) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<History> all,
                          OffLoop(runtime, [&] { return backup::LoadHistories(repository); }));
  std::vector<History> followed;
  for (History& history : all) {
    if (!history.intervals.empty()) followed.push_back(std::move(history));
  }
  return followed;
}

Status VerifyChangesOf(Runtime& runtime, backup::Repository& repository, const std::string& id,
                       const backup::JobOptions& job, bool is_quiet) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<History> histories, LoadFollowed(runtime, repository));
  for (const History& history : histories) {
    const auto base = std::ranges::find(history.bases, id, &backup::BaseBackup::id);
    if (base == history.bases.end()) continue;
    ORRERY_ASSIGN_OR_RETURN(const uint64_t bytes, backup::VerifyChanges(runtime, repository, history, *base, job));
    const std::vector<backup::TimeSpan> spans = history.Restorable(id);
    if (is_quiet || spans.empty()) continue;
    Print("its changes up to {} are intact: read {}\n", backup::MomentText(spans.back().last), SizeText(bytes));
  }
  return Status::Ok();
}

Status RemoveWithChanges(Runtime& runtime, backup::Repository& repository, const std::function<Status()>& remove) {
  // Damaged changes must not keep anybody from removing backups.
  const Result<std::vector<History>> before = LoadFollowed(runtime, repository);
  ORRERY_RETURN_IF_ERROR(remove());
  if (!before.ok() || before->empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::vector<History> after, LoadFollowed(runtime, repository));
  for (const History& history : *before) {
    const auto same = std::ranges::find_if(after, [&](const History& one) { return one.log.id() == history.log.id(); });
    const Timestamp oldest = same == after.end() ? Timestamp() : same->bases.front().at;
    ORRERY_RETURN_IF_ERROR(OffLoop(runtime, [&] { return history.log.RemoveBefore(oldest).status(); }));
  }
  return Status::Ok();
}

Result<std::vector<std::string>> PruneWithChanges(Runtime& runtime, backup::Repository& repository, uint32_t keep,
                                                  uint32_t keep_days, bool dry_run) {
  constexpr uint64_t kDayMs = uint64_t{24} * 3600 * 1000;
  backup::Retention retention{.newest = keep};
  const uint64_t now_ms = backup::WallMs(runtime);
  if (keep_days != 0) {
    retention.taken_from_ms = now_ms - std::min(now_ms, keep_days * kDayMs);
    // The earliest of those moments needs an older backup.
    ORRERY_ASSIGN_OR_RETURN(const std::vector<History> histories, LoadFollowed(runtime, repository));
    for (const History& history : histories) {
      retention.ids.merge(history.BasesNeededFrom(MakeTimestamp(retention.taken_from_ms, 0)));
    }
  }
  std::vector<std::string> ids;
  const auto prune = [&]() -> Status {
    ORRERY_ASSIGN_OR_RETURN(ids, OffLoop(runtime, [&] { return repository.Prune(retention, dry_run); }));
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(dry_run ? prune() : RemoveWithChanges(runtime, repository, prune));
  return ids;
}

Status WithMoment(Runtime& runtime, backup::Repository& repository, const MomentChoice& choice,
                  const backup::JobOptions& job, const std::function<Status(const backup::Manifest& base)>& check,
                  const std::function<Status(backup::Repository&, backup::Manifest)>& use) {
  Timestamp to;
  if (choice.time != "latest") {
    ORRERY_ASSIGN_OR_RETURN(to, ParseMoment(choice.time, backup::WallMs(runtime)));
  }
  ORRERY_ASSIGN_OR_RETURN(std::vector<History> histories, LoadFollowed(runtime, repository));
  ORRERY_ASSIGN_OR_RETURN(History* const history,
                          OffLoop(runtime, [&] { return ChooseHistory(histories, choice.backup, repository); }));
  if (!choice.keyspace.empty()) history->LimitTo(choice.keyspace);
  if (to == Timestamp()) {
    const std::vector<backup::TimeSpan> spans = history->Restorable(choice.backup);
    to = spans.empty() ? history->intervals.back().to : spans.back().last;
    // A missing interval would silently make an earlier moment the latest.
    if (to < history->intervals.back().from) ORRERY_RETURN_IF_ERROR(history->CheckContiguous());
  }
  ORRERY_ASSIGN_OR_RETURN(const backup::BaseBackup base, history->BaseFor(to, choice.backup));
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest of_base,
                          OffLoop(runtime, [&] { return repository.LoadFinished(base.id); }));
  ORRERY_RETURN_IF_ERROR(check(of_base));
  ORRERY_ASSIGN_OR_RETURN(SpillFile file, SpillFile::Create(choice.temporary_directory));
  SpillStore scratch(std::move(file));
  backup::ScratchOverlay both(scratch, repository.store());
  backup::Repository overlay(both);
  backup::JobOptions replaying = job;
  replaying.bytes_per_second = 0;  // The rate protects the cluster.
  ORRERY_ASSIGN_OR_RETURN(backup::Manifest manifest,
                          backup::ReplayChanges(runtime, overlay, *history, base, to, replaying));
  return use(overlay, std::move(manifest));
}

}  // namespace orrery::cli
