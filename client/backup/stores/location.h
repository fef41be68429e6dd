#pragma once

#include <memory>
#include <string>

#include "client/backup/object_store.h"
#include "client/backup/stores/s3/s3_patience.h"
#include "runtime/encryption/key_source.h"

namespace orrery::backup {

/// A backup location as a user names it.
struct LocationOptions {
  std::string location;     ///< A directory, or s3://BUCKET[/PREFIX].
  std::string s3_endpoint;  ///< Empty: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, else AWS itself.
  std::string s3_region;    ///< Empty: AWS_REGION, else AWS_DEFAULT_REGION, else us-east-1.
  std::string s3_ca_file;   ///< Empty: the system's certificate authorities.
  S3Patience s3_patience;
  encryption::KeySource keys = {};
  bool allows_plain = true;       ///< As in encryption::Options.
  bool insists_on_plain = false;  ///< The user has overruled a cluster file that forbids plain locations.
};

enum class LocationUse : uint8_t {
  kRead,    ///< The directory or bucket must exist.
  kWrite,   ///< A directory is created if missing, and locked against other writers while the store lives.
  kAppend,  ///< The same without the lock, for a writer that has folders of its own.
};

/// Blocks. kInvalidArgument for a malformed location or missing credentials, kNotFound for a missing directory or
/// bucket, kConflict for a directory in use; those of LoadKeys and UnlockStore.
Result<std::unique_ptr<ObjectStore>> OpenLocation(const LocationOptions& options, LocationUse use);
/// The same without keys: objects are as they are stored.
Result<std::unique_ptr<ObjectStore>> OpenBareLocation(const LocationOptions& options, LocationUse use);

}  // namespace orrery::backup
