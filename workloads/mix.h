#pragma once

#include <cstdint>
#include <span>

#include "runtime/base/random.h"
#include "workloads/operation.h"

namespace orrery {

/// Draws an operation on one of `keys` keys, with a seed as its `detail`. Each kind is drawn in proportion to its
/// frequency in `mix`.
inline Operation DrawSeededOperation(std::span<const OperationKind> mix, uint64_t keys, Random& random) {
  Operation operation{.kind = mix[random.Below(mix.size())]};
  operation.key = random.Below(keys);
  operation.detail = random.Below(uint64_t{1} << 31);
  return operation;
}

}  // namespace orrery
