#include "sim/disk/file_loss.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "sim/disk/sim_disk.h"
#include "sim/disk/sim_file.h"

namespace orrery::sim {
namespace {

void AppendAndSync(SimDisk& disk, const std::string& path, ByteView content) {
  const auto file = disk.OpenFile(path, OpenMode::kCreate).value();
  REQUIRE(file->Append(content).ok());
  REQUIRE(file->Sync().ok());
}

TEST_CASE("Power loss: it tells what it took, and calls bytes synced only if a sync had vouched for them") {
  std::set<std::string> told;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    const bool lies = seed % 2 == 1;
    SimDisk disk({.random = Random(seed)});
    AppendAndSync(disk, "log", "");
    REQUIRE(disk.SyncDirectory(".").ok());
    disk.SetLyingSync(lies);
    AppendAndSync(disk, "log", "synced");
    REQUIRE((*disk.OpenFile("log", OpenMode::kCreate))->Append("new").ok());
    AppendAndSync(disk, "unnamed", "x");
    disk.WatchLosses([&](const FileLoss& loss) {
      told.insert(loss.ToString());
      CHECK(loss.unsynced_bytes <= 3);
      CHECK(loss.synced_bytes <= (lies ? 6u : loss.path == "log" ? 0u : 1u));
    });
    disk.LosePower();
    if (!lies) CHECK(disk.largest_synced_loss().synced_bytes == 0);
    if (lies && disk.Peek("log") == "") CHECK(disk.largest_synced_loss().synced_bytes == 6);
  }
  CHECK(told.contains("lost 3 bytes of log that it had not synced"));
  CHECK(told.contains("lost 6 bytes of log that it had synced: its disk ignores fsync"));
  CHECK(
      told.contains("lost 1 byte of unnamed that it had synced, and the file's name: its folder had not been synced"));
}

}  // namespace
}  // namespace orrery::sim
