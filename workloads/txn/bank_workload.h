#pragma once

#include "workloads/check/isolation/balance_writes.h"
#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// Bank: clients move money between accounts, each transfer a transaction, and read all accounts in one. Whoever reads
/// all of them sees the same total, and no account is ever overdrawn, also while the accounts' regions split and move.
/// An account that nobody has touched holds kStart. Recorded as the balances read; judged by check::CheckBankLaw.
/// The witness of a wrong total also names the accounts that differ from their last acknowledged write.
class BankWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "bank";
  static constexpr std::string_view kLaw = "transfers between accounts conserve the total that every reader sees";

  using TransactionalWorkload::TransactionalWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;

 protected:
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  std::vector<Bytes> Footprint(const Micros& micros) const override;
  LawReport JudgeHistory() override;
  std::vector<Bytes> Rows() const override;

 private:
  static constexpr uint64_t kStart = 100;

  void Transfer(WorkloadClient& client, const Operation& operation);
  Micros AccountReads();
  /// Fills in what all accounts hold: by one scan, backwards if `reverse`, or one batch of gets.
  Status ReadAccounts(Transaction& txn, bool by_scan, bool reverse, Micros& results, Deadline deadline);
  /// Of an account's row.
  check::Value Balance(const std::optional<Bytes>& row);

  check::BalanceWrites writes_;
};

}  // namespace orrery
