#pragma once

#include <functional>
#include <string>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/base/status.h"

namespace orrery {

/// Checks what cluster clients see at the addresses that CLUSTER SLOTS announces, with a fixed set of keys that is
/// written once. Both checks suspend, and fail as RedisVisit::Ask does. kCorruption is a violation.
class ClusterViewCheck {
 public:
  /// Connects to an announced address. Suspends.
  using Connect = std::function<Result<RedisVisit>(const std::string& address)>;

  /// All keys and channels start with `prefix`, which must have no special characters of a glob pattern.
  explicit ClusterViewCheck(Bytes prefix) : prefix_(std::move(prefix)) {}

  /// Holds under any fault: a whole SCAN at one node returns each key of one equal share of the slots exactly once,
  /// even if the shares change meanwhile. `seed` is a connection to any store, and `choice` selects the node.
  Status CheckOneNode(RedisVisit& seed, const Connect& connect, uint64_t choice, Deadline deadline);
  /// Holds once the stores agree: each node returns the keys of its announced slots, a key at the wrong node is
  /// redirected, and the nodes together count a subscriber once. Until then it fails with kTimeout, which names the
  /// difference.
  Status CheckAllNodes(RedisVisit& seed, const Connect& connect, uint64_t attempt, Deadline deadline);

 private:
  Status WriteKeys(RedisVisit& seed, Deadline deadline);

  const Bytes prefix_;
  bool has_keys_ = false;
};

}  // namespace orrery
