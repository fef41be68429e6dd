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
  std::string s3_endpoint;  ///< If empty, AWS_ENDPOINT_URL_S3 is used, then AWS_ENDPOINT_URL, then AWS itself.
  std::string s3_region;    ///< If empty, AWS_REGION is used, then AWS_DEFAULT_REGION, then us-east-1.
  std::string s3_ca_file;   ///< If empty, the system's certificate authorities are used.
  S3Patience s3_patience;
  encryption::KeySource keys = {};
  bool allows_plain = true;       ///< Whether a location with unencrypted backups may be used although keys are given.
  bool insists_on_plain = false;  ///< The user has overruled a cluster file that forbids plain locations.
};

/// How a backup location is opened.
enum class LocationUse : uint8_t {
  kRead,    ///< The directory or bucket must exist.
  kWrite,   ///< A directory is created if missing, and locked against other writers while the store lives.
  kAppend,  ///< Like kWrite, but without the lock, for a writer that has folders of its own.
};

/// Opens a directory or bucket, with encryption if it uses any. Blocks. kInvalidArgument for a malformed location or
/// missing credentials, kNotFound for a missing directory or bucket, kConflict for a directory in use; also the errors
/// of LoadKeys and UnlockStore.
Result<std::unique_ptr<ObjectStore>> OpenLocation(const LocationOptions& options, LocationUse use);
/// Like OpenLocation, but ignores encryption: objects are read and written exactly as they are stored.
Result<std::unique_ptr<ObjectStore>> OpenBareLocation(const LocationOptions& options, LocationUse use);

}  // namespace orrery::backup
