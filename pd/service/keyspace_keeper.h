#pragma once

#include <cstdint>
#include <map>

#include "api/pd/pd_admin_api.h"
#include "client/options.h"
#include "runtime/base/random.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"

namespace orrery {

class PdLeader;
class RpcClient;
struct Runtime;

/// Does the parts of a keyspace's life cycle that need the stores, while this process leads the placement driver. It
/// chooses the numbers of new keyspaces, and erases the keyspaces whose deletion is recorded. It stores nothing, so the
/// next leader begins each unfinished deletion again. Owned by the node. Functions that return a Status or a Result
/// suspend, and return the errors of PdLeader.
class KeyspaceKeeper {
 public:
  /// The dependencies, which must outlive the keeper.
  struct Parts {
    Runtime& runtime;
    PdLeader& leader;
    RpcClient& rpc;
    StoreId self;
  };

  explicit KeyspaceKeeper(const Parts& parts);

  /// Starts to watch for unfinished deletions. Does not suspend.
  void Start();

  /// Creates a keyspace. With Feature::kOwnedKeyspaces it gets `wanted.id` if that number is unused and holds no rows,
  /// and otherwise a random number for which both is true. kUnavailable if the regions that would hold the rows do not
  /// answer.
  Result<KeyspaceList> Create(KeyspaceOverview wanted, Deadline deadline);
  /// Returns once the deletion is recorded.
  Status BeginDeletion(const KeyspaceOverview& keyspace);
  Result<KeyspaceDeletions> ListDeletions() const;

 private:
  struct Erasure {
    uint64_t steps = 0;  ///< The most that one attempt has made.
    Instant advanced;    ///< When `steps` last rose.
    Task task;
  };

  /// Returns 0 if the decision needs no number: it will count one, or refuse the name.
  Result<uint32_t> ChooseNumber(const KeyspaceOverview& wanted, Deadline deadline);
  Result<bool> NumberHoldsRows(uint32_t id, Deadline deadline);
  /// Starts and ends erasures, so that each unfinished deletion has one while this process leads. Does not suspend.
  void FollowRecords();
  Status Finish(const KeyspaceOverview& keyspace, Erasure& erasure);
  ClientOptions OptionsFor(uint32_t id) const;

  Parts parts_;
  Random random_;
  WaitQueue between_rounds_{"keyspace keeper: next round"};
  std::map<uint32_t, Erasure> erasures_;  ///< By the keyspace's number.
  Task loop_;
};

}  // namespace orrery
