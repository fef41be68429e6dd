#pragma once

#include <ctime>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery::backup {

/// The AWS credentials with which requests are signed.
struct S3Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  ///< Empty unless the credentials are temporary.
};

/// The parts of a request that its signature covers.
struct S3SignedParts {
  std::string_view method;
  std::string_view host;
  std::string_view path;          ///< The URL's path, exactly as it is sent.
  std::string_view query;         ///< The result of CanonicalQuery().
  std::string_view payload_hash;  ///< The Sha256Hex() of the body.
  std::string_view region;
  std::time_t time = 0;  ///< Seconds since 1970.
};

std::string Sha256Hex(ByteView data);

/// Returns a percent-encoded query such as "a=1&b=2", to be both signed and sent. Requires: the names need no encoding.
std::string CanonicalQuery(const std::map<std::string, std::string>& parameters);

/// The header lines ("name: value") that authenticate a request with AWS Signature Version 4, including "host".
std::vector<std::string> SignS3Request(const S3SignedParts& request, const S3Credentials& credentials);

}  // namespace orrery::backup
