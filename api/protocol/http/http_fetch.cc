#include "api/protocol/http/http_fetch.h"

#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {

Result<HttpResponse> FetchPage(Runtime& runtime, std::string_view address, std::string_view target, size_t bytes_max,
                               Deadline deadline) {
  constexpr size_t kHeaderBytesMax = 8192;
  constexpr size_t kReadBytes = 64 << 10;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Stream> stream, runtime.streams.Connect(address, deadline));
  Bytes request = "GET ";
  request.append(target).append(" HTTP/1.1\r\nHost: ").append(address).append("\r\nConnection: close\r\n\r\n");
  ORRERY_RETURN_IF_ERROR(stream->WriteAll(request, deadline));
  Bytes answer;
  Bytes piece(kReadBytes, '\0');
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const size_t got, stream->Read(piece, deadline));
    if (got == 0) return DecodeHttpResponse(answer, bytes_max);
    answer.append(piece, 0, got);
    if (answer.size() > bytes_max + kHeaderBytesMax) return Status(StatusCode::kTooLarge, "the page is too large");
  }
}

}  // namespace orrery
