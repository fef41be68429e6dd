// libFuzzer target: whatever a client sends, and however the network cuts it, the same requests come out, or the same
// refusal, and no more is held than the limits allow.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/protocol/http/http_message.h"
#include "runtime/base/assert.h"

namespace {

using namespace orrery;

constexpr HttpLimits kLimits{.header_bytes_max = 200, .body_bytes_max = 50};

std::string RequestsIn(ByteView bytes, size_t piece) {
  HttpReader reader(kLimits);
  std::string found;
  while (!bytes.empty()) {
    const size_t now = std::min(piece, bytes.size());
    reader.Feed(bytes.substr(0, now));
    bytes.remove_prefix(now);
    while (true) {
      const Result<std::optional<HttpRequest>> request = reader.Next();
      if (!request.ok()) return found + "refused";
      if (!*request) break;
      const HttpRequest& one = **request;
      found += one.method + " " + one.path + "?" + one.query + " " + one.body + (one.keep_alive ? " +\n" : " -\n");
    }
    ORRERY_ASSERT(reader.held() <= kLimits.header_bytes_max + kLimits.body_bytes_max + piece);
  }
  return found;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  const std::string whole = RequestsIn(bytes, std::max<size_t>(size, 1));
  ORRERY_ASSERT_THAT(RequestsIn(bytes, 1) == whole, whole);
  ORRERY_ASSERT_THAT(RequestsIn(bytes, 7) == whole, whole);
  return 0;
}
