#include <doctest/doctest.h>

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/random.h"
#include "sim/disk/sim_disk.h"
#include "tests/cluster/cluster_fixture.h"

// Stores whose disks are nearly full.

namespace orrery {
namespace {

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
  struct Sizes {
    size_t value, data, free;
  };
  constexpr size_t kMiB = size_t{1} << 20;
  // In the last, the store has more than its reserve until the chunks that it has accepted are written.
  for (const Sizes sizes : {Sizes{600, 2 * kMiB, 3 * kMiB / 2}, Sizes{20'000, 2 * kMiB, 3 * kMiB / 2},
                            Sizes{6 * kMiB, 24 * kMiB, 10 * kMiB}}) {
    CAPTURE(sizes.value);
    Cluster cluster({.tune = [](StoreOptions& options) {
      options.reserve_bytes = 8 * kMiB;
      options.region.snapshot_chunk_bytes = 100;
      options.region.log_entries_min = 1;
      options.region.log_entries_max = 2;
    }});
    REQUIRE(cluster.Initialise().ok());
    const uint64_t leader = cluster.AwaitLeader().value();
    const StoreId behind(leader % 3 + 1);
    const StoreId other(behind.value() % 3 + 1);
    cluster.Crash(behind);
    FillWithNoise(cluster, sizes.data, sizes.value);
    cluster.world().RunFor(seconds(5));
    sim::SimDisk& disk = cluster.world().DiskOf(NodeIdOf(behind));
    disk.SetSize(disk.used_bytes() + sizes.free);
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

TEST_CASE("Space: a replica whose first message is refused is looked after like any other") {
  Cluster cluster({.stores = 4, .tune = [](StoreOptions& options) { options.reserve_bytes = 8 << 20; }});
  REQUIRE(cluster.Initialise().ok());
  const StoreId leader = cluster.AwaitLeader();
  const StoreId full(4);
  sim::SimDisk& disk = cluster.world().DiskOf(NodeIdOf(full));
  disk.SetSize(disk.used_bytes() + (1 << 20));
  cluster.world().RunFor(seconds(5));
  cluster.world().Filter({NodeIdOf(leader)}, {NodeIdOf(full)},
                         [](Channel channel, Bytes&) { return channel != Channel::kRaft; });
  cluster.Begin({[&](KvClient&, AdminClient& admin) {
    (void)admin.ChangeMembers({cluster.AsMember(full)}, {}, Deadline::After(cluster.Now(), seconds(1)));
  }});
  cluster.world().RunFor(seconds(2));
  cluster.Crash(leader);  // Its successor begins with an entry.
  cluster.world().Filter({}, {NodeIdOf(full)}, [&](Channel channel, Bytes&) {
    return channel != Channel::kRaft || cluster.ProbeCount("region.peer.created") == 0;
  });
  cluster.world().RunFor(seconds(5));
  CHECK(cluster.ProbeCount("region.peer.created") == 1);
  CHECK(cluster.ProbeCount("region.store.no_room") > 0);
  cluster.simulated().CompareReplicas(seconds(1), [](const auto&) {});  // Runs every state check.
  CHECK(cluster.watch().violations().empty());
}

}  // namespace
}  // namespace orrery
