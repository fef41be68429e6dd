#pragma once

#include <cstdint>
#include <span>

#include "runtime/base/random.h"
#include "workloads/operation.h"

namespace orrery {

/// An operation on one of `keys` keys whose `detail` is a seed. A kind is as likely as it is frequent in `mix`.
inline Operation DrawSeededOperation(std::span<const OperationKind> mix, uint64_t keys, Random& random) {
  Operation operation{.kind = mix[random.Below(mix.size())]};
  operation.key = random.Below(keys);
  operation.detail = random.Below(uint64_t{1} << 31);
  return operation;
}

}  // namespace orrery
