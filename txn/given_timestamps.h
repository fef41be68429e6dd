#pragma once

#include "raft/kv/known_time.h"
#include "runtime/base/time.h"
#include "txn/leaders.h"

namespace orrery::txn {

/// Tells timestamps that the placement driver has given out from those that are made up. Whoever read as of the future
/// would push all commits there, where nobody sees them yet. One per store.
class GivenTimestamps {
 public:
  /// `get_timestamp` may be empty: there is no placement driver. The references outlive it.
  GivenTimestamps(Runtime& runtime, const KnownTime& time, Leaders::GetTimestamp get_timestamp)
      : runtime_(runtime), time_(time), get_timestamp_(std::move(get_timestamp)) {}

  /// kInvalidArgument naming `what` if it was not given out; ok for kNewest and for zero. What is at most two seconds
  /// ahead of what this store has heard passes unasked. Other errors: the placement driver could not be asked. Suspends
  /// if it has to ask.
  Status Check(Timestamp at, const char* what, Deadline deadline);
  /// Whether Check would pass it without asking.
  bool PassesUnasked(Timestamp at);
  /// Waits until whoever begins from now on sees a commit at `commit`, which a read that passed unasked may have pushed
  /// ahead of the time (the commit wait of Spanner, section 4.1.2). Suspends, for little more than two seconds at most.
  /// kUnknownOutcome: that is still not certain, so the commit must not be acknowledged.
  Status AwaitVisible(Timestamp commit);

 private:
  uint64_t ExpectedMs();

  Runtime& runtime_;
  const KnownTime& time_;
  Leaders::GetTimestamp get_timestamp_;
};

}  // namespace orrery::txn
