#pragma once

#include "workloads/txn/transactional_workload.h"

namespace orrery {
namespace sql {
struct Query;
}

/// Clients change rows of a table with a column of each SQL type (sql::Table), together with their index entries.
/// Others let the stores evaluate random expressions, index scans and ANALYZE, and compare the answers with their own
/// evaluation of the table's rows at the same timestamp.
class SqlTypesWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "sql-types";
  static constexpr std::string_view kLaw =
      "expressions of every type, index scans and statistics agree with the table's rows at the same timestamp";

  explicit SqlTypesWorkload(const WorkloadOptions& options);

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;

 protected:
  bool LocksReads() const override { return false; }
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeHistory() override;
  std::vector<Bytes> Footprint(const Micros& micros) const override;
  std::vector<Bytes> Rows() const override;

 private:
  void Put(WorkloadClient& client, const Operation& operation);
  /// Without a seed, deletes the row.
  Status ReplaceRow(Transaction& txn, int64_t row_id, std::optional<uint64_t> seed, Deadline deadline);
  /// Runs a few queries at one timestamp. kTooLarge: a store lacked the memory for one of them.
  Status Compare(WorkloadClient& client, Random random, Deadline deadline);
  Status Report(const std::string& difference);

  int64_t table_id_;
  std::string difference_;  ///< The first.
};

}  // namespace orrery
