// Run by tests/operations/s3_server_test.py, which starts the server and sets the variables.

#include <doctest/doctest.h>

#include <cstdlib>

#include "client/backup/stores/concurrency_test.h"
#include "client/backup/stores/location.h"

namespace orrery::backup {
namespace {

namespace conformance = conformance;

std::unique_ptr<ObjectStore> OpenTestBucket(const std::string& prefix) {
  // NOLINTBEGIN(concurrency-mt-unsafe): nothing changes the environment.
  const char* bucket = std::getenv("ORRERY_TEST_BUCKET");
  const char* endpoint = std::getenv("AWS_ENDPOINT_URL");
  // NOLINTEND(concurrency-mt-unsafe)
  REQUIRE(std::string_view(endpoint != nullptr ? endpoint : "").starts_with("http://127.0.0.1:"));
  auto store =
      OpenLocation({.location = "s3://" + std::string(bucket != nullptr ? bucket : "") + prefix}, LocationUse::kWrite);
  REQUIRE(store.status().ToString() == "OK");
  return std::move(*store);
}

TEST_CASE("S3: keeps the contract in a whole bucket and below a prefix") {
  conformance::CheckContract(*OpenTestBucket(""));
  conformance::CheckContract(*OpenTestBucket("/some/prefix/"));
}

TEST_CASE("S3: serves several threads") {
  conformance::CheckConcurrentUse(*OpenTestBucket("/concurrent"));
}

TEST_CASE("S3: lists more objects than fit on a page") {
  const auto store = OpenTestBucket("/paged");
  conformance::Lines expected;
  for (int number = 1000; number < 2010; ++number) {
    REQUIRE(store->Put("f/" + std::to_string(number), "").ToString() == "OK");
    expected.push_back("f/" + std::to_string(number) + " 0");
  }
  CHECK(conformance::Listed(*store, "f") == expected);
}

TEST_CASE("S3: takes an object of 64 MiB") {
  const auto store = OpenTestBucket("/large");
  Bytes content(64 << 20, '\0');
  for (size_t i = 0; i < content.size(); ++i) content[i] = static_cast<char>(i % 251);
  REQUIRE(store->Put("object", content).ToString() == "OK");
  CHECK((conformance::Read(*store, "object") == content));
}

}  // namespace
}  // namespace orrery::backup
