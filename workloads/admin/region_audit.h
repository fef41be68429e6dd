#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "api/region.h"
#include "runtime/base/status.h"

namespace orrery {

/// Checks the regions that the placement driver returns. Its map may lag and have gaps, and a new leader may know less
/// than the previous one, so epochs must only be monotonic within one leadership. Every violation is a kCorruption.
/// Nothing here suspends.
class RegionAudit {
 public:
  /// Identifies a leadership: the member that answered, and the number of elections so far.
  using Leadership = std::pair<StoreId, uint64_t>;
  /// When a request was sent, as returned by Now().
  using Time = uint64_t;

  Time Now() const { return now_; }

  /// Checks one returned region against `applied`, its newest state before any later merge, and against earlier
  /// answers. `leader` is invalid if none was named. `source` is empty if an election overlapped the request.
  Status Check(const Region& region, StoreId leader, const std::map<RegionId, Region>& applied,
               const std::optional<Leadership>& source, Time sent);

  /// The regions that no answer of `source` may leave out, by key: it had returned them before the request was `sent`,
  /// and they have been neither split nor merged since. `applied` holds the newest state of every region.
  std::vector<Region> Known(const std::map<RegionId, Region>& applied, const std::optional<Leadership>& source,
                            Time sent) const;
  /// Checks that `returned` has each region of `known` that overlaps [begin, end). An empty `end` is no end.
  static Status CheckNoneMissing(std::span<const Region> known, std::span<const Region> returned, ByteView begin,
                                 ByteView end);

  /// Checks that `regions` are in key order, disjoint, and each overlap [begin, end). An empty `end` is no end.
  static Status CheckScan(std::span<const Region> regions, ByteView begin, ByteView end);

 private:
  struct Answer {
    Leadership source;
    RegionEpoch epoch;
    Time received = 0;
  };

  Status CheckOrder(const Region& region, const Leadership& source, Time sent);

  Time now_ = 0;
  std::map<std::pair<RegionId, uint64_t>, std::pair<Bytes, Bytes>> ranges_;  ///< By version.
  std::map<RegionId, Answer> latest_;
};

}  // namespace orrery
