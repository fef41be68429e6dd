#pragma once

#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// The requests and options that TiKV's clients send and ours does not:
///
///   replica and stale reads  return what the leader would
///   the greatest timestamp   sees every commit that was acknowledged before the read
///   read committed           never waits for a lock, and sees no uncommitted write
///   max_commit_ts            bounds the timestamp that a store chooses
///   assertions               fail if and only if they are false
///   Cleanup                  respects a lock's TTL unless forced, and reports a commit
///   batched ResolveLock      gives each transaction its own outcome
///   KvDeleteRange            removes all versions in the range, and nothing beside it
///   fair locking             locks a key that was written meanwhile, and reports that conflict and the new value
class ForeignWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "foreign";
  static constexpr std::string_view kLaw = "the requests that only TiKV's clients send keep their documented meaning";

  using LedgerWorkload::LedgerWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;

 private:
  Status ReadReplica(ProtocolClient& protocol, Step& step);
  Status ReadLatest(ProtocolClient& protocol, Step& step);
  Status ReadCommitted(ProtocolClient& protocol, Step& step);
  Status Assert(ProtocolClient& protocol, Step& step);
  Status CleanUp(ProtocolClient& protocol, Step& step);
  /// Cleanup of a prewritten transaction, without regard for its TTL.
  Status ForceCleanUp(ProtocolClient& protocol, Tracked& tracked);
  Status ResolveTwo(ProtocolClient& protocol, Step& step);
  Status LockFairly(ProtocolClient& protocol, Step& step);
  Status DeleteRange(ProtocolClient& protocol, Step& step);
};

}  // namespace orrery
