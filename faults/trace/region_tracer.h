#pragma once

#include <map>

#include "api/region.h"
#include "faults/trace/trace_writer.h"

namespace orrery::faults {

/// Describes a region, such as "[start, raw:a) epoch 2.1, voters node1(peer 1) node2(peer 2)".
std::string RegionShapeText(const Region& region);

/// Turns what replicas report of their regions into the lines "region", "split" and "merge": each change once, when
/// the first replica applies it.
class RegionTracer {
 public:
  explicit RegionTracer(TraceWriter write) : write_(std::move(write)) {}

  void OnRegion(const Region& region);
  /// The newest state of a region; null if there never was one. Valid until the next OnRegion.
  const Region* Find(RegionId id) const;

 private:
  struct Known {
    Region region;
    Bytes begin_before;  ///< Its range before the last split.
    Bytes end_before;
    bool merged = false;
  };

  void TraceSplit(const Region& child);
  void TraceMerge(const Region& target);

  TraceWriter write_;
  std::map<RegionId, Known> regions_;
};

}  // namespace orrery::faults
