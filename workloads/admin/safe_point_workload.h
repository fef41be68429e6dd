#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "workloads/admin/gc_client.h"
#include "workloads/admin/late_copies.h"
#include "workloads/expiries.h"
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
      "a held transaction can read and lock; the safe point never passes a hold, never goes back, and advances later; "
      "a hold has the timestamp and the TTL of its request";

  explicit SafePointWorkload(const WorkloadOptions& options) : LedgerWorkload(options), current_(options.clients) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  bool needs_simulator() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  /// Waits until the safe point has passed every hold, those that nobody released too. Then reads everything.
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 protected:
  Status Perform(Step& step) override;

 private:
  /// A hold that some client has requested. All its terms come from the requests and their acknowledgements.
  struct Hold {
    enum class State : uint8_t {
      kInDoubt,  ///< Its first request or its release has no answer.
      kHeld,     ///< It was acknowledged, and no release was sent.
      kEnded,    ///< It was released or refused.
    };

    std::string service;
    Timestamp at;
    seconds ttl{0};
    LateCopies copies;  ///< Tracks late copies of the requests that registered the hold.
    State state = State::kInDoubt;
    ExpiryBounds expiry = {};  ///< In the time of PD's timestamps. A late copy of a request may exceed the latest.
    bool was_issued = false;   ///< The placement driver gave `at` to this client, so no other transaction began there.
    Instant drop_at = {};      ///< By its client's clock.
  };
  using Holds = std::map<std::string, Hold>;

  /// Adds a hold with a name of its own, so that a late copy of a request cannot affect any other.
  Hold& NewHold(Step& step, Timestamp at, seconds ttl);
  /// Checks one hold of PD's list. `before` is from before the request for the list, and `now` from after its answer.
  Status CheckListed(const Step& step, const std::string& service, const GcClient::ListedHold& listed,
                     const Holds& before, Timestamp now) const;
  std::string ServicePrefix() const { return options().key_prefix + "snapshot-"; }

  // These suspend.
  /// Registers or renews the hold, and updates its expiry. `before` was issued before the call. Returns false if PD has
  /// refused it, or if it may have lapsed before this renewal. `may_be_late` is as in GcClient::Hold.
  static Result<bool> Register(Step& step, Hold& hold, Timestamp before, bool may_be_late);
  static Status Release(Step& step, Hold& hold);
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

  Holds holds_;                 ///< Every hold, by service. None is ever removed.
  std::vector<Hold*> current_;  ///< The hold that each client uses, or null.
  Timestamp safe_point_;        ///< The greatest that anybody has seen.
  Timestamp newest_hold_;       ///< The greatest that anybody has asked for.
};

}  // namespace orrery
