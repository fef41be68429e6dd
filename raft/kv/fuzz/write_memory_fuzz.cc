// libFuzzer target: what a region stores of its writes: the memory whole, and journals on top of it.

#include "raft/kv/write_memory.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const orrery::ByteView bytes(reinterpret_cast<const char*>(data), size);
  orrery::WriteMemory memory;
  orrery::Decoder decoder(bytes);
  if (memory.DecodeFrom(decoder).ok()) {
    // What was accepted can be written to and encoded again.
    memory.Admit({.session = {.opened_ms = memory.clock_ms(), .random = 1}, .number = 300, .lowest_unanswered = 299},
                 false);
    orrery::Bytes again;
    orrery::Encoder encoder(again);
    memory.EncodeTo(encoder);
    orrery::Decoder second(again);
    ORRERY_ASSERT(orrery::WriteMemory().DecodeFrom(second).ok());
  }
  orrery::WriteMemory empty;
  orrery::WriteJournal::Replay(bytes, empty).IgnoreError();
  return 0;
}
