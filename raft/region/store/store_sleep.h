#pragma once

#include <vector>

#include "raft/region/peer.h"

namespace orrery {

class Store;

/// The store's part in the sleep of regions (sleep.h). It exchanges heartbeats with the stores that sleeping replicas
/// rely on, and tells the replicas when one of those falls silent, returns or restarts. Nothing suspends.
class StoreSleep {
 public:
  /// Both arguments outlive it.
  StoreSleep(Store& store, const StoreContext& context) : store_(store), context_(context) {}

  /// Handles an item of the kind kPresence, kSleep, kAsleep or kWake.
  void OnNote(const StoreLife& from, const EnvelopeItem& item);
  void OnStoreChanged(const StoreLife& store, WakeCause cause);
  void Tick();
  /// Call it only during a turn, so that a store whose loop is stuck is as silent as its regions would be.
  void SendPresence();

 private:
  void ConfirmSleep();

  Store& store_;
  const StoreContext& context_;
  bool asks_presence_ = false;           ///< The next turn sends a heartbeat to every watched store.
  std::vector<StoreLife> presence_for_;  ///< The stores whose heartbeats the next turn answers.
  uint64_t confirm_credit_ = 0;          ///< Grows by the number of replicas with each tick.
  RegionId confirmed_;                   ///< The last region whose sleep was confirmed.
};

}  // namespace orrery
