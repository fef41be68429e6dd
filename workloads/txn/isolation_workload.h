#pragma once

#include "workloads/check/isolation/isolation.h"
#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// Transactions that each read and write a few keys, judged by their dependency cycles (check::CheckIsolation). Real
/// time counts: what was acknowledged before a transaction began is seen by it, whoever tells whom beside the database.
class IsolationWorkload final : public TransactionalWorkload {
 public:
  /// What the keys hold, and what is promised.
  struct Variant {
    std::string_view name;
    std::string_view law;
    check::TxnModel model;
    check::IsolationLevel level;
    bool locks_reads;
  };
  static constexpr Variant kVariants[] = {
      {.name = "append",
       .law = "transactions that append to lists and read them are isolated as by snapshots, in the order of real time",
       .model = check::TxnModel::kListAppend,
       .level = check::IsolationLevel::kStrongSnapshotIsolation,
       .locks_reads = false},
      {.name = "append-locked",
       .law = "transactions that lock the lists they read are strictly serializable",
       .model = check::TxnModel::kListAppend,
       .level = check::IsolationLevel::kStrictSerializable,
       .locks_reads = true},
      {.name = "cells",
       .law = "transactions that write and read registers are isolated as by snapshots, in the order of real time",
       .model = check::TxnModel::kRwRegister,
       .level = check::IsolationLevel::kStrongSnapshotIsolation,
       .locks_reads = false},
  };

  /// `variant` is one of kVariants.
  IsolationWorkload(const WorkloadOptions& options, const Variant& variant)
      : TransactionalWorkload(options), variant_(variant) {}

  std::string_view name() const override { return variant_.name; }
  std::string_view law() const override { return variant_.law; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;

 protected:
  bool LocksReads() const override { return variant_.locks_reads; }
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  std::vector<Bytes> Footprint(const Micros& micros) const override;
  LawReport JudgeHistory() override;

 private:
  bool lists() const { return variant_.model == check::TxnModel::kListAppend; }
  Bytes RowKey(check::Value key);
  check::MicroOp ReadOf(uint64_t key);
  Status Do(Transaction& txn, check::MicroOp& micro, Deadline deadline);

  const Variant& variant_;
};

}  // namespace orrery
