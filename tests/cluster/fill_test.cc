// Restores that fill regions with table files.

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/backup/create.h"
#include "client/backup/fence_job.h"
#include "client/backup/restore.h"
#include "client/feed/change_feed.h"
#include "client/transaction.h"
#include "faults/cluster/client_host.h"
#include "faults/recovery/later_cluster.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/cluster_fixture.h"
#include "workloads/backup/memory_store.h"

namespace orrery {
namespace {

constexpr uint64_t kFilledKeys = 200;
constexpr size_t kLongFilledBytes = 1000;

Bytes FilledKey(uint64_t number) {
  return fmt::format("k{:05}", number);
}

/// Short transactional values are stored in another column family than long ones.
Bytes FilledValue(uint64_t number) {
  return FilledKey(number) + Bytes(number % 4 == 0 ? 0 : kLongFilledBytes, 'v');
}

/// A backup of raw and transactional keys in about 80 segments, and an empty cluster of three stores.
class FillFixture {
 public:
  explicit FillFixture(uint64_t split_bytes = kDefaultSplitBytes) {
    BackUp();
    target_.emplace(Cluster::Options{.clients = 2, .placement = true, .split_bytes = split_bytes});
    REQUIRE(target_->Initialise().ok());
    REQUIRE(target_->Finalize().ok());
  }

  Cluster& target() { return *target_; }

  /// Restores one row in each request, while `meanwhile` runs in another process.
  Result<backup::RestoreReport> Restore(const Cluster::Body& meanwhile = nullptr) {
    Result<backup::RestoreReport> report = Status(StatusCode::kTimeout, "the restore has not ended");
    const auto restore = [&](faults::ClientHost& host) {
      host.runtime().scheduler.SleepFor(seconds(1));  // The other process begins first.
      backup::Cluster cluster = faults::BackupClusterOf(host, seconds(30));
      const backup::RestoreOptions options{
          .job = {.request_bytes = 1, .is_interrupted = [this] { return is_stopped_; }},
          .source = "test",
          .target = manifest_.scope,
          .fill_bytes_min = 1,
          .advances_time = true};
      report = backup::Restore(cluster, repository_, manifest_, options);
    };
    is_stopped_ = false;
    REQUIRE(target_->RunOnClients({restore, meanwhile}, minutes(10)));
    return report;
  }

  /// Returns a body that restarts these stores once `probe` has fired, and may interrupt the restore as well.
  Cluster::Body RestartAt(const std::string& probe, const std::vector<StoreId>& stores, bool stops = false) {
    return [=, this](faults::ClientHost& host) {
      while (target_->ProbeCount(probe) == 0) host.runtime().scheduler.SleepFor(microseconds(50));
      is_stopped_ = stops;
      sim::World& world = target_->world();
      for (const StoreId store : stores) {
        world.Schedule(world.Now(), "crash", [=, this] { target_->Crash(store); });
        world.Schedule(world.Now() + seconds(2), "boot", [=, this] { target_->Boot(store); });
      }
      host.runtime().scheduler.SleepFor(seconds(3));
    };
  }

  void Abort() {
    REQUIRE(target_->RunOnClients({[&](faults::ClientHost& host) {
      backup::Cluster cluster = faults::BackupClusterOf(host, seconds(30));
      const std::vector<Fence> fences = cluster.ListFences(manifest_.scope).value();
      REQUIRE(fences.size() == 1);
      REQUIRE(backup::FenceJob(cluster, fences.front()).Abort().ToString() == "OK");
    }}));
  }

  /// Checks that clients find all keys or none, and that the replicas of each region are equal.
  void CheckKeys(bool are_present) {
    REQUIRE(target_->RunOnClients({[&](faults::ClientHost& host) {
      const Deadline deadline = host.DeadlineIn(seconds(50));
      const std::unique_ptr<Transaction> reader = host.transactions().Begin({}, deadline).value();
      for (uint64_t number = 0; number < kFilledKeys; ++number) {
        const std::optional<Bytes> expected = are_present ? std::optional(FilledValue(number)) : std::nullopt;
        REQUIRE(host.kv().Get(FilledKey(number), deadline).value() == expected);
        REQUIRE(reader->Get(FilledKey(number), deadline).value() == expected);
      }
    }}));
    for (const RegionOverview& each : target_->Overview().regions) {
      CHECK(target_->AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}, each.region.id));
    }
  }

 private:
  void BackUp() {
    Cluster source({.stores = 1, .founders = 1, .clients = 1, .placement = true, .replicas = 1});
    REQUIRE(source.Initialise().ok());
    REQUIRE(source.RunOnClients({[&](faults::ClientHost& host) {
      const Deadline deadline = host.DeadlineIn(seconds(50));
      const std::unique_ptr<Transaction> writer = host.transactions().Begin({}, deadline).value();
      for (uint64_t number = 0; number < kFilledKeys; ++number) {
        REQUIRE(host.kv().Put(FilledKey(number), FilledValue(number), deadline).ok());
        REQUIRE(writer->Put(FilledKey(number), FilledValue(number), deadline).ok());
      }
      REQUIRE(writer->Commit(deadline).ok());
      backup::Cluster cluster = faults::BackupClusterOf(host, seconds(30));
      const backup::CreateOptions options{.job = {.segment_bytes = 4 * kLongFilledBytes, .request_bytes = 1},
                                          .source = "test",
                                          .scope = backup::ScopeOf(std::nullopt, true)};
      manifest_ = backup::CreateBackup(cluster, repository_, options).value();
    }}));
  }

