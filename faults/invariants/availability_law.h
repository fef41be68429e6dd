#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "faults/cluster/cluster_sight.h"
#include "faults/invariants/trouble_log.h"

namespace orrery::faults {

/// The law of availability, judged while faults last: if stores that are a quorum of each region that a client asks
/// have been well, and have heard each other and a client, without a break for `patience`, then one of the client's
/// operations has succeeded meanwhile.
///
/// What else excuses a silence begins the time anew, too:
///   - a leader that the others rightly keep (it hears a quorum) but that cannot serve this client, unless it must
///     hand over;
///   - another store fell ill while it led one of these regions: the others have to miss it first;
///   - the operator had leadership handed over, or the voters of one of these regions changed;
///   - the client waited for a transaction of somebody else who is alive, or died a moment ago. That such waits end is
///     judged when everything is well again: no lock is left.
class AvailabilityLaw {
 public:
  /// `patience` covers the loss of one leader: until it is missed, another one is elected and the client finds it.
  explicit AvailabilityLaw(Duration patience) : patience_(patience) {}

  /// One of the clients of workloads; several may share a process.
  struct Client {
    NodeId node;
    uint64_t number = 0;  ///< Its own.
    friend auto operator<=>(const Client&, const Client&) = default;
  };
  void OnAsked(const Client& client, Duration now);
  /// Its present operation needs these regions too.
  void OnRegions(const Client& client, const std::set<RegionId>& regions) {
    waits_[client].regions.insert(regions.begin(), regions.end());
  }
  /// The operation that was asked for last has ended; `succeeded`: it was acknowledged.
  void OnAnswered(const Client& client, bool succeeded, Duration now);
  /// It was refused with a proved cause, or skipped. The time from its beginning to that of the next one does not
  /// count, but the time before it still does.
  void OnDeclined(const Client& client, Duration now);
  /// The client itself waits, for somebody else's transaction or of its own accord: its time begins anew.
  void OnWaits(const Client& client, Duration now) { waits_[client].since = now; }
  /// It will not ask any more.
  void OnLeft(const Client& client) { waits_.erase(client); }

  /// After `log` has looked at `sights`. Empty while the law holds, else what is wrong, with the last excuse.
  std::string Look(const TroubleLog& log, const RegionSights& sights);

 private:
  struct Wait {
    Duration since{};  ///< Asks since then and has got nothing, pauses between operations included.
    Duration ended{};  ///< The last operation.
    Duration asked{};  ///< When the last operation began.
    bool waits = false;
    std::vector<std::pair<Duration, Duration>> declined;  ///< The spans that do not count, in order.
    std::set<RegionId> regions;                           ///< Of all operations since then.
    TroubleLog::Spell obstructed;                         ///< By a leader that cannot serve it.
  };
  /// A quorum that should have served, and what excused it last.
  struct Core {
    Duration since{};
    std::string excuse;
  };

  /// How much of the time from `from` to `now` counts.
  static Duration Silence(const Wait& wait, Duration from, Duration now);
  static Core Judge(const TroubleLog& log, NodeId client, const Wait& wait, const std::set<StoreId>& stores);
  /// The quorum with the oldest excuse; nothing if there are no voters.
  static std::pair<std::set<StoreId>, Core> BestCore(const TroubleLog& log, NodeId client, const Wait& wait);

  Duration patience_;
  std::map<Client, Wait> waits_;
};

}  // namespace orrery::faults
