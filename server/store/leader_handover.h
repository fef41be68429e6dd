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

/// Whether the leader `peer` could count on its member `member` at once: it follows by the log, and is not far behind.
bool IsCaughtUp(const Peer& peer, PeerId member);

/// Hands the store's leaderships, the placement driver's included, to voters on stores with a lower leader rank
/// (api/leader_rank.h). It needs no placement driver. Owned by the node.
class LeaderHandover {
 public:
  /// Unless the disk is stalled or full, a new leader waits so long, and so does one whose transfer has failed. Writes
  /// wait during a transfer, and the placement driver may have moved the leader in order to remove its predecessor.
  static constexpr Duration kPause = seconds(5);

  /// The references outlive it.
  struct Parts {
    Runtime& runtime;
    Store& store;
    RpcClient& rpc;
    const LinkTable& links;
    const StoreFitness& fitness;
    Duration sync_timeout;
  };

  /// Begins to watch. Does not suspend.
  explicit LeaderHandover(const Parts& parts);

 private:
  struct Attempt {
    Term term;
    Instant due;
  };
  /// Another store that has answered, and whose disk works.
  struct Candidate {
    Incarnation incarnation;  ///< Invalid for a store of release 00001bd, which cannot be asked.
    uint32_t rank = 0;
    size_t handed = 0;  ///< Leaderships, in this round.
  };
  using Candidates = std::map<StoreId, Candidate>;

  void Look();
  std::vector<RegionId> DueRegions();
  Candidates Ask(const std::set<StoreId>& stores);
  const RegionMember* Successor(const Peer& peer, const Candidates& candidates) const;

  const Parts parts_;
  uint32_t rank_ = 0;  ///< At the last look.
  std::map<RegionId, Attempt> attempts_;
  Task loop_;
};

}  // namespace orrery
