#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/core/types.h"
#include "storage/engine.h"
#include "storage/raft_log/log_store.h"

namespace orrery {

/// Stretches of a leader's log that lagging followers need and that are no longer in memory. They are read away from
/// the loop, and kept until they are sent. Owned by the group's storage; only Read suspends.
class OldEntries {
 public:
  struct Wish {
    LogIndex begin;
    LogIndex end;
    size_t bytes_max = 0;
  };

  /// Empty after an error, or if the first entry is gone. Suspends.
  static std::vector<raft::Entry> Read(Engine& engine, RegionId region, const Wish& wish);

  /// Whether a read for the first entry of `wish` has ended. If none has begun, TakeWish will ask for it.
  bool Want(const Wish& wish);
  /// Answer each with OnRead.
  std::optional<Wish> TakeWish();
  void OnRead(LogIndex begin, std::vector<raft::Entry> entries);

  /// As LogReader::Entries. False if the first was not read, or is no longer that of `log`: then nothing is appended.
  bool Take(const GroupLog& log, const Wish& wish, std::vector<raft::Entry>& out);
  /// Forgets what nobody has taken since the last call.
  void Tick();
  /// Forgets all that was read.
  void Rest();

 private:
  enum class State : uint8_t { kWished, kReading, kRead, kUnused };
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
