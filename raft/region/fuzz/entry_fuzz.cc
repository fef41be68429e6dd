// libFuzzer target: what stands in a region's log.

#include "raft/region/log/entry.h"
#include "raft/region/log/region_command.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const orrery::ByteView bytes(reinterpret_cast<const char*>(data), size);
  orrery::EntryReader reader(bytes);
  while (reader.Next()) {
  }
  reader.status().IgnoreError();
  orrery::DecodeRegionCommand(bytes).status().IgnoreError();
  return 0;
}