  MemoryObjectStore objects_;
  backup::Repository repository_{objects_};
  backup::Manifest manifest_;
  std::optional<Cluster> target_;
  bool is_stopped_ = false;
};

TEST_CASE("Restore: regions get half of split_bytes, and few of their rows pass through the log") {
  FillFixture test(uint64_t{128} << 10);
  const size_t regions_before = test.target().Overview().regions.size();
  const Result<backup::RestoreReport> report = test.Restore();
  REQUIRE(report.status().ToString() == "OK");
  CHECK(report->rows == 2 * kFilledKeys);
  CHECK(test.target().Overview().regions.size() == regions_before + 4);  // The backup has 310 kB.
  CHECK(test.target().ProbeCount("server.backup.ingested") < kFilledKeys / 10);
  test.CheckKeys(true);
}

TEST_CASE("Restore: a store that is down gets the rows through the log") {
  FillFixture test;
  test.target().Crash(StoreId(3));
  REQUIRE(test.Restore().status().ToString() == "OK");
  CHECK(test.target().ProbeCount("backup.fill_given_up") == 2);
  test.target().Boot(StoreId(3));
  test.CheckKeys(true);
}

TEST_CASE("Restore: no fill waits for a store that fell silent while its regions slept") {
  FillFixture test;
  const Cluster::Body rest = [](faults::ClientHost& host) { host.runtime().scheduler.SleepFor(seconds(20)); };
  REQUIRE(test.target().RunOnClients({rest}));
  test.target().Crash(StoreId(3));
  REQUIRE(test.target().RunOnClients({rest}));
  REQUIRE(test.Restore().status().ToString() == "OK");
  CHECK(test.target().ProbeCount("region.fill.failed") == 0);
}

TEST_CASE("Restore: no region's writes wait for a store that sends but receives nothing") {
  FillFixture test;
  sim::World& world = test.target().world();
  const Cluster::Body deafen = [&](faults::ClientHost&) {
    world.Clog({NodeIdOf(StoreId(1)), NodeIdOf(StoreId(2))}, {NodeIdOf(StoreId(3))}, sim::Symmetry::kOneWay);
  };
  REQUIRE(test.Restore(deafen).status().ToString() == "OK");
  CHECK(test.target().ProbeCount("backup.fill_given_up") == 2);
  CHECK(test.target().ProbeCount("region.fill.held") == 0);
}

TEST_CASE("Restore: the old versions of a deleted key stay readable") {
  FillFixture test;
  const Bytes key = FilledKey(kFilledKeys / 2);
  Timestamp written;
  REQUIRE(test.target().RunOnClients({[&](faults::ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(seconds(30));
    std::unique_ptr<Transaction> writer = host.transactions().Begin({}, deadline).value();
    REQUIRE(writer->Put(key, "old", deadline).ok());
    written = writer->Commit(deadline).value();
    writer = host.transactions().Begin({}, deadline).value();
    REQUIRE(writer->Erase(key, deadline).ok());
    REQUIRE(writer->Commit(deadline).ok());
  }}));
  REQUIRE(test.Restore().status().ToString() == "OK");
  test.CheckKeys(true);
  REQUIRE(test.target().RunOnClients({[&](faults::ClientHost& host) {
    CHECK(host.transactions().At(written).Get(key, host.DeadlineIn(seconds(30))).value() == "old");
  }}));
}

TEST_CASE("Restore: a feed that follows the keys delivers the filled rows") {
  FillFixture test;
  uint64_t puts = 0;
  const auto follow = [&](faults::ClientHost& host) {
    ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(), {});
    const Deadline deadline = host.DeadlineIn(seconds(30));
    while (puts < kFilledKeys) {
      const Result<FeedBatch> batch = feed.Next(deadline);
      if (!batch.ok() || deadline.PassedAt(host.runtime().clock.Now())) return;
      puts += batch->events.size();
    }
  };
  REQUIRE(test.Restore(follow).status().ToString() == "OK");
  CHECK(test.target().ProbeCount("server.backup.filled") == 2);
  CHECK(puts == kFilledKeys);
}

TEST_CASE("Restore: any one store may restart at any step of a fill") {
  for (const char* probe : {"storage.import.ingested", "region.fill.imported", "region.fill.sealed"}) {
    for (uint64_t store = 1; store <= 3; ++store) {
      CAPTURE(std::string(probe));
      CAPTURE(store);
      FillFixture test;
      REQUIRE(test.Restore(test.RestartAt(probe, {StoreId(store)})).status().ToString() == "OK");
      test.CheckKeys(true);
    }
  }
}

TEST_CASE("Restore: after a power loss between import and seal, it can be resumed or aborted") {
  for (const bool aborts : {false, true}) {
    FillFixture test;
    const Cluster::Body power_loss = test.RestartAt("region.fill.imported", {StoreId(1), StoreId(2), StoreId(3)}, true);
    REQUIRE(test.Restore(power_loss).code() == StatusCode::kCancelled);
    if (aborts) {
      test.Abort();
    } else {
      REQUIRE(test.Restore().value().resumed);
    }
    CHECK(test.target().ProbeCount("region.fill.loaded_unsealed") > 0);
    CHECK(test.target().ProbeCount("region.fill.dropped") > 0);
    test.CheckKeys(!aborts);
  }
}

}  // namespace
}  // namespace orrery
