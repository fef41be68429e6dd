#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "runtime/base/status.h"

namespace orrery {

struct WorkloadClient;

/// The counts of a workload's operations by outcome, without the final reads. Only OutcomeTally updates them.
struct WorkloadStats {
  uint64_t acknowledged = 0;
  uint64_t failed = 0;   ///< Certainly without effect.
  uint64_t unknown = 0;  ///< Nobody knows; see StatusCode::kUnknownOutcome.
  uint64_t refused = 0;  ///< The cluster declined them, for a cause that was proved.
  uint64_t skipped = 0;  ///< The workload had nothing to ask, or gave the operation up of its own accord.

  uint64_t total() const { return acknowledged + failed + unknown + refused; }
};

/// Why a cluster may decline an operation.
enum class RefusalCause : uint8_t {
  kNoSpace,       ///< A disk is nearly full.
  kNoMemory,      ///< A store is short of memory.
  kUnfinalized,   ///< The cluster is not finalized at the version that the operation needs.
  kTooOld,        ///< Garbage collection or a compaction has passed the timestamp or the revision.
  kConflict,      ///< Another operation came first, or a lock has expired.
  kRights,        ///< The user lacks a grant or the password.
  kGone,          ///< What the operation names was deleted or revoked, or has expired.
  kRegionBorder,  ///< The keys of an atomic batch lie in several regions.
};

/// How one operation ended. It has no default, so that success must be stated.
class OperationOutcome {
 public:
  /// The availability invariant accepts a refusal and a skipped operation as it does a success. An
  /// unexplained outcome counts as failed, and breaks the workload's verdict.
  enum class Kind : uint8_t { kAcknowledged, kRefused, kFailed, kUnknown, kSkipped, kUnexplained };

  static OperationOutcome Acknowledged() { return OperationOutcome(Kind::kAcknowledged); }
  /// Requires: the caller has proved `cause`, or has handed the refusal to a check that will.
  static OperationOutcome Refused(RefusalCause cause) {
    OperationOutcome outcome(Kind::kRefused);
    outcome.cause_ = cause;
    return outcome;
  }
  static OperationOutcome Failed() { return OperationOutcome(Kind::kFailed); }
  static OperationOutcome Unknown() { return OperationOutcome(Kind::kUnknown); }
  static OperationOutcome Skipped() { return OperationOutcome(Kind::kSkipped); }
  /// Requires: !status.ok().
  static OperationOutcome Unexplained(Status status) {
    OperationOutcome outcome(Kind::kUnexplained);
    outcome.status_ = std::move(status);
    return outcome;
  }

  Kind kind() const { return kind_; }
  /// Requires: kRefused.
  RefusalCause cause() const { return cause_; }
  /// Of an unexplained outcome; Ok for any other.
  const Status& status() const { return status_; }

 private:
  explicit OperationOutcome(Kind kind) : kind_(kind) {}

  Kind kind_;
  RefusalCause cause_ = RefusalCause::kConflict;
  Status status_;
};

/// Counts the outcomes of a workload's operations. No other code may count them. Nothing here suspends.
class OutcomeTally {
 public:
  /// Counts one operation for the workload and for `client`.
  void Count(WorkloadClient& client, const OperationOutcome& outcome);
  /// The same with WorkloadClient::OutcomeOf.
  void Count(WorkloadClient& client, const Status& status);

  const WorkloadStats& stats() const { return stats_; }
  /// The first status that nothing explained; Ok if there was none.
  const Status& unexplained() const { return unexplained_; }

 private:
  WorkloadStats stats_;
  Status unexplained_;
};

/// For a refusal that depends on state which the workload cannot see. It becomes a failure, so the operation is
/// repeated once the faults have stopped changing.
inline Status AsFailure(const Status& refusal) {
  return refusal.ok() ? refusal : Status(StatusCode::kUnavailable, refusal.ToString());
}

}  // namespace orrery
