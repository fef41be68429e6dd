#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace orrery::faults {

/// A part of the product, and the evidence that a run used it. Any one probe or workload is enough. A feature without
/// either is reported as not measured.
struct MatrixFeature {
  std::string_view name;
  std::vector<std::string_view> probes;     ///< Hit before the faults were healed.
  std::vector<std::string_view> workloads;  ///< Had an operation acknowledged, at any time of the run.
};

/// States why a feature and a fault cannot occur in one run.
struct ImpossibleCell {
  std::string_view feature;  ///< Or kEveryFeature.
  std::string_view fault;
  std::string_view reason;
};
inline constexpr std::string_view kEveryFeature = "*";

/// Marks a fault that is counted when it is begun, because the simulated world has no counter for its effect.
inline constexpr std::string_view kPlanPrefix = "plan:";

/// The axes of the matrix of features against faults.
struct MatrixTables {
  std::vector<MatrixFeature> features;
  std::vector<std::string> faults;  ///< A key of a report's `faults`, or kPlanPrefix and a key of its `plans`.
  std::vector<ImpossibleCell> impossible;
};

/// The tables of this build. Every fault counter of the simulated world is included.
const MatrixTables& ProjectMatrixTables();

}  // namespace orrery::faults
