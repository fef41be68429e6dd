#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/region.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"

/// What stores tell the placement driver from time to time. They may come late, twice, out of order, or not at all.
namespace orrery {

/// A store says who it is, each time it starts.
struct Registration {
  ClusterId cluster;
  StoreLife life;
  std::string address;
  std::map<std::string, std::string> doors;
  std::map<std::string, std::string> labels;
};

/// How much of its disk reserve a store has left. Travels as a number.
enum class SpaceLevel : uint8_t {
  kOk,
  kLow,        ///< It has begun to use the reserve: no new replicas, and others lead where they can.
  kCritical,   ///< Half is used: it takes entries only for regions that need it for their majority.
  kExhausted,  ///< An eighth is left, which compactions need: even deletions must wait.
};
/// Numbers of later releases count as the worst level.
inline SpaceLevel SpaceLevelOf(uint32_t number) {
  return static_cast<SpaceLevel>(std::min<uint32_t>(number, static_cast<uint32_t>(SpaceLevel::kExhausted)));
}

/// What the leader of a region has measured over about ten seconds.
struct RegionLoad {
  RegionId region;
  uint64_t version = 0;
  uint64_t per_second = 0;  ///< Keys that were read or written, and scans.
  Bytes split_key = {};     ///< Divides the load about evenly; empty if no key does.
  StoreId origin = {};      ///< The store whose Redis clients cause most of it, if there is one.

  friend bool operator==(const RegionLoad&, const RegionLoad&) = default;
};

/// An event loop that is so busy makes its requests queue.
inline constexpr uint32_t kFullLoopPercent = 80;

struct StoreReport {
  StoreLife life;
  uint64_t capacity_bytes = 0;  ///< What it holds, plus `free_bytes`. Zero: not known.
  uint64_t free_bytes = 0;      ///< Without the reserve.
  uint32_t replicas = 0;
  uint32_t leaders = 0;
  // These travel only in clusterpb::ReportStoreRequest.
  bool disk_slow = false;
  SpaceLevel space = SpaceLevel::kOk;
  std::vector<RegionLoad> loads = {};
  uint32_t leader_rank = 0;  ///< api/pd/leader_rank.h.
  /// It has deleted its damaged data for lack of room, and has not got all its replicas back yet.
  bool refilling = false;
  /// Other stores cannot connect to it, or it is empty and they have not tried yet. It gets no new replicas.
  bool address_in_doubt = false;
  bool loop_full = false;  ///< Its event loop has lately been busy for kFullLoopPercent of the time or more.

  friend bool operator==(const StoreReport&, const StoreReport&) = default;
};

/// The most reports of regions in one request, which the placement driver hears without suspending.
inline constexpr size_t kRegionReportsMax = 256;

/// What the leader of a region says of it.
struct RegionReport {
  struct Silent {
    PeerId peer;
    seconds since{0};
    friend bool operator==(const Silent&, const Silent&) = default;
  };

  Region region;
  PeerId leader;     ///< Invalid: no leader was heard yet.
  Term term;         ///< Of the leader.
  LogIndex applied;  ///< By the leader. With `term` it tells which of two reports is older.
  uint64_t size_bytes = 0;
  uint64_t keys = 0;
  std::vector<Silent> silent;   ///< Members that the leader does not hear.
  std::vector<PeerId> pending;  ///< Members that lack much of the log, or wait for a snapshot.

  friend bool operator==(const RegionReport&, const RegionReport&) = default;

  /// nullptr if no leader was heard.
  const RegionMember* Leader() const;
  bool IsPending(PeerId peer) const;
  /// Zero if the leader hears it.
  seconds SilentSince(PeerId peer) const;
};

inline const Region& RegionOf(const RegionReport& report) {
  return report.region;
}

}  // namespace orrery
