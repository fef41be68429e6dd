#include <fmt/core.h>

#include "faults/inject/fault_executor.h"
#include "faults/inject/message_filters.h"
#include "faults/inject/port_stranger.h"
#include "faults/inject/stranger.h"

namespace orrery::faults {

using sim::NodeSet;
using sim::Symmetry;

Status FaultExecutor::ExecuteNetwork(const FaultEntry& fault) {
  const NodeSet& targets = fault.targets;
  const NodeSet& others = fault.others;
  switch (fault.kind) {
    case FaultKind::kClogSend: HealLater(fault, world_.ClogSend(targets.at(0))); break;
    case FaultKind::kClogReceive: HealLater(fault, world_.ClogReceive(targets.at(0))); break;
    case FaultKind::kClogPair: HealLater(fault, world_.Clog(targets, others)); break;
    case FaultKind::kClogOneWay: HealLater(fault, world_.Clog(targets, others, Symmetry::kOneWay)); break;
    case FaultKind::kSwizzleClog: return Swizzle(fault);
    case FaultKind::kFadingLeader: return Fade(fault);
    case FaultKind::kPartitionHalves:
    case FaultKind::kPartitionIsolate: HealLater(fault, world_.Partition(targets, others)); break;
    case FaultKind::kPartitionOneWay: HealLater(fault, world_.Partition(targets, others, Symmetry::kOneWay)); break;
    case FaultKind::kPartitionRing: return PartitionRing(fault);
    case FaultKind::kResetConnections:
      for (const NodeId peer : world_.nodes()) {
        if (peer != targets.at(0)) world_.ResetConnection(targets.at(0), peer);
      }
      break;
    case FaultKind::kThinLink:
      HealLater(fault, world_.ThinLink(targets, {}, static_cast<uint64_t>(fault.amount)));
      break;
    case FaultKind::kDropRegion: {
      NodeSet stores;
      for (const StoreId store : cluster_.stores()) stores.push_back(NodeIdOf(store));
      HealLater(fault, world_.Filter(targets, stores, DropRegion(RegionId(static_cast<uint64_t>(fault.amount)))));
      break;
    }
    case FaultKind::kDropMethod:
      HealLater(fault, world_.Filter({}, targets, DropMethod(static_cast<uint16_t>(fault.amount)), Symmetry::kOneWay));
      break;
    case FaultKind::kSlowLink:
      HealLater(fault, world_.SlowLink(targets, others, static_cast<uint32_t>(fault.amount)));
      break;
    case FaultKind::kFlappingLink:
      cluster_.OnLinkFlaps(targets.at(0), others.at(0), fault.lasts);
      Flap(fault, others);
      break;
    case FaultKind::kDelayedDuplicates: return DelayDuplicates(fault);
    case FaultKind::kQueueFull: world_.OverflowQueue(targets.at(0), others.at(0)); break;
    case FaultKind::kStranger: return SendGarbage(fault);
    default: ORRERY_UNREACHABLE(FaultName(fault.kind));
  }
  return Status::Ok();
}

void FaultExecutor::Flap(const FaultEntry& fault, const NodeSet& others) {
  constexpr Duration kPeriod = milliseconds(3700);
  constexpr Duration kDown = milliseconds(2200);
  for (Duration at{0}; at < fault.lasts; at += kPeriod) {
    const std::string number = std::to_string(at / kPeriod);
    Later(fault, at, "down" + number, [this, fault, others, number, down = std::min(kDown, fault.lasts - at)] {
      const sim::RuleId rule = world_.Clog(fault.targets, others);
      Later(fault, down, "up" + number, [this, rule] { world_.Heal(rule); });
    });
  }
}

Status FaultExecutor::SendGarbage(const FaultEntry& fault) {
  cluster_.RunOnStranger({"garbage", Hash64(fault.id)}, [this, fault](ClientHost& host) {
    const auto stopped = [this] { return stopped_; };
    if (fault.how == "ports") return VisitPorts(cluster_, host, fault, stopped);
    Babble(host, fault, stopped);
  });
  return Status::Ok();
}

Status FaultExecutor::Swizzle(const FaultEntry& fault) {
  for (const FaultStep& step : fault.steps) {
    const std::string store = ToString(step.store);
    Later(fault, step.after, "clog" + store, [this, fault, step, store] {
      const sim::RuleId rule = world_.ClogReceive(NodeIdOf(step.store));
      Later(fault, step.until - step.after, "release" + store, [this, rule] { world_.Heal(rule); });
    });
  }
  return Status::Ok();
}

Status FaultExecutor::Fade(const FaultEntry& fault) {
  const NodeId leader = fault.targets.at(0);
  const NodeId restarts = fault.others.at(0);
  for (const FaultStep& step : fault.steps) {
    const NodeId follower = NodeIdOf(step.store);
    if (follower == leader) return Status(StatusCode::kConflict, NodeText(leader) + " cannot lose itself");
    Later(fault, step.after, fmt::format("lose{}", step.store.value()), [this, fault, step, leader, restarts] {
      const NodeId node = NodeIdOf(step.store);
      const sim::RuleId rule = world_.Clog({leader}, {node});
      if (node == restarts && world_.IsUp(node)) world_.Restart(node, sim::CrashKind::kProcessKill);
      Later(fault, step.until - step.after, fmt::format("hear{}", step.store.value()),
            [this, rule] { world_.Heal(rule); });
    });
  }
  return Status::Ok();
}

Status FaultExecutor::PartitionRing(const FaultEntry& fault) {
  const std::vector<StoreId>& stores = cluster_.stores();
  if (stores.size() < 4) {
    return Status(StatusCode::kConflict, "in a ring of three every store reaches every other");
  }
  std::vector<sim::RuleId> rules;
  for (size_t i = 0; i < stores.size(); ++i) {
    NodeSet far;
    for (size_t j = i + 2; j < stores.size(); ++j) {
      if (i == 0 && j + 1 == stores.size()) continue;  // The ring closes here.
      far.push_back(NodeIdOf(stores[j]));
    }
    if (!far.empty()) rules.push_back(world_.Partition({NodeIdOf(stores[i])}, far));
  }
  Later(fault, fault.lasts, "heal", [this, rules] {
    for (const sim::RuleId rule : rules) world_.Heal(rule);
  });
  return Status::Ok();
}

Status FaultExecutor::DelayDuplicates(const FaultEntry& fault) {
  sim::NetworkOptions options = calm_network_;
  options.old_epoch_probability = 0.5;
  options.duplicate_probability = 0.1;
  world_.SetNetworkOptions(options);
  Later(fault, fault.lasts, "calm", [this] { world_.SetNetworkOptions(calm_network_); });
  for (const FaultStep& step : fault.steps) {
    const std::string name = fmt::format("reset{}-{}", step.store.value(), step.peer.value());
    Later(fault, step.after, name, [this, step] {
      world_.ResetConnection(NodeIdOf(step.store), NodeIdOf(step.peer));
      // What clients sent comes once more, too.
      for (const NodeId client : world_.nodes()) {
        if (IsClientNode(client)) world_.ResetConnection(NodeIdOf(step.store), client);
      }
    });
  }
  return Status::Ok();
}

}  // namespace orrery::faults
