// Takes a large simulated cluster through the loss of a store, of a zone and of the placement driver's leader, under
// the invariants of every simulated cluster. All times are simulated.
//
//   orrery_large_cluster STORES REGIONS [SEED]

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "pd/service/pd_leader.h"
#include "runtime/base/parse_digits.h"
#include "tests/cluster/large_scene.h"

namespace orrery {
namespace {

/// So many regions for each store are spread first. Their splits then make the others in place, which saves moves.
constexpr uint64_t kSpreadPerStore = 4;
constexpr uint64_t kCheckedKeys = 64;
constexpr Duration kPlacementPatience = minutes(30);
constexpr Duration kSleepPatience = minutes(2);
/// For elections, also of the placement driver, and one round of reports.
constexpr Duration kLeadersPatience = seconds(15);

class LargeRun {
 public:
  LargeRun(uint64_t stores, uint64_t regions, uint64_t seed)
      : scene_(stores, seed), stores_(stores), regions_(regions) {}

  Status Run() {
    ORRERY_RETURN_IF_ERROR(Grow().Wrap("growing"));
    ORRERY_RETURN_IF_ERROR(LoseStore().Wrap("after the loss of a store"));
    ORRERY_RETURN_IF_ERROR(LoseZone().Wrap("after the loss of a zone"));
    ORRERY_RETURN_IF_ERROR(LosePdLeader().Wrap("after the loss of PD's leader"));
    fmt::print("{} stores and {} regions passed in {} simulated seconds\n", stores_, View().regions().size(),
               scene_.cluster().world().Now() / seconds(1));
    return Status::Ok();
  }

 private:
  const ClusterView& View() { return scene_.Pd()->coordinator()->view(); }

  Status Await(const std::string& what, Duration limit, const std::function<bool()>& is_done) {
    const Duration began = scene_.cluster().world().Now();
    ORRERY_RETURN_IF_ERROR(scene_.Await(what, limit, is_done));
    fmt::print("  {:6.1f} s until {}\n", std::chrono::duration<double>(scene_.cluster().world().Now() - began).count(),
               what);
    std::fflush(stdout);
    return Status::Ok();
  }
  Status AwaitSettled() {
    return Await("placement has settled", kPlacementPatience, [this] { return scene_.IsSettled(); });
  }
  Status AwaitLeaders() {
    return Await("PD knows all leaders", kLeadersPatience, [this] { return scene_.KnowsAllLeaders(); });
  }
  Status AwaitSleep() {
    return Await("all regions sleep", kSleepPatience, [this] { return scene_.AwakeReplicas() == 0; });
  }

  /// Reads what the last call wrote, and writes anew.
  Status CheckKeys() {
    for (uint64_t i = 0; i < kCheckedKeys; ++i) {
      const Bytes key = LargeScene::KeyAt(i, kCheckedKeys);
      const std::string found = scene_.cluster().Get(key);
      if (found != (writes_ == 0 ? "<none>" : std::to_string(writes_))) {
        return Status(StatusCode::kConflict, fmt::format("key {} is {} after write {}", key, found, writes_));
      }
      ORRERY_RETURN_IF_ERROR(scene_.cluster().Put(key, std::to_string(writes_ + 1)));
    }
    ++writes_;
    return Status::Ok();
  }

  /// Every region has a voter in each zone, and all its stores are up.
  bool IsSpread() {
    return scene_.KnowsAllLeaders() && std::ranges::all_of(View().regions().by_id(), [this](const auto& each) {
             std::set<uint64_t> zones;
             for (const RegionMember& member : each.second.region.members) {
               if (member.learner || !scene_.cluster().world().IsUp(NodeIdOf(member.life.store))) return false;
               zones.insert(member.life.store.value() % LargeScene::kZones);
             }
             return zones.size() == LargeScene::kZones && each.second.region.members.size() == zones.size();
           });
  }

  void PrintPeers() {
    std::set<std::pair<StoreId, StoreId>> pairs;
    for (const auto& [id, report] : View().regions().by_id()) {
      for (const RegionMember& a : report.region.members) {
        for (const RegionMember& b : report.region.members) {
          if (a.peer != b.peer) pairs.emplace(a.life.store, b.life.store);
        }
      }
    }
    fmt::print("  a store has {:.1f} peers on average\n",
               static_cast<double>(pairs.size()) / static_cast<double>(View().index().stores().size()));
  }

  Status Grow() {
    fmt::print("the cluster grows\n");
    ORRERY_RETURN_IF_ERROR(scene_.Found());
    ORRERY_RETURN_IF_ERROR(scene_.Set({{"moves_per_store", "16"}, {"leader_moves", "200"}}));
    ORRERY_RETURN_IF_ERROR(AwaitSettled());  // The founders may share a zone, and repairs ignore sets of stores.
    ORRERY_RETURN_IF_ERROR(scene_.SplitInto(kSpreadPerStore * stores_));
    ORRERY_RETURN_IF_ERROR(AwaitSettled());
    ORRERY_RETURN_IF_ERROR(scene_.SplitInto(regions_));
    ORRERY_RETURN_IF_ERROR(AwaitSettled());
    ORRERY_RETURN_IF_ERROR(CheckKeys());
    PrintPeers();
    return AwaitSleep();
  }

