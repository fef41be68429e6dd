#include <doctest/doctest.h>

#include "client/manual_transaction.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "tests/cluster/transaction_scene.h"
#include "txn/coprocessor/dag.h"
#include "txn/coprocessor/testing/recorded.h"
#include "txn/coprocessor/testing/test_query.h"

// A read that exhausts a limit of one request has its region split, if a smaller region would help.

namespace orrery {
namespace {

constexpr size_t kMiB = size_t{1} << 20;
constexpr size_t kRows = 96;
constexpr size_t kRowBytes = kMiB / 4;
constexpr int32_t kVarchar = 15;

/// A table of 24 MiB in one region, which would be split at 64 MiB. Its rows are on the disk, and not in any cache.
struct LargeTable {
  const TransactionScene& scene;
  Cluster& cluster;
  cop::TestQuery query;

  static void Tell(const std::function<void(LargeTable&)>& story, KeyMode mode = KeyMode::kTransactional) {
    const auto tune = [](StoreOptions& options) {
      options.reply_bytes_max = kMiB;
      options.engine.compress = false;
      options.engine.block_cache_bytes = 0;
      options.engine.write_buffer_bytes = kMiB;
    };
    Cluster cluster({.placement = true, .replicas = 1, .split_bytes = 64 * kMiB, .tune = tune});
    TellWith(cluster, [&](const TransactionScene& clients) {
      std::vector<Bytes> values;
      for (size_t i = 0; i < kRows; ++i) values.push_back(std::to_string(100 + i) + Bytes(kRowBytes, 'v'));
      std::vector<cop::Row> rows;
      for (const Bytes& value : values) rows.push_back({cop::Value::Of(value)});
      LargeTable table{.scene = clients, .cluster = cluster, .query = cop::TestQuery({kVarchar}, rows)};
      for (const cop::StoredPair& pair : table.query.pairs) table.Put(mode, pair);
      clients.runtime.scheduler.SleepFor(seconds(5));
      story(table);
    });
  }

