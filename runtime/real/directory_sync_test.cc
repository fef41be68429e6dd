#include "runtime/real/directory_sync.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <set>

#include "runtime/real/real_disk.h"
#include "runtime/real/test_folder.h"

// This program replaces fsync, to see which directories are synced.

namespace {

std::set<ino_t> synced_inodes;
int sync_error = 0;

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" int fsync(int file) {
  struct stat found {};
  if (sync_error == 0 && ::fstat(file, &found) == 0) synced_inodes.insert(found.st_ino);
  errno = sync_error;
  return sync_error == 0 ? 0 : -1;
}

namespace orrery {
namespace {

bool WasSynced(const std::string& path) {
  struct stat found {};
  return ::stat(path.c_str(), &found) == 0 && synced_inodes.contains(found.st_ino);
}

TEST_CASE("DirectoryLock: a new data directory is private, and it and its parents are synced into theirs") {
  const TestFolder folder;
  const std::string data = folder.path() + "/a/b/data/";
  SUBCASE("at the first attempt") {}
  SUBCASE("after an attempt that has failed") {
    sync_error = EIO;
    CHECK(DirectoryLock::Take(data).code() == StatusCode::kIoError);
    sync_error = 0;
  }
  synced_inodes.clear();
  REQUIRE(DirectoryLock::Take(data).ok());
  for (const char* parent : {"", "/a", "/a/b"}) CHECK(WasSynced(folder.path() + parent));
  using std::filesystem::perms;
  CHECK(std::filesystem::status(data).permissions() == perms::owner_all);
  CHECK(std::filesystem::status(data + "process.lock").permissions() == (perms::owner_read | perms::owner_write));
}

TEST_CASE("SyncParentDirectories: a file system that cannot sync directories is no obstacle") {
  const TestFolder folder;
  sync_error = EINVAL;
  CHECK(SyncParentDirectories(folder.path()).ok());
  sync_error = 0;
}

}  // namespace
}  // namespace orrery
