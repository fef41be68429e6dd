#include "client/backup/stores/s3/s3_address.h"

#include <doctest/doctest.h>

namespace orrery::backup {
namespace {

/// The URL of the key "k", or the error.
std::string UrlOfKey(std::string_view location, std::string_view endpoint, std::string_view region = "eu-west-1") {
  const Result<S3Address> address = ParseS3Address(location, endpoint, region);
  return address.ok() ? address->Origin() + address->PathOf("k") : address.status().ToString();
}

TEST_CASE("S3Address: without an endpoint it is the region's at AWS") {
  CHECK(UrlOfKey("s3://backups", "") == "https://backups.s3.eu-west-1.amazonaws.com/k");
  CHECK(UrlOfKey("s3://my.backups", "") == "https://s3.eu-west-1.amazonaws.com/my.backups/k");
  CHECK(UrlOfKey("s3://backups", "", "cn-north-1") == "https://backups.s3.cn-north-1.amazonaws.com.cn/k");
  CHECK(ParseS3Address("s3://backups", "", "eu-west-1")->PathOf("") == "/");
}

TEST_CASE("S3Address: with an endpoint the bucket is in the path") {
  CHECK(UrlOfKey("s3://b", "http://127.0.0.1:9000/") == "http://127.0.0.1:9000/b/k");
  CHECK(UrlOfKey("s3://b", "https://s3.example:443", "RegionOne") == "https://s3.example/b/k");
  CHECK(UrlOfKey("s3://b", "http://[::1]:9000") == "http://[::1]:9000/b/k");
  const S3Address address = *ParseS3Address("s3://b/one/two/", "http://s3.example", "r");
  CHECK(address.prefix == "one/two");
  CHECK(address.Location() == "s3://b/one/two");
  CHECK(address.PathOf("") == "/b");
}

TEST_CASE("S3Address: malformed parts are named, and passwords are not repeated") {
  const auto says = [](const std::string& text, std::string_view cause) {
    return text.starts_with("INVALID_ARGUMENT") && text.find(cause) != std::string::npos &&
           text.find("hunter2") == std::string::npos;
  };
  CHECK(says(UrlOfKey("s3://", ""), "no bucket"));
  CHECK(says(UrlOfKey("s3:///prefix", ""), "no bucket"));
  CHECK(says(UrlOfKey("s3://a b", ""), "S3 bucket"));
  CHECK(says(UrlOfKey("s3://b/../c", ""), "S3 prefix"));
  CHECK(says(UrlOfKey("s3://b//c", ""), "S3 prefix"));
  CHECK(says(UrlOfKey("s3://me:hunter2@b", ""), "AWS_SECRET_ACCESS_KEY"));
  CHECK(says(UrlOfKey("s3://b", "http://me:hunter2@s3.example"), "AWS_SECRET_ACCESS_KEY"));
  CHECK(says(UrlOfKey("s3://b", "", "other.example/"), "not an S3 region"));
  CHECK(says(UrlOfKey("s3://b", "http://s3.example", "a\nb"), "not an S3 region"));
  for (const char* endpoint : {"s3.example", "ftp://s3.example", "http://", "http://s3.example/b",
                               "http://s3.example:99999", "http://s3.example?hunter2", "http://s3 example"}) {
    CHECK_MESSAGE(says(UrlOfKey("s3://b", endpoint), "S3 endpoint must be"), std::string(endpoint));
  }
}

}  // namespace
}  // namespace orrery::backup
