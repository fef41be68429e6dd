#include "runtime/base/tunable_size.h"

#include <algorithm>

namespace orrery {

bool TunableSize::ReachedBy(size_t count) const {
  return count >= usual_ || CapSize(count + 1) <= count;
}

size_t TunableSize::CapSize(size_t wanted) const {
  wanted = std::min(wanted, usual_);
  SizeOverride* const hook = SizeOverride::Current();
  const size_t small = hook == nullptr ? 0 : hook->SizeAt(site_);
  if (small == 0 || small >= wanted) return wanted;
  hook->OnEffect(site_);
  return small;
}

}  // namespace orrery
