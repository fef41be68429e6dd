#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "client/backup/stores/concurrency_test.h"
#include "client/backup/stores/location.h"
#include "runtime/real/test_folder.h"

namespace orrery::backup {
namespace {

namespace fs = std::filesystem;
namespace conformance = conformance;

std::string Opening(const std::string& location, LocationUse use) {
  return OpenLocation({.location = location}, use).status().ToString();
}

/// Permissions do not bind root, so root acts as "nobody" while this lives.
class Unprivileged {
 public:
  Unprivileged() {
    if (was_root_) REQUIRE(::seteuid(65534) == 0);
  }
  ~Unprivileged() {
    if (was_root_) CHECK(::seteuid(0) == 0);
  }

 private:
  const bool was_root_ = ::geteuid() == 0;
};

TEST_CASE("Directory location: keeps the contract") {
  const TestFolder folder;
  const auto store = *OpenLocation({.location = folder.path()}, LocationUse::kWrite);
  conformance::CheckContract(*store);
  conformance::CheckConcurrentUse(*store);
  CHECK(store->Describe() == folder.path());
}

TEST_CASE("Directory location: creates private directories and files, and nothing else") {
  const TestFolder folder;
  const auto store = *OpenLocation({.location = folder.path() + "/a/b/"}, LocationUse::kWrite);
  REQUIRE(store->Put("c/object", "secret").ok());
  conformance::Lines found;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder.path())) {
    found.push_back(entry.path().filename());
    CHECK(entry.status().permissions() == static_cast<fs::perms>(entry.is_directory() ? 0700 : 0600));
  }
  CHECK(found == conformance::Lines{"a", "b", "c", "object"});
}

TEST_CASE("Directory location: has one writer at a time, and readers that change nothing") {
  const TestFolder folder;
  auto writer = *OpenLocation({.location = folder.path()}, LocationUse::kWrite);
  REQUIRE(writer->Put("x", "content").ok());
  CHECK(Opening(folder.path(), LocationUse::kWrite) ==
        "CONFLICT: the backup directory " + folder.path() + " is in use by another writer");
  const auto reader = *OpenLocation({.location = folder.path()}, LocationUse::kRead);
  CHECK(reader->Put("x", "other").code() == StatusCode::kInvalidArgument);
  CHECK(reader->Remove("x").code() == StatusCode::kInvalidArgument);
  CHECK(conformance::Read(*reader, "x") == "content");
  writer.reset();
  CHECK(Opening(folder.path(), LocationUse::kWrite) == "OK");
}

TEST_CASE("Directory location: a missing directory, a file and a mistyped URL are refused") {
  const TestFolder folder;
  CHECK(Opening(folder.path() + "/absent", LocationUse::kRead)
            .starts_with("NOT_FOUND: cannot open the backup directory"));
  CHECK(fs::is_empty(folder.path()));
  std::ofstream(folder.path() + "/file") << "x";
  for (const LocationUse use : {LocationUse::kRead, LocationUse::kWrite}) {
    for (const std::string& path : {folder.path() + "/file", folder.path() + "/file/below"}) {
      CHECK(Opening(path, use) == "INVALID_ARGUMENT: " + path + " is not a directory");
    }
    for (const char* location : {"", "s3:/bucket", "S3://bucket", "gs://bucket"}) {
      CHECK(Opening(location, use) ==
            "INVALID_ARGUMENT: a backup location must be a directory or s3://BUCKET[/PREFIX]");
    }
  }
}

TEST_CASE("Directory location: missing permissions are named, and reading needs no permission to write") {
  const Unprivileged user;
  const TestFolder folder;
  const std::string path = folder.path() + "/backups";
  REQUIRE((*OpenLocation({.location = path}, LocationUse::kWrite))->Put("x", "content").ok());
  fs::permissions(path, static_cast<fs::perms>(0500));
  CHECK(Opening(path, LocationUse::kWrite) ==
        "IO_ERROR: cannot write to the backup directory " + path + ": Permission denied");
  CHECK(Opening(path + "/new", LocationUse::kWrite) ==
        "IO_ERROR: cannot create the directory " + path + "/new: Permission denied");
  const auto reader = *OpenLocation({.location = path}, LocationUse::kRead);
  CHECK(conformance::Read(*reader, "x") == "content");
  fs::permissions(path + "/x", fs::perms::none);
  CHECK(conformance::Read(*reader, "x").ends_with("Permission denied"));
  CHECK(reader->List("").code() == StatusCode::kIoError);
  fs::permissions(path, fs::perms::none);
  CHECK(Opening(path, LocationUse::kRead).ends_with("Permission denied"));
  fs::permissions(path, fs::perms::owner_all);
}

}  // namespace
}  // namespace orrery::backup
