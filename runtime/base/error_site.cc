#include "runtime/base/error_site.h"

#include <algorithm>
#include <string>

#include "runtime/base/assert.h"

namespace orrery {

Status ErrorSite::Draw(uint64_t kind) const {
  ErrorInjector* const hook = ErrorInjector::Current();
  if (hook == nullptr) return Status::Ok();
  const std::span<const StatusCode> codes(codes_.data(), count_);
  const std::optional<StatusCode> code = hook->ErrorAt(site_, kind, codes);
  if (!code) return Status::Ok();
  ORRERY_ASSERT(std::ranges::count(codes, *code) > 0);
  return {*code, std::string("an error was injected at ") + site_};
}

}  // namespace orrery
