#include "runtime/real/no_wait_files.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>

#include <optional>
#include <string>
#include <thread>

#include "runtime/no_wait_reads.h"
#include "runtime/real/file_descriptor.h"
#include "runtime/real/test_folder.h"

namespace orrery {
namespace {

/// Some file systems, such as tmpfs, refuse the flag.
bool ReadsWithoutWaiting(const std::string& path) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  char byte = 0;
  const iovec part{.iov_base = &byte, .iov_len = 1};
  return ::preadv2(file.get(), &part, 1, 0, RWF_NOWAIT) == 1;
}

TEST_CASE("No-wait files: a read is served whole from the page cache or refused, and only on its own thread") {
  const TestFolder folder;
  const std::string path = folder.path() + "/table";
  const std::shared_ptr<rocksdb::FileSystem> files = NewNoWaitFileSystem();
  REQUIRE(rocksdb::WriteStringToFile(files.get(), "0123456789", path).ok());
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  CHECK(files->NewRandomAccessFile(path + "-missing", {}, &file, nullptr).IsPathNotFound());
  REQUIRE(files->NewRandomAccessFile(path, {}, &file, nullptr).ok());
  const auto read = [&](uint64_t offset, size_t bytes) -> std::optional<std::string> {
    std::string scratch(bytes, '\0');
    rocksdb::Slice result;
    if (!file->Read(offset, bytes, {}, &result, scratch.data(), nullptr).ok()) return std::nullopt;
    return result.ToString();
  };

  const bool is_supported = ReadsWithoutWaiting(path);
  NoWaitReads budget(5);
  SetNoWaitReadsOfThread(&budget);
  CHECK((read(2, 3) == "234") == is_supported);
  CHECK(budget.was_refused() == !is_supported);
  CHECK(budget.bytes() == (is_supported ? 3 : 0));
  CHECK_FALSE(read(2, 3).has_value());
  CHECK(budget.was_refused());
  std::thread([&] { CHECK(read(2, 3) == "234"); }).join();

  NoWaitReads past_end(100);
  SetNoWaitReadsOfThread(&past_end);
  CHECK_FALSE(read(8, 5).has_value());
  CHECK(past_end.was_refused());

  NoWaitReads opening(100);
  SetNoWaitReadsOfThread(&opening);
  std::unique_ptr<rocksdb::FSRandomAccessFile> second;
  CHECK_FALSE(files->NewRandomAccessFile(path, {}, &second, nullptr).ok());
  CHECK(opening.was_refused());

  SetNoWaitReadsOfThread(nullptr);
  CHECK(read(8, 5) == "89");
}

}  // namespace
}  // namespace orrery
