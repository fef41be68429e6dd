#pragma once

#include <map>
#include <set>
#include <vector>

#include "api/region.h"
#include "client/inspect.h"
#include "runtime/fiber/task.h"

namespace orrery {

class LinkTable;
class Peer;
class Store;
class StoreFitness;
struct Runtime;

/// Returns true if the leader `peer` replicates to `member` from the log, and `member` is at most 1024 entries behind
/// the commit index. The leader itself is always caught up.
bool IsCaughtUp(const Peer& peer, PeerId member);

/// Transfers the store's leaderships, including that of PD, to voters on stores with a lower leader rank
/// (api/pd/leader_rank.h). It works without PD. Owned by the node.
class LeaderHandover {
 public:
  /// The delay before a new leader transfers its leadership, and before a failed transfer is retried. Writes wait
  /// during a transfer, and PD may have moved the leader in order to remove its predecessor. There is no delay if the
  /// disk is stalled or full. Nor is there one for so long after the store's rank has become worse, because PD may not
  /// have heard of that, and sends leaders to the store that has just lost all of them.
  static constexpr Duration kPause = seconds(5);

  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    Store& store;
    RpcClient& rpc;
    const LinkTable& links;
    const StoreFitness& fitness;
    Duration sync_timeout;
  };

  /// Starts the background task. Does not suspend.
  explicit LeaderHandover(const Parts& parts);

 private:
  struct Attempt {
    Term term;
    Instant due;
    PeerId successor = {};         ///< The target of the latest transfer in this term; invalid before the first.
    Instant chosen = {};           ///< When `successor` became the target.
    std::set<PeerId> failed = {};  ///< The targets that have not taken over in time. Others are preferred.
  };
  /// A store that could take leaderships: it has answered, and its disk works.
  struct Candidate {
    Incarnation incarnation;  ///< Invalid for a store of release 0.1.0, which does not report it.
    uint32_t rank = 0;
    size_t handed = 0;  ///< The number of leaderships transferred to it in this round.
  };
  using Candidates = std::map<StoreId, Candidate>;

  void Poll();
  std::vector<RegionId> DueRegions();
  Candidates Ask(const std::set<StoreId>& stores);
  const RegionMember* Successor(const Peer& peer, const Candidates& candidates, const std::set<PeerId>& failed) const;
  void HandOver(Peer& peer, Candidates& candidates, Attempt& attempt);

  const Parts parts_;
  uint32_t rank_ = 0;  ///< This store's leader rank at the last check.
  Instant worsened_at_ = Instant::Min();
  std::map<RegionId, Attempt> attempts_;
  Task loop_;
};

}  // namespace orrery
