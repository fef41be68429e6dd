#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/backup/object_store.h"
#include "client/backup/stores/s3/s3_address.h"
#include "client/backup/stores/s3/s3_patience.h"
#include "client/backup/stores/s3/s3_signature.h"
#include "client/backup/stores/s3/web_identity.h"

namespace orrery::backup {

/// Says where an S3 location is, and how to connect to it.
struct S3StoreOptions {
  S3Address address;
  S3Credentials credentials;
  std::optional<WebIdentity> web_identity;  ///< If it is set, it provides the credentials instead.
  std::string ca_file;                      ///< If empty, the system's certificate authorities are used.
  S3Patience patience;
};

/// Opens an S3 location. It lists it once, to detect a wrong endpoint, bucket or key before any work starts. Blocks.
///
/// It and the store's calls fail with kNotFound for a missing bucket; kInvalidArgument for refused credentials, clock
/// skew, a wrong region or an untrusted certificate; kNoSpace; kIoError for a malformed listing; kUnavailable when the
/// attempts are used up, or kUnknownOutcome if a Put or Remove may have taken effect all the same.
Result<std::unique_ptr<ObjectStore>> OpenS3Store(S3StoreOptions options);

}  // namespace orrery::backup
