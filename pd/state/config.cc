#include "pd/state/config.h"

#include <algorithm>

#include "runtime/base/check_range.h"

namespace orrery {
namespace {

Status CheckLabels(const std::vector<std::string>& labels) {
  constexpr size_t kLabelsMax = 8;
  ORRERY_RETURN_IF_ERROR(CheckRange("number of location_labels", labels.size(), 0, kLabelsMax));
  for (auto label = labels.begin(); label != labels.end(); ++label) {
    if (label->empty()) return Status(StatusCode::kInvalidArgument, "location_labels: a name is empty");
    if (std::find(labels.begin(), label, *label) != label) {
      return Status(StatusCode::kInvalidArgument, "location_labels names \"" + *label + "\" twice");
    }
  }
  return Status::Ok();
}

}  // namespace

Status PdConfig::Validate() const {
  constexpr int64_t kDownMax = 30 * 24 * 3600;
  ORRERY_RETURN_IF_ERROR(CheckLabels(location_labels));
  ORRERY_RETURN_IF_ERROR(CheckRange("silent_after", silent_after.count(), 5, 3600, " s"));
  ORRERY_RETURN_IF_ERROR(CheckRange("down_after", down_after.count(), silent_after.count(), kDownMax, " s"));
  ORRERY_RETURN_IF_ERROR(CheckRange("moves_per_store", moves_per_store, 1, 1000));
  ORRERY_RETURN_IF_ERROR(CheckRange("leader_moves", leader_moves, 1, 1000));
  return CheckRange("full_percent", full_percent, 1, 100, " %");
}

}  // namespace orrery
