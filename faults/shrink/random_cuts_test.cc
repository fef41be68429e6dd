#include "faults/shrink/random_cuts.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "faults/shrink/capsule_edit.h"
#include "faults/shrink/fake_runner.h"
#include "sim/sim_probes.h"

namespace orrery::faults {
namespace {

/// BusyCapsule(20, 120), which has 240 operations in its first 0.2 s and a fault every 2 s, after the named cut.
Capsule CutBusy(std::string_view name, double keep, uint64_t seed = 1, std::string_view accused = "") {
  const auto cut = std::ranges::find(RandomCuts(), name, &RandomCut::name);
  REQUIRE(cut != RandomCuts().end());
  const Capsule smaller = cut->apply(BusyCapsule(20, 120), {keep, Random(seed), accused});
  CHECK(smaller.Validate().ok());
  return smaller;
}

TEST_CASE("RandomCuts: the accused workload stays; without one, each is tried alone and idle") {
  std::set<std::string> alone;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    const Capsule accused = CutBusy("workloads", 0, seed, "set");
    REQUIRE(accused.workloads.size() == 1);
    CHECK(accused.workloads[0].name == "set");
    CHECK(accused.operation_count() == 120);
    CHECK(CutBusy("workloads", 0, seed).operation_count() == 0);
    alone.insert(CutBusy("workloads", 0.25, seed).workloads.at(0).name);
  }
  CHECK(alone == std::set<std::string>{"register", "set"});
}

TEST_CASE("RandomCuts: a client goes with all of its operations, and spare stores go first") {
  std::set<std::pair<std::string, uint32_t>> busy;
  size_t expected = 0;
  const Capsule fewer = CutBusy("clients", 0.5);
  for (const CapsuleWorkload& workload : fewer.workloads) {
    for (const OperationEntry& entry : workload.operations) {
      if (busy.emplace(workload.name, entry.client).second) expected += workload.name == "set" ? 40 : 20;
    }
  }
  CHECK(busy.size() == 4);
  CHECK(fewer.operation_count() == expected);
  CHECK(CutBusy("stores", 0.9).cluster.stores == 5);
  CHECK(CutBusy("stores", 0.9).cluster.spares == 0);
  CHECK(CutBusy("stores", 0).cluster.stores == 1);
}

TEST_CASE("RandomCuts: a window moves to the beginning and keeps the distances within it") {
  std::set<std::string> first_faults;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    const Capsule window = CutBusy("time window", 0.5, seed);
    CHECK(window.safety == seconds(25));
    REQUIRE(window.faults.size() >= 7);
    CHECK(window.faults[0].at <= seconds(2));
    CHECK(window.faults[4].at - window.faults[3].at == seconds(2));
    first_faults.insert(window.faults[0].id);
  }
  CHECK(first_faults.size() > 2);
}

TEST_CASE("RandomCuts: pace and keys keep every entry") {
  const Capsule faster = CutBusy("pace", 0.5);
  CHECK(faster.safety == seconds(25));
  CHECK(faster.faults.at(19).at == seconds(19));
  CHECK(faster.workloads[0].operations.at(2).start == milliseconds(10));
  const Capsule folded = CutBusy("keys", 0.25);
  CHECK(folded.workloads[0].options.keys == 3);
  CHECK(folded.operation_count() == 240);
}

TEST_CASE("RandomCuts: faults and operations are cut to the share that is asked for") {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    CHECK(CutBusy("faults", 0.25, seed).faults.size() == 5);
    CHECK(CutBusy("operations", 0.75, seed).operation_count() == 180);
    const Capsule by_key = CutBusy("operations by key", 0.5, seed);
    std::set<uint64_t> keys;
    for (const OperationEntry& entry : by_key.workloads[0].operations) keys.insert(entry.operation.key);
    CHECK(keys.size() < 12);
    CHECK(by_key.workloads[0].operations.size() == keys.size() * 10);
  }
  const Capsule near = CutBusy("operations near faults", 0.25);
  CHECK(near.operation_count() == 60);
  for (const OperationEntry& entry : near.workloads[0].operations) CHECK(entry.start <= milliseconds(50));
  CHECK(CutBusy("volume", 0.25).operation_count() == 60);
  CHECK(ValueBytesOf(CutBusy("volume", 0.25)) == ValueBytesOf(BusyCapsule(20, 120)));
}

TEST_CASE("Reseeded: each step away changes more of the run") {
  const Capsule start = BusyCapsule(20, 120);
  const auto changed = [&](Reseeding reseeding) {
    const Capsule other = Reseeded(start, reseeding, Random(1));
    const auto salted = [&](sim::ChoiceStream stream) { return other.choices.salts[static_cast<size_t>(stream)] != 0; };
    return std::vector{salted(sim::ChoiceStream::kNetwork), salted(sim::ChoiceStream::kBuggify),
                       other.faults != start.faults, other.choices.seed != start.choices.seed};
  };
  CHECK(changed(Reseeding::kNone) == std::vector{false, false, false, false});
  CHECK(changed(Reseeding::kTiming) == std::vector{true, false, false, false});
  CHECK(changed(Reseeding::kBuggify) == std::vector{true, true, false, false});
  CHECK(changed(Reseeding::kTargets) == std::vector{true, true, true, false});
  CHECK(changed(Reseeding::kSeed) == std::vector{true, true, true, true});
}

TEST_CASE("WithSitesPinned: the same sites are active under any seed, until buggify is calmed") {
  const Capsule start = BusyCapsule(5, 6);
  const Capsule pinned = Reseeded(WithSitesPinned(start), Reseeding::kSeed, Random(1));
  CHECK_FALSE(PinnedSites(pinned).empty());
  for (const std::string_view site : sim::AllBuggifySites()) {
    CHECK(sim::Choices(pinned.choices).BuggifyActive(site) == sim::Choices(start.choices).BuggifyActive(site));
  }
  CHECK(PinnedSites(WithCalm(pinned, {sim::ChoiceStream::kBuggify})).empty());
}

}  // namespace
}  // namespace orrery::faults
