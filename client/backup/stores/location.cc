#include "client/backup/stores/location.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "client/backup/encrypted_store.h"
#include "client/backup/stores/directory_location.h"
#include "client/backup/stores/read_only_store.h"
#include "client/backup/stores/s3/curl_library.h"
#include "client/backup/stores/s3/s3_store.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/posix_error.h"

namespace orrery::backup {
namespace {

/// An empty variable counts as unset.
std::string VariableOr(const char* name, const std::string& fallback) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing changes the environment.
  return value != nullptr && *value != '\0' ? value : fallback;
}

Result<std::string> CredentialFrom(const std::string& variable, bool required) {
  std::string value = VariableOr(variable.c_str(), "");
  if (required && value.empty()) {
    return Status(StatusCode::kInvalidArgument, "an S3 location needs credentials, but " + variable + " is not set");
  }
  if (std::any_of(value.begin(), value.end(), [](unsigned char c) { return c < ' ' || c == 0x7f; })) {
    return Status(StatusCode::kInvalidArgument, variable + " contains a line break or another control character");
  }
  return value;
}

/// A key comes before a web identity, as in AWS's own tools.
Status ReadCredentials(S3StoreOptions& s3) {
  const std::string token_file = VariableOr("AWS_WEB_IDENTITY_TOKEN_FILE", "");
  if (token_file.empty() || !VariableOr("AWS_ACCESS_KEY_ID", "").empty()) {
    ORRERY_ASSIGN_OR_RETURN(s3.credentials.access_key_id, CredentialFrom("AWS_ACCESS_KEY_ID", true));
    ORRERY_ASSIGN_OR_RETURN(s3.credentials.secret_access_key, CredentialFrom("AWS_SECRET_ACCESS_KEY", true));
    ORRERY_ASSIGN_OR_RETURN(s3.credentials.session_token, CredentialFrom("AWS_SESSION_TOKEN", false));
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(const std::string role, CredentialFrom("AWS_ROLE_ARN", true));
  const std::string& region = s3.address.region;
  const std::string of_aws =
      "https://sts." + region + (region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
  const std::string endpoint = VariableOr("AWS_ENDPOINT_URL_STS", VariableOr("AWS_ENDPOINT_URL", of_aws));
  // Messages name the URL, so it must not hold a password.
  if ((!endpoint.starts_with("https://") && !endpoint.starts_with("http://")) ||
      endpoint.find('@') != std::string::npos) {
    return {StatusCode::kInvalidArgument, "AWS_ENDPOINT_URL_STS must be an http or https URL without a user"};
  }
  s3.web_identity = {.token_file = token_file,
                     .role_arn = role,
                     .session_name = VariableOr("AWS_ROLE_SESSION_NAME", "orrery"),
                     .endpoint = endpoint};
  return Status::Ok();
}

Result<std::unique_ptr<ObjectStore>> OpenBucket(const LocationOptions& options) {
  const std::string endpoint = options.s3_endpoint.empty()
                                   ? VariableOr("AWS_ENDPOINT_URL_S3", VariableOr("AWS_ENDPOINT_URL", ""))
                                   : options.s3_endpoint;
  const std::string region = options.s3_region.empty()
                                 ? VariableOr("AWS_REGION", VariableOr("AWS_DEFAULT_REGION", "us-east-1"))
                                 : options.s3_region;
  ORRERY_RETURN_IF_ERROR(LoadCurl());
  S3StoreOptions s3{.ca_file = options.s3_ca_file, .patience = options.s3_patience};
  ORRERY_ASSIGN_OR_RETURN(s3.address, ParseS3Address(options.location, endpoint, region));
  ORRERY_RETURN_IF_ERROR(ReadCredentials(s3));
  if (!s3.ca_file.empty() && ::access(s3.ca_file.c_str(), R_OK) != 0) {
    const Status cause = PosixError("cannot read --s3-ca-file", s3.ca_file, errno);
    return Status(StatusCode::kInvalidArgument, std::string(cause.message()));
  }
  return OpenS3Store(std::move(s3));
}

Result<std::unique_ptr<ObjectStore>> OpenByKind(const LocationOptions& options, LocationUse use) {
  const std::string& location = options.location;
  if (location.starts_with("s3://")) return OpenBucket(options);
  // A mistyped URL must not become a local directory.
  if (location.empty() || location.starts_with("s3:") || location.find("://") != std::string::npos) {
    return Status(StatusCode::kInvalidArgument, "a backup location must be a directory or s3://BUCKET[/PREFIX]");
  }
  return OpenDirectoryStore(location, use);
}

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenBareLocation(const LocationOptions& options, LocationUse use) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<ObjectStore> store, OpenByKind(options, use));
  if (use == LocationUse::kRead) store = std::make_unique<ReadOnlyStore>(std::move(store));
  return store;
}

Result<std::unique_ptr<ObjectStore>> OpenLocation(const LocationOptions& options, LocationUse use) {
  ORRERY_ASSIGN_OR_RETURN(encryption::Options keys, encryption::LoadKeys(options.keys));
  keys.allows_plain = options.allows_plain;
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<ObjectStore> store, OpenBareLocation(options, use));
  return UnlockStore(std::move(store), keys);
}

}  // namespace orrery::backup
