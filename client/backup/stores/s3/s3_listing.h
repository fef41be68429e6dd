#pragma once

#include <string>
#include <vector>

#include "client/backup/object_store.h"

namespace orrery::backup {

struct S3ListingPage {
  std::vector<ObjectInfo> objects;  ///< Named by their whole keys.
  std::string next_token;           ///< Empty on the last page.
};

/// Parses an answer to ListObjectsV2. kIoError if it is anything else or incomplete.
Result<S3ListingPage> ParseS3Listing(ByteView xml);

}  // namespace orrery::backup
