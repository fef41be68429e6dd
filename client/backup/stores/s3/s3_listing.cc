#include "client/backup/stores/s3/s3_listing.h"

#include <pugixml.hpp>
#include "runtime/base/parse_digits.h"

namespace orrery::backup {

Result<S3ListingPage> ParseS3Listing(ByteView xml) {
  pugi::xml_document document;
  const bool parsed = document.load_buffer(xml.data(), xml.size());
  const pugi::xml_node result = document.child("ListBucketResult");
  if (!parsed || !result) return Status(StatusCode::kIoError, "the answer is not an S3 listing; check --s3-endpoint");
  S3ListingPage page;
  for (const pugi::xml_node entry : result.children("Contents")) {
    ObjectInfo object{.name = entry.child_value("Key")};
    const std::optional<uint64_t> size = ParseDigits<uint64_t>(entry.child_value("Size"));
    if (object.name.empty() || !size) {
      return Status(StatusCode::kIoError, "the server's listing has an entry without a valid key and size");
    }
    object.size_bytes = *size;
    page.objects.push_back(std::move(object));
  }
  if (result.child("IsTruncated").text().as_bool()) {
    page.next_token = result.child_value("NextContinuationToken");
    if (page.next_token.empty()) {
      return Status(StatusCode::kIoError, "the server's listing is incomplete and has no continuation token");
    }
  }
  return page;
}

}  // namespace orrery::backup
