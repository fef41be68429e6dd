#include <doctest/doctest.h>

#include <algorithm>

#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/transaction_scene.h"
#include "txn/coprocessor/dag.h"
#include "txn/coprocessor/testing/recorded.h"
#include "txn/coprocessor/testing/test_query.h"

// What TinySQL has asked, over a whole cluster whose regions split in the middle of its tables.

namespace orrery {
namespace {

using cop::Recorded;
using cop::RowsOf;

constexpr size_t kSplitsMax = 12;

/// Whether the answers of several regions, one behind the other, are the answer.
bool Concatenates(const tipb::DAGRequest& request) {
  for (const tipb::Executor& executor : request.executors()) {
    const bool scans = executor.tp() == tipb::TypeTableScan || executor.tp() == tipb::TypeIndexScan;
    if (!scans && executor.tp() != tipb::TypeSelection) return false;
  }
  return true;
}

class SqlStory {
 public:
  SqlStory(Runtime& runtime, PdClient& pd, TransactionClient& client, Deadline deadline)
      : runtime_(runtime), pd_(pd), client_(client), deadline_(deadline) {}

  /// The request's ranges hold its pairs, and nothing else.
  void Store(const Recorded& recorded) {
    auto begun = client_.Begin({}, deadline_);
    REQUIRE(begun.ok());
    Transaction& txn = **begun;
    for (const auto& [begin, end] : recorded.ranges) {
      const Result<std::vector<KeyValue>> old = txn.Scan({.begin = begin, .end = end, .keys_only = true}, deadline_);
      REQUIRE(old.ok());
      for (const KeyValue& pair : *old) CHECK(txn.Erase(pair.key, deadline_).ok());
    }
    for (const cop::StoredPair& pair : recorded.pairs) CHECK(txn.Put(pair.key, pair.value, deadline_).ok());
    CHECK(txn.Commit(deadline_).ok());
  }

  /// Until there is a border there.
  void SplitAt(const Bytes& key) {
    while (true) {
      const Result<PdOverview> overview = pd_.Overview(deadline_);
      REQUIRE(overview.ok());
      for (const RegionOverview& known : overview->regions) {
        if (known.region.begin == TxnRow(key)) return;
        if (!known.region.Contains(TxnRow(key))) continue;
        const RegionWish wish{.kind = RegionWish::Kind::kSplit, .region = known.region.id, .keys = {TxnRow(key)}};
        pd_.ChangeRegion(wish, deadline_).IgnoreError();  // One may be under way.
      }
      runtime_.scheduler.SleepFor(milliseconds(200));
    }
  }

  /// How many answers there were.
  size_t Ask(const Recorded& recorded, const tipb::DAGRequest& request, uint64_t page_rows) {
    const Result<Timestamp> now = client_.Now(deadline_);
    REQUIRE(now.ok());
    std::vector<Bytes> rows;
    size_t answers = 0;
    const bool reverse = cop::IsDescending(request);
    auto ranges = recorded.ranges;
    if (reverse) std::ranges::reverse(ranges);
    for (const auto& [begin, end] : ranges) {
      const Computation computation{.type = recorded.type,
                                    .data = recorded.data,
                                    .ranges = {{begin, end}},
                                    .page_rows = page_rows,
                                    .reverse = reverse};
      const Result<std::vector<Bytes>> computed = client_.At(*now).Compute(computation, deadline_);
      REQUIRE(computed.status().ToString() == "OK");
      answers += computed->size();
      for (const Bytes& answer : *computed) {
        tipb::SelectResponse response;
        REQUIRE(response.ParseFromString(answer));
        for (Bytes& row : RowsOf(response, request.output_offsets_size())) rows.push_back(std::move(row));
      }
    }
    tipb::SelectResponse expected;
    REQUIRE(expected.ParseFromString(recorded.answer));
    CHECK(rows == RowsOf(expected, request.output_offsets_size()));
    return answers;
  }

