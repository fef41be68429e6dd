#include "runtime/real/real_disk.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <algorithm>
#include <fstream>
#include <vector>

#include "runtime/real/test_folder.h"

namespace orrery {
namespace {

TEST_CASE("RealDisk: paths stay inside the root") {
  const TestFolder folder;
  const std::atomic<bool> ended = false;
  RealDisk disk(folder.path(), &ended);
  for (const char* wrong : {"", "/etc/passwd", "..", "a/../b", "../x"}) {
    CHECK(disk.Open(wrong, OpenMode::kRead).code() == StatusCode::kInvalidArgument);
  }
  CHECK(disk.Open("a..b", OpenMode::kCreate).ok());
}

TEST_CASE("RealDisk: after the end of the node nothing changes any more") {
  const TestFolder folder;
  std::atomic<bool> ended = false;
  RealDisk disk(folder.path(), &ended);
  REQUIRE(disk.WriteFileDurably("state", "before").ok());
  auto open = disk.Open("state", OpenMode::kCreate);
  REQUIRE(open.ok());
  ended = true;
  CHECK(open.value()->WriteAt(0, "after").code() == StatusCode::kIoError);
  CHECK(disk.Rename("state", "other").code() == StatusCode::kIoError);
  CHECK(disk.Remove("state").code() == StatusCode::kIoError);
  CHECK(*disk.ReadFile("state", 100) == "before");
}

TEST_CASE("RealDisk: a process without a data directory is told so") {
  const std::atomic<bool> ended = false;
  RealDisk disk("", &ended);
  CHECK(disk.Open("x", OpenMode::kCreate).status().message() == "this process has no data directory (asked for x)");
}

TEST_CASE("RealDisk: a read of a journal segment brings no later block into the page cache") {
  constexpr size_t kPages = 64;
  const auto page_bytes = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  const TestFolder folder;
  const std::atomic<bool> ended = false;
  RealDisk disk(folder.path(), &ended);
  REQUIRE(disk.WriteFileDurably("000001.jnl", Bytes(kPages * page_bytes, 'j')).ok());
  const FileDescriptor file(::open((folder.path() + "/000001.jnl").c_str(), O_RDONLY | O_CLOEXEC));
  REQUIRE(::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED) == 0);
  void* const mapping = ::mmap(nullptr, kPages * page_bytes, PROT_READ, MAP_SHARED, file.get(), 0);
  const auto cached_pages = [&] {
    std::vector<unsigned char> pages(kPages);
    REQUIRE(::mincore(mapping, kPages * page_bytes, pages.data()) == 0);
    return std::ranges::count_if(pages, [](unsigned char page) { return (page & 1) != 0; });
  };
  const auto before = cached_pages();
  Bytes page(page_bytes, '\0');
  REQUIRE(disk.Open("000001.jnl", OpenMode::kRead).value()->ReadAt(0, page).ok());
  CHECK(cached_pages() <= before + 1);
  ::munmap(mapping, kPages * page_bytes);
}

TEST_CASE("DirectoryLock: what root writes in another user's directory becomes that user's" *
          doctest::skip(geteuid() != 0)) {
  constexpr uid_t kOwner = 65534;
  const TestFolder folder;
  const TestFolder elsewhere;
  const std::filesystem::path top = folder.path();
  const std::filesystem::path outside = elsewhere.path() + "/file";
  REQUIRE(chown(top.c_str(), kOwner, kOwner) == 0);
  for (const std::filesystem::path& path : {top / "old", outside}) std::ofstream(path) << "x";
  std::filesystem::last_write_time(top / "old", std::filesystem::file_time_type::clock::now() - std::chrono::hours(1));
  {
    const DirectoryLock lock = DirectoryLock::Take(top).value();
    std::filesystem::create_directory(top / "engine");
    std::ofstream(top / "engine/CURRENT") << "x";
    std::filesystem::create_hard_link(outside, top / "hard");
    std::filesystem::create_directory_symlink(elsewhere.path(), top / "soft");
  }
  const auto owner_of = [](const std::filesystem::path& path) {
    struct stat found {};
    REQUIRE(stat(path.c_str(), &found) == 0);
    return found.st_uid;
  };
  for (const char* name : {"process.lock", "engine", "engine/CURRENT"}) CHECK(owner_of(top / name) == kOwner);
  for (const char* name : {"old", "hard", "soft"}) CHECK(owner_of(top / name) == 0);
}

TEST_CASE("DirectoryLock: a second process learns who has the directory, and gets it after a crash") {
  const TestFolder folder;
  const std::string path = folder.path() + "/new/deeper";
  int ready[2];
  REQUIRE(::pipe(ready) == 0);
  const pid_t child = ::fork();
  if (child == 0) {
    const auto lock = DirectoryLock::Take(path);
    const bool taken = lock.ok();
    if (::write(ready[1], taken ? "y" : "n", 1) != 1) ::_exit(1);
    ::pause();
  }
  char answer = 0;
  REQUIRE(::read(ready[0], &answer, 1) == 1);
  CHECK(answer == 'y');
  const Status refused = DirectoryLock::Take(path).status();
  CHECK(refused.code() == StatusCode::kAlreadyExists);
  CHECK(refused.message() == "data directory " + path + " is in use by process " + std::to_string(child));
  ::kill(child, SIGKILL);
  ::waitpid(child, nullptr, 0);
  CHECK(DirectoryLock::Take(path).ok());
  ::close(ready[0]);
  ::close(ready[1]);
}

}  // namespace
}  // namespace orrery
