#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "api/keys/keys.h"
#include "faults/cluster/sim_cluster.h"
#include "runtime/base/tunable_size.h"
#include "sim/disk/sim_disk.h"
#include "tests/cluster/cluster_fixture.h"

// What becomes of the logs that stores keep for an absent one.

namespace orrery {
namespace {

constexpr uint64_t kQuietRegions = 4;
constexpr size_t kLoggedValueBytes = 32 << 10;

void SplitAt(Cluster& cluster, ByteView key, RegionId new_region) {
  REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
    REQUIRE(admin.Split(RowKey(KeyMode::kRaw, Keyspace(), key), new_region, deadline).ok());
  }));
  cluster.world().RunFor(seconds(2));
}

/// Has the regions "a" to "d" and "hot", and one store that is down.
struct Outage {
  explicit Outage(uint64_t room_bytes)
      : cluster({.status_pages = true, .tune = [room_bytes](StoreOptions& options) {
                   options.region.log_bytes_max = room_bytes;
                   options.region.sleep_after_ticks = 20;
                   options.reserve_bytes = 4 << 20;
                 }}) {
    REQUIRE(cluster.Initialise().ok());
    uint64_t id = 10;
    for (const char* key : {"b", "c", "d", "hot"}) SplitAt(cluster, key, RegionId(id++));
    cluster.Crash(StoreId(3));
    for (const char* key : {"a", "b", "c", "d"}) {
      for (int write = 0; write < 20; ++write) REQUIRE(cluster.Put(key, std::to_string(write)).ok());
    }
  }

  /// Writes `bytes` to the region "hot" at about 600 kB a second, in rows that cycle through `keys` keys.
  void WriteHot(size_t bytes, size_t keys) {
    for (size_t write = 0; write < bytes / kLoggedValueBytes; ++write) {
      REQUIRE(cluster.Put("hot" + std::to_string(write % keys), Bytes(kLoggedValueBytes, 'h')).ok());
      cluster.world().RunFor(milliseconds(50));
    }
    cluster.world().RunFor(seconds(10));
  }

  uint64_t LogBytes(uint64_t store) {
    const std::string name = "\norrery_raft_log_bytes ";
    const std::string page = cluster.Page(StoreId(store), "/metrics");
    REQUIRE(page.find(name) != std::string::npos);
    return std::stoull(page.substr(page.find(name) + name.size()));
  }

  /// Boots the absent store, and returns how many snapshots it has needed.
  uint64_t End() {
    const uint64_t before = cluster.watch().snapshots();
    cluster.Boot(StoreId(3));
    cluster.world().RunFor(seconds(20));
    CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}));
    for (uint64_t id = 10; id < 10 + kQuietRegions; ++id) {
      CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}, RegionId(id)));
    }
    return cluster.watch().snapshots() - before;
  }

  Cluster cluster;
};

TEST_CASE("Log room: many regions that catch up over a thin link read their entries once, and drop no frame") {
  constexpr uint64_t kRegions = 16;
  constexpr uint64_t kWritesPerRegion = 8;
  Cluster cluster({.tune = [](StoreOptions& options) {
    options.log.cache_bytes_max = 0;
    options.region.raft.append_bytes_max = 256 << 10;
    options.region.send_queue_bytes_max = 2 << 20;
  }});
  REQUIRE(cluster.Initialise().ok());
  const auto key_of = [](uint64_t region) { return std::to_string(100 + region); };
  for (uint64_t region = 1; region < kRegions; ++region) SplitAt(cluster, key_of(region), RegionId(10 + region));
  cluster.Crash(StoreId(3));
  // Each write fills an append.
  for (uint64_t write = 0; write < kRegions * kWritesPerRegion; ++write) {
    REQUIRE(cluster.Put(key_of(write % kRegions), Bytes(140 << 10, 'v')).ok());
  }
  const uint64_t fetched = cluster.ProbeCount("region.log.fetched");
  cluster.world().ThinLink({}, {NodeIdOf(StoreId(3))}, 20 << 20);
  cluster.Boot(StoreId(3));
  for (uint64_t region = 1; region < kRegions; ++region) {
    CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}, RegionId(10 + region)));
  }
  CHECK(cluster.watch().snapshots() == 0);
  CHECK(cluster.ProbeCount("region.log.fetch_waits") > 0);
  CHECK(cluster.ProbeCount("region.transport.queue_full") == 0);
  // A region's first entries are also sent as a probe, perhaps twice.
  CHECK(cluster.ProbeCount("region.log.fetched") - fetched <= kRegions * (kWritesPerRegion + 3));
}

