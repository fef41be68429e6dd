#pragma once

#include <deque>
#include <vector>

#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// A workload whose operations fall behind the GC safe point. While keys are overwritten and deleted, clients read as
/// of up to 25 s ago, leave transactions open for up to 20 s before or after their prewrite, and resend requests of any
/// age, also those of writes that have left no trace.
class OvertakenWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "overtaken";
  static constexpr std::string_view kLaw =
      "old reads, long transactions and late copies of requests are right or refused as too old, never wrong";

  explicit OvertakenWorkload(const WorkloadOptions& options)
      : LedgerWorkload(options), suspended_(options.clients), erased_(options.clients) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  /// Rolls back the transactions that are still open, then reads everything.
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 protected:
  Status Perform(Step& step) override;

 private:
  struct Suspended {
    Tracked tracked;
    Keyspace keyspace;
    Instant until;
  };
  /// Copies of the requests that wrote a key which was deleted right afterwards.
  struct Erased {
    std::vector<RequestCopy> copies;
    Instant collected;  ///< Without faults, both versions are gone by then.
  };

  Status WriteAndErase(Step& step);
  Status ReadOld(ProtocolClient& protocol, Step& step);
  Status Resend(Step& step);
  Status Suspend(Step& step);
  /// Finishes one of the client's transactions whose time has come.
  Status Resume(Step& step, Suspended suspended);

  std::vector<std::vector<Suspended>> suspended_;  ///< By client.
  std::vector<std::deque<Erased>> erased_;         ///< By client, the oldest first.
  std::vector<RequestCopy> copies_;
};

}  // namespace orrery
