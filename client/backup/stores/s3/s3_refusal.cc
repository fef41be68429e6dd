#include "client/backup/stores/s3/s3_refusal.h"

#include <fmt/format.h>

#include <cstdlib>
#include <pugixml.hpp>

namespace orrery::backup {
namespace {

/// S3 accepts a signature for this long.
constexpr std::time_t kSkewSecondsMax = 15 * 60;

std::string ServerText(std::string text, const S3Credentials& credentials) {
  constexpr std::string_view kHidden = "[hidden]";
  for (const std::string* secret :
       {&credentials.session_token, &credentials.secret_access_key, &credentials.access_key_id}) {
    if (secret->size() < 4) continue;  // It would match inside ordinary words.
    for (size_t at = text.find(*secret); at != std::string::npos; at = text.find(*secret, at + kHidden.size())) {
      text.replace(at, secret->size(), kHidden);
    }
  }
  return Printable(text, 300);
}

StatusCode RefusalCode(long status, std::string_view error) {
  if (error == "NoSuchKey" || error == "NoSuchBucket") return StatusCode::kNotFound;
  if (status == 507 || error == "QuotaExceeded") return StatusCode::kNoSpace;
  if (status == 408 || status == 429 || status == 503 || error == "RequestTimeout" || error == "OperationAborted" ||
      error == "IncompleteBody" || error == "XAmzContentSHA256Mismatch") {
    return StatusCode::kUnavailable;
  }
  return status >= 500 ? StatusCode::kUnknownOutcome : StatusCode::kInvalidArgument;
}

std::string_view RefusalCause(long status, std::string_view error) {
  if (error == "NoSuchKey") return "no such object";
  if (error == "NoSuchBucket") return "the bucket does not exist";
  if (error == "InvalidAccessKeyId") return "the server does not know the key in AWS_ACCESS_KEY_ID";
  if (error == "SignatureDoesNotMatch") return "the signature was refused; check AWS_SECRET_ACCESS_KEY";
  if (error == "ExpiredToken" || error == "InvalidToken") return "AWS_SESSION_TOKEN has expired or is invalid";
  if (error == "RequestTimeTooSkewed") return "this machine's clock differs too much from the server's";
  if (error == "InvalidObjectState") return "the object is archived; restore it in S3 first";
  if (error == "AccessDenied") return "these credentials do not have the permission";
  if (RefusalCode(status, error) == StatusCode::kNoSpace) return "the server has no space left";
  if (status >= 500 || status == 429) return "the server is failing or overloaded";
  if (status / 100 == 3) return "the server redirects elsewhere; check --s3-endpoint and --s3-region";
  if (error.empty()) return "the answer is not from an S3 server; check --s3-endpoint";
  return "the server refused the request";
}

}  // namespace

bool IsS3ErrorDocument(std::string_view body) {
  pugi::xml_document document;
  document.load_buffer(body.data(), body.size());
  return !document.child("Error").empty();
}

S3Refusal ExplainS3Refusal(const S3HttpAnswer& answer, const S3Address& address, const S3Credentials& credentials,
                           std::time_t now) {
  pugi::xml_document document;
  document.load_buffer(answer.body.data(), answer.body.size());  // It may be only the beginning of the body.
  const pugi::xml_node fields = document.child("Error");
  const std::string error = fields.child_value("Code");
  const std::string region = answer.bucket_region.empty() ? fields.child_value("Region") : answer.bucket_region;
  const std::time_t skew_seconds = answer.date ? now - *answer.date : 0;

  std::string cause(RefusalCause(answer.status, error));
  if ((answer.status / 100 == 3 || answer.status == 400) && !region.empty() && region != address.region) {
    cause = fmt::format("the bucket is in region {}, not {}; set --s3-region", ServerText(region, credentials),
                        address.region);
  } else if (answer.status == 403 && std::abs(skew_seconds) > kSkewSecondsMax) {
    cause += fmt::format("; this machine's clock is {} s {} the server's", std::abs(skew_seconds),
                         skew_seconds > 0 ? "ahead of" : "behind");
  }
  const std::string words =
      error.empty() ? "" : ServerText(fmt::format(" {}: {}", error, fields.child_value("Message")), credentials);
  return {
      .status = Status(RefusalCode(answer.status, error), fmt::format("{} (HTTP {}{})", cause, answer.status, words)),
      .no_such_key = error == "NoSuchKey",
      .has_expired = error == "ExpiredToken"};
}

}  // namespace orrery::backup
