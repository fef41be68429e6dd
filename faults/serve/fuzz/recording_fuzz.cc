// libFuzzer target: recordings of `orrery-sim serve`. What is read must be written and read to the same again.

#include <cstddef>
#include <cstdint>

#include "faults/serve/recording_file.h"
#include "runtime/base/assert.h"

namespace orrery::faults {
namespace {

/// Makes the checksums of all frames right, so that mutations reach the fields behind them.
Bytes WithValidChecksums(ByteView content) {
  Decoder in(content);
  Bytes repaired(in.Raw(content.find('\n') + 1));
  while (in.ok() && !in.AtEnd()) {
    const ByteView length = in.Raw(sizeof(uint64_t));
    in.Raw(2 * sizeof(uint32_t));
    const ByteView payload = in.Raw(Decoder(length).Fixed64());
    Encoder(repaired).Raw(length).Fixed32(Crc32c(length)).Fixed32(Crc32c(payload)).Raw(payload);
  }
  return repaired;
}

void CheckRoundTrip(ByteView content) {
  const Result<ServeRecording> recording = ParseServeRecording(content, "fuzz");
  if (!recording.ok()) return;
  Bytes written = EncodeSetup(recording->setup);
  for (const RecordedTick& tick : recording->ticks) written += EncodeTick(tick.tick, tick.input);
  const Result<ServeRecording> again = ParseServeRecording(written + EncodeEnding(recording->ending), "written");
  ORRERY_ASSERT_THAT(again.ok(), again.status().ToString());
  ORRERY_ASSERT(again->setup == recording->setup && again->ticks == recording->ticks);
  ORRERY_ASSERT(again->ending == recording->ending);
}

}  // namespace
}  // namespace orrery::faults

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const orrery::ByteView content(reinterpret_cast<const char*>(data), size);
  orrery::faults::CheckRoundTrip(content);
  orrery::faults::CheckRoundTrip(orrery::faults::WithValidChecksums(content));
  return 0;
}
