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
            .deadline = Deadline::After(client.runtime.clock.Now(), client.TimeoutOr(options_.operation_timeout))};
  const Status status = Perform(step);
  Record(status, OperationKindName(operation.kind));
  const Deadline later = Deadline::After(client.runtime.clock.Now(), client.TimeoutOr(options_.operation_timeout));
  const OperationOutcome outcome = client.OutcomeOf(client.ExplainIfTooOld(status, later));
  outcomes().Count(client, outcome.kind() == OperationOutcome::Kind::kUnknown ? OperationOutcome::Failed() : outcome);
}

Status AdminWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  ORRERY_ASSERT(client.observer != nullptr);
  Step step{
      .client = client, .cluster = *client.observer, .operation = {}, .draw = client.random, .deadline = deadline};
  Status status = CheckFinalState(step);
  Record(status, "final");
  if (status.code() == StatusCode::kVersionMismatch) outcomes().Count(client, status);
  return status;
}

LawReport AdminWorkload::JudgeOperations() {
  return report_.verdict == LawReport::Verdict::kBroken ? report_ : audit_.Judge();
}

void AdminWorkload::Record(const Status& status, std::string_view kind) {
  if (status.code() == StatusCode::kCorruption) Break(invariant_, std::string(status.message()), std::string(kind));
}

void AdminWorkload::Break(std::string invariant, std::string words, std::string kind) {
  if (report_.verdict == LawReport::Verdict::kBroken) return;
  report_ = LawReport::Broken(std::move(invariant), std::move(words), std::move(kind));
}

}  // namespace orrery
