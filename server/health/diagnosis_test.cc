#include "server/health/diagnosis.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "api/pd/shared_settings.h"

namespace orrery {
namespace {

/// Returns the remedy for a PD of three members beside five replicas. The arguments are the values of `pd_members`
/// that PD's leader reports; an empty one is not reported.
std::string RemedyForFewPdMembers(const std::string& own, const std::string& cluster) {
  ClusterFindings findings;
  findings.has_pd = true;
  findings.replicas = 5;
  StoreFindings& leader = findings.stores.emplace_back();
  findings.pd_leader = leader.overview.store = StoreId(1);
  leader.process.emplace().mutable_fitness();
  if (!own.empty()) ToMessages({{"pd_members", {.text = own}}}, *leader.process->mutable_own_settings());
  if (!cluster.empty()) ToMessages({{"pd_members", {.text = cluster}}}, *leader.process->mutable_cluster_settings());
  clusterpb::ReplicaSet& pd = *leader.process->mutable_activity()->add_replica_sets();
  pd.set_placement_driver(true);
  pd.set_led(true);
  pd.set_regions(1);
  for (uint64_t store = 1; store <= 3; ++store) pd.add_voters()->set_store(store);
  for (const Problem& problem : Diagnose(findings)) {
    if (problem.kind == "few_pd_members") return problem.remedy;
  }
  return "";
}

TEST_CASE("Diagnosis: a PD that aims at enough members is still growing, and any other needs the operator") {
  const std::string growing = "wait: the placement driver is still growing to 5 members";
  CHECK(RemedyForFewPdMembers("auto", "").starts_with(growing));
  CHECK(RemedyForFewPdMembers("3", "auto").starts_with(growing));
  CHECK(RemedyForFewPdMembers("0", "5").starts_with(growing));
  const std::string advice = "`ctl config set pd_members=auto`";
  CHECK(RemedyForFewPdMembers("auto", "3").ends_with(advice));
  CHECK(RemedyForFewPdMembers("0", "").ends_with(advice));
  CHECK(RemedyForFewPdMembers("", "").ends_with(advice));
}

TEST_CASE("Diagnosis: a follower is behind after a quarter of an hour") {
  ClusterFindings findings;
  findings.follower = ServiceOverview{.service = "follow-1", .safe_point = MakeTimestamp(60'000, 0)};
  for (const uint64_t minutes_behind : {14, 15, 600}) {
    findings.gc.emplace().now_ms = (1 + minutes_behind) * 60'000;
    const std::vector<Problem> problems = Diagnose(findings);
    CHECK(std::ranges::count(problems, "restorable_moment_old", &Problem::kind) == (minutes_behind < 15 ? 0 : 1));
  }
}

}  // namespace
}  // namespace orrery
