// The invariant "work-left" fails while a background job is held, and for each kind of row that is due.

#include "faults/run/final_scan.h"

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "client/transaction.h"
#include "faults/inject/job_stalls.h"
#include "faults/readback/due_rows.h"
#include "faults/scenario/run_features.h"
#include "raft/kv/raw_value.h"
#include "runtime/fiber/scheduler.h"
#include "server/redis/data/layout.h"
#include "sim/held_fibers.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

class ScannedCluster {
 public:
  explicit ScannedCluster(const StoreOptions& options = {}, uint32_t stores = 1)
      : cluster(world, {.stores = stores, .placement = true, .options = options, .finalized = true}) {
    cluster.Initialise();
    REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  }
  ~ScannedCluster() {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  std::string OverwriteAndScan() {
    cluster.RunOnOperator("write", [](ClientHost& host) {
      for (int i = 0; i < 30; ++i) {
        const auto transaction = host.transactions().Begin({}, host.DeadlineIn(seconds(5))).value();
        REQUIRE(transaction->Put("a", "1", host.DeadlineIn(seconds(5))).ok());
        REQUIRE(transaction->Commit(host.DeadlineIn(seconds(5))).ok());
      }
    });
    world.RunFor(seconds(5));
    const std::optional<Failure> failure = ScanForDueWork(cluster, [] { return false; });
    return failure ? failure->outcome + "/" + failure->symptom : "";
  }

  static constexpr NodeId kNode = NodeId(1);
  sim::World world{{.choices = {.seed = 1,
                                .buggify_sites = {{std::string(kScansAtEnd), true}, {std::string(kStallsJobs), true}},
                                .buggify_active = 0}}};
  SimCluster cluster;
};

TEST_CASE_FIXTURE(ScannedCluster,
                  "Final scan: old versions stay while their collector is held, and go when it is not") {
  Runtime& runtime = world.RuntimeOf(kNode);
  sim::HoldFibers(runtime, [](const Fiber& fiber) { return fiber.role() == std::string_view("garbage collector"); });
  CHECK(OverwriteAndScan() == "work-left/version");
  CHECK(world.HasDelayedJob(kNode));
  sim::HoldFibers(runtime, nullptr);
  sim::OfferHeldFibers(runtime);
  CHECK_FALSE(ScanForDueWork(cluster, [] { return false; }).has_value());
}

TEST_CASE("Final scan: a log that is not cut is reported") {
  StoreOptions options;
  options.region.log_entries_min = 2;
  options.region.sleep_after_ticks = 0;  // A region cuts its log before it sleeps.
  options.region.log_gc_ticks = 1'000'000;
  CHECK(ScannedCluster(options, 3).OverwriteAndScan() == "work-left/log");
}

TEST_CASE_FIXTURE(ScannedCluster, "Stalls: they end with the faults, and no other begins") {
  JobStalls stalls(cluster);
  stalls.Start();
  REQUIRE(world.RunUntil([&] { return world.HasDelayedJob(kNode); }, seconds(600)) == sim::RunOutcome::kConditionMet);
  SUBCASE("the cluster is healed") {
    cluster.OnHealed();
  }
  SUBCASE("their site ends") {
    world.EndBuggifySite(kStallsJobs);
  }
  world.RunFor(milliseconds(150));
  CHECK(world.RunUntil([&] { return world.HasDelayedJob(kNode); }, seconds(60)) == sim::RunOutcome::kTimeLimit);
}

TEST_CASE("Final scan: each kind of row is reported once it is due") {
  ScannedRows rows{.store = StoreId(1)};
  const auto put = [&rows](ByteView key, uint64_t at, std::optional<Bytes> value) {
    rows.versions[txn::VersionKey(TxnRow(key), Timestamp(at))] =
        Encode(txn::CommitRecord{.start = Timestamp(at - 1), .value = std::move(value)});
  };
  const auto due_by = [&rows](uint64_t expiry_ms, uint64_t safe_point) {
    const auto left = FindDueRow(std::span(&rows, 1), {.expiry_ms = expiry_ms, .safe_point = Timestamp(safe_point)});
    return left ? left->kind : "";
  };
  const Bytes place = RedisPlace(0, "h");
  RedisRecord hash{.type = RedisType::kHash, .changed = 4, .incarnation = 4, .count = 1};
  put(RedisRows(place, 4) + "field", 5, "v");
  std::string expected = "redis";
  SUBCASE("a raw key") {
    rows.data[RowKey(KeyMode::kRaw, Keyspace(), "k")] = EncodeRawValue({"v", 2});
    expected = "raw";
  }
  SUBCASE("a lock") {
    rows.locks[TxnRow("k")] = Encode(txn::LockRecord{.primary = TxnRow("k"), .start = Timestamp(20), .value = "v"});
    expected = "lock";
  }
  SUBCASE("a version") {
    for (const uint64_t at : {10, 20}) put("k", at, "v");
    expected = "version";
  }
  SUBCASE("a Redis key") {
    hash.expires_ms = 2000;
  }
  SUBCASE("a field") {
    put(RedisRows(place, 4, kRedisScore) + NumberBytes(2000) + "field", 5, "1");
  }
  put(place, 5, EncodeRedisRecord(hash));
  CHECK(due_by(1999, 19) == "");
  CHECK(due_by(2000, 20) == expected);

  put(RedisRows(place, 3) + "orphan", 5, "v");
  CHECK(due_by(0, 0) == "redis");
  rows.data[txn::VersionKey(TxnRow("k"), Timestamp(1))] = "a value without a record";
  CHECK(due_by(0, 0) == "long-value");
}

}  // namespace
}  // namespace orrery::faults
