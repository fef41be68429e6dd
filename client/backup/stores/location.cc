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
  ORRERY_ASSIGN_OR_RETURN(s3.credentials.access_key_id, CredentialFrom("AWS_ACCESS_KEY_ID", true));
  ORRERY_ASSIGN_OR_RETURN(s3.credentials.secret_access_key, CredentialFrom("AWS_SECRET_ACCESS_KEY", true));
  ORRERY_ASSIGN_OR_RETURN(s3.credentials.session_token, CredentialFrom("AWS_SESSION_TOKEN", false));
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
