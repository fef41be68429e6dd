// Backups of many regions, from far away.

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "client/backup/create.h"
#include "client/backup/raw_cut.h"
#include "faults/cluster/client_host.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/cluster_fixture.h"
#include "workloads/backup/memory_store.h"

namespace orrery {
namespace {

constexpr uint64_t kFarRegions = 400;

Bytes FarKey(uint64_t number) {
  return fmt::format("k{:05}", number % kFarRegions);
}

TEST_CASE("Backup: the round trips of a consistent cut do not grow with the regions") {
  Cluster cluster({.stores = 1, .founders = 1, .clients = 2, .placement = true, .replicas = 1});
  REQUIRE(cluster.Initialise().ok());
  const auto split = [](faults::ClientHost& host) {
    for (uint64_t number = 0; number < kFarRegions; ++number) {
      const Deadline deadline = host.DeadlineIn(seconds(30));
      REQUIRE(host.kv().Put(FarKey(number), "v", deadline).ok());
      const RegionId id(host.pd().GetIds(1, deadline).value());
      REQUIRE(host.admin().Split(RowKey(KeyMode::kRaw, Keyspace(), FarKey(number)), id, deadline).ok());
    }
  };
  REQUIRE(cluster.RunOnClients({split}, minutes(30)));
  NodeId far;
  REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) { far = host.runtime().network.self().node; }}));
  cluster.world().SlowLink({far}, {NodeId(1)}, 500);
  std::optional<Result<backup::Manifest>> made;
  const auto back_up = [&](faults::ClientHost& host) {
    backup::Cluster source(host.runtime(), host.rpc(), host.kv(), &host.pd(), {.stores = {StoreId(1)}}, seconds(60));
    MemoryObjectStore store;
    backup::Repository repository(store);
    made = backup::CreateBackup(source, repository, {.source = "far", .scope = backup::ScopeOf(std::nullopt, true)});
  };
  const auto write = [&](faults::ClientHost& host) {
    for (uint64_t number = 0; !made; number += 7) {
      CHECK(host.kv().Put(FarKey(number), "w", host.DeadlineIn(seconds(30))).ok());
      host.runtime().scheduler.SleepFor(milliseconds(20));
    }
  };
  REQUIRE(cluster.RunOnClients({back_up, write}, minutes(5)));
  REQUIRE(made->status().ToString() == "OK");
  CHECK(made->value().segments.size() == kFarRegions);
  CHECK(cluster.ProbeCount("backup.cut_retried") == 0);
}

TEST_CASE("Backup: a confirmation that is refused as busy is repeated, and the cut stays") {
  const auto one_read_at_a_time = [](StoreOptions& options) {
    options.region.lease_reads = false;
    options.region.pending_reads_max = 1;
  };
  Cluster cluster({.clients = 1, .tune = one_read_at_a_time});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("key", "value").ok());
  REQUIRE(cluster.RunOnClients({[](faults::ClientHost& host) {
    backup::Cluster source(host.runtime(), host.rpc(), host.kv(), nullptr, {.stores = host.kv().router().stores()},
                           seconds(20));
    // As after a merge, this border lies inside a region, whose pin is therefore confirmed twice at once.
    const std::vector<Bytes> borders = {RowKey(KeyMode::kRaw, Keyspace(), "m")};
    const auto cut = backup::TakeRawCut(source, backup::ScopeOf(std::nullopt, false), borders, minutes(1));
    REQUIRE(cut.status().ToString() == "OK");
    CHECK(cut->pins.size() == 2);
  }}));
  CHECK(cluster.ProbeCount("region.read.queue_full") >= 2);
  CHECK(cluster.ProbeCount("backup.cut_retried") == 0);
}

}  // namespace
}  // namespace orrery
