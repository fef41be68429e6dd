#pragma once

#include "workloads/txn/transactional_workload.h"
#include "workloads/txn/version_ledger.h"

namespace orrery {

/// A workload that tests the coprocessor. Some clients change rows of a table with a column of each SQL type
/// (sql::Table). Others let the stores evaluate drawn queries, and compare the answers with their own evaluation of the
/// table's rows at the same timestamp. Those rows must be the committed ones (VersionLedger).
class SqlWorkload : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "sql";
  static constexpr std::string_view kLaw =
      "what stores compute over a table agrees with its rows at the same timestamp";

  /// The table has no indexes, so rows are written without being read. Queries select its integer columns.
  explicit SqlWorkload(const WorkloadOptions& options) : SqlWorkload(options, false) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const final;
  void Run(WorkloadClient& client, const Operation& operation) final;

 protected:
  SqlWorkload(const WorkloadOptions& options, bool uses_all_columns);

  bool LocksReads() const final { return false; }
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) final;
  LawReport JudgeHistory() final;
  std::vector<Bytes> Footprint(const Micros& micros) const final;
  std::vector<Bytes> Rows() const final;

 private:
  void Put(WorkloadClient& client, const Operation& operation);
  /// Without a seed, deletes the row.
  Status ReplaceRow(Transaction& txn, int64_t row_id, std::optional<uint64_t> seed, Deadline deadline);
  /// Runs a few queries at one timestamp. kTooLarge: a store lacked the memory for one of them.
  Status Compare(WorkloadClient& client, Random random, Deadline deadline);
  Status Report(const std::string& difference);

  bool uses_all_columns_;
  int64_t table_id_;
  VersionLedger versions_;  ///< A row's content is its seed.
  std::string difference_;  ///< The first.
};

/// A SqlWorkload with queries about all columns, two indexes that change together with the rows, and ANALYZE.
class SqlTypesWorkload final : public SqlWorkload {
 public:
  static constexpr std::string_view kName = "sql-types";
  static constexpr std::string_view kLaw =
      "expressions of every type, index scans and statistics agree with the table's rows at the same timestamp";

  explicit SqlTypesWorkload(const WorkloadOptions& options) : SqlWorkload(options, true) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
};

}  // namespace orrery
