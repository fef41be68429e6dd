#include "raft/region/store/changed_regions.h"

#include <doctest/doctest.h>

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

TEST_CASE("Changed regions: a mark gives all later notes, or says that it cannot") {
  const UniformSizes sizes(2);
  ChangedRegions changed(7);
  const ChangedRegions::Mark first = changed.mark();
  CHECK(changed.Since(first).value().empty());
  changed.Note(RegionId(1));
  const ChangedRegions::Mark second = changed.mark();
  changed.Note(RegionId(2));
  CHECK(changed.Since(first).value() == std::vector{RegionId(1), RegionId(2)});
  changed.Note(RegionId(3));
  CHECK(!changed.Since(first));
  CHECK(changed.Since(second).value() == std::vector{RegionId(2), RegionId(3)});
  CHECK(changed.Since(changed.mark()).value().empty());
  CHECK(!changed.Since({.boot = 8, .notes = second.notes}));
  CHECK(!changed.Since({.boot = 7, .notes = 4}));
  CHECK(!changed.Since({}));
}

}  // namespace
}  // namespace orrery
