#pragma once

#include <map>
#include <set>

#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// Claims: clients insert rows that others want to insert, too. Each is inserted once at most, and whoever is told that
/// he was the one finds his own number there in the end. Recorded as take of the row's number; judged by
/// check::CheckUniqueLaw and by the rows.
class ClaimWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "claim";
  static constexpr std::string_view kLaw =
      "of several clients that insert one row, exactly one succeeds and is told so";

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
  std::map<uint64_t, uint64_t> claimed_;  ///< Row to the number of whom was told that he had inserted it.
  std::set<uint64_t> found_taken_;        ///< The rows of which somebody was told that they exist.
  std::string stolen_;                    ///< The first row in which another number was found in the end.
};

}  // namespace orrery
