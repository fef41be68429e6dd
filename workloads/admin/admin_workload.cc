#include "workloads/admin/admin_workload.h"

#include <iterator>

#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/mix.h"

namespace orrery {

Status Require(bool holds, const std::string& violation) {
  return holds ? Status::Ok() : Status(StatusCode::kCorruption, violation);
}

Region DrawRegion(const ClusterObserver& cluster, Random& draw) {
  const std::map<RegionId, Region>& regions = cluster.regions();
  if (regions.empty()) return {};
  return std::next(regions.begin(), static_cast<std::ptrdiff_t>(draw.Below(regions.size())))->second;
}

Operation AdminWorkload::DrawFrom(std::span<const OperationKind> mix, Random& random) const {
  return DrawSeededOperation(mix, options_.keys, random);
}

void AdminWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(client.observer != nullptr);
  Step step{.client = client,
            .cluster = *client.observer,
            .operation = operation,
            .draw = Random(operation.detail).Split("admin"),
            .deadline = Deadline::After(client.runtime.clock.Now(), options_.operation_timeout)};
  const Status status = Perform(step);
  Record(client.JudgeVersionRefusal(status), OperationKindName(operation.kind));
  for (WorkloadStats* stats : {&stats_, &client.stats}) ++(status.ok() ? stats->acknowledged : stats->failed);
}

Status AdminWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  ORRERY_ASSERT(client.observer != nullptr);
  Step step{
      .client = client, .cluster = *client.observer, .operation = {}, .draw = client.random, .deadline = deadline};
  Status status = CheckFinalState(step);
  Record(client.JudgeVersionRefusal(status), "final");
  return status;
}

void AdminWorkload::Record(const Status& status, std::string_view kind) {
  if (status.code() == StatusCode::kCorruption) Break(invariant_, std::string(status.message()), std::string(kind));
}

void AdminWorkload::Break(std::string invariant, std::string words, std::string kind) {
  if (report_.verdict == LawReport::Verdict::kBroken) return;
  report_ = LawReport::Broken(std::move(invariant), std::move(words), std::move(kind));
}

}  // namespace orrery
