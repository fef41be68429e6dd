#pragma once

#include <optional>
#include <string>

#include "pd/cluster_view.h"
#include "pd/operators.h"
#include "pd/plan/planner.h"

namespace orrery {

/// What the leader of the placement driver does about regions: hears reports, makes plans, and answers each report with
/// what the region's leader shall do next. All of it is in memory and ends with the leadership: what was half done is
/// seen in the next reports, and planned anew. Never suspends.
class Coordinator {
 public:
  /// A leadership begins, with what its log holds.
  Coordinator(const PdState& state, Instant now);

  /// Something was decided or recorded since.
  void Learn(const PdState& state) { view_.Learn(state); }
  /// As ClusterView::set_split_bytes.
  void set_split_bytes(uint64_t bytes) { view_.set_split_bytes(bytes); }
  /// As RegionActivity::set_load_window.
  void set_load_window(Duration window) { view_.activity().set_load_window(window); }

  /// As ClusterView::HearStore.
  Status HearStore(const StoreReport& report) { return view_.HearStore(report); }
  /// What the region's leader shall do next, if anything. Errors as ClusterView::HearRegion. Record the region if
  /// PdState::regions() judges it new.
  Result<std::optional<Instruction>> HearRegion(RegionReport report, Instant now);

  /// Ends and starts operators. Call it every second or so.
  void Tick(Instant now);

  /// What people ask for: see pd/requests.h, asked with view(). Errors as Operators::Start and Operators::Cancel.
  Result<OperatorId> Start(Operator what, Instant now);
  Status Cancel(RegionId region, Instant now) { return operators_.Cancel(region, "somebody asked for it", now); }

  const ClusterView& view() const { return view_; }
  const Operators& operators() const { return operators_; }

 private:
  ClusterView view_;
  Operators operators_;
  PlanBookmark bookmark_;
};

}  // namespace orrery
