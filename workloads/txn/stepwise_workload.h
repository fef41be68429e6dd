#pragma once

#include <map>

#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// Commits one key at a time with locks that expire at once. Between the steps it reads its own keys like a stranger,
/// which starts a recovery, and repeats prewrites. Faults produce these orders only rarely; here every one comes up.
/// The client and the recovery must agree on the outcome and on the commit timestamp.
class StepwiseWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "stepwise";
  static constexpr std::string_view kLaw = "a commit and its recovery agree, in whatever order their steps come";

  using LedgerWorkload::LedgerWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;

 private:
  /// One transaction between its first lock and its last prewrite.
  struct Attempt {
    ProtocolClient& protocol;
    ProtocolTransaction& txn;
    bool pessimistic = false;
    Timestamp min_commit = {};
    std::map<Bytes, uint64_t> answers = {};  ///< The min_commit_ts of each prewritten key; 0: it is no async lock.
  };

  // These suspend.
  Status TakeSteps(Attempt& attempt, Step& step);
  Status Prewrite(Attempt& attempt, const Bytes& key);
  /// Reads just before and at the commit timestamp.
  Status ReadAroundCommit(ProtocolClient& protocol, const ProtocolTransaction& txn);
};

}  // namespace orrery
