#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "runtime/base/ids.h"

namespace orrery {

/// Chooses the next hop to each other store: the store itself or, while the link to it is broken, a relay.
///
/// A store that is sent messages and stays silent is probed, first directly and then through other stores. A probe is
/// answered along the path that it took, so an answer proves that path in both directions. A relay is used only while
/// it carries answers, so nothing is relayed to a dead store. Time is Tick(). Pure.
class StoreRoutes {
 public:
  /// Probes leave every `period_ticks`, which is positive. A broken link is bypassed after three to four periods.
  explicit StoreRoutes(uint32_t period_ticks);

  StoreId NextHop(StoreId to) const;

  /// The link is in use. Not for the probes of Tick(), nor for answers.
  void OnSent(const StoreLife& to);
  // In these three, `hop` is the store that delivered the frame: the sender or a relay.
  void OnFrame(StoreId from, StoreId hop);
  void OnProbe(const StoreLife& from, StoreId hop);
  void OnAnswer(StoreId from, StoreId hop);

  struct Probe {
    StoreLife to;
    StoreId hop;
    friend bool operator==(const Probe&, const Probe&) = default;
  };
  /// Returns the probes to send now.
  std::vector<Probe> Tick();

 private:
  /// A link that has not been shown to work since it was last used. Times are in ticks.
  struct Link {
    StoreLife to;
    uint64_t probe_at = 0;
    uint64_t used_at = 0;
    bool suspect = false;  ///< Only an answer clears it: the link may be broken in one direction.
    bool probed = false;   ///< A direct probe has left; relays are tried from the next one on.
    StoreId relay;
    uint64_t relay_answered_at = 0;
    StoreId last_candidate;
  };

  Link& Use(const StoreLife& to);
  void ProbeRelays(Link& link, std::vector<Probe>& probes) const;

  uint64_t period_;
  uint64_t now_ = 0;
  std::map<StoreId, Link> unproven_;
  std::set<StoreId> neighbours_;  ///< They have delivered a frame since they were last probed.
};

}  // namespace orrery
