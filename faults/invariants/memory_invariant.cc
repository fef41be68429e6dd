#include "faults/invariants/memory_invariant.h"

#include <fmt/core.h>

#include "faults/inject/low_memory.h"

namespace orrery::faults {
namespace {

constexpr uint64_t kPromisedPercent = 120;

}  // namespace

void MemoryInvariant::OnFault(const FaultEntry& fault) {
  if (fault.kind != FaultKind::kLowMemory || fault.amount <= kExhaustedPercent) return;
  shortages_.push_back({.fault = fault, .heap_bytes = cluster_.world().CostOf(fault.targets.at(0)).heap_bytes});
}

void MemoryInvariant::AfterEvent() {
  const sim::World& world = cluster_.world();
  std::erase_if(shortages_, [&world](const Shortage& one) { return world.ResidentBytes(one.fault.targets[0]) == 0; });
  for (const auto& [fault, before] : shortages_) {
    const NodeId node = fault.targets[0];
    const uint64_t heap = world.CostOf(node).heap_bytes;
    if (world.ResidentBytes(node) + heap <= kSimulatedMemoryLimit / 100 * kPromisedPercent + before) continue;
    cluster_.Break("memory-limit",
                   fmt::format("{} was at {} % of its memory limit of {} MiB, and has allocated {} MiB more",
                               world.NameOf(node), fault.amount, kSimulatedMemoryLimit >> 20, (heap - before) >> 20),
                   fault.how);
  }
}

}  // namespace orrery::faults
