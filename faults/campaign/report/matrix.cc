#include "faults/campaign/report/matrix.h"

#include <algorithm>

namespace orrery::faults {
namespace {

bool IsCounted(const std::map<std::string, uint64_t>& counts, std::string_view name) {
  const auto found = counts.find(std::string(name));
  return found != counts.end() && found->second > 0;
}

bool IsAnyCounted(const std::map<std::string, uint64_t>& counts, const std::vector<std::string_view>& names) {
  return std::any_of(names.begin(), names.end(), [&](std::string_view name) { return IsCounted(counts, name); });
}

bool UsedFeature(const SeedResult& result, const MatrixFeature& feature) {
  if (IsAnyCounted(result.acknowledged_by_workload, feature.workloads)) return true;
  return result.probes_during_faults && IsAnyCounted(*result.probes_during_faults, feature.probes);
}

bool SufferedFault(const SeedResult& result, std::string_view fault) {
  if (fault.starts_with(kPlanPrefix)) return IsCounted(result.plans, fault.substr(kPlanPrefix.size()));
  return IsCounted(result.faults, fault);
}

}  // namespace

FeatureMatrix::FeatureMatrix(const MatrixTables& tables)
    : tables_(&tables),
      cells_(tables.features.size(), std::vector<uint64_t>(tables.faults.size())),
      feature_runs_(tables.features.size()),
      fault_runs_(tables.faults.size()) {}

void FeatureMatrix::Add(const SeedResult& result) {
  if (!result.finished()) return;
  ++runs_;
  if (!result.probes_during_faults) ++runs_without_probes_;
  std::vector<size_t> suffered;
  for (size_t fault = 0; fault < fault_runs_.size(); ++fault) {
    if (!SufferedFault(result, tables_->faults[fault])) continue;
    ++fault_runs_[fault];
    suffered.push_back(fault);
  }
  for (size_t feature = 0; feature < feature_runs_.size(); ++feature) {
    if (!UsedFeature(result, tables_->features[feature])) continue;
    ++feature_runs_[feature];
    for (const size_t fault : suffered) ++cells_[feature][fault];
  }
}

std::string_view FeatureMatrix::ReasonFor(size_t feature, size_t fault) const {
  for (const ImpossibleCell& cell : tables_->impossible) {
    const bool covers_feature = cell.feature == kEveryFeature || cell.feature == tables_->features.at(feature).name;
    if (covers_feature && cell.fault == tables_->faults.at(fault)) return cell.reason;
  }
  return {};
}

bool FeatureMatrix::IsGap(size_t feature, size_t fault) const {
  return RunsWithBoth(feature, fault) == 0 && ReasonFor(feature, fault).empty();
}

}  // namespace orrery::faults