  Deadline Soon() const { return scene.In(seconds(60)); }
  Snapshot Present() const { return scene.transactions.At(scene.transactions.Now(Soon()).value()); }
  void Put(KeyMode mode, const cop::StoredPair& pair) const {
    if (mode == KeyMode::kRaw) {
      REQUIRE(scene.kv.Put(pair.key, pair.value, Soon()).ok());
      return;
    }
    const auto txn = scene.transactions.Begin({}, Soon()).value();
    REQUIRE(txn->Put(pair.key, pair.value, Soon()).ok());
    REQUIRE(txn->Commit(Soon()).ok());
  }
  std::vector<Bytes> Keys() const {
    std::vector<Bytes> keys;
    for (const cop::StoredPair& pair : query.pairs) keys.push_back(pair.key);
    return keys;
  }
  /// Requests may then hold `bytes` together.
  void LimitMemory(size_t bytes) const {
    for (uint64_t id = 1; id <= 3; ++id) cluster.world().RuntimeOf(NodeId(id)).process.memory().set_limit(4 * bytes);
  }
  /// Once the splits that are under way have been reported.
  size_t CountRegions() const {
    scene.runtime.scheduler.SleepFor(seconds(5));
    return scene.pd.Overview(Soon()).value().regions.size();
  }
  Computation Whole() const {
    return {.type = cop::kDagRequest, .data = query.request.SerializeAsString(), .ranges = {{"t", "u"}}};
  }
  /// The number of rows in all answers, or the first error.
  std::string Select() const {
    const Result<std::vector<Bytes>> answers = Present().Compute(Whole(), Soon());
    if (!answers.ok()) return answers.status().ToString();
    size_t rows = 0;
    for (const Bytes& answer : *answers) {
      tipb::SelectResponse response;
      REQUIRE(response.ParseFromString(answer));
      if (response.has_error()) return cop::TextOfAnswer(response);
      rows += cop::RowsOf(response, 1).size();
    }
    return std::to_string(rows) + " rows";
  }
  /// Times `read`, and repeats it with too little time. Expects that the region is halved for that.
  void CheckSplitWhenLate(const std::function<Status(Deadline)>& read) const {
    const size_t regions = CountRegions();
    REQUIRE(read(Soon()).ok());
    const Instant began = scene.runtime.clock.Now();
    REQUIRE(read(Soon()).ok());
    const Duration needed = scene.runtime.clock.Now() - began;
    REQUIRE(CountRegions() == regions);
    REQUIRE(read(scene.In(needed * 2 / 3)).code() == StatusCode::kTimeout);
    CHECK(CountRegions() == regions + 1);
  }
};

TEST_CASE("Read limits: a query that lacks the memory for a whole region succeeds after splits") {
  LargeTable::Tell([](LargeTable& table) {
    const tipb::Expr column = cop::TestColumn(0);
    SUBCASE("all rows") {}
    SUBCASE("groups") {
      table.query.Aggregate(tipb::Count, column).GroupBy(column);
    }
    SUBCASE("the first rows in an order") {
      table.query.OrderBy(column, kRows);
    }
    table.LimitMemory(16 * kMiB);
    CHECK(table.Select() == "96 rows");
  });
}

TEST_CASE("Read limits: so does a query whose response fits into no message of Orrery's own RPC") {
  LargeTable::Tell([](LargeTable& table) {
    for (int copy = 0; copy < 2; ++copy) table.query.request.add_output_offsets(0);
    CHECK(table.Select() == "288 rows");  // Each copy counts.
  });
}

TEST_CASE("Read limits: so do transactional scans and batch gets") {
  LargeTable::Tell([](LargeTable& table) {
    table.LimitMemory(4 * kMiB);
    SUBCASE("scan") {
      CHECK(table.Present().Scan({.begin = "t"}, table.Soon()).value_or({}).size() == kRows);
    }
    SUBCASE("batch get") {
      CHECK(table.Present().BatchGet(table.Keys(), table.Soon()).value_or({}).size() == kRows);
    }
  });
}

TEST_CASE("Read limits: so does a raw batch get") {
  const auto story = [](LargeTable& table) {
    table.LimitMemory(4 * kMiB);
    CHECK(table.scene.kv.BatchGet(table.Keys(), table.Soon()).value_or({}).size() == kRows);
  };
  LargeTable::Tell(story, KeyMode::kRaw);
}

TEST_CASE("Read limits: a region with more locks than one response may list is split") {
  LargeTable::Tell([](LargeTable& table) {
    const std::vector<Bytes> keys = table.Keys();
    const ManualTransaction writer{
        .regions = table.scene.transactions.regions(), .start = table.Present().at(), .primary = keys[0] + "0"};
    for (const Bytes& key : keys) {
      kvrpcpb::PrewriteRequest prewrite;
      prewrite.set_start_version(writer.start.value());
      prewrite.set_primary_lock(writer.primary);
      prewrite.set_lock_ttl(600'000);
      for (int i = 0; i < 110; ++i) prewrite.add_mutations()->set_key(key + std::to_string(i));
      REQUIRE(writer.Send<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, key, prewrite, table.Soon()).ok());
    }
    kvrpcpb::ScanLockRequest scan;
    scan.set_max_version(writer.start.value());
    const auto locks_beside = [&](const Bytes& key) {
      return writer.Send<kvrpcpb::ScanLockResponse>(StoreMethod::kKvScanLock, key, scan, table.Soon())->locks_size();
    };
    CHECK(locks_beside(keys.front()) + locks_beside(keys.back()) == 110 * kRows);
  });
}

TEST_CASE("Read limits: a region is split if a query does not get through it in time") {
  LargeTable::Tell([](LargeTable& table) {
    table.query.Aggregate(tipb::Count, cop::TestColumn(0));
    Snapshot snapshot = table.Present();
    table.CheckSplitWhenLate([&](Deadline deadline) { return snapshot.Compute(table.Whole(), deadline).status(); });
  });
}

TEST_CASE("Read limits: a region is split if a raw checksum does not get through it in time") {
  const auto story = [](LargeTable& table) {
    table.CheckSplitWhenLate([&](Deadline deadline) { return table.scene.kv.Checksum("t", "u", deadline).status(); });
  };
  LargeTable::Tell(story, KeyMode::kRaw);
}

TEST_CASE("Read limits: a query that needs too small regions ends with its error, and the splits end") {
  LargeTable::Tell([](LargeTable& table) {
    const size_t before = table.CountRegions();
    table.LimitMemory(kMiB);
    CHECK(table.Select() == "error 1038");
    const size_t regions = table.CountRegions();
    CHECK(regions <= before + 3);
    CHECK(table.Select() == "error 1038");
    CHECK(table.CountRegions() == regions);
  });
}

TEST_CASE("Read limits: a query that fails at its first row splits nothing") {
  LargeTable::Tell([](LargeTable& table) {
    const size_t before = table.CountRegions();
    for (int copy = 0; copy < 8; ++copy) table.query.request.add_output_offsets(0);
    table.LimitMemory(kMiB);
    CHECK(table.Select() == "error 1038");
    CHECK(table.CountRegions() == before);
  });
}

}  // namespace
}  // namespace orrery
