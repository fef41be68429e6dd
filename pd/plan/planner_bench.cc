// Runs the planner alone on a large cluster (pd/testing/large_cluster.h) until it has settled, then drains a store and
// lets it settle again. Prints the CPU time of its rounds.
//
//   orrery_planner_bench [STORES [REGIONS [USED]]]
//
// With USED, a multiple of 3, only the first so many stores hold regions at first.

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>

#include "pd/testing/large_cluster.h"

namespace orrery {
namespace {

using testing::LargeCluster;

constexpr size_t kRoundsMax = 500;

void PrintSpread(const ClusterView& view) {
  std::vector<uint64_t> gibibytes;
  std::vector<uint32_t> leaders;
  for (const auto& [id, store] : view.stores()) {
    if (store.record.state != StoreState::kUp) continue;
    gibibytes.push_back(view.index().Of(id).weight >> 30);
    leaders.push_back(view.index().Of(id).leaders);
  }
  fmt::print("  a store holds {} to {} GiB and leads {} to {} regions\n", std::ranges::min(gibibytes),
             std::ranges::max(gibibytes), std::ranges::min(leaders), std::ranges::max(leaders));
}

/// Whether it moved something and then settled.
bool Settle(LargeCluster& cluster, const std::string& title) {
  const uint64_t moves = cluster.moves();
  const uint64_t transfers = cluster.transfers();
  const uint64_t returns = cluster.returns();
  std::vector<double> rounds;
  do {
    const std::clock_t began = std::clock();
    const Plan plan = cluster.NextPlan();
    rounds.push_back(static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC);
    cluster.Perform(plan);
  } while (!cluster.is_settled() && rounds.size() < kRoundsMax);
  const double last = rounds.back();
  std::ranges::sort(rounds);
  fmt::print("{}: {} rounds, {} moves, {} leader transfers, {} replicas moved back\n", title, rounds.size(),
             cluster.moves() - moves, cluster.transfers() - transfers, cluster.returns() - returns);
  fmt::print("  a round takes {:.4f} s of CPU (median), {:.4f} s (longest), {:.4f} s (settled)\n",
             rounds[rounds.size() / 2], rounds.back(), last);
  PrintSpread(cluster.view());
  fmt::print("  a store has {:.1f} peers on average\n", cluster.MeanPeers());
  return rounds.size() < kRoundsMax && cluster.moves() > moves;
}

int Run(uint64_t stores, uint64_t regions, uint64_t used) {
  LargeCluster cluster(stores, regions, used);
  if (!Settle(cluster, fmt::format("{} stores, {} regions", stores, regions)) || cluster.returns() > 0) return 1;
  // A drained replica may well go to a store that it once left.
  cluster.Drain(StoreId(1));
  return Settle(cluster, "store 1 drains") && cluster.view().index().Of(StoreId(1)).replicas == 0 ? 0 : 1;
}

}  // namespace
}  // namespace orrery

int main(int argc, char** argv) {
  const uint64_t stores = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1000;
  const uint64_t regions = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 1'000'000;
  const uint64_t used = argc > 3 ? std::strtoull(argv[3], nullptr, 10) : 0;
  if (stores >= 6 && regions > 0 && used < stores && used % 3 == 0) return orrery::Run(stores, regions, used);
  fmt::print(stderr,
             "usage: orrery_planner_bench [STORES [REGIONS [USED]]], with at least 6 stores, of which fewer, a "
             "multiple of 3, are used at first\n");
  return 2;
}
