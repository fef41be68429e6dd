// libFuzzer target: the XML answers of an S3 server and of a security token service.

#include <string_view>

#include "client/backup/stores/s3/s3_listing.h"
#include "client/backup/stores/s3/s3_refusal.h"
#include "client/backup/stores/s3/web_identity.h"
#include "runtime/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  using namespace orrery::backup;
  const Bytes body(reinterpret_cast<const char*>(data), size);
  const auto is_one_line = [](std::string_view text) { return text.find_first_of("\r\n") == std::string_view::npos; };
  ParseS3Listing(body).status().IgnoreError();
  for (const long status : {200, 400, 503}) {
    const S3HttpAnswer answer{.status = status, .body = body};
    const Status refusal = ExplainS3Refusal(answer, {}, {.secret_access_key = "SECRET"}, 0).status;
    ORRERY_ASSERT(is_one_line(refusal.message()) && refusal.message().find(" SECRET ") == std::string_view::npos);
    const Result<AssumedRole> role = ParseAssumedRole(answer, "TOKEN.1");
    ORRERY_ASSERT(is_one_line(role.ok() ? role->credentials.session_token : role.status().message()));
  }
  return 0;
}
