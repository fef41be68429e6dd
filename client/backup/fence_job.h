#pragma once

#include <functional>

#include "client/backup/cluster.h"

namespace orrery::backup {

/// Takes one job's fence through its phases (api/fence.h) in all regions. Each phase reaches the regions in key order,
/// and the next begins only when all have it, so the first region decides between two processes that run the same job.
/// The job has no state outside the regions, so any process can resume it from what Cluster::ListFences shows.
///
/// All functions suspend, and may be repeated. All fail with kConflict if another process has ended the job.
class FenceJob {
 public:
  /// `cluster` must outlive the job. `fence` comes from NewFence or from Cluster::ListFences.
  FenceJob(Cluster& cluster, Fence fence) : cluster_(cluster), fence_(std::move(fence)) {}

  const Fence& fence() const { return fence_; }

  /// Closes the ranges, verifies that they are empty, and lets them accept rows with timestamps later than `after`.
  /// kAlreadyExists names a key that they hold; kConflict names another job that has closed them. kInvalidArgument if
  /// `after` is over a minute ahead of the cluster's time, unless `advances_time` allows moving that time forward.
  /// `prepare` does what must be older than the rows, and its error is returned. It is not called if the job has its
  /// timestamps already, or if the cluster has no placement driver.
  Status BeginFilling(Timestamp after, bool advances_time = false, const std::function<Status()>& prepare = {});
  /// Opens the ranges to clients, with the job's rows in them. Requires: all rows were acknowledged.
  Status Complete();
  /// Erases the job's rows and opens the ranges. kConflict if the job is complete, or may have been.
  Status Abort();

 private:
  /// Brings all regions to `phase`.
  Status Advance(FencePhase phase);
  Status CheckFences(const Fences& fences, FencePhase phase);
  /// Fails with kAlreadyExists if the ranges hold a key. Otherwise returns the largest timestamp of any record in them.
  Result<Timestamp> CheckEmpty();
  Status ChooseTimestamps(Timestamp after, bool advances_time, const std::function<Status()>& prepare);
  /// Sends `method` for all ranges of the job, region by region, and calls `seen` with each response.
  Status Step(StoreMethod method, FunctionRef<Status(const backuppb::FencedStepResponse&)> seen);

  Cluster& cluster_;
  Fence fence_;
};

/// Returns the fence of a new job. Until that job has ended, every call with the same arguments returns the same job
/// id. A late request of a dead process then belongs to its successor's job, and closes nothing once that has ended.
/// Suspends.
Result<Fence> NewFence(Cluster& cluster, const std::string& source, const std::vector<KeySpan>& ranges);

/// Returns the kAlreadyExists error "the target is not empty", which names `row_key`.
Status NotEmpty(ByteView row_key);

}  // namespace orrery::backup
