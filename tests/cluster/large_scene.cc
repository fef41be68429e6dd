#include "tests/cluster/large_scene.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <vector>

#include "api/cluster_api.h"
#include "api/keys/keys.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/state/serving_layers.h"
#include "pd/service/pd_leader.h"
#include "server/node/store_data.h"

namespace orrery {
namespace {

constexpr Duration kLookInterval = milliseconds(200);
constexpr size_t kKeysPerSplit = 64;

StoreData* DataOf(Cluster& cluster, uint64_t store) {
  const std::optional<NodeLayers> layers = faults::ServingLayers(cluster.world(), NodeIdOf(StoreId(store)));
  return layers ? &layers->data : nullptr;
}

void PlaceInZone(StoreConfig& config) {
  config.options.region.tick = RegionOptions().tick;
  config.placement.labels = {{"zone", std::to_string((config.store.value() - 1) % LargeScene::kZones)},
                             {"host", ToString(config.store)}};
}

/// For each region without an operator, some of the `borders` that lie within it.
std::vector<RegionWish> SplitsAt(const std::set<Bytes>& borders, const Coordinator& coordinator) {
  std::vector<RegionWish> wishes;
  for (const auto& [id, report] : coordinator.view().regions().by_id()) {
    RegionWish wish{.kind = RegionWish::Kind::kSplit, .region = id};
    for (auto key = borders.upper_bound(report.region.begin);
         key != borders.end() && report.region.Contains(*key) && wish.keys.size() < kKeysPerSplit; ++key) {
      wish.keys.push_back(*key);
    }
    if (!wish.keys.empty() && !coordinator.operators().under_way().contains(id)) wishes.push_back(std::move(wish));
  }
  return wishes;
}

}  // namespace

LargeScene::LargeScene(uint64_t stores, uint64_t seed)
    : cluster_({.stores = stores, .seed = seed, .placement = true, .configure = PlaceInZone}), stores_(stores) {}

Bytes LargeScene::KeyAt(uint64_t part, uint64_t parts) {
  constexpr uint64_t kKeys = 1'000'000'000;
  return fmt::format("{:09}", kKeys * part / parts);
}

Status LargeScene::Found() {
  ORRERY_RETURN_IF_ERROR(cluster_.Initialise());
  ORRERY_RETURN_IF_ERROR(Await("all stores register, and the first regions have leaders", seconds(60), [this] {
    return KnowsAllLeaders() && Pd()->coordinator()->view().stores().size() == stores_;
  }));
  return cluster_.Finalize();
}

Status LargeScene::SplitInto(uint64_t regions) {
  std::set<Bytes> borders;
  for (uint64_t part = 1; part < regions / 2; ++part) {
    for (const KeyMode mode : {KeyMode::kRaw, KeyMode::kTransactional}) {
      borders.insert(RowKey(mode, Keyspace(), KeyAt(part, regions / 2)));
    }
  }
  return Await(fmt::format("there are {} regions", borders.size() + 2), minutes(10), [&] {
    if (!KnowsAllLeaders()) return false;
    if (Pd()->coordinator()->view().regions().size() == borders.size() + 2) return true;
    for (const RegionWish& wish : SplitsAt(borders, *Pd()->coordinator())) {
      AskPd(PdMethod::kChangeRegion, EncodePd(wish)).status().IgnoreError();  // The next look asks again.
    }
    return false;
  });
}

Status LargeScene::Set(const std::map<std::string, std::string>& settings) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes read, AskPd(ClusterMethod::kSettings, Bytes()));
  ORRERY_ASSIGN_OR_RETURN(clusterpb::Settings request, ParseClusterMessage<clusterpb::Settings>(read));
  request.clear_settings();
  for (const auto& [name, value] : settings) {
    clusterpb::Setting& setting = *request.add_settings();
    setting.set_name(name);
    setting.set_value(value);
  }
  ORRERY_ASSIGN_OR_RETURN(const Bytes changed, AskPd(ClusterMethod::kSettings, request.SerializeAsString()));
  ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<clusterpb::Settings>(changed));
  return response.outdated() ? Status(StatusCode::kConflict, "the settings were changed meanwhile") : Status::Ok();
}

Status LargeScene::Await(const std::string& what, Duration limit, const std::function<bool()>& is_done) {
  const auto check_invariants = [this] {
    cluster_.simulated().AfterEvent();
    return false;
  };
  const Duration until = cluster_.world().Now() + limit;
  while (!is_done()) {
    if (cluster_.world().Now() >= until) {
      return Status(StatusCode::kTimeout, fmt::format("after {} s it is not so that {}", limit / seconds(1), what));
    }
    cluster_.world().RunUntil(check_invariants, kLookInterval);
    const std::vector<std::string> violations = cluster_.watch().violations();
    if (!violations.empty()) return Status(StatusCode::kConflict, violations.front());
  }
  return Status::Ok();
}

Result<Bytes> LargeScene::AskPd(RpcMethod method, const Bytes& request, uint32_t times) {
  Result<Bytes> answer = Status(StatusCode::kTimeout, "the story did not end");
  const StoreId leader = PdStore();
  cluster_.Run([&](KvClient&, AdminClient& admin) {
    PdClient pd(cluster_.world().RuntimeOf(faults::kOperatorNode), admin.rpc(), {leader.valid() ? leader : StoreId(1)});
    for (uint32_t i = 0; i < times; ++i) answer = pd.Ask(method, request, Deadline::After(cluster_.Now(), seconds(10)));
  });
  return answer;
}

StoreId LargeScene::PdStore() {
  StoreId newest;
  Term term;
  for (uint64_t store = 1; store <= kZones; ++store) {
    StoreData* const data = DataOf(cluster_, store);
    const PdLeader* const leader = data == nullptr ? nullptr : data->pd_leader();
    if (leader == nullptr || leader->term() <= term) continue;
    newest = StoreId(store);
    term = leader->term();
  }
  return newest;
}

const PdLeader* LargeScene::Pd() {
  const StoreId store = PdStore();
  return store.valid() ? DataOf(cluster_, store.value())->pd_leader() : nullptr;
}

bool LargeScene::KnowsAllLeaders() {
  if (Pd() == nullptr) return false;
  const RegionMap<RegionReport>& regions = Pd()->coordinator()->view().regions();
  return !regions.FirstGap() && std::ranges::all_of(regions.by_id(), [this](const auto& each) {
    const RegionMember* const leader = each.second.Leader();
    return leader != nullptr && cluster_.world().IsUp(NodeIdOf(leader->life.store));
  });
}

bool LargeScene::IsSettled() {
  if (!KnowsAllLeaders()) return false;
  const Coordinator& coordinator = *Pd()->coordinator();
  const auto is_whole = [](const auto& each) {
    return each.second.pending.empty() && std::ranges::none_of(each.second.region.members, &RegionMember::learner);
  };
  return coordinator.operators().under_way().empty() &&
         std::ranges::all_of(coordinator.view().regions().by_id(), is_whole) &&
         MakePlan(coordinator.view(), {}).start.empty();
}

uint64_t LargeScene::AwakeReplicas() {
  uint64_t awake = 0;
  for (uint64_t store = 1; store <= stores_; ++store) {
    StoreData* const data = DataOf(cluster_, store);
    if (data == nullptr) continue;
    for (const auto& [region, peer] : data->store().peers()) awake += region != kPdRegion && !peer->asleep() ? 1 : 0;
  }
  return awake;
}

}  // namespace orrery
