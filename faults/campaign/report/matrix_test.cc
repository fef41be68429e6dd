#include "faults/campaign/report/matrix.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "faults/campaign/history/ledger.h"
#include "workloads/workload.h"

namespace orrery::faults {
namespace {

const MatrixTables& SmallTables() {
  static const MatrixTables kTables{
      .features = {{.name = "splits", .probes = {"split"}}, {.name = "raw", .workloads = {"set"}}, {.name = "gc"}},
      .faults = {"pause", "plan:drain", "lying"},
      .impossible = {{.feature = kEveryFeature, .fault = "lying", .reason = "canaries <only>"}}};
  return kTables;
}

/// A matrix of runs, each given as further members of its JSON report.
FeatureMatrix MatrixOfRuns(const std::vector<std::string>& runs) {
  FeatureMatrix matrix(SmallTables());
  for (const std::string& members : runs) {
    const Result<SeedResult> result =
        ParseResultLine(R"({"scenario": "s", "seed": 1, "exit_code": 0, )" + members + "}");
    REQUIRE(result.ok());
    matrix.Add(*result);
  }
  return matrix;
}

FeatureMatrix ExampleMatrix() {
  return MatrixOfRuns({R"("probes_during_faults": {"split": 7}, "faults": {"pause": 3})",
                       R"("probes_during_faults": {"split": 1}, "faults": {"pause": 1})",
                       R"("probes_during_faults": {}, "plans": {"drain": 1},
                          "workloads": [{"name": "set", "acknowledged": 2}, {"name": "set", "acknowledged": 0}])"});
}

TEST_CASE("Matrix: a cell counts runs that had both, not hits and not separate runs") {
  const FeatureMatrix matrix = ExampleMatrix();
  CHECK(matrix.RunsWithBoth(0, 0) == 2);
  CHECK(matrix.RunsWithBoth(1, 1) == 1);
  CHECK(matrix.IsGap(0, 1));
  CHECK(matrix.IsGap(1, 0));
  CHECK_FALSE(matrix.IsGap(0, 2));
}

TEST_CASE("Matrix: late probes, idle workloads, faults that were only planned and unfinished runs are no evidence") {
  const FeatureMatrix matrix = MatrixOfRuns({
      R"("probes": {"split": 1}, "probes_during_faults": {"split": 0}, "faults": {"pause": 1})",
      R"("probes": {"split": 1}, "faults": {"pause": 1}, "workloads": [{"name": "set", "acknowledged": 0}, 5])",
      R"("probes_during_faults": {"split": 1}, "plans": {"pause": 1}, "workloads": null)",
      R"("probes_during_faults": {"split": 1}, "faults": {"pause": 1}, "outcome": "not-reproduced")",
  });
  CHECK(matrix.RunsWithBoth(0, 0) == 0);
  CHECK(matrix.RunsWithBoth(1, 0) == 0);
  CHECK(matrix.runs() == 3);
  CHECK(MatrixFindings(matrix).at(1) == "1 of 3 runs reported no probes_during_faults: only their workloads count");
}

TEST_CASE("Matrix: the text accounts for every empty cell") {
  CHECK(MatrixText(ExampleMatrix()) ==
        "features: F1=splits F2=raw\n"
        "runs with both              F1  F2\n"
        "pause                        2   .\n"
        "plan:drain                   .   1\n"
        "matrix: 7 of 9 cells are empty, 4 without a stated reason\n"
        "  features not measured (no probe marks them): gc\n"
        "  faults in no run: lying\n"
        "  splits never met: plan:drain\n"
        "  raw never met: pause\n"
        "  any feature cannot meet lying: canaries <only>\n");
}

TEST_CASE("Matrix: HTML and JSON show counts, gaps and reasons") {
  const std::string html = MatrixHtml(ExampleMatrix());
  CHECK(html.find(R"(<th>pause</th><td class="n">2</td><td class="n gap">.</td>)") != std::string::npos);
  CHECK(html.find("canaries &lt;only&gt;") != std::string::npos);
  std::string json = MatrixJson(ExampleMatrix());
  std::erase_if(json, [](char letter) { return letter == ' ' || letter == '\n'; });
  CHECK(json.find(R"("splits":{"lying":0,"pause":2,"plan:drain":0})") != std::string::npos);
  CHECK(json.find(R"({"fault":"pause","feature":"raw","reason":""})") != std::string::npos);
  CHECK(json.find(R"({"fault":"lying","feature":"raw","reason":"canaries<only>"})") != std::string::npos);
}

TEST_CASE("Matrix: a stated reason that a run disproves is reported") {
  const FeatureMatrix matrix = MatrixOfRuns({R"("probes_during_faults": {"split": 1}, "faults": {"lying": 1})"});
  CHECK(MatrixText(matrix).find("splits met what is stated to be impossible: lying") != std::string::npos);
}

TEST_CASE("Matrix: every probe and workload of the feature table exists in the sources") {
  const std::set<std::string> existing = ExistingNames();
  std::set<std::string_view> workloads;
  for (const WorkloadInfo& info : AllWorkloads()) workloads.insert(info.name);
  for (const MatrixFeature& feature : ProjectMatrixTables().features) {
    for (const std::string_view probe : feature.probes) {
      CHECK_MESSAGE(existing.contains("probe " + std::string(probe)), std::string(probe));
    }
    for (const std::string_view workload : feature.workloads) {
      CHECK_MESSAGE(workloads.contains(workload), std::string(workload));
    }
  }
}

TEST_CASE("Matrix: every stated reason names a cell") {
  const MatrixTables& tables = ProjectMatrixTables();
  std::set<std::string_view> features = {kEveryFeature};
  for (const MatrixFeature& feature : tables.features) CHECK(features.insert(feature.name).second);
  for (const ImpossibleCell& cell : tables.impossible) {
    CHECK(features.contains(cell.feature));
    CHECK(std::count(tables.faults.begin(), tables.faults.end(), cell.fault) == 1);
    CHECK_FALSE(cell.reason.empty());
  }
}

}  // namespace
}  // namespace orrery::faults
