#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "faults/cluster/cluster_sight.h"

namespace orrery::faults {

/// The law of availability, judged while faults last: if stores that decide by themselves have been well, and have
/// heard each other and a client, without a break for `patience`, then one of the client's operations has succeeded
/// meanwhile.
///
/// What else excuses a silence begins the time anew, too:
///   - a leader that the others rightly keep (it hears a quorum) but that cannot serve this client, unless it must
///     hand over;
///   - another store fell ill while it led: the others have to miss it first;
///   - the operator had leadership handed over, or the voters changed;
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
  /// The operation that was asked for last has ended; `succeeded`: it was acknowledged.
  void OnAnswered(const Client& client, bool succeeded, Duration now);
  /// The client itself waits, for somebody else's transaction or of its own accord: its time begins anew.
  void OnWaits(const Client& client, Duration now) { waits_[client].since = now; }
  /// It will not ask any more.
  void OnLeft(const Client& client) { waits_.erase(client); }

  /// A moment later than the last one. `ails` says why a client's process cannot ask now; empty: it can. Empty while
  /// the law holds, else what is wrong, with the excuses that were looked for.
  std::string Look(const ClusterSight& sight, const std::function<std::string_view(NodeId)>& ails);

 private:
  /// Since when something has been as it should be, and what was wrong before.
  struct Spell {
    Duration since{};  ///< The last moment of trouble.
    Duration fell{};   ///< When that trouble began.
    std::string_view trouble = "not looked at";
    bool ill = false;

    void Note(std::string_view trouble_now, Duration now);
  };
  struct Wait {
    Duration since{};  ///< Asks since then and has got nothing, pauses between operations included.
    Duration ended{};  ///< The last operation.
    bool waits = false;
  };
  /// A quorum that should have served, and what excused it last.
  struct Core {
    Duration since{};
    std::string excuse;
  };

  void NoteStores(const ClusterSight& sight);
  void NoteClient(const ClusterSight& sight, NodeId client, std::string_view ails);
  Core Judge(const ClusterSight& sight, NodeId client, const std::set<StoreId>& stores) const;
  /// The quorum with the oldest excuse; nothing if there are no voters.
  std::pair<std::set<StoreId>, Core> BestCore(const ClusterSight& sight, NodeId client) const;
  Spell& Way(NodeId a, NodeId b) { return ways_[std::minmax(a, b)]; }
  const Spell& Way(NodeId a, NodeId b) const { return ways_.at(std::minmax(a, b)); }

  Duration patience_;
  std::map<Client, Wait> waits_;
  std::map<NodeId, Spell> nodes_;
  std::map<std::pair<NodeId, NodeId>, Spell> ways_;
  std::map<NodeId, Spell> obstructed_;  ///< Clients, by leaders that cannot serve them.
  std::map<StoreId, uint64_t> lives_;
  std::map<StoreId, Duration> lost_;  ///< When each last fell ill while it led.
  Spell operator_;
  Electorate electorate_;
};

}  // namespace orrery::faults
