#pragma once

#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// A workload of transactions and reads beyond the batch limits. A key stands for a group of rows, which a transaction
/// overwrites with one value: 1,030 rows in even groups (more than one request holds) and 260 in odd ones (more than
/// async commit, a scan page or one lock resolution holds). Readers fetch a whole group or a sample. Recorded as r and
/// w of the group.
class BulkWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "bulk";
  static constexpr std::string_view kLaw = "transactions and scans of more keys than one request holds are atomic";

  using TransactionalWorkload::TransactionalWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;

 protected:
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  std::vector<Bytes> Rows() const override;
  std::vector<Bytes> Footprint(const Micros& micros) const override;
  LawReport JudgeHistory() override;

 private:
  /// Every `stride`-th row of a group.
  std::vector<Bytes> RowsOf(uint64_t group, uint64_t stride = 1) const;
  void WriteGroup(WorkloadClient& client, const Operation& operation);
  /// Fills in the value that all of `rows` hold, or a text that nobody wrote. `scan`: forwards or backwards, else a
  /// batch of gets. Suspends.
  Status ReadGroup(Transaction& txn, const std::vector<Bytes>& rows, std::optional<bool> scan, check::MicroOp& read,
                   Deadline deadline);
};

}  // namespace orrery
