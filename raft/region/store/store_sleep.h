#pragma once

#include <vector>

#include "raft/region/peer.h"

namespace orrery {

class Store;

/// Lets the idle regions of a store sleep (sleep.h). It exchanges heartbeats with the stores that sleeping replicas
/// rely on, and notifies the replicas when one of those falls silent, returns or restarts. Nothing suspends.
class StoreSleep {
 public:
  /// Both arguments must outlive it.
  StoreSleep(Store& store, const StoreContext& context) : store_(store), context_(context) {}

  /// Handles an item of the kind kPresence, kSleep, kAsleep or kWake.
  void OnNote(const StoreLife& from, const EnvelopeItem& item);
  void OnStoreChanged(const StoreLife& store, WakeCause cause);
  void Tick();
  /// Sends the due heartbeats and heartbeat replies. Call it only from the event loop, so that a store whose loop is
  /// stuck is as silent as its regions would be.
  void SendPresence();

 private:
  void ConfirmSleep();

  Store& store_;
  const StoreContext& context_;
  bool asks_presence_ = false;           ///< True if SendPresence must send a heartbeat to every watched store.
  std::vector<StoreLife> presence_for_;  ///< The stores whose heartbeats SendPresence must answer.
  /// Paces ConfirmSleep: each tick adds the number of replicas, and each replica that is checked costs kConfirmTicks.
  uint64_t confirm_credit_ = 0;
  RegionId confirmed_;  ///< The last region whose sleep was confirmed.
};

}  // namespace orrery
