#pragma once

#include "api/methods.h"

namespace orrery {

/// Returns whether the release whose highest cluster version is `version_max` knows `method`.
constexpr bool KnowsMethod(uint32_t version_max, MethodEnum auto method) {
  return FindMethod(static_cast<uint16_t>(method))->since <= version_max;
}

}  // namespace orrery
