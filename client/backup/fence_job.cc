#include "client/backup/fence_job.h"

#include <fmt/core.h>

#include "api/pd/pd_admin_api.h"
#include "client/pd_client.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/scheduler.h"

namespace orrery::backup {
namespace {

/// A restore waits this long at most for the cluster's timestamps to pass those of its data.
constexpr uint64_t kClockWaitMaxMs = 60'000;

Status EndedElsewhere(const Fence& fence) {
  return {StatusCode::kConflict, fence.ToString() + " was ended by another process"};
}

}  // namespace

Result<Fence> NewFence(Cluster& cluster, const std::string& source, const std::vector<KeySpan>& ranges) {
  Fence fence{.job = Hash64(source) | 1, .source = source, .ranges = ranges};
  ORRERY_RETURN_IF_ERROR(fence.Validate());
  for (const KeySpan& range : ranges) fence.job = Hash64(range.end, Hash64(range.begin, fence.job)) | 1;
  const auto skip_ended = [&](const Cluster::Route& route) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const Fences fences, cluster.AskFences(route, nullptr));
    while (fences.HasFinished(fence.job)) fence.job = Mix64(fence.job) | 1;
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(cluster.AtKey(ranges.front().begin, cluster.Soon(), skip_ended));
  return fence;
}

Status NotEmpty(ByteView row_key) {
  return {StatusCode::kAlreadyExists, "the target is not empty: it holds the " + DescribeRowKey(row_key)};
}

Status FenceJob::BeginFilling(Timestamp after, bool advances_time, const std::function<Status()>& prepare) {
  if (fence_.phase == FencePhase::kClosed) ORRERY_RETURN_IF_ERROR(Advance(FencePhase::kClosed));
  if (fence_.phase == FencePhase::kClosed) {
    const Result<Timestamp> newest = CheckEmpty();
    // Another process may have gone ahead with the same job: then what was found are the job's own rows.
    if (newest.code() == StatusCode::kAlreadyExists) ORRERY_RETURN_IF_ERROR(Advance(FencePhase::kClosed));
    if (fence_.phase == FencePhase::kClosed) {
      ORRERY_RETURN_IF_ERROR(newest.status());
      ORRERY_RETURN_IF_ERROR(ChooseTimestamps(std::max(after, *newest), advances_time, prepare));
    }
  }
  return Advance(FencePhase::kFilling);
}

Status FenceJob::Complete() {
  ChangeScope steps;
  Status status = Advance(FencePhase::kComplete);
  if (status.ok()) status = Advance(FencePhase::kOpen);
  return steps.ConcludeIfRetryable(status);  // The rows may be visible after a timeout.
}

Status FenceJob::Abort() {
  ORRERY_RETURN_IF_ERROR(Advance(FencePhase::kAborted));
  // No region had the job any more, so it may as well have been completed.
  if (fence_.phase == FencePhase::kFilling) return EndedElsewhere(fence_);
  ORRERY_RETURN_IF_ERROR(Step(StoreMethod::kEraseIngested, [](const auto&) { return Status::Ok(); }));
  return Advance(FencePhase::kOpen);
}

Status FenceJob::Advance(FencePhase phase) {
  for (const KeySpan& range : std::vector(fence_.ranges)) {
    const auto step = [&](const Cluster::Route& route, const Bytes&) -> Result<Bytes> {
      Bytes end = Cluster::EndWithin(route, range.end);
      Fence change = fence_;
      change.phase = phase;
      ORRERY_ASSIGN_OR_RETURN(const Fences fences, cluster_.AskFences(route, &change));
      ORRERY_RETURN_IF_ERROR(CheckFences(fences, phase));
      return end;
    };
    ORRERY_RETURN_IF_ERROR(cluster_.Walk(range, step));
  }
  return Status::Ok();
}

