#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "workloads/admin/gc_client.h"
#include "workloads/admin/late_copies.h"
#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// Clients hold back garbage collection with service safe points, read as of them while keys are overwritten, and
/// renew, release or abandon them. Others try to advance the safe point. A client has one hold at a time, of at most 24
/// s, and never asks to collect more than the retention allows, so other workloads keep their guarantees and their
/// collection.
class SafePointWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "safe-points";
  static constexpr std::string_view kLaw =
      "a held transaction can read and lock; the safe point never passes a hold, never goes back, and advances later";

  explicit SafePointWorkload(const WorkloadOptions& options) : LedgerWorkload(options), holds_(options.clients) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  bool needs_simulator() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  /// Waits until the safe point has passed every hold, those that nobody released too. Then reads everything.
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 protected:
  Status Perform(Step& step) override;

 private:
  /// An acknowledged hold that its client has not begun to release.
  struct Hold {
    std::string service;
    Timestamp at;
    bool was_issued = false;  ///< The placement driver gave `at` to this client, so no other transaction began there.
    seconds ttl{0};
    uint64_t valid_until_ms = 0;  ///< It has not expired while timestamps are below this.
    Instant drop_at;              ///< By its client's clock.
    LateCopies copies;            ///< Of the requests that have registered it.
  };

  /// The hold was released or refused.
  void OnEnded(Hold hold);
  /// Whether the list has only holds that were asked for, and none of `ended`.
  Status CheckNoneExtra(const Step& step, const std::map<std::string, Timestamp>& listed,
                        const std::deque<Hold>& ended) const;
  std::string ServicePrefix() const { return options().key_prefix + "snapshot-"; }

  // These suspend.
  Status Acquire(Step& step);
  /// Holds a timestamp that is never reached. That keeps no version, so the TTL may be as long as any.
  Status HoldFuture(Step& step);
  Status Renew(Step& step, Hold& hold);
  Status Drop(Step& step);
  Status ReadHeld(Step& step, const Hold& hold);
  /// Locks and unlocks a key of its own for a transaction that began at the hold.
  Status LockHeld(Step& step, const Hold& hold);
  /// Returns `refusal`, or a violation if the hold has not expired. `what` names the refused request.
  static Status ExcuseIfExpired(Step& step, const Hold& hold, std::string_view what, Status refusal);
  Status Advance(Step& step);
  /// Checks the state that `fetch` returns against the holds and the safe points acknowledged before.
  Status Observe(Step& step, FunctionRef<Result<GcClient::State>()> fetch);

  std::vector<std::optional<Hold>> holds_;  ///< By client.
  std::map<std::string, Timestamp> asked_;  ///< Every hold, by service.
  std::deque<Hold> ended_;                  ///< The latest that were released or refused.
  Timestamp safe_point_;                    ///< The greatest that anybody has seen.
  Timestamp newest_hold_;                   ///< The greatest that anybody has asked for.
};

}  // namespace orrery