 private:
  Runtime& runtime_;
  PdClient& pd_;
  TransactionClient& client_;
  Deadline deadline_;
};

}  // namespace

TEST_CASE("SQL: a table in several regions answers as it did in one") {
  Cluster cluster({.placement = true});
  TellWith(
      cluster,
      [](const TransactionScene& scene) {
        SqlStory story(scene.runtime, scene.pd, scene.transactions, scene.In(minutes(20)));
        size_t splits = 0;
        size_t over_several = 0;
        size_t in_pages = 0;
        for (const Recorded& recorded : cop::ReadRecorded()) {
          tipb::DAGRequest request;
          const bool fits = recorded.type == 103 && !recorded.met_lock && request.ParseFromString(recorded.data);
          if (!fits || !Concatenates(request) || recorded.pairs.size() < 4) continue;
          tipb::SelectResponse expected;
          if (!expected.ParseFromString(recorded.answer) || expected.has_error()) continue;
          CAPTURE(recorded.sql);
          story.Store(recorded);
          if (splits < kSplitsMax) {
            ++splits;
            story.SplitAt(recorded.pairs[recorded.pairs.size() / 2].key);
          }
          const size_t answers = story.Ask(recorded, request, 0);
          over_several += answers > recorded.ranges.size() ? 1 : 0;
          in_pages += story.Ask(recorded, request, 2) > answers ? 1 : 0;
        }
        CHECK(splits == kSplitsMax);
        CHECK(over_several > 20);
        CHECK(in_pages > 10);
      },
      minutes(25));
}

TEST_CASE("SQL: a store applies the time zone, limits across pages, and reports errors that quote any bytes") {
  Cluster cluster({.placement = true});
  TellWith(
      cluster,
      [](const TransactionScene& scene) {
        using cop::Value;
        const Deadline deadline = scene.In(minutes(1));
        const cop::Row row = {Value::Of("\xff"), Value::Of("\x04\x01"), cop::TestTime(2021, 7, 1, 10)};
        const cop::TestQuery scan({15, 245, 7}, {row, row, row});  // VARCHAR, JSON, TIMESTAMP
        SqlStory(scene.runtime, scene.pd, scene.transactions, deadline).Store({.pairs = scan.pairs});
        const auto ask = [&](const cop::TestQuery& query) {
          const Computation computation{
              .type = 103, .data = query.request.SerializeAsString(), .ranges = {{"t", "u"}}, .page_rows = 1};
          const auto pages =
              scene.transactions.At(scene.transactions.Now(deadline).value()).Compute(computation, deadline);
          if (!pages.ok()) return std::string(pages.status().message());
          tipb::SelectResponse all;
          for (const Bytes& page : *pages) REQUIRE(all.MergeFromString(page));
          return cop::TextOfAnswer(all);
        };
        CHECK(ask(cop::TestQuery(scan).InZone("Europe/Berlin").Aggregate(tipb::Sum, cop::TestColumn(2), 246)) ==
              "60632103360000");
        CHECK(ask(cop::TestQuery(scan).OrderBy(cop::TestColumn(1), 1)).find("JSON") != std::string::npos);
        CHECK(ask(cop::TestQuery(scan).Where(cop::TestColumn(0))).find("1292") != std::string::npos);
        cop::TestQuery limited = scan;
        limited.request.add_executors()->set_tp(tipb::TypeLimit);
        limited.request.mutable_executors(1)->mutable_limit()->set_limit(1);
        CHECK(ask(limited) == "'\\xff'");
      },
      minutes(2));
}

TEST_CASE("SQL: a long computation over few rows lets other fibers run") {
  Cluster cluster({.placement = true});
  TellWith(
      cluster,
      [](const TransactionScene& scene) {
        cop::TestQuery query({8}, std::vector<cop::Row>(100, {cop::Value::Int(1)}));
        std::vector<tipb::Expr> list(500, cop::TestConstant(cop::Value::Int(2)));
        list.front() = cop::TestColumn(0);
        query.Where(cop::TestCall(4001, list));  // IN
        bool others_ran = false;
        const Task bystander = scene.runtime.domain.Spawn("bystander", [&] { others_ran = true; });
        CHECK(query.Run().empty());
        CHECK(others_ran);
      },
      minutes(2));
}

}  // namespace orrery