/// Whether a region's answer shows `phase`. Takes over the job's phase and timestamps from it.
Status FenceJob::CheckFences(const Fences& fences, FencePhase phase) {
  const Fence* const own = fences.Find(fence_.job);
  if (phase <= FencePhase::kFilling) {
    for (const Fence& other : fences.jobs()) {
      if (other.job == fence_.job || !other.Overlaps(fence_)) continue;
      return {StatusCode::kConflict, "the keys are closed by " + other.ToString()};
    }
  }
  if (own == nullptr) {
    // It has been opened here, or was never closed.
    if (phase == FencePhase::kOpen || phase == FencePhase::kAborted || fence_.phase == FencePhase::kComplete) {
      return Status::Ok();
    }
    if (fences.jobs().size() >= Fences::kJobsMax) return {StatusCode::kConflict, "too many jobs have closed keys"};
    return EndedElsewhere(fence_);
  }
  if (own->phase > fence_.phase) fence_ = *own;
  if (own->phase == phase || (phase == FencePhase::kClosed && own->phase == FencePhase::kFilling)) return Status::Ok();
  return {StatusCode::kConflict, fmt::format("{} is {}", fence_.ToString(), FencePhaseName(own->phase))};
}

Status FenceJob::Step(StoreMethod method, FunctionRef<Status(const backuppb::FencedStepResponse&)> seen) {
  for (const KeySpan& range : fence_.ranges) {
    const auto step = [&](const Cluster::Route& route, const Bytes& at) -> Result<Bytes> {
      backuppb::FencedStepRequest request;
      request.set_job(fence_.job);
      request.set_begin(at);
      request.set_end(range.end);
      backuppb::FencedStepResponse response;
      ORRERY_RETURN_IF_ERROR(cluster_.Ask(route, method, request, response, cluster_.Soon()));
      ORRERY_RETURN_IF_ERROR(seen(response));
      return response.next();
    };
    ORRERY_RETURN_IF_ERROR(cluster_.Walk(range, step));
  }
  return Status::Ok();
}

Result<Timestamp> FenceJob::CheckEmpty() {
  Timestamp newest;
  ORRERY_RETURN_IF_ERROR(Step(StoreMethod::kFindOccupied, [&newest](const backuppb::FencedStepResponse& response) {
    newest = std::max(newest, Timestamp(response.newest_record()));
    return response.occupied().empty() ? Status::Ok() : NotEmpty(response.occupied());
  }));
  return newest;
}

/// Redis names the generations of a collection by timestamps, which therefore must not come again.
Status FenceJob::ChooseTimestamps(Timestamp after, bool advances_time, const std::function<Status()>& prepare) {
  if (cluster_.pd() == nullptr) {  // Such a cluster has only raw rows.
    fence_.start = Timestamp(1);
    fence_.commit = Timestamp(2);
    return Status::Ok();
  }
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(fence_.start, cluster_.Now());
    if (fence_.start > after) break;
    const uint64_t behind_ms = PhysicalMs(after) - PhysicalMs(fence_.start) + 1;
    if (behind_ms <= kClockWaitMaxMs) {
      cluster_.runtime().scheduler.SleepFor(milliseconds(behind_ms));
    } else if (advances_time) {
      const Bytes request = EncodePd(PhysicalMs(after) + 1);
      ORRERY_RETURN_IF_ERROR(cluster_.pd()->Ask(PdAdminMethod::kAdvanceTime, request, cluster_.Soon()).status());
    } else {
      return {StatusCode::kInvalidArgument,
              fmt::format("the cluster's clock is {} s behind the time of the backup: correct its clocks or, if the "
                          "backup's time was ahead, add --advance-time",
                          behind_ms / 1000)};
    }
  }
  if (prepare) ORRERY_RETURN_IF_ERROR(prepare());
  ORRERY_ASSIGN_OR_RETURN(fence_.commit, cluster_.Now());
  return Status::Ok();
}

}  // namespace orrery::backup
