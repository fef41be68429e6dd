#pragma once

#include "api/pd/moment.h"
#include "runtime/base/time.h"

namespace orrery {

class Clock;
class PdClient;

/// Asks whether the cluster still contains `moment`, and returns its present moment, with a new timestamp and the same
/// keyspace. Suspends.
///   kCompacted        the cluster has another history
///   kNotFound         the moment's keyspace was deleted
///   kVersionMismatch  the moment has an era, and the placement driver runs a release without eras
///   kTimeout
Result<Moment> CheckMoment(PdClient& pd, const Moment& moment, Deadline deadline);

/// Notices when a cluster leaves the history that a long job has seen. Many fibers may share one.
class HistoryWitness {
 public:
  /// `pd` outlives it. If it is null, the cluster has no placement driver, and every call succeeds.
  HistoryWitness(PdClient* pd, Moment seen) : pd_(pd), seen_(seen) {}

  /// The latest moment that it has seen.
  const Moment& seen() const { return seen_; }

  /// Ok if the cluster contains all moments that it has seen. Then it has seen the present. Errors of CheckMoment.
  /// Suspends.
  Status Confirm(Deadline deadline);
  /// As Confirm, but at most once a second. No cluster is stopped, copied and started again in less.
  Status Glance(Clock& clock, Deadline deadline);

 private:
  PdClient* pd_;
  Moment seen_;
  Instant next_glance_ = Instant::Min();
};

}  // namespace orrery
