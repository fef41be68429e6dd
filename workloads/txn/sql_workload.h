#pragma once

#include "workloads/txn/sql_query.h"
#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// SQL: clients write and delete rows of a table in transactions. Others ask something of it (SqlQuery) as of one
/// timestamp in two ways: they let the stores compute it, and they read the rows by a scan and work it out themselves.
/// Both have to say the same. Puts are recorded as w.
class SqlWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "sql";
  static constexpr std::string_view kLaw =
      "what stores compute over a table agrees with its rows at the same timestamp";

  explicit SqlWorkload(const WorkloadOptions& options);

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;

 protected:
  bool LocksReads() const override { return false; }
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeHistory() override;
  std::vector<Bytes> Rows() const override;

 private:
  void Put(WorkloadClient& client, const Operation& operation);
  /// kTooLarge: a store has refused to keep so much.
  Status Compare(WorkloadClient& client, const SqlQuery& query, Deadline deadline);
  Result<std::vector<SqlRow>> AnswerByScan(WorkloadClient& client, Timestamp at, const SqlQuery& query,
                                           Deadline deadline);

  int64_t table_;
  std::string difference_;  ///< The first.
};

}  // namespace orrery
