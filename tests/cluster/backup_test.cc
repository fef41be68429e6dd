// Backups of many regions, from far away, and beside a restore.

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/backup/create.h"
#include "client/backup/fence_job.h"
#include "client/backup/raw_cut.h"
#include "client/backup/restore.h"
#include "client/keyspace_client.h"
#include "client/transaction.h"
#include "client/txn/region_caller.h"
#include "faults/cluster/client_host.h"
#include "faults/recovery/later_cluster.h"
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
    backup::Cluster source = faults::BackupClusterOf(host, seconds(60));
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

TEST_CASE("Backup: a failure between the cut and the first saved state leaves no pin behind") {
  Cluster cluster({.stores = 1, .founders = 1, .clients = 1, .placement = true, .replicas = 1});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Finalize().ok());
  REQUIRE(cluster.Put("key", "value").ok());
  REQUIRE(cluster.RunOnClients({[](faults::ClientHost& host) {
    host.rpc().set_send_check([has_pinned = false](RpcMethod method) mutable {
      has_pinned |= method == StoreMethod::kPin;
      const bool fails = has_pinned && method == PdAdminMethod::kKeyspaceHistory;
      return fails ? Status(StatusCode::kInvalidArgument, "refused after the cut") : Status::Ok();
    });
    backup::Cluster source = faults::BackupClusterOf(host, seconds(60));
    MemoryObjectStore store;
    backup::Repository repository(store);
    const auto made = backup::CreateBackup(
        source, repository, {.source = "one", .scope = backup::ScopeOf(std::nullopt, true), .hold = seconds(10)});
    CHECK(made.status().message().contains("refused after the cut"));
    host.runtime().scheduler.SleepFor(seconds(30));
  }}));
  CHECK(cluster.ProbeCount("server.backup.pin_expired") == 0);
}

TEST_CASE("Backup: its moment never lies within a restore, whose keyspaces and users may still be missing") {
  Cluster cluster({.stores = 1, .founders = 1, .clients = 2, .placement = true, .replicas = 1});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Finalize().ok());
  NodeId far;
  REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) { far = host.runtime().network.self().node; }}));
  cluster.world().SlowLink({far}, {NodeId(1)}, 500);
  const std::vector<KeySpan> scope = backup::ScopeOf(std::nullopt, true);
  bool raw_per_key = false;
  SUBCASE("with a cut") {}
  SUBCASE("without a cut") {
    raw_per_key = true;
  }
  std::set<bool> outcomes;
  for (int64_t delay_ms = 0; delay_ms < 1'000; delay_ms += 10) {
    CAPTURE(delay_ms);
    std::optional<Result<backup::Manifest>> made;
    Timestamp restored_at;
    const auto back_up = [&](faults::ClientHost& host) {
      backup::Cluster source = faults::BackupClusterOf(host, seconds(60));
      MemoryObjectStore store;
      backup::Repository repository(store);
      made = backup::CreateBackup(source, repository, {.source = "far", .scope = scope, .raw_per_key = raw_per_key});
    };
    const auto restore = [&](faults::ClientHost& host) {
      host.runtime().scheduler.SleepFor(milliseconds(delay_ms));
      backup::Cluster target = faults::BackupClusterOf(host, seconds(60));
      backup::FenceJob job(target, backup::NewFence(target, "restore", scope).value());
      REQUIRE(job.BeginFilling(Timestamp()).ToString() == "OK");
      restored_at = job.fence().commit;
      host.runtime().scheduler.SleepFor(seconds(20));
      REQUIRE(job.Complete().ok());
    };
    REQUIRE(cluster.RunOnClients({back_up, restore}, minutes(5)));
    outcomes.insert(made->ok());
    if (made->ok()) {
      CHECK(made->value().at < restored_at);
    } else {
      CHECK(made->status().message().contains("keys are closed by"));
    }
  }
  CHECK(outcomes.size() == 2);
}

TEST_CASE("Restore: there is no moment that has its rows and lacks its keyspaces") {
  MemoryObjectStore store;
  backup::Repository repository(store);
  backup::Manifest manifest;
  const auto in_new_cluster = [](const Cluster::Body& body) {
    Cluster cluster({.stores = 1, .founders = 1, .clients = 1, .placement = true, .replicas = 1});
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Finalize().ok());
    REQUIRE(cluster.RunOnClients({body}, minutes(5)));
  };
  in_new_cluster([&](faults::ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(seconds(30));
    REQUIRE(EnsureKeyspace(host.pd(), {.name = "shop"}, deadline).ok());
    const std::unique_ptr<Transaction> writer = host.transactions().Begin({}, deadline).value();
    REQUIRE(writer->Put("key", "value", deadline).ok());
    REQUIRE(writer->Commit(deadline).ok());
    backup::Cluster source = faults::BackupClusterOf(host, seconds(60));
    const backup::CreateOptions options{.source = "test", .scope = backup::ScopeOf(std::nullopt, true)};
    manifest = backup::CreateBackup(source, repository, options).value();
  });
  in_new_cluster([&](faults::ClientHost& host) {
    backup::Cluster target = faults::BackupClusterOf(host, seconds(60));
    const backup::RestoreOptions options{.source = "test", .target = manifest.scope, .advances_time = true};
    REQUIRE(backup::Restore(target, repository, manifest, options).status().ToString() == "OK");
    const std::vector<KeyspaceLife> lives = target.KeyspaceLivesSince(Timestamp()).value().lives;
    const auto shop = std::ranges::find(lives, "shop", &KeyspaceLife::name);
    REQUIRE(shop != lives.end());
    const KeySpan rows{.begin = TxnRow("key"), .end = TxnRow("later")};
    CHECK(target.Read(rows, 1024, shop->created).value().rows.empty());
    CHECK_FALSE(target.Read(rows, 1024, target.Now().value()).value().rows.empty());
  });
}

}  // namespace
}  // namespace orrery
