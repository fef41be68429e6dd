#include "client/backup/disk_object_store.h"

#include <doctest/doctest.h>

#include "client/backup/stores/conformance_test.h"
#include "sim/disk/sim_disk.h"

namespace orrery::backup {
namespace {

using conformance::Lines;
using conformance::Listed;
using conformance::Read;

TEST_CASE("DiskObjectStore: keeps the contract at the root and in a folder") {
  for (const char* folder : {"", "backups/nightly"}) {
    sim::SimDisk disk({.random = Random(1)});
    conformance::CheckContract(*NewDiskObjectStore(disk, folder));
  }
}

TEST_CASE("DiskObjectStore: a power loss at any step leaves the old or the new object, and no leftover stays") {
  const Bytes before(3000, 'a');
  const Bytes after(5000, 'b');
  int leftovers = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    bool done = false;
    for (uint64_t step = 1; !done; ++step) {
      sim::SimDisk disk({.random = Random(seed)});
      REQUIRE(NewDiskObjectStore(disk, "top")->Put("f/x", before).ok());
      disk.FreezeAtMutation(step);
      done = NewDiskObjectStore(disk, "top")->Put("f/x", after).ok();
      disk.LosePower();
      disk.Boot();
      const auto store = NewDiskObjectStore(disk, "top");
      const Bytes found = Read(*store, "f/x");
      CHECK((found == after || (!done && found == before)));
      CHECK(Listed(*store, "f") == Lines{"f/x " + std::to_string(found.size())});
      if (disk.List("top/f")->size() > 1) ++leftovers;
      REQUIRE(store->Put("f/y", "").ok());
      CHECK(*disk.List("top/f") == Lines{"x", "y"});
    }
  }
  CHECK(leftovers > 0);
}

TEST_CASE("DiskObjectStore: a removal survives a power loss") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    sim::SimDisk disk({.random = Random(seed)});
    const auto store = NewDiskObjectStore(disk, "");
    REQUIRE(store->Put("x", "content").ok());
    REQUIRE(store->Remove("x").ok());
    disk.LosePower();
    disk.Boot();
    CHECK(Listed(*store, "") == Lines{});
  }
}

TEST_CASE("DiskObjectStore: a full disk is named, keeps the old object and gets its space back") {
  sim::SimDisk disk({.random = Random(1), .capacity_bytes = 10'000});
  const auto store = NewDiskObjectStore(disk, "");
  REQUIRE(store->Put("x", "old").ok());
  const Status status = store->Put("x", Bytes(20'000, 'n'));
  CHECK(status.code() == StatusCode::kNoSpace);
  CHECK(status.message().starts_with("cannot write x: "));
  CHECK(Read(*store, "x") == "old");
  CHECK(*disk.List(".") == Lines{"x"});
}

TEST_CASE("DiskObjectStore: a failing disk is not taken for an empty one") {
  sim::SimDisk disk({.random = Random(1)});
  const auto store = NewDiskObjectStore(disk, "");
  REQUIRE(store->Put("f/x", "content").ok());
  disk.Freeze();
  CHECK(store->Get("f/x", 100).code() == StatusCode::kIoError);
  CHECK(store->List("f").code() == StatusCode::kIoError);
  CHECK(store->Remove("f/x").code() == StatusCode::kIoError);
}

}  // namespace
}  // namespace orrery::backup
