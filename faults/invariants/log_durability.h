#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "raft/core/raft.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {

/// Checks that what the replicas of one store report as durable is durable on the store's simulated disk, by whichever
/// path it was written. RaftLaws counts quorums by these reports. Changes nothing.
///
///   durable-on-disk  when a replica reports an entry or a vote as durable, the engine's log would survive a power loss
///                    up to a point beyond where it ended when the replica took that entry or vote
///   merge-durable    when a merge takes effect anywhere, every member's part in it is durable in that sense
class LogDurability {
 public:
  /// `disk` outlives it.
  explicit LogDurability(const sim::SimDisk& disk) : disk_(disk) {}

  /// A replica starts from what the store has kept.
  void OnStarted(RegionId region, const raft::RaftView& view);
  /// After every step of a replica. Empty while the invariant holds, else what is wrong.
  std::string OnView(RegionId region, const raft::RaftView& view);
  /// As StoreObserver::OnMerging, in the store's `boot`.
  void OnMerging(RegionId region, bool merging, uint64_t boot);
  /// Whether the replica began to merge in this `boot`, and nothing has been synced since.
  bool IsMergeLosable(RegionId region, uint64_t boot) const;

 private:
  /// Where the engine's log ended before something could be written to it.
  template <class Number>
  struct Mark {
    Number number;
    sim::SimDisk::LogEnd end;
  };
  struct Replica {
    LogIndex last_index;
    raft::ReadyNumber term_ready;
    std::deque<Mark<LogIndex>> entries;
    std::deque<Mark<raft::ReadyNumber>> votes;
  };

  /// Drops the marks up to `durable`. False if the disk does not bear out the last of them.
  template <class Number>
  bool Confirm(std::deque<Mark<Number>>& marks, Number durable) const;

  const sim::SimDisk& disk_;
  std::map<RegionId, Replica> replicas_;
  std::map<RegionId, Mark<uint64_t>> merging_;  ///< With the boot.
};

}  // namespace orrery::faults
