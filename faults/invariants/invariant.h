#pragma once

#include "runtime/base/ids.h"

namespace orrery {
struct Runtime;
struct StoreConfig;
}  // namespace orrery

namespace orrery::faults {

struct FaultEntry;

/// A check that every simulated cluster runs (invariant_list.h). It reports a violation through SimCluster::Break.
/// No call suspends or makes an event, and all but OnBoot come between events.
class Invariant {
 public:
  virtual ~Invariant() = default;

  /// The world has a node and a disk for this store from now on.
  virtual void OnStoreAdded(StoreId /*store*/) {}
  /// The store is about to start with `config`, to which the invariant may add its observers.
  virtual void OnBoot(StoreId /*store*/, Runtime& /*runtime*/, StoreConfig& /*config*/) {}
  /// A fault of any kind has begun.
  virtual void OnFault(const FaultEntry& /*fault*/) {}
  /// Every fault has ended, and no other will begin.
  virtual void OnHealed() {}
  /// Called after every event, so it must be cheap.
  virtual void AfterEvent() {}
  /// The run is about to end, so expensive checks are due.
  virtual void AtEnd() {}
};

}  // namespace orrery::faults