  Status LoseStore() {
    const StoreId lost(stores_);
    fmt::print("store {} is lost with {} replicas\n", lost.value(), View().index().Of(lost).replicas);
    scene_.cluster().Crash(lost);
    ORRERY_RETURN_IF_ERROR(AwaitLeaders());
    ORRERY_RETURN_IF_ERROR(CheckKeys());
    ORRERY_RETURN_IF_ERROR(AwaitSleep());
    ORRERY_RETURN_IF_ERROR(scene_.Set({{"down_after_ms", "20000"}}));
    ORRERY_RETURN_IF_ERROR(Await("its replicas are replaced", kPlacementPatience, [this] { return IsSpread(); }));
    ORRERY_RETURN_IF_ERROR(scene_.Set({{"down_after_ms", "3600000"}}));
    ORRERY_RETURN_IF_ERROR(AwaitSettled());
    PrintPeers();
    return CheckKeys();
  }

  /// Another zone than that of the store that is gone already.
  Status LoseZone() {
    std::vector<StoreId> zone;
    for (uint64_t id = stores_ % LargeScene::kZones + 1; id < stores_; id += LargeScene::kZones) zone.emplace_back(id);
    fmt::print("a zone of {} stores is lost\n", zone.size());
    for (const StoreId store : zone) scene_.cluster().Crash(store);
    ORRERY_RETURN_IF_ERROR(AwaitLeaders());
    ORRERY_RETURN_IF_ERROR(CheckKeys());
    ORRERY_RETURN_IF_ERROR(AwaitSleep());
    return Return(zone);
  }

  Status LosePdLeader() {
    const StoreId lost = scene_.PdStore();
    fmt::print("store {} is lost while it leads PD\n", lost.value());
    scene_.cluster().Crash(lost);
    StoreId silent;
    ORRERY_RETURN_IF_ERROR(Await("PD knows all leaders", kLeadersPatience, [&] {
      if (scene_.Pd() == nullptr) return false;
      for (const auto& [id, store] : View().stores()) {
        const bool is_heard = ConditionOf(store, View().config()) == StoreCondition::kUp;
        if (!is_heard && scene_.cluster().world().IsUp(NodeIdOf(id))) silent = id;
      }
      return scene_.KnowsAllLeaders();
    }));
    if (silent.valid()) return Status(StatusCode::kConflict, "store " + ToString(silent) + " was shown as silent");
    ORRERY_RETURN_IF_ERROR(CheckKeys());
    return Return({lost});
  }

  /// Nobody asks for the regions meanwhile: they must wake for these stores by themselves.
  Status Return(const std::vector<StoreId>& stores) {
    faults::SimCluster& simulated = scene_.cluster().simulated();
    const faults::SimCluster::Positions committed = simulated.Committed();
    for (const StoreId store : stores) scene_.cluster().Boot(store);
    ORRERY_RETURN_IF_ERROR(Await("all replicas are back and have caught up", kSleepPatience,
                                 [&] { return simulated.AllApplied(committed); }));
    ORRERY_RETURN_IF_ERROR(AwaitSettled());
    ORRERY_RETURN_IF_ERROR(CheckKeys());
    return AwaitSleep();
  }

  LargeScene scene_;
  uint64_t stores_;
  uint64_t regions_;
  uint64_t writes_ = 0;
};

int RunLargeCluster(const std::vector<std::string_view>& words) {
  const uint64_t stores = words.size() < 2 ? 0 : ParseDigits<uint64_t>(words[0]).value_or(0);
  const uint64_t regions = words.size() < 2 ? 0 : ParseDigits<uint64_t>(words[1]).value_or(0);
  const std::optional<uint64_t> seed = ParseDigits<uint64_t>(words.size() < 3 ? "1" : words[2]);
  if (words.size() > 3 || !seed || stores < 6 || stores > 1000 || regions == 0 ||
      regions % (kSpreadPerStore * stores) != 0) {
    fmt::print(stderr,
               "usage: orrery_large_cluster STORES REGIONS [SEED], with 6 to 1000 stores, and a multiple of four "
               "times as many regions\n");
    return 2;
  }
  LargeRun run(stores, regions, *seed);
  const Status passed = run.Run();
  if (!passed.ok()) fmt::print(stderr, "FAILED with seed {}: {}\n", *seed, passed.ToString());
  return passed.ok() ? 0 : 1;
}

}  // namespace
}  // namespace orrery

int main(int argc, char** argv) {
  return orrery::RunLargeCluster({argv + 1, argv + argc});
}
