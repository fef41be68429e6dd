// libFuzzer target: what raft/region stores beside its log.

#include "raft/region/fill.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/store/replica_removals.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const orrery::ByteView bytes(reinterpret_cast<const char*>(data), size);
  orrery::DecodeApplyRecord(bytes).status().IgnoreError();
  orrery::DecodeRegionRecord(bytes).status().IgnoreError();
  orrery::DecodeTombstone(bytes).status().IgnoreError();
  orrery::DecodeFillMark(bytes).status().IgnoreError();
  return 0;
}
