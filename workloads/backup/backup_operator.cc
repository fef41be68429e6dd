#include <fmt/core.h>

#include <algorithm>

#include "api/backup_rows.h"
#include "client/backup/fence_job.h"
#include "client/kv_client.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "workloads/admin/undisturbed.h"
#include "workloads/backup/backup_workload.h"
#include "workloads/backup/job_hold.h"
#include "workloads/backup/job_sizes.h"
#include "workloads/backup/prefix_scope.h"
#include "workloads/refusals.h"
#include "workloads/values.h"

// The operator's cycle: back up, compare the backup with the history, restore it, compare the restore with the backup.

namespace orrery {
namespace {

/// Far from those that tenants and other workloads get.
/// The placement driver neither counts up to these numbers nor draws them.
constexpr uint32_t kFirstTargetKeyspace = kDrawnKeyspaceMin / 2;
constexpr double kInterruptShare = 0.35;
constexpr double kAbortShare = 0.3;
/// Short, so that interrupted backups also find their state gone.
constexpr std::array<Duration, 2> kBackupHolds = {seconds(1), seconds(4)};
constexpr Duration kHoldsPatience = milliseconds(200);

}  // namespace

std::vector<KeySpan> BackupWorkload::ScopeIn(Keyspace keyspace) const {
  return ScopeOfPrefix(keyspace, Prefix());
}

Status BackupWorkload::Operate(Step& step, bool is_disturbed) {
  WorkloadClient& client = step.client;
  backup::Cluster cluster(client.runtime, *client.rpc, client.kv, client.pd, {.stores = client.kv.router().stores()},
                          client.TimeoutOr(options().operation_timeout));
  const size_t row_bytes = options().value_bytes + 32;
  uint64_t steps_left = is_disturbed && step.draw.Chance(kInterruptShare) ? 1 + step.draw.Below(12) : UINT64_MAX;
  backup::JobOptions job;
  DrawJobSizes(step.draw, client.runtime.probes, row_bytes, 8, job);
  // Slow jobs meet more faults.
  if (is_disturbed && step.draw.Chance(0.5)) job.bytes_per_second = 40 * row_bytes;
  bool was_interrupted = false;
  job.is_interrupted = [&] {
    if (steps_left > 0) --steps_left;
    was_interrupted = steps_left == 0 || step.deadline.PassedAt(client.runtime.clock.Now());
    return was_interrupted;
  };
  objects_.FailPuts(is_disturbed && step.draw.Chance(0.2) ? 0.1 : 0, step.draw.Split("puts"));
  objects_.set_has_error_sites(is_disturbed);

  Status status;
  if (restoring_ == nullptr) {
    status = BackUp(step, cluster, job);
  } else if (is_disturbed && restoring_->may_be_restored && step.draw.Chance(kAbortShare)) {
    status = AbortRestore(step, cluster);
  } else {
    status = RestoreTarget(step, cluster, job);
  }
  const StatusCode code = status.code();
  if (code == StatusCode::kCancelled && was_interrupted) return client.Skip("the job was interrupted");
  if (MemoryObjectStore::IsInjected(status)) return client.Skip("the object store was made to fail");
  const OperationOutcome::Kind outcome = client.OutcomeOf(status).kind();
  if (outcome == OperationOutcome::Kind::kRefused || outcome == OperationOutcome::Kind::kSkipped) return status;
  ORRERY_RETURN_IF_ERROR(NativeRefusalIn(client, status));
  if (status.ok()) return status;
  return Violation("a backup or restore failed permanently: " + status.ToString());
}

Status BackupWorkload::BackUp(Step& step, backup::Cluster& cluster, const backup::JobOptions& job) {
  if (backup_began_ == Timestamp()) {
    ORRERY_ASSIGN_OR_RETURN(backup_began_, cluster.Now());
    is_per_key_ = step.draw.Chance(0.15);
  }
  const backup::CreateOptions create{.job = job,
                                     .choice = {.incremental = has_backup_ && step.draw.Chance(0.85)},
                                     .source = "simulated",
                                     .scope = ScopeIn(Keyspace()),
                                     .raw_per_key = is_per_key_,
                                     .hold = kBackupHolds.at(step.draw.Below(kBackupHolds.size()))};
  ORRERY_ASSIGN_OR_RETURN(backup::Manifest manifest, CreateAndCheckHold(step, cluster, create));
  has_backup_ = true;
  const Timestamp began = std::exchange(backup_began_, Timestamp());
  if (manifest.at < began) return Violation("backup " + manifest.id + " shows a time before it was asked for");
  Timestamp latest = manifest.at;
  if (manifest.raw_per_key) {
    ORRERY_ASSIGN_OR_RETURN(latest, cluster.Now());
  }
  auto target = std::make_shared<Target>();
  target->keyspace = Keyspace{kFirstTargetKeyspace + static_cast<uint32_t>(targets_.size())};
  ORRERY_RETURN_IF_ERROR(Examine(manifest, manifest.at, latest, *target));
  ORRERY_PROBE(step.client.runtime.probes, "workload.backup.compared");
  if (!manifest.Needs().empty()) ORRERY_PROBE(step.client.runtime.probes, "workload.backup.incremental");
  target->manifest = std::move(manifest);
  restoring_ = targets_.emplace_back(std::move(target));
  return Status::Ok();
}

Result<backup::Manifest> BackupWorkload::CreateAndCheckHold(Step& step, backup::Cluster& cluster,
                                                            backup::CreateOptions create) {
  WorkloadClient& client = step.client;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp began, cluster.Now());
  const Undisturbed undisturbed(client);
  bool has_one_state = true;
  // It tells of a resumed backup and of a new state. Only without them are all requests for the hold known.
  create.notice = [&has_one_state](const std::string&) { has_one_state = false; };
  Result<backup::Manifest> created = backup::CreateBackup(cluster, repository_, create);
  objects_.set_has_error_sites(false);
  const Deadline soon = Deadline::After(client.runtime.clock.Now(), kHoldsPatience);
  const Result<GcOverview> gc = client.pd->Call<GcOverview>(PdAdminMethod::kGc, Bytes(), soon);
  if (!gc.ok()) return created;
  if (created.ok()) {
    const bool is_left = std::ranges::count(gc->services, "backup-" + created->id, &ServiceOverview::service) > 0;
    // A renewal that is under way may overtake the release, but not every time.
    holds_left_ = is_left ? holds_left_ + (undisturbed.holds() ? 1 : 0) : 0;
    return holds_left_ < 2 ? created : Violation("the finished backup " + created->id + " has left its hold");
  }
  // After a failure of the object store, it cannot know that its progress is saved.
  if (!has_one_state || MemoryObjectStore::IsInjected(created.status())) return created;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::BackupName> names, repository_.List());
  for (const backup::BackupName& name : names) {
    if (name.finished) continue;
    ORRERY_ASSIGN_OR_RETURN(const backup::Manifest draft, repository_.Load(name));
    if (draft.at < began) continue;
    ORRERY_PROBE(client.runtime.probes, "workload.backup.hold_checked");
    const JobHold hold{.name = "backup-" + draft.id,
                       .earliest = began,
                       .latest = draft.at,
                       .lifetime = create.hold,
                       .valid_until_ms = PhysicalMs(began) + static_cast<uint64_t>(create.hold / milliseconds(1))};
    if (const std::string wrong = hold.Judge(*gc); !wrong.empty()) return Violation(wrong);
  }
  return created;
}

