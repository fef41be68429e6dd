// Compiled without access control, as faults/state is, so that node code needs no accessors for it.

#include "tests/cluster/methods/store_state.h"

#include <fmt/core.h>

#include "pd/state/pd_machine.h"
#include "raft/kv/data_machine.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"
#include "server/node/store_protocols.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "server/redis/cluster/forward_server.h"
#include "sim/disk/sim_disk.h"
#include "sim/world.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

void ObserveRows(Engine& engine, ObservedState& state) {
  for (const ColumnFamily family : kReplicatedFamilies) {
    const Status scanned = engine.ScanNow({.family = family}, [&](ByteView key, ByteView value) {
      state[fmt::format("{} row {}", ColumnFamilyName(family), Printable(key))] = value;
      return true;
    });
    ORRERY_ASSERT(scanned.ok());
  }
}

/// The engine's files are in folders.
void ObserveFiles(const sim::SimDisk& disk, ObservedState& state) {
  const std::unique_ptr<sim::SimDisk> copy = disk.CrashClone(Random(1));
  const std::vector<std::string> names = copy->List(".").value();
  for (const std::string& name : names) {
    if (!copy->IsDirectory(name).value()) state["file " + name] = copy->ReadFile(name, size_t{1} << 20).value();
  }
}

void ObserveDriverRows(const PdMachine& machine, uint64_t wall_ms, ObservedState& state) {
  const auto note = [&](ByteView name, std::optional<ByteView> value) {
    if (name == RecordName(TimestampsBelow()) || name == RecordName(IdsBelow())) return;
    state["PD row " + Printable(name)] = *value;
  };
  machine.state().VisitRows(note);
  machine.etcd().VisitRows(note);
  constexpr uint64_t kFarAheadMs = 60'000;
  if (machine.state().timestamps_below_ms() > wall_ms + kFarAheadMs) state["time"] = "advanced";
}

void ObserveReplicas(StoreData& data, ObservedState& state) {
  for (const auto& [id, peer] : data.store().peers()) {
    const std::string name = "region " + ToString(id);
    state[name] =
        fmt::format("{}, led in term {}: {}", ToString(peer->region()), peer->term().value(), peer->is_leader());
    if (id == kPdRegion) {
      ObserveDriverRows(peer->machine_as<PdMachine>(), WallMs(data.runtime().clock), state);
      continue;
    }
    state[name + " machine"] = peer->ReplicatedExtras();
    state[name + " first entry"] = ToString(peer->raft().View().first_index);
  }
}

void ObserveDriverMemory(const Coordinator& coordinator, const TxnDriver& driver, ObservedState& state) {
  for (const auto& [id, store] : coordinator.view().stores()) {
    state["report of store " + ToString(id)] = std::to_string(store.report.capacity_bytes);
  }
  for (const auto& [id, report] : coordinator.view().regions().by_id()) {
    state["report of region " + ToString(id)] = std::to_string(report.keys);
  }
  state["operators"] =
      fmt::format("{} {}", coordinator.operators().under_way().size(), coordinator.operators().history().size());
  state["waits"] = std::to_string(driver.waits_.size());
  state["resolved mark"] = ToString(driver.resolved_.Least());
  state["blockers of collection"] = std::to_string(driver.store_blockers_.size());
}

void ObserveServiceMemory(StoreServices& services, StoreProtocols& protocols, ObservedState& state) {
  state["space of others"] = std::to_string(services.space_.others_.size());
  state["announced stop"] = services.fitness_.stop_announced_until_ == Instant::Min() ? "never" : "once";
  state["compaction"] = fmt::format("{} {}", services.maintenance_.compaction_.running(), services.maintenance_.steps_);
  for (const auto& [id, pin] : services.backups_.pins_.held_) {
    state["pin " + std::to_string(id)] = pin.confirmed ? "confirmed" : "open";
  }
  if (!protocols.redis_) return;
  state["Redis publishers"] = std::to_string(protocols.redis_relay_->accepted_.size());
  state["forwarded Redis work"] = std::to_string(protocols.redis_->forward_server_->runs_.size());
}

}  // namespace

void ObserveStore(sim::World& world, StoreId store, ObservedState& state) {
  const NodeId node = NodeIdOf(store);
  const NodeLayers layers = LayersOf(*world.NodeOf(node)).value();
  ObservedState own;
  world.RunInNode(node, [&](Runtime&) {
    ObserveRows(layers.data.directory().engine(), own);
    ObserveReplicas(layers.data, own);
  });
  ObserveFiles(world.DiskOf(node), own);
  ObserveServiceMemory(layers.services, layers.protocols, own);
  if (const PdLeader* leader = layers.data.pd_leader(); leader != nullptr && leader->leads()) {
    ObserveDriverMemory(*leader->coordinator(), *layers.services.transactions_.driver_, own);
  }
  for (auto& [part, value] : own) state[fmt::format("store {}: {}", store.value(), part)] = std::move(value);
}

}  // namespace orrery
