#pragma once

#include "api/pd/moment.h"
#include "runtime/base/time.h"

namespace orrery {

class Clock;
class PdClient;

/// Checks that the cluster's history still contains the position `moment`, and returns the present position, with a new
/// timestamp and the same keyspace. Suspends. The errors are:
///   kCompacted        the cluster was created again, recovered or rolled back since
///   kNotFound         the moment's keyspace was deleted
///   kVersionMismatch  the moment has a PD leadership id (`era`), but PD runs a release before 0.4.0
///   kTimeout          PD did not answer before the deadline
Result<Moment> CheckMoment(PdClient& pd, const Moment& moment, Deadline deadline);

/// Detects that a cluster was created again, recovered or rolled back during a long job. Many fibers may share one.
class HistoryWitness {
 public:
  /// `pd` must outlive it. If `pd` is null, the cluster has no PD, and every call succeeds.
  HistoryWitness(PdClient* pd, Moment seen) : pd_(pd), seen_(seen) {}

  /// Returns the latest position in the cluster's history that was observed.
  const Moment& seen() const { return seen_; }

  /// Checks that the cluster's history still contains seen(), and then advances seen() to the present. It has the
  /// errors of CheckMoment. Suspends.
  Status Confirm(Deadline deadline);
  /// Calls Confirm, unless Glance did so successfully within the last second. A rollback takes longer than that.
  Status Glance(Clock& clock, Deadline deadline);

 private:
  PdClient* pd_;
  Moment seen_;
  Instant next_check_ = Instant::Min();
};

}  // namespace orrery
