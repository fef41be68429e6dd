// The expected signatures were computed with tests/operations/s3_signing.py.

#include "client/backup/stores/s3/s3_signature.h"

#include <doctest/doctest.h>

namespace orrery::backup {
namespace {

TEST_CASE("SignS3Request: covers the payload") {
  const std::string hash = Sha256Hex("content");
  CHECK(hash == "ed7002b439e9ac845f22357d822bac1444730fbdb6016d3ec9432297b9ec9f73");
  const std::vector<std::string> lines = SignS3Request({.method = "PUT",
                                                        .host = "s3.example:9000",
                                                        .path = "/b/f/x",
                                                        .payload_hash = hash,
                                                        .region = "eu-west-1",
                                                        .time = 1'700'000'000},
                                                       {.access_key_id = "KEY", .secret_access_key = "se/cr+et"});
  REQUIRE(lines.size() == 4);
  CHECK(lines[0] == "host: s3.example:9000");
  CHECK(lines[1] == "x-amz-content-sha256: " + hash);
  CHECK(lines[2] == "x-amz-date: 20231114T221320Z");
  CHECK(lines[3] ==
        "authorization: AWS4-HMAC-SHA256 Credential=KEY/20231114/eu-west-1/s3/aws4_request, "
        "SignedHeaders=host;x-amz-content-sha256;x-amz-date, "
        "Signature=02e31b99cb91a739dbe90c78d201a88e9c76d772e7bd587dae18e7793a692712");
}

TEST_CASE("SignS3Request: covers the query and the session token") {
  const std::string query =
      CanonicalQuery({{"prefix", "f/"}, {"list-type", "2"}, {"continuation-token", "a+b= ~\xc3\xa9"}});
  CHECK(query == "continuation-token=a%2Bb%3D%20~%C3%A9&list-type=2&prefix=f%2F");
  const std::vector<std::string> lines =
      SignS3Request({.method = "GET",
                     .host = "s3.example:9000",
                     .path = "/b",
                     .query = query,
                     .payload_hash = Sha256Hex(""),
                     .region = "eu-west-1",
                     .time = 1'700'000'000},
                    {.access_key_id = "KEY", .secret_access_key = "se/cr+et", .session_token = "to/ken="});
  REQUIRE(lines.size() == 5);
  CHECK(lines[3] == "x-amz-security-token: to/ken=");
  CHECK(lines[4].ends_with("Signature=62c9c51998a6ba6882d44f427f1513635c5b5eeaa295d2c2391a7b75986b7e50"));
}

}  // namespace
}  // namespace orrery::backup
