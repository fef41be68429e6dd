#pragma once

#include <cstdint>
#include <map>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery {

/// Limits the snapshots that a store sends, or receives, at a time. Slow or silent stores may hold all ordinary places
/// for ever, with one long transfer or with one after another. While they do, each other store may have a spare place.
/// Nothing here suspends.
class TransferPlaces {
 public:
  static constexpr uint32_t kSparePlaces = 2;

  /// `ordinary` and `patience` are options that must outlive it. A transfer is slow once it has lasted for `patience`,
  /// and from its beginning if a recent one with that store took half as long.
  TransferPlaces(const uint32_t& ordinary, const Duration& patience) : ordinary_(ordinary), patience_(patience) {}

  /// Whether a transfer with `store` may begin.
  bool HasRoomFor(StoreId store, Instant now) const;
  bool has_ordinary_place() const { return transfers_.size() < ordinary_; }
  /// Requires: no running transfer has this `name`.
  void Take(uint64_t name, StoreId store, Instant now);
  /// Requires: a running transfer has this `name`.
  void Release(uint64_t name, bool has_succeeded, Instant now);

 private:
  struct Transfer {
    StoreId store;
    Instant began;
  };

  bool WasSlow(StoreId store, Instant now) const;

  const uint32_t& ordinary_;
  const Duration& patience_;
  std::map<uint64_t, Transfer> transfers_;
  std::map<StoreId, Instant> slow_until_;
};

}  // namespace orrery
