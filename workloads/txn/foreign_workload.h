#pragma once

#include "workloads/requests/episode_runner.h"
#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// A workload of the requests and options that TiKV's clients send and ours does not:
///
///   replica and stale reads  return what the leader would
///   the greatest timestamp   sees every commit that was acknowledged before the read
///   read committed           never waits for a lock, and sees no uncommitted write
///   max_commit_ts            bounds the timestamp that a store chooses
///
/// Assertions, Cleanup, batched ResolveLock, KvDeleteRange and fair locking need no second client. Their operations are
/// short episodes of generated requests that favour that method.
class ForeignWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "foreign";
  static constexpr std::string_view kLaw = "the requests that only TiKV's clients send keep their documented meaning";

  using LedgerWorkload::LedgerWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 protected:
  Status Perform(Step& step) override;

 private:
  Status ReadReplica(ProtocolClient& protocol, Step& step);
  Status ReadLatest(ProtocolClient& protocol, Step& step);
  Status ReadCommitted(ProtocolClient& protocol, Step& step);
  Status Generate(Step& step, StoreMethod focus);

  EpisodeRunner episodes_;
};

}  // namespace orrery
