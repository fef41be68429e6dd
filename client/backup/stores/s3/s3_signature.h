#pragma once

#include <ctime>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery::backup {

struct S3Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  ///< Empty unless the credentials are temporary.
};

/// What a signature covers.
struct S3SignedParts {
  std::string_view method;
  std::string_view host;
  std::string_view path;          ///< As sent.
  std::string_view query;         ///< From CanonicalQuery().
  std::string_view payload_hash;  ///< From Sha256Hex().
  std::string_view region;
  std::time_t time = 0;  ///< Seconds since 1970.
};

std::string Sha256Hex(ByteView data);

/// "a=1&b=2", percent-encoded, to be both signed and sent. Requires: the names need no encoding.
std::string CanonicalQuery(const std::map<std::string, std::string>& parameters);

/// The header lines ("name: value") that authenticate a request with AWS Signature Version 4, including "host".
std::vector<std::string> SignS3Request(const S3SignedParts& request, const S3Credentials& credentials);

}  // namespace orrery::backup
