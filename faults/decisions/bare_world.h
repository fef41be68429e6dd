#pragma once

#include "runtime/base/random.h"
#include "storage/testing/test_world.h"

namespace orrery::faults::decisions {

/// Fibers and a virtual clock, for decisions that need a Runtime. Time passes only while all fibers wait.
struct BareWorld {
  explicit BareWorld(Random random) : world(random, disk, rocks, probes) {}

  testing::NoDisk disk;
  testing::NoRocks rocks;
  testing::TestProbes probes;
  testing::TestWorld world;
};

}  // namespace orrery::faults::decisions
