#include "api/protocol/http/http_connection.h"

#include <array>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

constexpr size_t kReadBytes = 4096;
/// What a client still sends while it is told why it is refused: more than any value that it may have tried to post.
constexpr size_t kIgnoredBytesMax = size_t{16} << 20;
/// An estimate for CountWork: pages are formatted number by number.
constexpr size_t kRenderedBytesPerUnit = 32;

}  // namespace

Deadline HttpConnection::Patience() const {
  return Deadline::After(runtime_.clock.Now(), options_.patience);
}

/// The next whole request; nothing when the client has no more. Suspends.
Result<std::optional<HttpRequest>> HttpConnection::Read(HttpReader& reader) const {
  const Deadline deadline = Patience();
  std::array<char, kReadBytes> bytes{};
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<HttpRequest> request, reader.Next());
    if (request) return request;
    const Result<size_t> got = stream_.Read(bytes, deadline);
    // Too slow or gone, perhaps in the middle of a request: nobody waits for an answer.
    if (!got.ok() || *got == 0) return std::optional<HttpRequest>();
    reader.Feed(ByteView(bytes.data(), *got));
  }
}

void HttpConnection::Serve(ByteView received) {
  HttpReader reader(options_.limits);
  reader.Feed(received);
  for (uint32_t left = options_.requests_max; left > 0; --left) {
    idle_since_ = runtime_.clock.Now();
    Result<std::optional<HttpRequest>> request = Read(reader);
    if (!request.ok()) return Refuse(request.status());
    if (!*request) return;
    answering_ = true;
    (*request)->peer = stream_.PeerName();
    (*request)->certificate = stream_.Identity();
    const HttpResponse response = handler_(**request);
    CountWork(response.body.size() / kRenderedBytesPerUnit);
    const bool keep_alive = (*request)->keep_alive && left > 1 && !ending_ && !response.closes;
    if (!stream_.WriteAll(EncodeHttp(response, &**request, keep_alive), Patience()).ok()) {
      ORRERY_PROBE(runtime_.probes, "http.door.slow_reader");
      return;
    }
    answering_ = false;
    if (!keep_alive || ending_) break;
  }
  stream_.FinishWriting().IgnoreError();  // It may have hung up already.
}

void HttpConnection::Shutdown() {
  ending_ = true;
  if (!answering_) stream_.Close();
}

/// Says what was wrong. Reads on for a while: closing on unread bytes would take the answer back.
void HttpConnection::Refuse(const Status& why) const {
  ORRERY_PROBE(runtime_.probes, "http.door.refused");
  const Deadline deadline = Patience();
  const HttpResponse response{.status = why.code() == StatusCode::kTooLarge ? 413 : 400,
                              .body = std::string(why.message()) + "\n"};
  if (!stream_.WriteAll(EncodeHttp(response, nullptr, false), deadline).ok()) return;
  if (!stream_.FinishWriting().ok()) return;
  std::array<char, kReadBytes> ignored{};
  for (size_t total = 0; total < kIgnoredBytesMax;) {
    const Result<size_t> got = stream_.Read(ignored, deadline);
    if (!got.ok() || *got == 0) return;
    total += *got;
    YieldAfterWork(WorkOfBytes(*got));
  }
}

}  // namespace orrery
