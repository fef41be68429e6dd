#pragma once

#include <map>

#include "api/pd/pd_reports.h"
#include "pd/region_activity.h"
#include "pd/region_index.h"
#include "pd/state/pd_state.h"
#include "pd/state/region_map.h"
#include "runtime/base/time.h"

namespace orrery {

/// A store as the placement driver sees it now.
struct StoreView {
  StoreRecord record;
  StoreReport report;  ///< The last one.
  /// How long nothing was heard of it, counted only while the placement driver itself was listening.
  Duration silent{0};
  bool has_reported = false;  ///< To this leader.

  friend bool operator==(const StoreView&, const StoreView&) = default;
};

/// What the leader of the placement driver believes about the cluster: what its log holds, and what stores have
/// reported since. It hears, it does not know. A value, and all that the planner looks at.
class ClusterView {
 public:
  ClusterView() = default;
  /// A leadership begins: nobody has been silent yet, and no leader of a region was heard.
  explicit ClusterView(const PdState& state) { Learn(state); }

  /// Takes over what the log holds: wishes, stores and regions it has heard less of. Call it when something was
  /// decided.
  void Learn(const PdState& state);

  /// Time goes on. When much more of it has passed since the last call than between two calls, this process was paused,
  /// and did not listen: nobody is called silent for that.
  void Advance(Instant now);

  /// kNotFound: the store must register first. kWrongTarget: it did, but with another life. kConflict: it
  /// was removed.
  Status HearStore(const StoreReport& report);
  /// kConflict: something newer is known. kInvalidArgument: no such region can be.
  Status HearRegion(RegionReport report);

  uint32_t replicas() const { return replicas_; }
  const PdConfig& config() const { return config_; }
  const PdPolicy& policy() const { return policy_; }
  /// Whether all stores know merges.
  bool may_merge() const { return may_merge_; }
  /// The size in bytes at which stores split regions.
  uint64_t split_bytes() const { return split_bytes_; }
  void set_split_bytes(uint64_t bytes) { split_bytes_ = bytes; }
  const RegionActivity& activity() const { return activity_; }
  RegionActivity& activity() { return activity_; }
  const std::map<StoreId, StoreView>& stores() const { return stores_; }
  const RegionMap<RegionReport>& regions() const { return regions_; }
  /// regions(), by store.
  const RegionIndex& index() const { return index_; }

 private:
  /// Puts the report into regions_ and index_. Requires: `news` is how regions_ judges it, and not kOutdated.
  void Take(RegionReport report, RegionMap<RegionReport>::News news);

  uint32_t replicas_ = 3;
  PdConfig config_;
  PdPolicy policy_;
  bool may_merge_ = false;
  uint64_t split_bytes_ = kDefaultSplitBytes;
  RegionActivity activity_;
  std::map<StoreId, StoreView> stores_;
  RegionMap<RegionReport> regions_;
  RegionIndex index_;
  Instant now_ = Instant::Min();
};

}  // namespace orrery
