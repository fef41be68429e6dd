#pragma once

#include <memory>

#include "raft/region/observer.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

/// Writes to a world's trace what its stores are asked, answer and apply (docs/explain.md). It makes no event, so the
/// fingerprint is the same with and without it.
class ClusterTracer {
 public:
  /// `world` outlives it.
  explicit ClusterTracer(sim::World& world);
  ~ClusterTracer();

  /// An observer for `store` that passes everything on to `inner`; `inner` itself if the world has no trace. Both live
  /// as long as the tracer. Requires: the same `inner` at each call for one store.
  StoreObserver* Around(StoreId store, StoreObserver* inner);

 private:
  class State;
  std::unique_ptr<State> state_;  ///< Null without a trace.
};

}  // namespace orrery::faults
