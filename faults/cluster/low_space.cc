#include "faults/cluster/low_space.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>

#include "runtime/base/probe.h"
#include "sim/disk/sim_disk.h"
#include "storage/store_ident.h"

namespace orrery::faults {

Status LowSpace::TightenDisks(uint32_t percent) {
  ORRERY_ASSERT(percent > 0 && percent < 100);
  if (reserve_bytes_ == 0) return {StatusCode::kConflict, "the stores keep no reserve"};
  tight_percent_ = percent;
  return Status::Ok();
}

void LowSpace::OnDataGivenUp(StoreId store, Incarnation before) {
  if (tight_percent_ == 0) return;
  ORRERY_PROBE(world_.probes(), "faults.store.rebuilds_on_tight_disk");
  sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  const uint64_t size_bytes = disk.used_bytes() * 100 / tight_percent_ + reserve_bytes_;
  tight_disks_[store] = {.quarantined_file = fmt::format("damaged-{:016x}/{}", before.value(), kStoreIdentFile),
                         .size_bytes = size_bytes};
  disk.SetSize(size_bytes);
}

void LowSpace::OnSpaceLow(Duration lasts) {
  low_until_ = std::max(low_until_, world_.Now() + lasts + seconds(10));
}

void LowSpace::AfterEvent() {
  std::erase_if(tight_disks_, [this](const auto& entry) {
    const auto& [store, tight] = entry;
    sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
    const bool is_gone = !disk.Peek(tight.quarantined_file);
    disk.SetSize(is_gone ? std::nullopt : std::optional(tight.size_bytes));  // Other faults lift limits when they end.
    OnSpaceLow(Duration::zero());
    return is_gone;
  });
}

}  // namespace orrery::faults
