#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "faults/decisions/subjects.h"
#include "server/store/space_watch.h"

namespace orrery::faults::decisions {
namespace {

void TrySpaceLevel(Trial& trial) {
  // For the levels 1 to 3, the free eighths of the reserve below which each begins, and from which it ends
  // (docs/operate/deployment.md, "Disk space").
  constexpr std::array<uint64_t, 3> kBegins = {8, 4, 1};
  constexpr std::array<uint64_t, 3> kEnds = {9, 5, 1};
  Random& random = trial.random;
  const std::array<uint64_t, 4> sizes = {0, 1, random.Below(1 << 30), uint64_t{1} << 37};
  const uint64_t eighth = sizes[random.Below(4)];
  const uint64_t before = random.Below(4);
  uint64_t free_bytes = random.Below(11) * eighth;
  free_bytes += random.Chance(0.3) ? random.Below(eighth + 1) : random.Below(3) - 1;  // Below zero it wraps around.
  trial.Note(fmt::format("{} bytes are free, the reserve is {}, and the level was {}", free_bytes, 8 * eighth, before));
  const auto level = static_cast<uint64_t>(LevelOfSpace(free_bytes, 8 * eighth, static_cast<SpaceLevel>(before)));
  trial.Note(fmt::format("the level is {}", level));
  const auto count_above = [&](const std::array<uint64_t, 3>& limits) -> uint64_t {
    return std::ranges::count_if(limits, [&](uint64_t eighths) { return free_bytes < eighths * eighth; });
  };
  ORRERY_ASSERT(level == std::clamp(before, count_above(kBegins), count_above(kEnds)));
  if (eighth == 0) return trial.Saw("no reserve");
  if (level != before) return trial.Saw(fmt::format("{} to {}", level > before ? "rises" : "falls", level));
  if (level > count_above(kBegins)) trial.Saw(fmt::format("stays at {}", level));
}

}  // namespace

Subject SpaceLevelSubject() {
  return {.name = "space-level",
          .law = "a level begins at its threshold, and the levels 1 and 2 end an eighth of the reserve above theirs",
          .run = TrySpaceLevel,
          .states = 100,
          .cases = {"no reserve", "rises to 1", "rises to 2", "rises to 3", "falls to 0", "falls to 1", "falls to 2",
                    "stays at 1", "stays at 2"}};
}

}  // namespace orrery::faults::decisions
