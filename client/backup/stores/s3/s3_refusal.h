#pragma once

#include <ctime>

#include "client/backup/stores/s3/s3_address.h"
#include "client/backup/stores/s3/s3_http.h"
#include "client/backup/stores/s3/s3_signature.h"

namespace orrery::backup {

/// The meaning of an S3 error response.
struct S3Refusal {
  /// kUnavailable or kUnknownOutcome if another attempt may succeed. kNotFound for a missing key or bucket, kNoSpace
  /// for a full server, kInvalidArgument for what the user must correct.
  Status status;
  bool no_such_key = false;
  bool has_expired = false;  ///< The temporary credentials are too old.
};

/// Explains an error response. The server's message is escaped, shortened and cleared of `credentials`. `now` is this
/// machine's clock, in seconds since 1970.
S3Refusal ExplainS3Refusal(const S3HttpAnswer& answer, const S3Address& address, const S3Credentials& credentials,
                           std::time_t now);

bool IsS3ErrorDocument(std::string_view body);

}  // namespace orrery::backup
