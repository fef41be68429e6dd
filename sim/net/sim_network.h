#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "runtime/network.h"
#include "sim/net/link.h"
#include "sim/net/name_table.h"

namespace orrery::sim {

class NodeBoot;
class SimNode;

enum class RuleKind : uint8_t { kClog, kPartition, kSlow, kThin, kFilter };

/// A network fault in force, from every node of one set to every node of another.
struct NetworkRule {
  RuleKind kind;
  std::vector<NodeId> from;  ///< Empty: every node.
  std::vector<NodeId> to;
  bool both_ways = false;
  uint32_t slow_factor = 1;
  uint64_t bytes_per_second = 0;
  MessageFilter filter = nullptr;

  bool Covers(NodeId sender, NodeId receiver) const;
};

/// All links of the world and the rules over them.
class SimNetwork {
 public:
  explicit SimNetwork(WorldCore& core) : core_(core) {}
  /// Whether a message of this node waits for a connection.
  bool Waits(NodeId node) const;

  uint64_t AddRule(NetworkRule rule);
  /// False if it is not in force.
  bool RemoveRule(uint64_t id);
  void RemoveAllRules();
  size_t rules() const { return rules_.size(); }

  bool Blocked(NodeId from, NodeId to) const;
  bool Partitioned(NodeId from, NodeId to) const;
  uint32_t SlowFactor(NodeId from, NodeId to) const;
  bool Impaired(NodeId from, NodeId to) const;
  /// How long so many bytes occupy a thin link, in nanoseconds; 0 if it is not thin.
  int64_t TimeOnWire(NodeId from, NodeId to, size_t size_bytes) const;
  /// Shows the message to the filters in force. False: it vanishes.
  bool Passes(NodeId from, NodeId to, Channel channel, Bytes& message);

  /// Connections to `id` lead to `machine` from now on.
  void Route(NodeId id, NodeId machine) { routes_[id] = machine; }
  NodeId MachineOf(NodeId id) const {
    const auto route = routes_.find(id);
    return route == routes_.end() ? id : route->second;
  }

  NameTable& names() { return names_; }

  /// The way from a running process to another; made at first use. nullptr if no machine can answer as `to`.
  Direction* DirectionTo(SimNode& from, NodeId to);
  Link* FindLink(NodeId a, NodeId b);
  void OnDown(SimNode& node, CrashKind kind);
  void OnBoot(SimNode& node);

 private:
  /// A machine, and the id of its process.
  using End = std::pair<NodeId, NodeId>;

  void ApplyRules();
  void ApplyRulesTo(Direction& way);

  WorldCore& core_;
  NameTable names_;
  std::map<NodeId, NodeId> routes_;
  std::map<std::pair<End, End>, std::unique_ptr<Link>> links_;  ///< The smaller end is first.
  std::map<uint64_t, NetworkRule> rules_;
  uint64_t last_rule_ = 0;
  /// The last message of each way that a filter has changed or dropped.
  struct Filtered {
    std::set<uint64_t> rules;  ///< All that have ever done so.
    int64_t at = 0;
  };
  std::map<std::pair<NodeId, NodeId>, Filtered> filtered_;
};

/// The Network of one boot.
class NodeNetwork final : public Network {
 public:
  NodeNetwork(WorldCore& core, NodeBoot& boot) : core_(core), boot_(boot) {}

  Endpoint self() const override;
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override;
  size_t QueuedBytes(Endpoint to) const override;
  size_t TotalQueuedBytes() const override;
  const PeerIdentity* IdentityOf(Endpoint peer) const override;

  void Close() { closed_ = true; }
  Receiver* ReceiverOf(Channel channel) const;
  /// Tells every receiver that the connection ended or could not be made.
  void TellEnd(Endpoint peer, bool connected_before);

 private:
  static constexpr size_t kChannels = 16;

  void FailSend(Endpoint to);

  WorldCore& core_;
  NodeBoot& boot_;
  bool closed_ = false;
  std::array<Receiver*, kChannels> receivers_{};
  std::unordered_map<uint64_t, Direction*> ways_;  ///< A cache; never iterated.
};

}  // namespace orrery::sim
