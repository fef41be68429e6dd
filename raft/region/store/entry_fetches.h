#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>

#include "raft/region/log/old_entries.h"
#include "raft/region/options.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class Peer;
struct Runtime;

/// Paces the reads of old entries for followers that are behind, by the send queues to their stores. Each region's
/// window limits only that region, so after an outage all regions together would overflow the queue. What it drops
/// must be read again, and includes the heartbeats of other regions. Owned by the store. Nothing here suspends.
class EntryFetches {
 public:
  /// Reads the entries and hands them to the region. It runs in a fiber of its own, and may suspend.
  using Fetch = std::function<void(RegionId, const OldEntries::Wish&)>;

  /// `runtime` and `options` outlive it.
  EntryFetches(Runtime& runtime, const RegionOptions& options, Fetch fetch);

  /// Queues a read that `peer` needs for a follower, or in order to apply the entries.
  void Add(const Peer& peer, const OldEntries::Wish& wish);
  /// Begins the reads for whose entries there is room. The store calls it after each flush of its messages, and makes
  /// a turn whenever a read ends.
  void BeginSome();
  /// Ends the reads in progress.
  void KillAll() { reading_.KillAll(); }

 private:
  struct Read {
    RegionId region;
    OldEntries::Wish wish;
  };
  struct Receiver {
    std::deque<Read> waiting;
    Instant last_begun = Instant::Min();
  };

  size_t QueuedBytes(StoreId to) const;
  /// Of those who may be served now, the one whose last read began first. Null if there is none.
  Receiver* NextReceiver();

  Runtime& runtime_;
  const RegionOptions& options_;
  const Fetch fetch_;
  std::map<StoreId, Receiver> receivers_;  ///< An invalid id stands for reads without a known receiver.
  TaskGroup reading_;
};

}  // namespace orrery
