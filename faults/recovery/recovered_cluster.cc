#include "faults/recovery/recovered_cluster.h"

#include <fmt/core.h>

#include "client/upgrade_client.h"
#include "server/node.h"
#include "server/offline/recovery/pd_founding.h"

namespace orrery::faults {
namespace {

std::vector<StoreId> DriversOf(const recovery::Plan& plan) {
  std::vector<StoreId> drivers;
  drivers.reserve(plan.pd.members.size());
  for (const recovery::GroupMember& member : plan.pd.members) drivers.push_back(member.life.store);
  return drivers;
}

recovery::Plan PlanOfRebuilding(const ClusterShape& shape) {
  recovery::Plan plan;
  plan.old_cluster = plan.new_cluster = SimCluster::Id();
  for (uint64_t id = 1; id <= shape.stores; ++id) plan.pd.members.emplace_back().life.store = StoreId(id);
  return plan;
}

}  // namespace

StoreConfig ConfigAfterLoss(const ClusterShape& shape, StoreId store, ClusterId cluster, bool is_new) {
  StoreConfig config{.cluster = cluster, .store = store, .address = "store" + ToString(store) + ":1"};
  config.start = is_new ? StartMode::kNew : StartMode::kExisting;
  config.options = shape.options;
  config.placement.versions_kept = shape.driver.versions_kept;
  config.placement.replicas = shape.replicas();
  return config;
}

Status FoundAgain(ClientHost& host, const std::set<StoreId>& founders, Deadline deadline) {
  std::vector<Member> members;
  members.reserve(founders.size());
  for (const StoreId store : founders) members.push_back(SimCluster::AsMember(store));
  const auto initialise = [&] { return host.admin().Initialise(SimCluster::Id(), members, deadline); };
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, initialise).Wrap("founding"));
  return FinalizeVersion(host, deadline);
}

Status FinalizeVersion(ClientHost& host, Deadline deadline) {
  UpgradeClient upgrade(host.runtime(), host.admin(), &host.pd());
  return host.Insist(deadline, [&] { return upgrade.Finalize(host.DeadlineIn(seconds(5))); }).Wrap("finalizing");
}

backup::Cluster BackupClusterOf(ClientHost& host, Duration patience) {
  return {host.runtime(), host.rpc(), host.kv(), &host.pd(), {.stores = host.kv().router().stores()}, patience};
}

RecoveredCluster::RecoveredCluster(SimCluster& old, const ClusterShape& shape, const recovery::Plan& plan,
                                   Random random)
    : world_(old.world()),
      shape_(shape),
      plan_(plan),
      oracle_(ClocksOf(world_)),
      client_node_(SimCluster::ClientNode(shape.clients)) {
  const PdState pd = recovery::PdStateOf(plan.pd.rows).value();
  replicas_ = pd.cluster().replicas;
  size_t usable = 0;
  for (const recovery::Survivor& survivor : plan.survivors) {
    const StoreId store = survivor.store.store;
    const auto record = pd.stores().find(store);
    const StoreState state = record == pd.stores().end() ? StoreState::kUp : record->second.state;
    stores_.insert(store);
    if (state == StoreState::kUp) ++usable;
    if (state == StoreState::kTombstone) removed_.insert(store);
  }
  const size_t wanted = replicas_ + random.Below(2);
  for (uint64_t id = old.stores().back().value() + 1; usable < wanted; ++id, ++usable) {
    stores_.emplace(id);
    added_.emplace(id);
    world_.AddNode(NodeIdOf(StoreId(id)), FactoryOf(StoreId(id)));
  }
  AddClient();
}

RecoveredCluster::RecoveredCluster(SimCluster& old, const ClusterShape& shape)
    : world_(old.world()),
      shape_(shape),
      plan_(PlanOfRebuilding(shape)),
      oracle_(ClocksOf(world_)),
      replicas_(shape.replicas()),
      client_node_(SimCluster::ClientNode(shape.clients)) {
  for (const StoreId store : DriversOf(plan_)) {
    world_.WipeDisk(NodeIdOf(store));
    stores_.insert(store);
    added_.insert(store);
  }
  AddClient();
}

