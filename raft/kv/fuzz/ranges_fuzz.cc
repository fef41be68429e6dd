// libFuzzer target: the fences and the erased ranges of a region. What decodes must encode to the same again.

#include "api/fence.h"
#include "raft/kv/erased_ranges.h"
#include "runtime/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  if (Result<ErasedRanges> ranges = ErasedRanges::Decode(bytes); ranges.ok()) {
    ORRERY_ASSERT(ErasedRanges::Decode(ranges->Encode()).value() == *ranges);
    ranges->Add({.keys = {.begin = "k", .end = "p"}, .at = Timestamp(5)});
    ranges->KeepWithin("c", "x");
    ORRERY_ASSERT(ErasedRanges::Decode(ranges->Encode()).value() == *ranges);
  }
  Decoder in(bytes);
  if (const Result<Fence> fence = DecodeFence(in); fence.ok()) {
    Bytes again;
    Encoder out(again);
    EncodeFence(*fence, out);
    Decoder second(again);
    ORRERY_ASSERT(DecodeFence(second).value() == *fence && !fence->ToString().empty());
  }
  return 0;
}