TEST_CASE("Log room: a busy region gives up its whole log, keeps none afterwards, and costs the others nothing") {
  Outage outage(1 << 20);
  outage.WriteHot(3 << 20, 1000);
  CHECK(outage.LogBytes(1) < 200'000);
  CHECK(outage.LogBytes(2) < 200'000);
  CHECK(outage.End() == 1);
}

TEST_CASE("Log room: a region does not sleep on a few large entries that no member lacks") {
  Outage over(1 << 30);
  over.End();
  over.WriteHot(10 * kLoggedValueBytes, 1000);
  CHECK(over.LogBytes(1) < kLoggedValueBytes);
}

TEST_CASE("Log room: a log is kept while it is cheaper than its snapshot") {
  Outage growing(1 << 30);
  growing.WriteHot(8 << 20, 1000);
  CHECK(growing.End() == 0);
}

TEST_CASE("Log room: a log that costs more than its snapshot goes, although there is room") {
  Outage overwritten(1 << 30);
  overwritten.WriteHot(12 << 20, 1);
  CHECK(overwritten.LogBytes(1) < 2 << 20);
  CHECK(overwritten.End() == 1);
}

TEST_CASE("Log room: a log keeps what follows a snapshot in transit, however little room there is") {
  Outage outage(4096);
  outage.WriteHot(1 << 20, 1000);
  const uint64_t before = outage.cluster.watch().snapshots();
  outage.cluster.Boot(StoreId(3));
  outage.cluster.world().SetDiskSlow(NodeId(3), 100);
  outage.WriteHot(6 << 20, 1000);
  CHECK(outage.cluster.watch().snapshots() - before <= kQuietRegions + 1);
}

TEST_CASE("Log room: on a filling disk, sleeping leaders and followers give up logs that they kept over a restart") {
  Outage outage(1 << 30);
  outage.WriteHot(3 << 20, 1000);
  for (const uint64_t store : {1, 2}) {
    outage.cluster.Crash(StoreId(store));
    outage.cluster.Boot(StoreId(store));
  }
  outage.cluster.world().RunFor(seconds(20));
  for (const uint64_t store : {1, 2}) {
    CHECK(outage.LogBytes(store) > 2 << 20);
    sim::SimDisk& disk = outage.cluster.world().DiskOf(NodeId(store));
    disk.SetSize(disk.used_bytes() + (6 << 20));
  }
  outage.cluster.world().RunFor(seconds(10));
  CHECK(outage.LogBytes(1) < 200'000);
  CHECK(outage.LogBytes(2) < 200'000);
  CHECK(outage.cluster.ProbeCount("region.log_gc.given_up_asleep") == 2);
  CHECK(outage.cluster.ProbeCount("region.log_gc.given_up_by_follower") == 1);
  CHECK(outage.cluster.ProbeCount("server.space.short") == 0);
  CHECK(outage.End() == 1);
}

TEST_CASE("Log room: a long log is truncated over several turns") {
  Outage outage(1 << 30);
  const UniformSizes sizes(3);
  outage.End();
  CHECK(outage.cluster.ProbeCount("region.log_gc.in_steps") > 20);
  CHECK(outage.LogBytes(1) < 2000);
}

}  // namespace
}  // namespace orrery
