#pragma once

#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// A workload in which many transactions contend for one lock. An operation is a burst of 4 to 12 at once, nearly all
/// pessimistic. Each locks, reads and overwrites the same key. Some also take a second key, before or after the first,
/// so that they deadlock. Recorded as r and w.
class HotLockWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "hot-lock";
  static constexpr std::string_view kLaw = "transactions that queue for one lock are strictly serializable";

  using TransactionalWorkload::TransactionalWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;

 protected:
  bool RunsBursts() const override { return true; }
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeHistory() override;

 private:
  /// Locks `keys` one after the other and writes `number` to them. Suspends.
  Status Overwrite(WorkloadClient& client, const std::vector<uint64_t>& keys, uint64_t number, uint64_t detail);
};

}  // namespace orrery
