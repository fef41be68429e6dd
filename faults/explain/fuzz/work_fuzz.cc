// libFuzzer target: the lines of a trace that say what each fiber did, and the stall that is followed through them.

#include "faults/explain/stall.h"
#include "faults/explain/work_graph.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery::faults;
  const std::string_view trace(reinterpret_cast<const char*>(data), size);
  FollowStall({.events = ParseTrace(trace), .is_stall = true}, ParseWork(trace));
  return 0;
}
