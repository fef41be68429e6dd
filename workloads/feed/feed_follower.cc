#include <fmt/core.h>

#include <algorithm>

#include "api/backup_rows.h"
#include "client/backup/follow.h"
#include "client/backup/replay.h"
#include "client/kv_client.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "workloads/backup/job_hold.h"
#include "workloads/backup/job_sizes.h"
#include "workloads/backup/prefix_scope.h"
#include "workloads/feed/feed_workload.h"
#include "workloads/refusals.h"

// The client that stores changes, and replays them.

namespace orrery {
namespace {

/// Short, so that faults also make chains break.
constexpr std::array<Duration, 2> kFollowHolds = {seconds(2), seconds(5)};
constexpr double kExtraBackupShare = 0.1;
constexpr Duration kFollowerHoldsPatience = milliseconds(200);

}  // namespace

Status FeedWorkload::Follow(Step& step) {
  WorkloadClient& client = step.client;
  backup::Cluster cluster(client.runtime, *client.rpc, client.kv, client.pd, {.stores = client.kv.router().stores()},
                          client.TimeoutOr(options().operation_timeout));
  const size_t row_bytes = options().value_bytes + 32;
  const Duration interval = milliseconds(50 + step.draw.Below(300));
  backup::FollowOptions follow{
      .base = {.source = "simulated", .scope = {ScopeOfPrefix(Keyspace(), Prefix()).back()}, .hold = seconds(2)},
      .scope = {.prefix = Prefix()},
      .interval = interval,
      .hold = kFollowHolds.at(step.draw.Below(kFollowHolds.size()))};
  if (step.draw.Chance(0.5)) follow.full_every = interval;
  backup::JobOptions& job = follow.base.job;
  DrawJobSizes(step.draw, client.runtime.probes, row_bytes, 30, job);
  const backup::JobOptions undisturbed = job;
  const uint64_t saves = 1 + step.draw.Below(4);
  uint64_t saves_left = saves;
  job.is_interrupted = [&] { return saves_left == 0 || step.deadline.PassedAt(client.runtime.clock.Now()); };
  follow.saved = [&](Timestamp to) {
    saved_ = to;
    --saves_left;
  };
  const Result<Timestamp> began = cluster.Now();
  if (!began.ok()) return DeadlinePassed(began.status());
  stored_->FailPuts(step.draw.Chance(0.2) ? 0.1 : 0, step.draw.Split("puts"));
  stored_->set_has_error_sites(true);
  const Status status = step.draw.Chance(kExtraBackupShare)
                            ? backup::CreateBackup(cluster, repository_, follow.base).status()
                            : backup::FollowChanges(cluster, repository_, follow);
  stored_->set_has_error_sites(false);
  if (saves_left < saves) ORRERY_RETURN_IF_ERROR(CheckFollowersHold(step, *began));
  ORRERY_RETURN_IF_ERROR(CompareMoment(step, undisturbed));
  const StatusCode code = status.code();
  if (status.ok() || (code == StatusCode::kCancelled && saves_left < saves)) return Status::Ok();
  if (code == StatusCode::kCancelled && job.is_interrupted()) return client.Skip("the follower's time is up");
  if (MemoryObjectStore::IsInjected(status)) return client.Skip("the object store was made to fail");
  if (code == StatusCode::kCompacted) return AsFailure(status);  // Its hold has expired.
  ORRERY_RETURN_IF_ERROR(NativeRefusalIn(client, status));
  return Violation("following failed permanently: " + status.ToString());
}

/// The hold must keep all changes that are not stored yet.
Status FeedWorkload::CheckFollowersHold(Step& step, Timestamp began) {
  const Deadline soon = Deadline::After(step.client.runtime.clock.Now(), kFollowerHoldsPatience);
  const Result<GcOverview> gc = step.client.pd->Call<GcOverview>(PdAdminMethod::kGc, Bytes(), soon);
  const Result<Timestamp> now = gc.ok() ? step.client.pd->GetTimestamp(soon) : gc.status();
  if (!now.ok()) return Status::Ok();
  if (saved_ > *now) return Violation("the follower has called a future moment durable");
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::History> histories, backup::LoadHistories(repository_));
  if (histories.empty() || histories.front().intervals.empty()) return Violation("the follower has stored nothing");
  const backup::History& history = histories.front();
  const backup::IntervalName newest = std::ranges::max(history.intervals, {}, &backup::IntervalName::to);
  ORRERY_ASSIGN_OR_RETURN(const backup::Interval interval, history.log.Load(newest));
  // A chain begins with a hold at the present time, although its backup may be an older one that it resumes.
  const Timestamp first_seen = holds_seen_.try_emplace(interval.hold, *now).first->second;
  const auto begins_chain = [began](const backup::IntervalName& name) {
    return name.from == name.to && name.to > began;
  };
  const bool is_new = std::ranges::any_of(history.intervals, begins_chain);
  const auto shortest_ms = static_cast<uint64_t>(kFollowHolds.front() / milliseconds(1));
  const JobHold hold{.name = interval.hold,
                     .earliest = is_new ? began : Timestamp(),
                     .latest = is_new ? newest.to : std::max(newest.to, first_seen),
                     .lifetime = kFollowHolds.back(),
                     .valid_until_ms = is_new ? PhysicalMs(began) + shortest_ms : 0};
  ORRERY_PROBE(step.client.runtime.probes, "workload.feed.hold_checked");
  const std::string wrong = hold.Judge(*gc);
  return wrong.empty() ? Status::Ok() : Violation(wrong);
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