Status BackupWorkload::Examine(const backup::Manifest& manifest, Timestamp earliest, Timestamp latest, Target& target) {
  Contents& contents = target.expected;
  const std::string subject = "backup " + manifest.id + ": ";
  std::map<Bytes, uint64_t> raw;
  std::map<Bytes, uint64_t> transactional;
  for (const backup::Segment& segment : manifest.segments) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows, repository_.ReadSegment(segment));
    BackupRowReader reader(rows);
    while (const std::optional<BackupRow> row = reader.Next()) {
      ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(row->key));
      const ByteView value = row->value.value_or("");
      const std::optional<uint64_t> number = ParseValue(value);
      if (!number) return Violation(subject + Printable(parts.user_key) + " has a damaged value");
      const bool is_raw = parts.mode == KeyMode::kRaw;
      (is_raw ? raw : transactional)[parts.user_key] =
          is_raw ? RawHistory::ContentOf(*number, row->expires_ms != 0) : *number;
      (is_raw ? contents.raw : contents.transactional)[parts.user_key] = value;
      if (is_raw && row->expires_ms != 0) target.expiring.insert(parts.user_key);
    }
  }
  for (const Bytes& key : TransactionalKeys()) {
    const auto found = transactional.extract(key);
    ledger().Add({.key = LedgerKey(Keyspace(), key),
                  .at = manifest.at,
                  .found = found.empty() ? VersionLedger::Content() : found.mapped()});
  }
  if (!transactional.empty())
    return Violation(subject + Printable(transactional.begin()->first) + " was never written");
  const std::string wrong = raw_history_.Judge(raw, earliest, latest);
  return wrong.empty() ? Status::Ok() : Violation(subject + wrong);
}

