#pragma once

#include <ctime>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/backup/stores/s3/s3_patience.h"
#include "runtime/base/bytes.h"

namespace orrery::backup {

/// A signed HTTP request to an S3 server. It does not own `body`.
struct S3HttpRequest {
  std::string method;  ///< GET, PUT, POST or DELETE.
  std::string url;
  std::vector<std::string> headers;
  ByteView body;
  size_t answer_bytes_max = 0;  ///< The largest body that is accepted in a successful response.
};

/// The parts of an HTTP response that the S3 client uses.
struct S3HttpAnswer {
  long status = 0;
  Bytes body;                       ///< The whole body if `status` is 2xx; otherwise possibly only its beginning.
  std::string etag;                 ///< The ETag header, with its quotes.
  std::string bucket_region;        ///< The header x-amz-bucket-region, if any.
  std::optional<std::time_t> date;  ///< The server's clock, in seconds since 1970.
};

/// Sends HTTP requests, one attempt each, over connections that are kept for reuse. Follows no redirects. Thread-safe.
class S3Http {
 public:
  /// A `ca_file` that is not empty replaces the system's certificate authorities.
  S3Http(std::string ca_file, const S3Patience& patience);

  /// Sends the request, and blocks. A response with any HTTP status is a success. Errors: kUnavailable if nothing was
  /// sent, kUnknownOutcome for a broken or stalled exchange, kInvalidArgument for a certificate problem, kTooLarge
  /// above `answer_bytes_max`.
  Result<S3HttpAnswer> Send(const S3HttpRequest& request);

 private:
  using Handle = std::unique_ptr<void, void (*)(void*)>;

  Handle TakeHandle();

  const std::string ca_file_;
  const S3Patience patience_;
  std::mutex mutex_;
  std::vector<Handle> idle_;  ///< Guarded by mutex_. Each libcurl handle keeps its connection open.
};

}  // namespace orrery::backup
