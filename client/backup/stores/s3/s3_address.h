#pragma once

#include <string>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery::backup {

/// Where the requests for an S3 location go.
struct S3Address {
  std::string scheme;  ///< "http" or "https".
  std::string host;    ///< The host name, with the port unless that is the scheme's default.
  std::string bucket;
  bool bucket_in_path = true;  ///< True if the bucket is named in the URL's path, and false if it is part of `host`.
  std::string prefix;          ///< The prefix of all keys, without a slash at either end. It may be empty.
  std::string region;

  std::string Origin() const { return scheme + "://" + host; }
  /// The URL path of a key, or of the bucket for "".
  std::string PathOf(std::string_view key) const;
  /// The address in the form s3://BUCKET[/PREFIX].
  std::string Location() const;
};

/// Parses s3://BUCKET[/PREFIX]. An empty `endpoint` means the one of AWS for `region`. Touches no network.
/// kInvalidArgument names the malformed part, but does not repeat a URL that may hold a password.
Result<S3Address> ParseS3Address(std::string_view location, std::string_view endpoint, std::string_view region);

}  // namespace orrery::backup
