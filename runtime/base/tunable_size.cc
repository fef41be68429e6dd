#include "runtime/base/tunable_size.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

thread_local SizeOverride* size_override = nullptr;

}  // namespace

bool TunableSize::ReachedBy(size_t count) const {
  return count >= usual_ || CapSize(count + 1) <= count;
}

size_t TunableSize::CapSize(size_t wanted) const {
  wanted = std::min(wanted, usual_);
  const size_t small = size_override == nullptr ? 0 : size_override->SizeAt(site_);
  if (small == 0 || small >= wanted) return wanted;
  size_override->OnEffect(site_);
  return small;
}

SizeOverride::SizeOverride() : outer_(std::exchange(size_override, this)) {}

SizeOverride::~SizeOverride() {
  ORRERY_ASSERT(size_override == this);
  size_override = outer_;
}

}  // namespace orrery
