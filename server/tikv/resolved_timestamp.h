#pragma once

#include <vector>

#include "api/keys/keys.h"
#include "api/timestamp.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"

namespace orrery {

class PdClient;
class RpcClient;
struct Runtime;

/// Measures the cluster's minimum resolved timestamp: every transaction that ever commits at or before it has already
/// written all of its keys. It is measured by asking every region for its locks, which wakes idle regions, so only on
/// demand. Owned by the node; its dependencies must outlive it.
class ResolvedTimestamp {
 public:
  ResolvedTimestamp(Runtime& runtime, StoreId store, RpcClient& rpc, PdClient& pd)
      : runtime_(runtime), store_(store), rpc_(rpc), pd_(pd) {}

  /// Never less than an earlier result; zero until a measurement has succeeded. Suspends for at most a second, while
  /// one is under way.
  Timestamp Get();

 private:
  Result<Timestamp> Measure();
  /// `bound`, or the start of the keyspace's oldest lock if that is earlier.
  Result<Timestamp> LowerToLocks(Keyspace keyspace, Timestamp bound);
  Deadline Soon() const;

  Runtime& runtime_;
  StoreId store_;
  RpcClient& rpc_;
  PdClient& pd_;
  Timestamp resolved_;
  Instant next_measurement_ = Instant::Min();
  bool is_measuring_ = false;
  Condition measured_{"resolved timestamp"};
  Task measuring_;
};

}  // namespace orrery
