#include "faults/shrink/seed_search.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "faults/shrink/capsule_edit.h"
#include "faults/shrink/capsule_shrinker.h"
#include "faults/shrink/fake_runner.h"

namespace orrery::faults {
namespace {

Capsule PlacedCapsule() {
  Capsule capsule = BusyCapsule(20, 120);
  capsule.cluster.placement = true;
  return capsule;
}

/// Needs a kill and five operations of "set". Even then it comes in one run of 20, and any edit is another run.
bool FailsByChance(const Capsule& capsule) {
  const Kept set = WorkloadsNamed(capsule, "set");
  return !set.empty() && capsule.workloads[set[0]].operations.size() >= 5 &&
         std::ranges::count(capsule.faults, FaultKind::kKill, &FaultEntry::kind) > 0 &&
         Hash64(FormatCapsule(capsule)) % 20 == 0;
}

/// Every result of a search from PlacedCapsule(), in which "set" is accused.
std::vector<SeedSearch::Found> SearchAll(const FakeRunner::Fails& fails, size_t jobs = 1) {
  FakeRunner runner(fails, jobs, jobs);
  TriedLog log;
  CandidateJudge judge(runner, log);
  SeedSearch search(judge, "set", Random(1));
  std::vector<SeedSearch::Found> steps;
  while (auto found = search.Next(steps.empty() ? PlacedCapsule() : steps.back().capsule)) {
    steps.push_back(*std::move(found));
  }
  return steps;
}

TEST_CASE("SeedSearch: a failure that no edit preserves is found again in other seeds, whatever the number of jobs") {
  const std::vector<SeedSearch::Found> steps = SearchAll(FailsByChance);
  REQUIRE_FALSE(steps.empty());
  for (const SeedSearch::Found& step : steps) CHECK(FailsByChance(step.capsule));
  CHECK(steps.back().capsule.operation_count() <= 20);
  CHECK(steps.back().capsule.faults.size() <= 3);
  CHECK(FormatCapsule(SearchAll(FailsByChance, 5).back().capsule) == FormatCapsule(steps.back().capsule));
}

TEST_CASE("SeedSearch: the accused workload is tried alone first, then a smaller scenario, then fewer entries") {
  const auto fails = [](const Capsule& capsule) {
    return capsule.safety == seconds(50) && capsule.client_count() >= 3;
  };
  const std::vector<SeedSearch::Found> steps = SearchAll(fails);
  REQUIRE(steps.size() >= 3);
  CHECK(steps[0].capsule.workloads.size() == 1);
  CHECK(steps[0].capsule.workloads[0].name == "set");
  CHECK(steps[0].capsule.faults == PlacedCapsule().faults);
  const auto first = [&](std::string_view cut) { return std::ranges::find(steps, cut, &SeedSearch::Found::cut); };
  CHECK(first("stores") < first("faults"));
  CHECK(first("faults") != steps.end());
}

TEST_CASE("SeedSearch: it gives up after a budget of CPU time, of which cheap candidates get most runs") {
  const double whole = EstimatedCpuSeconds(PlacedCapsule());
  double spent = 0;
  size_t cheap = 0;
  size_t costly = 0;
  const auto passes = [&](const Capsule& capsule) {
    spent += EstimatedCpuSeconds(capsule);
    ++(EstimatedCpuSeconds(capsule) < whole / 2 ? cheap : costly);
    return false;
  };
  CHECK(SearchAll(passes).empty());
  CHECK(spent > 60);
  CHECK(spent < 74 + 3 * whole);
  CHECK(cheap > costly);
}

TEST_CASE("CapsuleShrinker: with a placement driver it searches seeds, and names the buggify site that is needed") {
  const std::string site = PinnedSites(WithSitesPinned(PlacedCapsule())).at(1);
  const auto fails = [&](const Capsule& capsule) {
    return sim::Choices(capsule.choices).BuggifyActive(site) &&
           (capsule.operation_count() <= 20 || FailsByChance(capsule));
  };
  FakeRunner runner(fails, 2, 1);
  TriedLog log;
  CandidateJudge judge(runner, log);
  CapsuleShrinker shrinker(
      judge, PlacedCapsule(), [](const Capsule& best) { return best.Validate(); }, "set");
  CHECK(shrinker.Run().ok());
  CHECK(fails(shrinker.best()));
  CHECK(shrinker.best().operation_count() <= 20);
  CHECK(PinnedSites(shrinker.best()) == std::vector{site});
}

}  // namespace
}  // namespace orrery::faults
