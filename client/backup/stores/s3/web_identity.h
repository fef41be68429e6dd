#pragma once

#include <chrono>
#include <ctime>
#include <mutex>
#include <string>

#include "client/backup/stores/s3/s3_http.h"
#include "client/backup/stores/s3/s3_signature.h"

namespace orrery::backup {

/// Names a role, and the token that proves to a security token service (STS) that this process may assume it.
struct WebIdentity {
  std::string token_file;  ///< It is read for each renewal, because its owner replaces the token.
  std::string role_arn;
  std::string session_name;
  std::string endpoint;  ///< The URL of the service.
};

/// What a security token service has given.
struct AssumedRole {
  S3Credentials credentials;
  std::time_t expires_at = 0;  ///< By the service's clock, in seconds since 1970.
};

/// Parses an answer to AssumeRoleWithWebIdentity. It fails as WebIdentityCredentials::Get does, with a message that
/// does not repeat `token`.
Result<AssumedRole> ParseAssumedRole(const S3HttpAnswer& answer, const std::string& token);

/// Gets temporary credentials for a web identity, and renews them after half of their lifetime. Thread-safe.
class WebIdentityCredentials {
 public:
  /// `ca_file` is as for S3Http.
  WebIdentityCredentials(WebIdentity identity, const std::string& ca_file, const S3Patience& patience);

  /// Returns credentials that have not expired. A renewal that fails is no error while the earlier ones last. Fails
  /// with kUnavailable if another attempt may succeed, and with kInvalidArgument if the operator must act. May block.
  Result<S3Credentials> Get();
  /// Makes the next Get replace `refused`, which a server has called expired.
  void Discard(const S3Credentials& refused);

 private:
  using Time = std::chrono::system_clock::time_point;

  Status Renew();

  const WebIdentity identity_;
  S3Http http_;
  std::mutex mutex_;  ///< Guards the following fields. It is held during a renewal, so that only one thread asks.
  S3Credentials credentials_;
  Time renew_at_;
  Time expires_at_;
};

}  // namespace orrery::backup
