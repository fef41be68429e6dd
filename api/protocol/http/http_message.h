#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "runtime/base/bytes.h"

/// HTTP/1.1 as text: requests are found in bytes, responses become bytes. No I/O.
namespace orrery {

struct PeerIdentity;

/// Of the header "Authorization: Basic".
struct HttpLogin {
  Bytes user;
  Bytes password;
};

struct HttpRequest {
  std::string method;  ///< "GET"; anything that may stand there.
  std::string path;    ///< As it was sent, up to the "?".
  std::string query;   ///< Behind the "?".
  Bytes body;
  /// The client wants to ask more on this connection.
  bool keep_alive = false;
  std::optional<HttpLogin> login = std::nullopt;  ///< A malformed header counts as none.
  // Set by HttpConnection.
  std::string peer = {};                      ///< As Stream::PeerName.
  const PeerIdentity* certificate = nullptr;  ///< As Stream::Identity.
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  Bytes body;
  std::string headers = {};  ///< Further header lines, each ending in "\r\n". Never a client's text.
  bool closes = false;       ///< The connection ends after it, even if the client wants to keep it.
};

/// With the body's length; the body itself is left out in answer to HEAD. `keep_alive`: more may be asked.
Bytes EncodeHttp(const HttpResponse& response, const HttpRequest* request, bool keep_alive);

/// The whole answer to a GET, headers and all. kInvalidArgument: it is none. `bytes_max`: of its body.
Result<HttpResponse> DecodeHttpResponse(ByteView text, size_t bytes_max);

struct HttpLimits {
  size_t header_bytes_max = 8192;
  size_t body_bytes_max = 65536;
};

/// Finds requests in what a client sends, however it is cut. Holds at most one request and what was fed last.
class HttpReader {
 public:
  explicit HttpReader(const HttpLimits& limits = {});
  ~HttpReader();
  HttpReader(const HttpReader&) = delete;
  HttpReader& operator=(const HttpReader&) = delete;

  /// Bytes that have arrived. Requires: Next() had nothing more to give.
  void Feed(ByteView bytes) { unread_.append(bytes); }
  /// The next request; nothing if it is not whole yet. kTooLarge for a body, kInvalidArgument for all else that is
  /// wrong: the connection is of no use any more.
  Result<std::optional<HttpRequest>> Next();

  /// Bytes held: at most the limits, and what was fed last.
  size_t held() const;

 private:
  struct Parser;

  HttpLimits limits_;
  Bytes unread_;
  std::unique_ptr<Parser> parser_;
};

}  // namespace orrery
