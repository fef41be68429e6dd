// libFuzzer target: the summary of cleanup that a store reads when it starts.

#include "runtime/base/assert.h"
#include "server/cleanup/cleanup_summary.h"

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
  return 0;
}
