#include "server/health/address_problems.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace orrery {
namespace {

/// Diagnoses stores 1, 2 and so on, whose addresses of one kind have `problems`. Returns a line for each finding.
std::string DiagnoseKind(const std::string& kind, const std::vector<std::string>& problems) {
  ClusterFindings findings;
  for (const std::string& problem : problems) {
    StoreFindings& store = findings.stores.emplace_back();
    store.overview.store = StoreId(findings.stores.size());
    store.process.emplace().mutable_fitness();
    clusterpb::CheckedAddress& checked = *store.process->mutable_activity()->add_addresses();
    checked.set_kind(kind);
    checked.set_address("db" + ToString(store.overview.store) + ":1");
    checked.set_problem(problem);
  }
  std::string text;
  for (const Problem& each : DiagnoseAddresses(findings)) {
    text += std::string(SeverityName(each.severity)) + ": " + each.text + "\n";
  }
  return text;
}

TEST_CASE("Address problems: a store that others cannot reach is named with its address") {
  CHECK(DiagnoseKind("", {"", ""}).empty());
  CHECK(DiagnoseKind("", {"", "refused"}) == "warning: other stores cannot connect to store 2 at db2:1 (refused)\n");
}

TEST_CASE("Address problems: a client address is a warning only if it differs from the others") {
  CHECK(DiagnoseKind("redis", {"", "refused"}) ==
        "warning: other stores cannot connect to the redis address of store 2, db2:1 (refused)\n");
  CHECK(DiagnoseKind("redis", {"refused", "refused"}).empty());
  CHECK(DiagnoseKind("tikv", {"refused", "refused"}) ==
        "notice: stores cannot connect to each other's tikv addresses, such as db1:1 (refused)\n");
}

}  // namespace
}  // namespace orrery
