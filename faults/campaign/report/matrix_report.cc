#include <fmt/format.h>

#include <map>
#include <nlohmann/json.hpp>

#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/matrix.h"

namespace orrery::faults {
namespace {

bool IsMeasured(const MatrixFeature& feature) {
  return !feature.probes.empty() || !feature.workloads.empty();
}

std::string CellText(const FeatureMatrix& matrix, size_t feature, size_t fault) {
  const uint64_t runs = matrix.RunsWithBoth(feature, fault);
  if (runs > 0) return std::to_string(runs);
  return matrix.IsGap(feature, fault) ? "." : "n/a";
}

void AddNameList(std::vector<std::string>& lines, std::string_view title, const std::vector<std::string_view>& names) {
  if (!names.empty()) lines.push_back(fmt::format("{}: {}", title, fmt::join(names, ", ")));
}

/// An empty row or column is named once, not cell by cell.
void AddEmptyAxes(std::vector<std::string>& lines, const FeatureMatrix& matrix) {
  const MatrixTables& tables = matrix.tables();
  std::vector<std::string_view> unmeasured;
  std::vector<std::string_view> unused;
  for (size_t feature = 0; feature < tables.features.size(); ++feature) {
    if (matrix.RunsWithFeature(feature) > 0) continue;
    (IsMeasured(tables.features[feature]) ? unused : unmeasured).push_back(tables.features[feature].name);
  }
  std::vector<std::string_view> absent;
  for (size_t fault = 0; fault < tables.faults.size(); ++fault) {
    if (matrix.RunsWithFault(fault) == 0) absent.emplace_back(tables.faults[fault]);
  }
  AddNameList(lines, "features not measured (no probe marks them)", unmeasured);
  AddNameList(lines, "features in no run", unused);
  AddNameList(lines, "faults in no run", absent);
}

void AddCellsOfFeature(std::vector<std::string>& lines, const FeatureMatrix& matrix, size_t feature) {
  const MatrixTables& tables = matrix.tables();
  std::vector<std::string_view> gaps;
  std::vector<std::string_view> disproved;
  for (size_t fault = 0; fault < tables.faults.size(); ++fault) {
    if (matrix.RunsWithFault(fault) > 0 && matrix.IsGap(feature, fault)) gaps.emplace_back(tables.faults[fault]);
    if (matrix.RunsWithBoth(feature, fault) > 0 && !matrix.ReasonFor(feature, fault).empty()) {
      disproved.emplace_back(tables.faults[fault]);
    }
  }
  AddNameList(lines, fmt::format("{} never met", tables.features[feature].name), gaps);
  AddNameList(lines, fmt::format("{} met what is stated to be impossible", tables.features[feature].name), disproved);
}

std::string TotalsLine(const FeatureMatrix& matrix) {
  const MatrixTables& tables = matrix.tables();
  size_t empty = 0;
  size_t gaps = 0;
  for (size_t feature = 0; feature < tables.features.size(); ++feature) {
    for (size_t fault = 0; fault < tables.faults.size(); ++fault) {
      empty += matrix.RunsWithBoth(feature, fault) == 0 ? 1 : 0;
      gaps += matrix.IsGap(feature, fault) ? 1 : 0;
    }
  }
  return fmt::format("matrix: {} of {} cells are empty, {} without a stated reason", empty,
                     tables.features.size() * tables.faults.size(), gaps);
}

}  // namespace

std::vector<std::string> MatrixFindings(const FeatureMatrix& matrix) {
  std::vector<std::string> lines = {TotalsLine(matrix)};
  if (matrix.runs_without_probes() > 0) {
    lines.push_back(fmt::format("{} of {} runs reported no probes_during_faults: only their workloads count",
                                matrix.runs_without_probes(), matrix.runs()));
  }
  AddEmptyAxes(lines, matrix);
  for (size_t feature = 0; feature < matrix.tables().features.size(); ++feature) {
    if (matrix.RunsWithFeature(feature) > 0) AddCellsOfFeature(lines, matrix, feature);
  }
  std::map<std::pair<std::string_view, std::string_view>, std::vector<std::string_view>> features;
  for (const ImpossibleCell& cell : matrix.tables().impossible) {
    features[{cell.fault, cell.reason}].push_back(cell.feature == kEveryFeature ? "any feature" : cell.feature);
  }
  for (const auto& [why, names] : features) {
    lines.push_back(fmt::format("{} cannot meet {}: {}", fmt::join(names, ", "), why.first, why.second));
  }
  return lines;
}

std::string MatrixText(const FeatureMatrix& matrix) {
  const MatrixTables& tables = matrix.tables();
  const size_t width = std::max<size_t>(3, std::to_string(matrix.runs()).size()) + 1;
  std::vector<size_t> used;
  std::string legend;
  std::string rows = fmt::format("{:26}", "runs with both");
  for (size_t feature = 0; feature < tables.features.size(); ++feature) {
    if (matrix.RunsWithFeature(feature) == 0) continue;
    used.push_back(feature);
    legend += fmt::format(" F{}={}", feature + 1, tables.features[feature].name);
    rows += fmt::format("{:>{}}", fmt::format("F{}", feature + 1), width);
  }
  for (size_t fault = 0; fault < tables.faults.size(); ++fault) {
    if (matrix.RunsWithFault(fault) == 0) continue;
    rows += fmt::format("\n{:26}", tables.faults[fault]);
    for (const size_t feature : used) rows += fmt::format("{:>{}}", CellText(matrix, feature, fault), width);
  }
  const std::string table = used.empty() ? "" : fmt::format("features:{}\n{}\n", legend, rows);
  return fmt::format("{}{}\n", table, fmt::join(MatrixFindings(matrix), "\n  "));
}

std::string MatrixHtml(const FeatureMatrix& matrix) {
  const MatrixTables& tables = matrix.tables();
  std::string text = "<table class=\"matrix\">\n<tr><td>runs with both</td>";
  for (const MatrixFeature& feature : tables.features)
    text += fmt::format("<th><span>{}</span></th>", Escape(feature.name));
  for (size_t fault = 0; fault < tables.faults.size(); ++fault) {
    text += fmt::format("</tr>\n<tr><th>{}</th>", Escape(tables.faults[fault]));
    for (size_t feature = 0; feature < tables.features.size(); ++feature) {
      text += fmt::format("<td class=\"{}\">{}</td>", matrix.IsGap(feature, fault) ? "n gap" : "n",
                          CellText(matrix, feature, fault));
    }
  }
  text += "</tr>\n</table>\n";
  for (const std::string& line : MatrixFindings(matrix)) text += fmt::format("<p>{}</p>\n", Escape(line));
  return text;
}

std::string MatrixJson(const FeatureMatrix& matrix) {
  const MatrixTables& tables = matrix.tables();
  nlohmann::json root = {{"runs", matrix.runs()},
                         {"runs_without_probes", matrix.runs_without_probes()},
                         {"not_measured", nlohmann::json::array()},
                         {"empty", nlohmann::json::array()}};
  for (size_t feature = 0; feature < tables.features.size(); ++feature) {
    const std::string name(tables.features[feature].name);
    if (!IsMeasured(tables.features[feature])) root["not_measured"].push_back(name);
    for (size_t fault = 0; fault < tables.faults.size(); ++fault) {
      root["cells"][name][tables.faults[fault]] = matrix.RunsWithBoth(feature, fault);
      if (matrix.RunsWithBoth(feature, fault) > 0) continue;
      root["empty"].push_back(
          {{"feature", name}, {"fault", tables.faults[fault]}, {"reason", matrix.ReasonFor(feature, fault)}});
    }
  }
  return root.dump(1) + "\n";
}

}  // namespace orrery::faults
