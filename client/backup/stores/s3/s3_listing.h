#pragma once

#include <string>
#include <vector>

#include "client/backup/object_store.h"

namespace orrery::backup {

/// One page of a bucket's listing.
struct S3ListingPage {
  std::vector<ObjectInfo> objects;  ///< The objects, named by their whole S3 keys.
  std::string next_token;           ///< The continuation token for the next page; empty on the last page.
};

/// Parses an answer to ListObjectsV2. kIoError if it is anything else or incomplete.
Result<S3ListingPage> ParseS3Listing(ByteView xml);

}  // namespace orrery::backup
