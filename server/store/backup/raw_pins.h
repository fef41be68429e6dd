#pragma once

#include <deque>
#include <map>
#include <memory>
#include <tuple>

#include "raft/region/region_snapshot.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"

namespace orrery {

struct Runtime;

/// One state of a region's raw rows.
struct RawPin {
  RegionSnapshot snapshot;
  Term term;
  uint64_t row_writes = 0;  ///< DataMachine::row_writes as of the snapshot.
  uint64_t now_ms = 0;      ///< Rows that have expired by then are absent.
};

/// The states that a store keeps for backups of raw data, which has no versions. They are in memory only, and expire
/// unless they are renewed. Must be destroyed before the engine. Nothing suspends.
class RawPins {
 public:
  /// How long a backup may ask to keep writes paused.
  static constexpr Duration kPauseMin = seconds(1);
  static constexpr Duration kPauseMax = seconds(30);
  static constexpr Duration kHoldMax = hours(24);
  static constexpr size_t kPinsMax = 100'000;

  /// `runtime` outlives it.
  explicit RawPins(Runtime& runtime);

  /// Keeps `pause` until `pause_ends` at most, and `pin` a few seconds longer. Returns the pin's id, which is random: a
  /// pin that was lost is never taken for a later one. kBusy: too many.
  Result<uint64_t> Add(uint64_t cut, RawPin pin, std::shared_ptr<void> pause, Instant pause_ends);
  /// The id of the cut's pin of that version of the region; 0 if there is none.
  uint64_t FindOf(uint64_t cut, const Region& region) const;
  /// Null if it has expired or was never here.
  std::shared_ptr<const RawPin> Find(uint64_t id) const;
  bool IsConfirmed(uint64_t id) const;
  bool WasReleased(uint64_t cut) const;

  /// Ends the pin's pause and keeps it for `hold`.
  void Confirm(uint64_t id, Duration hold);
  void Drop(uint64_t id);
  /// Keeps the cut's confirmed pins for `hold` from now.
  void Renew(uint64_t cut, Duration hold);
  void Release(uint64_t cut);

 private:
  struct Held {
    uint64_t cut = 0;
    std::shared_ptr<const RawPin> pin;
    std::shared_ptr<void> pause;
    Instant pause_ends;
    Instant expires;
    bool confirmed = false;
  };

  /// The cut, and the region with its version.
  using Name = std::tuple<uint64_t, RegionId, uint64_t>;

  static Name NameOf(uint64_t cut, const Region& region) { return {cut, region.id, region.epoch.version}; }
  /// Returns how many.
  size_t DropIf(FunctionRef<bool(const Held&)> is_dropped);
  void Expire();

  Runtime& runtime_;
  Random random_;
  std::map<uint64_t, Held> held_;
  std::map<Name, uint64_t> ids_;   ///< Of those.
  std::deque<uint64_t> released_;  ///< Recent cuts: late copies of their requests must not pause writes again.
  Condition added_{"raw pins"};
  Task expiring_;  ///< Started with the first pin.
  bool is_expiring_ = false;
};

}  // namespace orrery
