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

/// A snapshot of a region's raw rows that is kept for a backup.
struct RawPin {
  RegionSnapshot snapshot;
  Term term;
  uint64_t row_writes = 0;  ///< DataMachine::row_writes as of the snapshot.
  uint64_t now_ms = 0;  ///< The snapshot's time in milliseconds since 1970. Rows that expired by then count as absent.
};

/// The region snapshots ("pins") that a store keeps for backups of raw data, which has no versions. A `cut` is the id
/// that all pins of one attempt at a consistent state share. Pins are in memory only, and expire unless they are
/// renewed. Must be destroyed before the engine. Nothing suspends.
class RawPins {
 public:
  /// The shortest and the longest time for which a backup may ask to pause writes.
  static constexpr Duration kPauseMin = seconds(1);
  static constexpr Duration kPauseMax = seconds(30);
  static constexpr Duration kHoldMax = hours(24);
  static constexpr size_t kPinsMax = 100'000;

  /// `runtime` must outlive it.
  explicit RawPins(Runtime& runtime);

  /// Adds an unconfirmed pin. It holds `pause`, which blocks writes, until `pause_ends` at most, and `pin` for 10 s
  /// longer. Returns a random id, so that a lost pin is never mistaken for a later one. Fails with kBusy at kPinsMax.
  Result<uint64_t> Add(uint64_t cut, RawPin pin, std::shared_ptr<void> pause, Instant pause_ends);
  /// Returns the id of the pin that the backup attempt `cut` has for this version of the region; 0 if there is none.
  uint64_t FindOf(uint64_t cut, const Region& region) const;
  /// Returns the pin with this id, or null if it is unknown, expired or released.
  std::shared_ptr<const RawPin> Find(uint64_t id) const;
  bool IsConfirmed(uint64_t id) const;
  bool WasReleased(uint64_t cut) const;

  /// Marks the pin as confirmed, lets writes continue, and keeps the pin for `hold` from now.
  void Confirm(uint64_t id, Duration hold);
  void Drop(uint64_t id);
  /// Keeps the confirmed pins of the backup attempt `cut` for `hold` from now.
  void Renew(uint64_t cut, Duration hold);
  void Release(uint64_t cut);

 private:
  /// One pin, with its pause of writes and its expiry.
  struct Held {
    uint64_t cut = 0;
    std::shared_ptr<const RawPin> pin;
    std::shared_ptr<void> pause;
    Instant pause_ends;
    Instant expires;
    bool confirmed = false;
  };

  /// Identifies a pin by its backup attempt (`cut`), its region and the region's version.
  using Name = std::tuple<uint64_t, RegionId, uint64_t>;

  static Name NameOf(uint64_t cut, const Region& region) { return {cut, region.id, region.epoch.version}; }
  /// Drops the pins for which `is_dropped` is true, and returns their number.
  size_t DropIf(FunctionRef<bool(const Held&)> is_dropped);
  void Expire();

  Runtime& runtime_;
  Random random_;
  std::map<uint64_t, Held> held_;
  std::map<Name, uint64_t> ids_;  ///< The ids of the pins in `held_`, by name.
  /// The recently released backup attempts, whose delayed requests must not pause writes again.
  std::deque<uint64_t> released_;
  Condition added_{"raw pins"};
  Task expiring_;  ///< The fiber that expires pins and pauses. It starts with the first pin.
  bool is_expiring_ = false;
};

}  // namespace orrery
