#include <fmt/core.h>

#include "api/backup_rows.h"
#include "client/backup/follow.h"
#include "client/backup/replay.h"
#include "client/kv_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "workloads/backup/prefix_scope.h"
#include "workloads/feed/feed_workload.h"

// The client that stores changes, and replays them.

namespace orrery {
namespace {

/// Short, so that faults also make chains break.
constexpr std::array<Duration, 2> kFollowHolds = {seconds(2), seconds(5)};
constexpr double kExtraBackupShare = 0.1;

}  // namespace

Status FeedWorkload::Follow(Step& step) {
  WorkloadClient& client = step.client;
  backup::Cluster cluster(client.runtime, *client.rpc, client.kv, client.pd, {.stores = client.kv.router().stores()},
                          options().operation_timeout);
  const size_t row_bytes = options().value_bytes + 32;
  const Duration interval = milliseconds(50 + step.draw.Below(300));
  backup::FollowOptions follow{
      .base = {.source = "simulated", .scope = {ScopeOfPrefix(Keyspace(), Prefix()).back()}, .hold = seconds(2)},
      .scope = {.prefix = Prefix()},
      .interval = interval,
      .hold = kFollowHolds.at(step.draw.Below(kFollowHolds.size()))};
  backup::JobOptions& job = follow.base.job;
  job.concurrency = static_cast<uint32_t>(1 + step.draw.Below(3));
  job.segment_bytes = (1 + step.draw.Below(8)) * row_bytes;
  job.request_bytes = (1 + step.draw.Below(30)) * row_bytes;
  const backup::JobOptions undisturbed = job;
  const uint64_t saves = 1 + step.draw.Below(4);
  uint64_t saves_left = saves;
  job.is_interrupted = [&] { return saves_left == 0 || step.deadline.PassedAt(client.runtime.clock.Now()); };
  follow.saved = [&](Timestamp to) {
    saved_ = to;
    --saves_left;
  };
  stored_->FailPuts(step.draw.Chance(0.2) ? 0.1 : 0, step.draw.Split("puts"));
  stored_->set_has_error_sites(true);
  const Status status = step.draw.Chance(kExtraBackupShare)
                            ? backup::CreateBackup(cluster, repository_, follow.base).status()
                            : backup::FollowChanges(cluster, repository_, follow);
  stored_->set_has_error_sites(false);
  ORRERY_RETURN_IF_ERROR(CompareMoment(step, undisturbed));
  const StatusCode code = status.code();
  if (status.ok() || (code == StatusCode::kCancelled && saves_left < saves)) return Status::Ok();
  if (code == StatusCode::kCancelled && job.is_interrupted()) return client.Skip("the follower's time is up");
  if (MemoryObjectStore::IsInjected(status)) return client.Skip("the object store was made to fail");
  if (code == StatusCode::kCompacted) return AsFailure(status);  // Its hold has expired.
  if (IsRetryable(code) || code == StatusCode::kUnknownOutcome) return DeadlinePassed(status);
  if (code == StatusCode::kVersionMismatch || client.LacksSpace(status)) return status;
  return Violation("following failed permanently: " + status.ToString());
}

Status FeedWorkload::CompareMoment(Step& step, const backup::JobOptions& job) {
  MemoryObjectStore scratch;
  backup::ScratchOverlay both(scratch, *objects_);
  backup::Repository overlay(both);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::History> histories, backup::LoadHistories(overlay));
  if (histories.empty()) return Status::Ok();
  if (histories.size() > 1) return Violation("the location holds two histories of a cluster that has had one");
  const backup::History& history = histories.front();
  ORRERY_RETURN_IF_ERROR(history.CheckContiguous());
  const auto reaches_saved = [this](const backup::IntervalName& name) { return name.to == saved_; };
  if (saved_ != Timestamp() && std::ranges::none_of(history.intervals, reaches_saved)) {
    return Violation("the follower has called a moment durable that is not stored");
  }
  const std::vector<backup::TimeSpan> spans = history.Restorable();
  if (spans.empty()) return Status::Ok();
  const backup::TimeSpan& span = spans[spans.size() - 1 - step.draw.Below(std::min<size_t>(spans.size(), 3))];
  const std::array<Timestamp, 3> moments = {
      span.first, span.last,
      Timestamp(span.first.value() + step.draw.Below(span.last.value() - span.first.value() + 1))};
  const Timestamp to = moments.at(step.draw.Below(moments.size()));
  const Result<backup::BaseBackup> base = history.BaseFor(to);
  if (!base.ok()) return Violation("a listed moment is refused: " + base.status().ToString());
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest,
                          backup::ReplayChanges(step.client.runtime, overlay, history, *base, to, job));
  ORRERY_RETURN_IF_ERROR(overlay.CheckPresent(manifest));
  Rows rows;
  for (const backup::Segment& segment : manifest.segments) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes block, overlay.ReadSegment(segment));
    BackupRowReader reader(block);
    while (const std::optional<BackupRow> row = reader.Next()) {
      rows[UserKeyAt(Bytes(row->key), Keyspace()).value_or("")] = row->value.value_or("");
    }
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.feed.moment_compared");
  return ObserveAll(step.client, rows, to, ErasableKeys::Past::kKept);
}

}  // namespace orrery
