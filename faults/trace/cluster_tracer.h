#pragma once

#include <memory>

#include "faults/trace/trace_writer.h"
#include "raft/region/observer.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

class PromiseLedger;

/// Observes the requests, answers and applied commands of a world's stores. Checks them (VersionAudit, AnswerAudit,
/// RowTracer, LateRequestInvariant), and writes them to the trace if the world has one (docs/simulate/explain.md). It
/// makes no event, so the fingerprint is the same with and without it.
class ClusterTracer {
 public:
  /// `world` outlives it. `report` gets the anomalies.
  ClusterTracer(sim::World& world, ViolationSink report);
  ~ClusterTracer();

  /// An observer for `store` that passes everything on to `inner`. Both live as long as the tracer. Requires: the same
  /// `inner` at each call for one store. `election_timeout`: of the boot that begins.
  StoreObserver* Around(StoreId store, StoreObserver* inner, Duration election_timeout);
  /// After every event.
  void Look();
  /// As VersionAudit::Exempt, for all keys.
  void ExemptAllKeys();
  /// As ClusterObserver::WasLookedUp.
  bool WasLookedUp(uint64_t start_timestamp) const;
  /// For StateChecker. Lives as long as the tracer.
  PromiseLedger& ledger();

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace orrery::faults
