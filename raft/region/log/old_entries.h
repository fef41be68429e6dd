#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/core/types.h"
#include "storage/engine.h"
#include "storage/raft_log/log_store.h"

namespace orrery {

/// A cache of log entries that are no longer in memory, but must still be applied or sent to a follower. They are read
/// off the event loop, and kept until they are used. Owned by the group's storage; only Read suspends.
class OldEntries {
 public:
  /// A request for the entries [begin, end), limited to about `bytes_max` bytes.
  struct Wish {
    LogIndex begin;
    LogIndex end;
    size_t bytes_max = 0;
  };

  /// Reads the requested entries from the engine. Returns none after an error, or if the first is truncated. Suspends.
  static std::vector<raft::Entry> Read(Engine& engine, RegionId region, const Wish& wish);

  /// Returns whether a read that covers wish.begin has finished. If none was requested yet, it queues one for TakeWish.
  bool Want(const Wish& wish);
  /// Returns the next read to perform, or nullopt if none is queued. The caller must pass its result to OnRead.
  std::optional<Wish> TakeWish();
  void OnRead(LogIndex begin, std::vector<raft::Entry> entries);

  /// Appends the requested entries from the cache to `out`, like LogReader::Entries. Returns false, appending nothing,
  /// if the first entry was not read or no longer matches `log`.
  bool Take(const GroupLog& log, const Wish& wish, std::vector<raft::Entry>& out);
  /// Evicts the entries that were not used since the previous call.
  void Tick();
  /// Evicts all cached entries. Unfinished reads remain.
  void Rest();

 private:
  enum class State : uint8_t { kWished, kReading, kRead, kUnused };
  /// One requested run of consecutive entries, which holds them once they are read.
  struct Stretch {
    Wish wish;
    State state = State::kWished;
    std::vector<raft::Entry> entries = {};

    bool Covers(LogIndex index) const {
      return index == wish.begin || (index > wish.begin && index - wish.begin < entries.size());
    }
  };

  std::vector<Stretch> stretches_;
};

}  // namespace orrery
