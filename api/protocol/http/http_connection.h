#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "api/protocol/http/http_message.h"
#include "runtime/base/time.h"

namespace orrery {

class Stream;
struct Runtime;

/// Answers a request. May suspend.
using HttpHandler = std::function<HttpResponse(const HttpRequest&)>;

struct HttpConnectionOptions {
  /// How long a client may take from one answer to the end of its next request, and to take an answer in. Then its
  /// connection ends, so that nobody keeps others out by doing nothing.
  Duration patience = seconds(5);
  /// After so many requests a connection ends, so that nobody keeps others out by asking for ever.
  uint32_t requests_max = 1000;
  HttpLimits limits;
};

/// One client that speaks HTTP/1: it asks and is answered, in turn. Its memory is bounded whatever it does.
class HttpConnection {
 public:
  /// All of them outlive it.
  HttpConnection(Runtime& runtime, const HttpHandler& handler, const HttpConnectionOptions& options, Stream& stream)
      : runtime_(runtime), handler_(handler), options_(options), stream_(stream) {}

  /// Until either side ends it. `received`: what somebody has read already. Suspends.
  void Serve(ByteView received = {});
  /// The request under way is the last one; without one the connection ends now.
  void Shutdown();
  /// Since when it has waited for a request, or for the rest of one; nothing while it answers.
  std::optional<Instant> idle_since() const { return answering_ ? std::nullopt : idle_since_; }

 private:
  Result<std::optional<HttpRequest>> Read(HttpReader& reader) const;
  void Refuse(const Status& why) const;
  Deadline Patience() const;

  Runtime& runtime_;
  const HttpHandler& handler_;
  const HttpConnectionOptions& options_;
  Stream& stream_;
  std::optional<Instant> idle_since_;
  bool answering_ = false;
  bool ending_ = false;
};

}  // namespace orrery
