// libFuzzer target: what a store reads when it starts: the summary of cleanup, and the progress of its scrub.

#include "runtime/base/assert.h"
#include "server/cleanup/cleanup_summary.h"
#include "server/store/damage/scrubber.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  const Bytes summary(reinterpret_cast<const char*>(data), size);
  SpanSet due;
  for (const KeySpan& keys : FindOutlines(summary, "versions").due) {
    if (keys.begin < keys.end) due.Add(keys);
  }
  Bytes again;
  AppendOutlines("versions", due, SpanSet(), again);
  for (const VersionCounts::Floor& floor : FindFloors(summary)) {
    if (floor.keys.begin < floor.keys.end) AppendFloor(floor, again);
  }
  ORRERY_ASSERT(FindOutlines(again, "versions").due.size() == due.spans().size());
  Scrubber::Progress progress;
  progress.Decode(summary);
  ORRERY_ASSERT(progress.spent + progress.last_pass >= progress.spent);
  return 0;
}
