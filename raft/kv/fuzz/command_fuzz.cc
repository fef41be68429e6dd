// libFuzzer target: commands of a region with data, from bytes to state.

#include "raft/kv/data_machine.h"
#include "runtime/base/probe.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const orrery::ByteView bytes(reinterpret_cast<const char*>(data), size);
  orrery::NoProbes probes;
  orrery::DataMachine machine(orrery::RegionId(2), probes);
  orrery::WriteBatch batch;
  for (uint64_t index = 1; index < 4; ++index) {
    const orrery::LogPosition at{.index = orrery::LogIndex(index), .term = orrery::Term(1)};
    machine.Apply(at, bytes, batch).status().IgnoreError();
    machine.FinishBatch(at.index, batch);
  }
  // Whatever the commands made of the memory can be read back.
  orrery::Bytes memory;
  orrery::Encoder encoder(memory);
  machine.memory().EncodeTo(encoder);
  orrery::Decoder decoder(memory);
  orrery::WriteMemory loaded;
  const orrery::Status status = loaded.DecodeFrom(decoder);
  ORRERY_ASSERT_THAT(status.ok(), status.ToString());
  return 0;
}
