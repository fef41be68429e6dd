#include "client/backup/stores/s3/web_identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <fstream>
#include <optional>
#include <pugixml.hpp>
#include <utility>

namespace orrery::backup {
namespace {

constexpr size_t kAnswerBytesMax = 1 << 20;
constexpr int kTokenBytesMax = 64 << 10;
constexpr std::chrono::seconds kRenewAgainAfter(10);

Result<std::string> ReadToken(const std::string& path) {
  std::ifstream file(path);
  std::string token;
  file.width(kTokenBytesMax);
  if (file >> token) return token;
  return Status(StatusCode::kInvalidArgument,
                "AWS_WEB_IDENTITY_TOKEN_FILE " + Printable(path, 300) + " is empty or cannot be read");
}

/// Reads a time in UTC such as 2027-01-05T12:00:00Z, and ignores fractions of a second.
std::optional<std::time_t> ParseExpiration(const char* text) {
  std::tm parts{};
  return strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) == nullptr ? std::nullopt : std::optional(timegm(&parts));
}

Status Refusal(long http_status, const pugi::xml_node& error, const std::string& token) {
  const std::string code = error.child_value("Code");
  std::string words = fmt::format("{}: {}", code, error.child_value("Message"));
  if (words.find(token) != std::string::npos) words = code;
  // The token's owner replaces one that has expired.
  const bool may_pass = http_status >= 500 || http_status == 429 || code == "Throttling" ||
                        code == "IDPCommunicationError" || code == "ExpiredTokenException";
  return {may_pass ? StatusCode::kUnavailable : StatusCode::kInvalidArgument,
          fmt::format("HTTP {} {}", http_status, code.empty() ? "without credentials" : Printable(words, 300))};
}

/// Credentials become part of HTTP headers.
bool IsCredential(const std::string& text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c < 0x7f; });
}

}  // namespace

Result<AssumedRole> ParseAssumedRole(const S3HttpAnswer& answer, const std::string& token) {
  pugi::xml_document document;
  // The parser keeps what came before an error, so the last field could be incomplete.
  if (!document.load_buffer(answer.body.data(), answer.body.size()) && answer.status == 200) {
    return Status(StatusCode::kUnavailable, "the answer is incomplete or not XML");
  }
  const pugi::xml_node fields =
      document.first_element_by_path("AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials");
  S3Credentials given{.access_key_id = fields.child_value("AccessKeyId"),
                      .secret_access_key = fields.child_value("SecretAccessKey"),
                      .session_token = fields.child_value("SessionToken")};
  const std::optional<std::time_t> expiration = ParseExpiration(fields.child_value("Expiration"));
  if (answer.status != 200 || !expiration || !IsCredential(given.access_key_id) ||
      !IsCredential(given.secret_access_key) || !IsCredential(given.session_token)) {
    return Refusal(answer.status, document.first_element_by_path("ErrorResponse/Error"), token);
  }
  return AssumedRole{.credentials = std::move(given), .expires_at = *expiration};
}

WebIdentityCredentials::WebIdentityCredentials(WebIdentity identity, const std::string& ca_file,
                                               const S3Patience& patience)
    : identity_(std::move(identity)), http_(ca_file, patience) {}

Result<S3Credentials> WebIdentityCredentials::Get() {
  const std::lock_guard lock(mutex_);
  if (std::chrono::system_clock::now() < renew_at_) return credentials_;
  const Status renewed = Renew();
  if (renewed.ok()) return credentials_;
  const Time now = std::chrono::system_clock::now();
  if (now >= expires_at_) {
    return renewed.Wrap(fmt::format("cannot assume the role {} at {}", Printable(identity_.role_arn, 300),
                                    Printable(identity_.endpoint, 300)));
  }
  renew_at_ = std::min(expires_at_, now + kRenewAgainAfter);
  return credentials_;
}

void WebIdentityCredentials::Discard(const S3Credentials& refused) {
  const std::lock_guard lock(mutex_);
  if (refused.session_token == credentials_.session_token) renew_at_ = expires_at_ = Time();
}

Status WebIdentityCredentials::Renew() {
  ORRERY_ASSIGN_OR_RETURN(const std::string token, ReadToken(identity_.token_file));
  const std::string form = CanonicalQuery({{"Action", "AssumeRoleWithWebIdentity"},
                                           {"Version", "2011-06-15"},
                                           {"RoleArn", identity_.role_arn},
                                           {"RoleSessionName", identity_.session_name},
                                           {"WebIdentityToken", token}});
  const Time asked_at = std::chrono::system_clock::now();
  const Result<S3HttpAnswer> answer = http_.Send({.method = "POST",
                                                  .url = identity_.endpoint,
                                                  .headers = {"content-type: application/x-www-form-urlencoded"},
                                                  .body = form,
                                                  .answer_bytes_max = kAnswerBytesMax});
  // Asking again does no harm.
  if (answer.code() == StatusCode::kUnknownOutcome)
    return {StatusCode::kUnavailable, std::string(answer.status().message())};
  ORRERY_RETURN_IF_ERROR(answer.status());
  ORRERY_ASSIGN_OR_RETURN(AssumedRole role, ParseAssumedRole(*answer, token));
  // The lifetime counts by the server's clock, which may differ from this machine's.
  const std::time_t issued = answer->date.value_or(std::chrono::system_clock::to_time_t(asked_at));
  const std::chrono::seconds lifetime(std::clamp<std::time_t>(role.expires_at - issued, 0, 86400));
  credentials_ = std::move(role.credentials);
  renew_at_ = asked_at + lifetime / 2;
  expires_at_ = asked_at + lifetime;
  return Status::Ok();
}

}  // namespace orrery::backup
