// libFuzzer target: whatever a client sends, and however the network cuts it, the same commands come out, or the same
// refusal, and no more is held than the limits allow.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/protocol/resp/resp_reader.h"
#include "runtime/base/assert.h"

namespace {

using namespace orrery;

constexpr RespLimits kLimits{.line_bytes_max = 100,
                             .arguments_max = 20,
                             .argument_bytes_max = 300,
                             .command_bytes_max = 1000,
                             .payload_bytes_max = 300};

std::string CommandsIn(ByteView bytes, size_t piece) {
  RespReader reader(kLimits);
  std::string found;
  while (!bytes.empty()) {
    const size_t now = std::min(piece, bytes.size());
    reader.Feed(bytes.substr(0, now));
    bytes.remove_prefix(now);
    while (true) {
      const Result<std::optional<RespCommand>> command = reader.Next();
      if (!command.ok()) return found + std::string(command.status().message());
      if (!*command) break;
      ORRERY_ASSERT(!(*command)->empty());
      for (const Bytes& word : **command) found += std::to_string(word.size()) + ":" + word + " ";
      found += "\n";
    }
    ORRERY_ASSERT(reader.held() <=
                  kLimits.command_bytes_max + kLimits.payload_bytes_max + kLimits.line_bytes_max + now);
  }
  return found;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  const std::string whole = CommandsIn(bytes, std::max<size_t>(size, 1));
  ORRERY_ASSERT_THAT(CommandsIn(bytes, 1) == whole, whole);
  ORRERY_ASSERT_THAT(CommandsIn(bytes, 7) == whole, whole);
  return 0;
}
