#include "pd/id_pool.h"

#include <algorithm>

#include "runtime/base/check_range.h"

namespace orrery {

void IdPool::Begin(uint64_t below) {
  leads_ = true;
  next_ = below;
  below_ = below;
  asked_ = below;
  wanted_ = below;
}

Result<uint64_t> IdPool::Take(uint64_t count) {
  if (!leads_) return Status(StatusCode::kNotLeader, "another member gives out the ids");
  ORRERY_RETURN_IF_ERROR(CheckRange("number of ids", count, 1, kBlock));
  wanted_ = std::max(wanted_, next_ + count);
  if (next_ + count > below_) return Status(StatusCode::kBusy, "the next ids are not in the log yet");
  const uint64_t first = next_;
  next_ += count;
  return first;
}

std::optional<uint64_t> IdPool::NextLimit() {
  if (!leads_ || (next_ + kBlock / 2 < asked_ && wanted_ <= asked_)) return std::nullopt;
  asked_ = next_ + kBlock + kBlock / 2;
  return asked_;
}

void IdPool::OnLimit(uint64_t below) {
  below_ = std::max(below_, below);
  asked_ = std::max(asked_, below);
}

}  // namespace orrery
