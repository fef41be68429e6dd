#include "workloads/admin/settings_workload.h"

#include <algorithm>

#include "client/settings_client.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/refusals.h"

namespace orrery {
namespace {

constexpr OperationKind kSettingsWriterMix[] = {OperationKind::kInspect, OperationKind::kPut};
constexpr OperationKind kSettingsReaderMix[] = {OperationKind::kInspect};
/// Above both defaults, and within both ranges.
constexpr uint64_t kFirstSettingValue = 17;
constexpr uint64_t kSettingValues = 980;
constexpr int64_t kSettingMax = 1000;
constexpr uint64_t kSmallestSplitBytes = uint64_t{64} << 10;

}  // namespace

Operation SettingsWorkload::Draw(uint32_t client, Random random) const {
  return client == 0 ? DrawFrom(kSettingsWriterMix, random) : DrawFrom(kSettingsReaderMix, random);
}

Status SettingsWorkload::Perform(Step& step) {
  return step.operation.kind == OperationKind::kPut && step.client.index == 0 ? Change(step) : Read(step);
}

Status SettingsWorkload::CheckFinalState(Step& step) {
  const Status read = Read(step);
  const bool is_unfinalized = step.client.OutcomeOf(read).kind() == OperationOutcome::Kind::kRefused;
  return is_unfinalized ? Status::Ok() : read;
}

/// Read finds either value if any of it takes effect.
Status SettingsWorkload::SendInvalid(Step& step) {
  Boundaries boundaries = step.boundaries();
  const std::string value = std::to_string(step.draw.Chance(0.5) ? boundaries.Number<int64_t>(INT64_MIN, 0)
                                                                 : boundaries.Number<int64_t>(kSettingMax + 1));
  const ClusterSettings change = {{"leader_moves", value}, {"moves_per_store", std::to_string(kSettingMax)}};
  const Status status = ChangeSettings(*step.client.pd, change, step.deadline).status();
  ORRERY_RETURN_IF_ERROR(NativeRefusalIn(step.client, status));
  ORRERY_PROBE(step.client.runtime.probes, "workload.settings.boundary_checked");
  return Require(status.code() == StatusCode::kInvalidArgument,
                 "leader_moves = " + value + " has the answer " + status.ToString());
}

Status SettingsWorkload::Change(Step& step) {
  if (step.boundaries().IsDue()) return SendInvalid(step);
  const std::string value = std::to_string(kFirstSettingValue + step.operation.ordinal % kSettingValues);
  sent_.push_back(value);
  const LateCopies copies(step.client);
  ClusterSettings changes = {{"leader_moves", value}, {"moves_per_store", value}};
  // Every store must follow this one, which stays near the size that simulated stores have anyway.
  if (step.client.observer->configuration().finalized) {
    changes["split_bytes"] = std::to_string(kSmallestSplitBytes + step.operation.ordinal % kSettingValues);
  }
  Status changed = ChangeSettings(*step.client.pd, changes, step.deadline).status();
  if (!changed.ok() && changed.code() != StatusCode::kUnknownOutcome) failed_.emplace(sent_.size(), copies);
  // A member of an older release refuses every further attempt.
  step.client.cannot_retry = !step.client.observer->configuration().finalized;
  if (!changed.ok()) return changed;
  acknowledged_ = sent_.size();
  ORRERY_PROBE(step.client.runtime.probes, "workload.settings.changed");
  return Status::Ok();
}

Status SettingsWorkload::Read(Step& step) {
  const size_t required = acknowledged_;
  Result<ClusterSettings> settings = ReadSettings(*step.client.pd, step.deadline);
  if (!settings.ok()) return settings.status();
  const std::string value = (*settings)["leader_moves"];
  const auto newest = std::find(sent_.rbegin(), sent_.rend(), value);
  const auto count = static_cast<size_t>(sent_.rend() - newest);
  ORRERY_RETURN_IF_ERROR(
      Require(count >= required, "leader_moves is " + value + ", older than a change that was acknowledged or seen"));
  if (count == 0 && !initial_) initial_ = value;
  ORRERY_RETURN_IF_ERROR(
      Require(count > 0 || value == initial_, "leader_moves is " + value + ", which nobody has set"));
  const auto failed = failed_.find(count);
  ORRERY_RETURN_IF_ERROR(Require(failed == failed_.end() || failed->second.MayBeCopied(step.client),
                                 "leader_moves is " + value + ", although that change has failed"));
  acknowledged_ = std::max(acknowledged_, count);
  return Require(count == 0 || (*settings)["moves_per_store"] == value, "half of a change of settings is visible");
}

}  // namespace orrery
