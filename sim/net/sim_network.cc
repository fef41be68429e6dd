#include "sim/net/sim_network.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "sim/heap_account.h"
#include "sim/node_boot.h"
#include "sim/sim_node.h"

namespace orrery::sim {
namespace {

bool Contains(const std::vector<NodeId>& set, NodeId node) {
  return set.empty() || std::find(set.begin(), set.end(), node) != set.end();
}

}  // namespace

bool NetworkRule::Covers(NodeId sender, NodeId receiver) const {
  if (sender == receiver) return false;
  if (Contains(from, sender) && Contains(to, receiver)) return true;
  return both_ways && Contains(to, sender) && Contains(from, receiver);
}

bool SimNetwork::Waits(NodeId node) const {
  return std::any_of(links_.begin(), links_.end(), [node](const auto& entry) {
    const auto& [ends, link] = entry;
    return (ends.first.first == node && link->Waits(0)) || (ends.second.first == node && link->Waits(1));
  });
}

uint64_t SimNetwork::AddRule(NetworkRule rule) {
  rules_.emplace(++last_rule_, std::move(rule));
  ApplyRules();
  return last_rule_;
}

bool SimNetwork::RemoveRule(uint64_t id) {
  if (rules_.erase(id) == 0) return false;
  ApplyRules();
  return true;
}

void SimNetwork::RemoveAllRules() {
  rules_.clear();
  ApplyRules();
}

bool SimNetwork::Partitioned(NodeId from, NodeId to) const {
  return std::any_of(rules_.begin(), rules_.end(), [&](const auto& entry) {
    return entry.second.kind == RuleKind::kPartition && entry.second.Covers(from, to);
  });
}

bool SimNetwork::Blocked(NodeId from, NodeId to) const {
  return std::any_of(rules_.begin(), rules_.end(), [&](const auto& entry) {
    return (entry.second.kind == RuleKind::kClog || entry.second.kind == RuleKind::kPartition) &&
           entry.second.Covers(from, to);
  });
}

uint32_t SimNetwork::SlowFactor(NodeId from, NodeId to) const {
  uint32_t factor = 1;
  for (const auto& [id, rule] : rules_) {
    if (rule.kind == RuleKind::kSlow && rule.Covers(from, to)) factor = std::max(factor, rule.slow_factor);
  }
  return factor;
}

bool SimNetwork::Impaired(NodeId from, NodeId to) const {
  constexpr Duration kRemembered = milliseconds(200);
  const auto filtered = filtered_.find({from, to});
  const bool was_filtered = filtered != filtered_.end();
  if (was_filtered && core_.now() - filtered->second.at <= kRemembered.count()) return true;
  return std::ranges::any_of(rules_, [&](const auto& entry) {
    if (entry.second.kind != RuleKind::kFilter) return entry.second.Covers(from, to);
    return was_filtered && filtered->second.rules.contains(entry.first);
  });
}

int64_t SimNetwork::TimeOnWire(NodeId from, NodeId to, size_t size_bytes) const {
  uint64_t nanos = 0;
  for (const auto& [id, rule] : rules_) {
    if (rule.kind != RuleKind::kThin || !rule.Covers(from, to)) continue;
    nanos = std::max<uint64_t>(nanos, size_bytes * 1'000'000'000 / rule.bytes_per_second);
  }
  return static_cast<int64_t>(nanos);
}

bool SimNetwork::Passes(NodeId from, NodeId to, Channel channel, Bytes& message) {
  return std::ranges::all_of(rules_, [&](const auto& entry) {
    const NetworkRule& rule = entry.second;
    if (rule.kind != RuleKind::kFilter || !rule.Covers(from, to)) return true;
    const Bytes before = [&] {
      const HeapAccount::Scope not_the_senders(0);
      return message;
    }();
    const bool passes = rule.filter(channel, message);
    if (!passes || message != before) {
      Filtered& filtered = filtered_[{from, to}];
      filtered.rules.insert(entry.first);
      filtered.at = core_.now();
    }
    return passes;
  });
}

void SimNetwork::ApplyRulesTo(Direction& way) {
  const NodeId from = way.from().id();
  const NodeId to = way.to().id();
  way.partitioned = Partitioned(from, to);
  way.clogged = !way.partitioned && Blocked(from, to);
  way.SetSlowness(SlowFactor(from, to));
  way.OnRules();
}

void SimNetwork::ApplyRules() {
  for (const auto& [ends, link] : links_) {
    ApplyRulesTo(link->direction(0));
    ApplyRulesTo(link->direction(1));
    link->OnRules();
  }
  core_.streams->OnRules();
}

Link* SimNetwork::FindLink(NodeId a, NodeId b) {
  const auto found = links_.find(std::minmax(End{MachineOf(a), a}, End{MachineOf(b), b}));
  return found == links_.end() ? nullptr : found->second.get();
}

Direction* SimNetwork::DirectionTo(SimNode& from, NodeId to) {
  SimNode* target = core_.FindNode(to);
  if (target == nullptr) return nullptr;
  const LinkEnd near{from, from.boot()->id};
  const LinkEnd far{*target, to};
  if (target == &from && to != near.id) return nullptr;  // A machine runs one process at a time.
  const End near_key{from.id(), near.id};
  const End far_key{target->id(), to};
  const bool from_is_first = near_key <= far_key;
  auto& link = links_[std::minmax(near_key, far_key)];
  if (link == nullptr) {
    link = from_is_first ? std::make_unique<Link>(core_, near, far) : std::make_unique<Link>(core_, far, near);
    ApplyRulesTo(link->direction(0));
    ApplyRulesTo(link->direction(1));
  }
  return &link->direction(from_is_first ? 0 : 1);
}

void SimNetwork::OnDown(SimNode& node, CrashKind kind) {
  for (const auto& [ends, link] : links_) {
    if (ends.first.first == node.id()) {
      link->OnDown(0, kind);
    } else if (ends.second.first == node.id()) {
      link->OnDown(1, kind);
    }
  }
}

void SimNetwork::OnBoot(SimNode& node) {
  for (const auto& [ends, link] : links_) {
    if (ends.first.first == node.id()) {
      link->OnBoot(0);
    } else if (ends.second.first == node.id()) {
      link->OnBoot(1);
    }
  }
}

Endpoint NodeNetwork::self() const {
  return Endpoint{boot_.id, 0};
}

void NodeNetwork::Send(Endpoint to, Channel channel, Bytes message) {
  ORRERY_ASSERT(message.size() <= kMessageBytesMax);
  if (closed_) return;
  SimNode& node = boot_.sim_node();
  Direction*& way = ways_[to.node.value()];
  // The id may have moved to another machine.
  if (way == nullptr || way->to().id() != core_.network->MachineOf(to.node)) {
    way = core_.network->DirectionTo(node, to.node);
  }
  if (way == nullptr || to.shard != 0) return FailSend(to);
  if (way->link().state() == Link::State::kClosed && to.node != boot_.id && !boot_.addresses.Find(to.node))
    return FailSend(to);
  node.CountSent(message.size());
  if (!core_.network->Passes(node.id(), way->to().id(), channel, message)) {
    core_.CountFault(WorldFault::kLostMessage);
    return node.CountLeft(1);
  }
  way->link().Send(way->side(), channel, std::move(message), node.turn_now());
}

/// Nobody of that name can be reached.
void NodeNetwork::FailSend(Endpoint to) {
  SimNode* node = &boot_.sim_node();
  const uint64_t boot = boot_.number();
  core_.After(boot_.actor, node->turn_now() + core_.options.network.latency_min.count(), [this, node, boot, to] {
    if (node->boots() != boot) return;
    node->Deliver([this, to] {
      core_.Record(EventKind::kDisconnect, boot_.actor, HashCombine(to.node.value(), to.shard));
      TellEnd(to, false);
    });
  });
}

void NodeNetwork::Listen(Channel channel, Receiver* receiver) {
  const auto index = static_cast<size_t>(channel);
  ORRERY_ASSERT(index < kChannels);
  receivers_[index] = receiver;
}

Receiver* NodeNetwork::ReceiverOf(Channel channel) const {
  return closed_ ? nullptr : receivers_[static_cast<size_t>(channel) % kChannels];
}

void NodeNetwork::TellEnd(Endpoint peer, bool connected_before) {
  for (size_t i = 0; i < kChannels; ++i) {
    if (closed_ || receivers_[i] == nullptr) continue;
    // A receiver of several channels is told once.
    if (std::find(receivers_.begin(), receivers_.begin() + i, receivers_[i]) != receivers_.begin() + i) continue;
    if (connected_before) {
      receivers_[i]->OnDisconnect(peer);
    } else {
      receivers_[i]->OnConnectFailed(peer);
    }
  }
}

size_t NodeNetwork::QueuedBytes(Endpoint to) const {
  const auto found = ways_.find(to.node.value());
  if (found == ways_.end() || found->second == nullptr) return 0;
  return found->second->link().WaitingBytes(found->second->side());
}

const PeerIdentity* NodeNetwork::IdentityOf(Endpoint peer) const {
  const SimNode* node = core_.FindNode(peer.node);
  return node == nullptr ? nullptr : node->identity();
}

size_t NodeNetwork::TotalQueuedBytes() const {
  size_t bytes = 0;
  // lint: allow(unordered) a sum
  for (const auto& [node, way] : ways_) bytes += QueuedBytes(Endpoint{NodeId(node)});
  return bytes;
}

}  // namespace orrery::sim