Status BackupWorkload::RestoreTarget(Step& step, backup::Cluster& cluster, const backup::JobOptions& job) {
  Target& target = *restoring_;
  const bool verifies = step.draw.Chance(0.2);
  const backup::RestoreOptions restore{
      .job = job,
      .source = target.manifest.id,
      .target = ScopeIn(target.keyspace),
      .only = Keyspace(),
      .into = target.keyspace,
      .verify_first = verifies,
      .region_bytes = 5 * (options().value_bytes + 32) * (step.draw.Chance(0.25) ? 3 : 1000),
      .fill_bytes_min = step.draw.Chance(0.8) ? 1U : 0U};
  const bool was_occupied = target.is_intruded && !target.may_be_restored;
  const bool was_tried = std::exchange(target.may_be_restored, true);
  const Status restored = backup::Restore(cluster, repository_, target.manifest, restore).status();
  if (restored.ok() && was_occupied) return Violation("a restore has accepted a target that is not empty");
  if (restored.code() != StatusCode::kAlreadyExists) ORRERY_RETURN_IF_ERROR(restored);
  if (!restored.ok()) target.may_be_restored = was_tried;
  return CheckTarget(step, !restored.ok());
}

/// A refusal is right if a client came first, or if an earlier attempt has restored everything.
Status BackupWorkload::CheckTarget(Step& step, bool was_refused) {
  Target& target = *restoring_;
  const Deadline deadline =
      Deadline::After(step.client.runtime.clock.Now(), step.client.TimeoutOr(options().operation_timeout));
  Result<Contents> contents = ReadContents(step.client, target.keyspace, deadline);
  if (contents.code() == StatusCode::kInvalidArgument) return DeadlinePassed(contents.status());  // It was too old.
  ORRERY_RETURN_IF_ERROR(contents.status());
  const bool is_restored = target.may_be_restored && *contents == target.expected;
  const bool is_untouched = was_refused && target.may_be_intruded && !target.was_seen && *contents == Contents();
  if (!is_restored && !is_untouched) {
    return Violation(
        fmt::format("keyspace {} has {} raw and {} transactional keys after a restore that was {}; they "
                    "differ from the {} and {} of backup {}",
                    target.keyspace.id, contents->raw.size(), contents->transactional.size(),
                    was_refused ? "refused" : "acknowledged", target.expected.raw.size(),
                    target.expected.transactional.size(), target.manifest.id));
  }
  restoring_ = nullptr;
  if (!is_restored) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.backup.target_not_empty");
    return step.client.Explain(RefusalCause::kConflict, {StatusCode::kAlreadyExists, "a client has come first"});
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.backup.restored");
  target.was_seen = true;
  if (target.expected.raw.empty()) return Status::Ok();
  // A late copy of the restore's requests must not undo this.
  ORRERY_RETURN_IF_ERROR(
      PutRaw(step.client, target.keyspace, target.expected.raw.begin()->first, kLaterValue, deadline));
  target.is_marked = true;
  return Status::Ok();
}

Status BackupWorkload::AbortRestore(Step& step, backup::Cluster& cluster) {
  Target& target = *restoring_;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Fence> fences, cluster.ListFences(ScopeIn(target.keyspace)));
  if (fences.size() != 1 || fences.front().phase == FencePhase::kComplete)
    return step.client.Skip("there is nothing to abort");
  const Status aborted = backup::FenceJob(cluster, fences.front()).Abort();
  if (aborted.code() == StatusCode::kConflict) return step.client.Skip("a late request has completed the restore");
  ORRERY_RETURN_IF_ERROR(aborted);
  // Only a job that has found the keyspace empty shows that no earlier one has filled it.
  if (fences.front().commit == Timestamp()) return Status::Ok();
  ORRERY_PROBE(step.client.runtime.probes, "workload.backup.aborted");
  target.may_be_restored = false;
  if (target.was_seen) return Violation("a client has read rows of a restore that was aborted");
  const Deadline deadline =
      Deadline::After(step.client.runtime.clock.Now(), step.client.TimeoutOr(options().operation_timeout));
  const Result<Contents> contents = ReadContents(step.client, target.keyspace, deadline);
  if (!contents.ok()) return DeadlinePassed(contents.status());
  return *contents == Contents() ? Status::Ok() : Violation("an aborted restore has left rows behind");
}

}  // namespace orrery