void RecoveredCluster::AddClient() {
  for (const StoreId store : stores_) state_checker_.Watch(store);
  world_.AddNode(client_node_,
                 [this](Runtime& runtime) {
                   auto host = std::make_unique<ClientHost>(runtime, DriversOf(plan_), seconds(1));
                   client_ = host.get();
                   return host;
                 },
                 {.name = "new-client", .has_engine = false});
}

NodeFactory RecoveredCluster::FactoryOf(StoreId store) {
  return [this, store](Runtime& runtime) {
    StoreConfig config = ConfigAfterLoss(shape_, store, plan_.new_cluster, added_.contains(store));
    config.placement.members = DriversOf(plan_);
    config.observer = oracle_.ObserverOf(store);
    oracle_.WatchDisk(store, world_.DiskOf(NodeIdOf(store)));
    return CreateNode(runtime, config);
  };
}

void RecoveredCluster::Boot(StoreId store) {
  world_.SetFactory(NodeIdOf(store), FactoryOf(store));
  world_.Boot(NodeIdOf(store));
}

void RecoveredCluster::BootAll() {
  if (client_ == nullptr) {
    earlier_exits_ = world_.exits().size();
    world_.Boot(client_node_);
  }
  for (const StoreId store : stores_) {
    if (!world_.IsUp(NodeIdOf(store))) Boot(store);
  }
}

void RecoveredCluster::BringBackLostStores() {
  sim::NodeSet old_nodes;
  sim::NodeSet new_nodes = {client_node_};
  for (const StoreId store : stores_) new_nodes.push_back(NodeIdOf(store));
  for (const StoreId store : plan_.lost) {
    old_nodes.push_back(NodeIdOf(store));
    world_.SetFactory(NodeIdOf(store), [this, store](Runtime& runtime) {
      StoreConfig config = ConfigAfterLoss(shape_, store, plan_.old_cluster, false);
      for (uint64_t id = 1; id <= shape_.stores; ++id) config.placement.members.emplace_back(id);
      return CreateNode(runtime, config);
    });
  }
  // The simulated network has no handshake. The real one refuses a process with another cluster id.
  if (plan_.new_cluster != plan_.old_cluster) world_.Partition(old_nodes, new_nodes);
  for (const NodeId node : old_nodes) world_.Boot(node);
}

void RecoveredCluster::RunOnClient(std::function<void(ClientHost&)> body) {
  world_.RunInNode(client_node_, [&](Runtime&) { client_->Spawn("recovery checks", std::move(body)); });
}

std::string RecoveredCluster::Unsettled() const {
  for (const auto& [id, region] : oracle_.region_laws().regions()) {
    const auto is_good = [this](const RegionMember& member) {
      return !member.learner && stores_.contains(member.life.store);
    };
    const auto voters = static_cast<size_t>(std::ranges::count_if(region.members, is_good));
    if (voters == replicas_ && voters == region.members.size()) continue;
    return fmt::format("{} has {} members, of which {} vote on running stores; it needs {}", ToString(region),
                       region.members.size(), voters, replicas_);
  }
  return oracle_.region_laws().Gap();
}

std::string RecoveredCluster::UnexplainedExit() const {
  for (size_t i = earlier_exits_; i < world_.exits().size(); ++i) {
    const sim::NodeExit& exit = world_.exits()[i];
    const StoreId store = StoreOf(exit.node);
    if (!stores_.contains(store) || (removed_.contains(store) && exit.reason.code() == StatusCode::kConflict)) continue;
    return fmt::format("store {} exited by itself: {}", store.value(), exit.reason.ToString());
  }
  return "";
}

}  // namespace orrery::faults
