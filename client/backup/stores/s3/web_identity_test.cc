#include "client/backup/stores/s3/web_identity.h"

#include <doctest/doctest.h>

namespace orrery::backup {
namespace {

TEST_CASE("ParseAssumedRole: an answer that is cut anywhere gives no credentials, and may be asked for again") {
  const Bytes whole =
      "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
      "<AccessKeyId>id</AccessKeyId><SecretAccessKey>key</SecretAccessKey>"
      "<Expiration>2027-01-05T12:00:00Z</Expiration><SessionToken>session</SessionToken>"
      "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>";
  CHECK(ParseAssumedRole({.status = 200, .body = whole}, "token").value().credentials.session_token == "session");
  for (size_t size = 0; size < whole.size(); ++size) {
    CAPTURE(size);
    CHECK(ParseAssumedRole({.status = 200, .body = whole.substr(0, size)}, "token").code() == StatusCode::kUnavailable);
  }
}

}  // namespace
}  // namespace orrery::backup
