#include "sim/net/sim_network.h"
#include "sim/net/sim_stream.h"
#include "sim/net/stream_connection.h"
#include "sim/sim_node.h"
#include "sim/world.h"

namespace orrery::sim {
namespace {

std::string NamesOf(const WorldCore& core, const NodeSet& set) {
  if (set.empty()) return "*";
  std::string names;
  for (const NodeId id : set) {
    const SimNode* node = core.FindNode(id);
    names += (names.empty() ? "" : ",") + (node == nullptr ? "?" : node->actor().name);
  }
  return names;
}

RuleId Add(WorldCore& core, WorldFault fault, NetworkRule rule) {
  for (NodeId& node : rule.from) node = core.network->MachineOf(node);
  for (NodeId& node : rule.to) node = core.network->MachineOf(node);
  const std::string from = NamesOf(core, rule.from);
  const std::string to = NamesOf(core, rule.to);
  const char* arrow = rule.both_ways ? "<->" : "->";
  const std::string text = fmt::format("{} {} {} x{}", from, arrow, to, rule.slow_factor);
  core.RecordFault(fault, core.ActorOf("network"), Hash64(text), text);
  return core.network->AddRule(std::move(rule));
}

void RecordHeal(WorldCore& core, uint64_t content, std::string_view text) {
  Actor& actor = core.ActorOf("network");
  core.Record(EventKind::kFault, actor, HashCombine(Hash64("heal"), content));
  core.TraceEvent(EventKind::kFault, actor, text);
}

}  // namespace

RuleId World::ClogSend(NodeId node) {
  return Add(*core_, WorldFault::kClogSend, {.kind = RuleKind::kClog, .from = {node}, .to = {}});
}

RuleId World::ClogReceive(NodeId node) {
  return Add(*core_, WorldFault::kClogReceive, {.kind = RuleKind::kClog, .from = {}, .to = {node}});
}

RuleId World::Clog(const NodeSet& from, const NodeSet& to, Symmetry symmetry) {
  const bool both = symmetry == Symmetry::kBothWays;
  return Add(*core_, both ? WorldFault::kClogPair : WorldFault::kClogOneWay,
             {.kind = RuleKind::kClog, .from = from, .to = to, .both_ways = both});
}

RuleId World::Partition(const NodeSet& from, const NodeSet& to, Symmetry symmetry) {
  const bool both = symmetry == Symmetry::kBothWays;
  return Add(*core_, both ? WorldFault::kPartition : WorldFault::kPartitionOneWay,
             {.kind = RuleKind::kPartition, .from = from, .to = to, .both_ways = both});
}

RuleId World::SlowLink(const NodeSet& from, const NodeSet& to, uint32_t factor, Symmetry symmetry) {
  return Add(*core_, WorldFault::kSlowLink,
             {.kind = RuleKind::kSlow,
              .from = from,
              .to = to,
              .both_ways = symmetry == Symmetry::kBothWays,
              .slow_factor = factor});
}

RuleId World::ThinLink(const NodeSet& from, const NodeSet& to, uint64_t bytes_per_second) {
  ORRERY_ASSERT(bytes_per_second > 0);
  return Add(
      *core_, WorldFault::kThinLink,
      {.kind = RuleKind::kThin, .from = from, .to = to, .both_ways = true, .bytes_per_second = bytes_per_second});
}

RuleId World::Filter(const NodeSet& from, const NodeSet& to, MessageFilter filter, Symmetry symmetry) {
  return Add(*core_, WorldFault::kFilter,
             {.kind = RuleKind::kFilter,
              .from = from,
              .to = to,
              .both_ways = symmetry == Symmetry::kBothWays,
              .filter = std::move(filter)});
}

bool World::Impaired(NodeId from, NodeId to) const {
  return core_->network->Impaired(MachineOf(from), MachineOf(to));
}

void World::Heal(RuleId rule) {
  if (core_->network->RemoveRule(rule)) RecordHeal(*core_, rule, fmt::format("heal rule {}", rule));
}

void World::HealNetwork() {
  RecordHeal(*core_, 0, "heal the network");
  core_->network->RemoveAllRules();
}

bool World::Reachable(NodeId from, NodeId to) const {
  return !core_->network->Blocked(MachineOf(from), MachineOf(to));
}

bool World::AwaitsDeadProcess(NodeId client, NodeId server) const {
  return core_->streams->AwaitsDeadProcess(client, server);
}

void World::ResetConnection(NodeId a, NodeId b) {
  if (Link* link = core_->network->FindLink(a, b)) link->Reset(WorldFault::kReset);
  core_->streams->Reset(MachineOf(a), MachineOf(b));
}

void World::OverflowQueue(NodeId from, NodeId to) {
  if (Link* link = core_->network->FindLink(from, to)) link->Reset(WorldFault::kQueueFull);
}

void World::SetName(const std::string& host, NameRecord record) {
  const std::string text = fmt::format(
      "name {}: {}, after {} ms{}{}", host, record.machines.empty() ? "unknown" : NamesOf(*core_, record.machines),
      record.delay / milliseconds(1), record.fails ? ", failing" : "", record.known_only_to.valid() ? ", local" : "");
  RecordNote("names", Hash64(text), text);
  core_->network->names().Set(host, std::move(record));
}

const NameTable& World::names() const {
  return core_->network->names();
}

void World::SetNetworkOptions(const NetworkOptions& options) {
  core_->options.network = options;
  RecordHeal(*core_, Hash64("options"), "network options");
}

const NetworkOptions& World::network_options() const {
  return core_->options.network;
}

}  // namespace orrery::sim
