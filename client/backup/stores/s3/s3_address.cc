#include "client/backup/stores/s3/s3_address.h"

#include <fmt/format.h>

#include <memory>

#include "client/backup/object_name.h"
#include "runtime/base/bytes.h"

#include "client/backup/stores/s3/curl_library.h"

namespace orrery::backup {
namespace {

constexpr std::string_view kHostLabelCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-";

Status BadAddress(std::string message) {
  return Status(StatusCode::kInvalidArgument, std::move(message));
}

bool IsHostLabel(std::string_view text) {
  return !text.empty() && text.find_first_not_of(kHostLabelCharacters) == std::string_view::npos;
}

/// Empty if the URL has no such part.
std::string UrlPart(CURLU* url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (ORRERY_CURL(curl_url_get)(url, part, &text, flags) != CURLUE_OK) return "";
  std::string copy = text;
  ORRERY_CURL(curl_free)(text);
  return copy;
}

Status UseEndpoint(std::string_view endpoint, S3Address& address) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(ORRERY_CURL(curl_url)(), ORRERY_CURL(curl_url_cleanup));
  const bool parsed =
      (endpoint.starts_with("http://") || endpoint.starts_with("https://")) &&
      ORRERY_CURL(curl_url_set)(url.get(), CURLUPART_URL, std::string(endpoint).c_str(), 0) == CURLUE_OK;
  if (!parsed || UrlPart(url.get(), CURLUPART_PATH) != "/" || endpoint.find_first_of("?#") != std::string_view::npos) {
    return BadAddress("the S3 endpoint must be http://HOST[:PORT] or https://HOST[:PORT], without a path");
  }
  address.scheme = UrlPart(url.get(), CURLUPART_SCHEME);
  address.host = UrlPart(url.get(), CURLUPART_HOST);
  const std::string port = UrlPart(url.get(), CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);
  if (!port.empty()) address.host += ":" + port;
  return Status::Ok();
}

void UseAws(S3Address& address) {
  address.scheme = "https";
  address.host = fmt::format("s3.{}.amazonaws.com{}", address.region, address.region.starts_with("cn-") ? ".cn" : "");
  // The wildcard certificate of AWS covers one label, so a bucket with a dot stays in the path.
  address.bucket_in_path = !IsHostLabel(address.bucket);
  if (!address.bucket_in_path) address.host = address.bucket + "." + address.host;
}

}  // namespace

std::string S3Address::PathOf(std::string_view key) const {
  return "/" + JoinNames(bucket_in_path ? bucket : "", key);
}

std::string S3Address::Location() const {
  return "s3://" + JoinNames(bucket, prefix);
}

Result<S3Address> ParseS3Address(std::string_view location, std::string_view endpoint, std::string_view region) {
  if (location.find('@') != std::string_view::npos || endpoint.find('@') != std::string_view::npos) {
    return BadAddress(
        "an S3 location or endpoint must not contain '@'; credentials go in AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY");
  }
  if (!location.starts_with("s3://")) return BadAddress("an S3 location must be s3://BUCKET[/PREFIX]");
  location.remove_prefix(5);
  if (location.ends_with('/')) location.remove_suffix(1);
  const size_t slash = location.find('/');
  S3Address address{.bucket = std::string(location.substr(0, slash)), .region = std::string(region)};
  if (address.bucket.empty()) return BadAddress("the location names no bucket; expected s3://BUCKET[/PREFIX]");
  ORRERY_RETURN_IF_ERROR(CheckObjectName(address.bucket).Wrap("S3 bucket"));
  if (slash != std::string_view::npos) {
    address.prefix = location.substr(slash + 1);
    ORRERY_RETURN_IF_ERROR(CheckObjectName(address.prefix).Wrap("S3 prefix"));
  }
  // Other servers have regions such as "RegionOne".
  const bool region_valid = endpoint.empty()
                                ? IsHostLabel(region)
                                : CheckObjectName(region).ok() && region.find('/') == std::string_view::npos;
  if (!region_valid) {
    return BadAddress(fmt::format("\"{}\" is not an S3 region, such as eu-west-1", Printable(region)));
  }
  if (endpoint.empty()) {
    UseAws(address);
  } else {
    ORRERY_RETURN_IF_ERROR(UseEndpoint(endpoint, address));
  }
  return address;
}

}  // namespace orrery::backup
