#include "runtime/base/error_site.h"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

thread_local ErrorInjector* error_injector = nullptr;

}  // namespace

Status ErrorSite::Draw(uint64_t kind) const {
  if (error_injector == nullptr) return Status::Ok();
  const std::span<const StatusCode> codes(codes_.data(), count_);
  const std::optional<StatusCode> code = error_injector->ErrorAt(site_, kind, codes);
  if (!code) return Status::Ok();
  ORRERY_ASSERT(std::ranges::count(codes, *code) > 0);
  return {*code, std::string("an error was injected at ") + site_};
}

ErrorInjector::ErrorInjector() : outer_(std::exchange(error_injector, this)) {}

ErrorInjector::~ErrorInjector() {
  ORRERY_ASSERT(error_injector == this);
  error_injector = outer_;
}

}  // namespace orrery
