#include <doctest/doctest.h>

#include "runtime/base/random.h"
#include "sim/disk/sim_disk.h"
#include "tests/cluster/cluster_fixture.h"

// Stores whose disks are nearly full.

namespace orrery {
namespace {

constexpr uint64_t kSpaceTestReserve = uint64_t{8} << 20;

/// Writes `total_bytes` that do not compress, as values of `value_bytes`.
void FillWithNoise(Cluster& cluster, size_t total_bytes, size_t value_bytes) {
  Random random(1);
  REQUIRE(cluster.Run([&](KvClient& kv, AdminClient&) {
    for (size_t key = 0; key * value_bytes < total_bytes; ++key) {
      Bytes value(value_bytes, 0);
      for (char& byte : value) byte = static_cast<char>(random.Below(256));
      CHECK(kv.Put("key" + std::to_string(key), value, Deadline::After(cluster.Now(), seconds(5))).ok());
    }
  }));
}

TEST_CASE("Space: a snapshot that does not fit waits for room, whatever the size of its chunks") {
  for (const size_t value_bytes : {600, 20'000}) {
    CAPTURE(value_bytes);
    Cluster cluster({.tune = [](StoreOptions& options) {
      options.reserve_bytes = kSpaceTestReserve;
      options.region.snapshot_chunk_bytes = 100;
      options.region.log_entries_min = 1;
      options.region.log_entries_max = 20;
    }});
    REQUIRE(cluster.Initialise().ok());
    const uint64_t leader = cluster.AwaitLeader().value();
    const StoreId behind(leader % 3 + 1);
    const StoreId other(behind.value() % 3 + 1);
    cluster.Crash(behind);
    FillWithNoise(cluster, kSpaceTestReserve / 4, value_bytes);
    cluster.world().RunFor(seconds(5));
    sim::SimDisk& disk = cluster.world().DiskOf(NodeIdOf(behind));
    disk.SetSize(disk.used_bytes() + kSpaceTestReserve / 6);
    cluster.Crash(other);  // The region now needs the replica, which may therefore use the reserve.
    cluster.Boot(behind);
    cluster.world().RunFor(seconds(20));
    REQUIRE(cluster.world().IsUp(NodeIdOf(behind)));
    CHECK(cluster.ProbeCount("region.store.no_room") > 0);
    CHECK(cluster.watch().snapshots() == 0);
    disk.SetSize(std::nullopt);
    CHECK(cluster.AwaitEqual({StoreId(leader), behind}));
    CHECK(cluster.watch().snapshots() == 1);
  }
}

}  // namespace
}  // namespace orrery
