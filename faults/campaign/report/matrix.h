#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/report/matrix_tables.h"
#include "faults/campaign/seed_result.h"

namespace orrery::faults {

/// Counts the runs in which a feature and a fault both occurred: in the same run, not necessarily at the same instant.
/// Features and faults are addressed by their positions in the tables.
class FeatureMatrix {
 public:
  FeatureMatrix() : FeatureMatrix(ProjectMatrixTables()) {}
  /// `tables` must outlive the matrix and its copies.
  explicit FeatureMatrix(const MatrixTables& tables);

  /// Ignores a run that did not finish.
  void Add(const SeedResult& result);

  const MatrixTables& tables() const { return *tables_; }
  uint64_t runs() const { return runs_; }
  /// Runs whose report lacked `probes_during_faults`. Only their workloads count as evidence.
  uint64_t runs_without_probes() const { return runs_without_probes_; }

  uint64_t RunsWithBoth(size_t feature, size_t fault) const { return cells_.at(feature).at(fault); }
  uint64_t RunsWithFeature(size_t feature) const { return feature_runs_.at(feature); }
  uint64_t RunsWithFault(size_t fault) const { return fault_runs_.at(fault); }
  /// Why the cell cannot occur; empty if no reason is stated.
  std::string_view ReasonFor(size_t feature, size_t fault) const;
  /// Whether the cell is empty without a stated reason.
  bool IsGap(size_t feature, size_t fault) const;

 private:
  const MatrixTables* tables_;
  std::vector<std::vector<uint64_t>> cells_;
  std::vector<uint64_t> feature_runs_;
  std::vector<uint64_t> fault_runs_;
  uint64_t runs_ = 0;
  uint64_t runs_without_probes_ = 0;
};

/// Sentences that account for every empty cell and every stated reason that a run has disproved. The first gives the
/// totals.
std::vector<std::string> MatrixFindings(const FeatureMatrix& matrix);
/// A table of the features and faults that occurred at all, then the findings.
std::string MatrixText(const FeatureMatrix& matrix);
/// For the HTML report: the whole table, then the findings.
std::string MatrixHtml(const FeatureMatrix& matrix);
/// The content of matrix.json, described in docs/simulate/campaigns.md.
std::string MatrixJson(const FeatureMatrix& matrix);

}  // namespace orrery::faults
