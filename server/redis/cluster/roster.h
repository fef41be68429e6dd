#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"
#include "runtime/rpc/rpc_server.h"
#include "server/redis/cluster/queries.h"
#include "server/redis/cluster/slot_map.h"

namespace orrery {

struct RedisStoreState;
class RpcClient;
class StallWatch;
struct Runtime;

/// The first byte of a query. Queries share RedisMethod::kTell with messages, whose first byte is their version, so a
/// store of an earlier release refuses them with kCorruption.
enum class RedisQuery : uint8_t {
  kStatus = 128,
  kKeepCursor,
  kFindCursor,
  kChannels,
  kPatterns,
  kSubscribers,
  kForgetScripts,
  kKillScripts,
  kServiceNames,
  kEventFlags,
  kShardChannels,
  kShardSubscribers,
  kClients
};

/// The names in SENTINEL MASTERS. Subcommands that take a name accept any.
inline constexpr std::string_view kRedisServiceNames[] = {"mymaster", "orrery"};

/// Tracks which stores serve Redis clients and are up, and carries queries to them. It only directs clients: any store
/// may serve any command, so stores need not agree. Owned by the node.
class RedisRoster {
 public:
  using Replies = std::vector<std::pair<NodeId, Bytes>>;

  /// Starts probing, and enters itself in `shared`. The references outlive it. `has_quorum` is asked, and may suspend,
  /// only while most stores do not answer. `stalls` is told whether this store is cut off. `rank` gives its
  /// leader rank (api/pd/leader_rank.h) without suspending; empty: 0.
  RedisRoster(Runtime& runtime, NodeId self, RpcClient& rpc, RedisStoreState& shared,
              std::function<bool(Deadline)> has_quorum, StallWatch* stalls = nullptr,
              std::function<uint32_t()> rank = nullptr);

  NodeId self() const { return self_; }
  /// All known stores. Those that are up come first, by leader rank and then the longest-running first: that one is
  /// the primary, so a store that returns does not displace it. Probes them again, and suspends for at most 50 ms.
  std::vector<RedisStore> Survey();
  /// The store to which a cluster client must turn for `slot`, or null if this one serves it. That includes a slot
  /// whose store does not say that it answers for it, so that stores which disagree send no client in circles. The
  /// result dies with the next suspension. Does not suspend.
  const RedisStore* RedirectionOf(uint32_t slot) const;

  /// The replies of the other stores within `reach`, leaving out those that are silent or fail. Suspends for at most
  /// 0.5 s.
  Replies AskAll(ByteView query, RedisReach reach = RedisReach::kCluster);
  Result<Bytes> Ask(NodeId store, ByteView query);
  /// Sends the query to the other stores that are known to be up, and then to a few others, until one accepts it.
  /// Suspends.
  void AskAny(ByteView query);
  /// Answers a query of another store. Does not suspend.
  void Receive(NodeId from, Bytes query, Responder responder);

  /// A request has timed out, and the store has not answered since. Nobody should wait for it. Neither suspends.
  bool IsSilent(NodeId store) const;
  void RecordOutcome(NodeId store, const Status& outcome, Deadline deadline);

 private:
  struct Peer {
    std::optional<RedisStore> store;  ///< As it described itself last.
    bool reachable = false;
    bool silent = false;
    Task prober;
  };

  Bytes EncodeStatus() const;
  Status RecordStatus(NodeId from, ByteView status);
  void RecordProbe(NodeId store, const RpcReply& reply);
  void Probe(NodeId store);
  void AddNewStores();
  void Watch();
  bool IsCutOff() const;
  uint64_t Precedence() const;
  RedisStore OwnStore() const;
  std::vector<RedisStore> Stores() const;
  void UpdateSlots();
  void AnnouncePrimary();

  Runtime& runtime_;
  const NodeId self_;
  RpcClient& rpc_;
  RedisStoreState& shared_;
  const std::function<bool(Deadline)> has_quorum_;
  StallWatch* const stalls_;
  const std::function<uint32_t()> current_rank_;
  uint32_t rank_ = 0;
  uint64_t since_ms_;
  Instant connected_at_;
  std::optional<RedisStore> primary_;
  std::vector<RedisSlotGroup> groups_;  ///< As of the last UpdateSlots.
  std::map<NodeId, Peer> peers_;
  TaskGroup answers_;
  Task watcher_;
};

}  // namespace orrery
