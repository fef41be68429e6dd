#pragma once

#include "client/backup/cluster.h"

namespace orrery::backup {

/// Takes one job's fence through its phases (api/fence.h) in all regions. Each phase reaches the regions in key order
/// and the next begins only when all have it, so the first region decides between two processes that run the same job.
/// The job has no state outside of the regions: any process can go on from what Cluster::ListFences shows.
///
/// All functions suspend, and may be repeated. kConflict: another process has ended the job, or as stated.
class FenceJob {
 public:
  /// `cluster` outlives it. `fence` is new and closed, or as it was listed.
  FenceJob(Cluster& cluster, Fence fence) : cluster_(cluster), fence_(std::move(fence)) {}

  const Fence& fence() const { return fence_; }

  /// Closes the ranges, makes sure that they are empty, and lets them take rows at timestamps beyond `after`.
  /// kAlreadyExists names a key that is there; kConflict, another job with these keys. kInvalidArgument: `after` is
  /// over a minute ahead of the cluster's time, unless it `advances_time`.
  Status BeginFilling(Timestamp after, bool advances_time = false);
  /// Opens the ranges with their rows. Requires: all rows were acknowledged.
  Status Complete();
  /// Erases the job's rows and opens the ranges. kConflict if the job is complete, or may have been.
  Status Abort();

 private:
  /// Brings all regions to `phase`.
  Status Advance(FencePhase phase);
  Status Judge(const Fences& fences, FencePhase phase);
  /// The largest timestamp of a record in the ranges.
  Result<Timestamp> CheckEmpty();
  Status ChooseTimestamps(Timestamp after, bool advances_time);
  /// Calls `seen` with each answer.
  Status Step(StoreMethod method, FunctionRef<Status(const backuppb::FencedStepResponse&)> seen);

  Cluster& cluster_;
  Fence fence_;
};

/// The fence of a new job. Until that has ended, every call with the same arguments names the same job: a late request
/// of a process that has died then belongs to its successor's job, and closes nothing once that has ended. Suspends.
Result<Fence> NewFence(Cluster& cluster, const std::string& source, const std::vector<KeySpan>& ranges);

/// kAlreadyExists: "the target is not empty", naming the key.
Status NotEmpty(ByteView row_key);

}  // namespace orrery::backup
