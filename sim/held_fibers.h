#pragma once

#include <functional>

namespace orrery {
class Fiber;
struct Runtime;
}  // namespace orrery

/// Stops single fibers of a machine between two of their steps, while the rest of the process goes on. `runtime` is a
/// result of World::RuntimeOf. World::HasDelayedJob is true while a fiber is held. Between events only.
namespace orrery::sim {

/// Is asked within a turn, whenever a fiber is about to run. True holds the fiber.
using FiberFilter = std::function<bool(const Fiber&)>;

/// Applies to the machine's later processes too. Null holds no more fibers.
void HoldFibers(Runtime& runtime, FiberFilter filter);
/// Asks the filter again about the fibers that it has held, as soon as the process can run.
void OfferHeldFibers(Runtime& runtime);

}  // namespace orrery::sim
