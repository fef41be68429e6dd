#include "api/keys/keys.h"

#include <map>
#include <nlohmann/json.hpp>
#include "api/proto/coprocessor.pb.h"
#include "api/proto/tikvpb.pb.h"
#include "api/proto/tipb.pb.h"
#include "api/protocol/http/http_fetch.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/tikv/tikv_scene.h"
#include "txn/coprocessor/dag.h"

namespace orrery::tikv_scene {
namespace {

constexpr uint64_t kRows = 95;
constexpr uint64_t kPageRows = 10;

Bytes KeyOf(uint64_t row) {
  Bytes key = "t12345678_r";
  Encoder(key).BigEndian64(row);
  return key;
}

/// A table in one region, with pages that are larger than a client's window.
class Table {
 public:
  explicit Table(Cluster& cluster)
      : pd(cluster, LeaderOf(cluster, faults::kPdTxnPort)),
        region(SettledRegionAt(cluster, pd, Memcomparable("t"))),
        store(cluster, DoorOf(cluster, region.leader().store_id())) {
    kvrpcpb::CommitRequest commit;
    *commit.mutable_context() = ContextOf(region);
    commit.set_start_version(NowAt(pd));
    for (uint64_t row = 0; row < kRows; ++row) {
      Lock(row, commit.start_version());
      commit.add_keys(KeyOf(row));
    }
    commit.set_commit_version(NowAt(pd));
    REQUIRE_FALSE(store.Ask<kvrpcpb::CommitResponse>("/tikvpb.Tikv/KvCommit", commit).has_error());
  }

  void Lock(uint64_t row, uint64_t start) {
    kvrpcpb::PrewriteRequest prewrite;
    *prewrite.mutable_context() = ContextOf(region);
    prewrite.set_start_version(start);
    prewrite.set_primary_lock(KeyOf(0));
    kvrpcpb::Mutation& put = *prewrite.add_mutations();
    put.set_key(KeyOf(row));
    cop::AppendDatum(cop::Value::Int(1), cop::DatumForm::kCompact, *put.mutable_value());
    cop::AppendDatum(cop::Value::Of(Bytes(8000 + row, 'x')), cop::DatumForm::kCompact, *put.mutable_value());
    REQUIRE(store.Ask<kvrpcpb::PrewriteResponse>("/tikvpb.Tikv/KvPrewrite", prewrite).ShortDebugString() == "");
  }

  coprocessor::Request Scan(bool backwards, uint64_t page_rows) {
    tipb::DAGRequest dag;
    tipb::TableScan& scan = *dag.add_executors()->mutable_tbl_scan();
    scan.set_desc(backwards);
    scan.add_columns()->set_column_id(1);
    scan.mutable_columns(0)->set_tp(15);  // VARCHAR.
    dag.add_output_offsets(0);
    coprocessor::Request request;
    *request.mutable_context() = ContextOf(region);
    request.set_tp(cop::kDagRequest);
    request.set_data(dag.SerializeAsString());
    request.set_start_ts(NowAt(pd));
    request.set_paging_size(page_rows);
    request.add_ranges()->set_start(KeyOf(0));
    request.mutable_ranges(0)->set_end(KeyOf(kRows));
    return request;
  }

  Visitor pd;
  pdpb::GetRegionResponse region;
  Visitor store;
};

template <class Message>
Message Parse(const Bytes& bytes) {
  Message message;
  REQUIRE(message.ParseFromString(bytes));
  return message;
}

}  // namespace

TEST_CASE("CoprocessorStream: its pages are the rows of the whole answer, either way") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    for (const bool backwards : {false, true}) {
      const auto whole = Parse<tipb::SelectResponse>(
          table.store.Ask<coprocessor::Response>("/tikvpb.Tikv/Coprocessor", table.Scan(backwards, 0)).data());
      Bytes expected;
      for (const tipb::Chunk& chunk : whole.chunks()) expected += chunk.rows_data();
      const int32_t call = table.store.client.Ask("/tikvpb.Tikv/CoprocessorStream",
                                                  table.Scan(backwards, kPageRows).SerializeAsString());
      REQUIRE(table.store.Await(call));
      CHECK(table.store.client[call].messages.size() == kRows / kPageRows + 1);
      Bytes rows;
      for (const Bytes& page : table.store.client[call].messages) {
        rows += Parse<tipb::Chunk>(Parse<tipb::StreamResponse>(Parse<coprocessor::Response>(page).data()).data())
                    .rows_data();
      }
      CHECK((rows == expected));
    }
  });
}

TEST_CASE("Coprocessor: ranges that overlap are read as their union, unless they are out of order or paged") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    const auto ask = [&](const std::vector<std::pair<uint64_t, uint64_t>>& ranges, uint64_t page_rows = 0) {
      coprocessor::Request request = table.Scan(false, page_rows);
      request.clear_ranges();
      for (const auto& [first, end] : ranges) {
        coprocessor::KeyRange& range = *request.add_ranges();
        range.set_start(KeyOf(first));
        range.set_end(KeyOf(end));
      }
      const auto response = table.store.Ask<coprocessor::Response>("/tikvpb.Tikv/Coprocessor", request);
      return response.other_error() + response.data();
    };
    const Bytes expected = ask({{1, 6}, {7, 8}});
    CHECK(expected.size() > 6 * 8000);
    CHECK((ask({{1, 2}, {1, 2}, {1, 5}, {2, 3}, {4, 6}, {7, 8}, {7, 8}}) == expected));
    CHECK(ask({{7, 8}, {1, 6}}) == "the ranges are not in order");
    CHECK(ask({{1, 6}, {2, 3}}, kPageRows) == "the ranges are not in order");
    CHECK(ask({{1, 1}}) == "a range is empty or reversed");
  });
}

TEST_CASE("CoprocessorStream: nothing is computed ahead of a client that does not read, and a lock ends it") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    const uint64_t earlier = NowAt(table.pd);
    Visitor slow(cluster, DoorOf(cluster, table.region.leader().store_id()));
    const int32_t call =
        slow.client.Ask("/tikvpb.Tikv/CoprocessorStream", table.Scan(false, kPageRows).SerializeAsString());
    REQUIRE(slow.Await(call, 1));
    cluster.world().RuntimeOf(kClientNode).scheduler.SleepFor(seconds(5));
    table.Lock(55, earlier);  // Only a page that is computed from now on can meet it.
    REQUIRE(slow.Await(call));
    REQUIRE(slow.client[call].messages.size() == 6);
    CHECK(Parse<coprocessor::Response>(slow.client[call].messages[4]).range().end() == KeyOf(49) + '\0');
    CHECK(Parse<coprocessor::Response>(slow.client[call].messages[5]).locked().key() == KeyOf(55));
  });
}

TEST_CASE("BatchCoprocessor: any store reads the union of all ranges, whatever regions and locks they have by now") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    table.Lock(55, NowAt(table.pd));  // Abandoned.
    const coprocessor::Request single = table.Scan(false, 0);
    kvrpcpb::SplitRegionRequest split;
    *split.mutable_context() = single.context();
    split.add_split_keys(KeyOf(30));
    REQUIRE(table.store.Ask<kvrpcpb::SplitRegionResponse>("/tikvpb.Tikv/SplitRegion", split).regions_size() == 2);
    auto dag = Parse<tipb::DAGRequest>(single.data());
    dag.set_collect_execution_summaries(true);
    tikvpb::BatchCoprocessorRequest batch;
    batch.set_tp(single.tp());
    batch.set_data(dag.SerializeAsString());
    batch.set_start_ts(single.start_ts());
    const auto add = [](tikvpb::RegionRanges& region, uint64_t first, uint64_t end) {
      region.add_ranges()->set_start(KeyOf(first));
      region.mutable_ranges(0)->set_end(KeyOf(end));
    };
    add(*batch.add_regions(), 50, kRows);
    add(*batch.add_table_regions()->add_regions(), 0, 35);
    for (const uint64_t end : {40, 36}) add(*batch.add_regions(), 20, end);
    add(*batch.add_regions(), 21, 22);
    Visitor other(cluster, DoorOf(cluster, table.region.leader().store_id() % kStores + 1));
    const int32_t call = other.client.Ask("/tikvpb.Tikv/BatchCoprocessor", batch.SerializeAsString());
    REQUIRE(other.Await(call));
    CHECK(other.client[call].headers.at("grpc-status") == "0");
    std::vector<uint64_t> rows;
    for (const Bytes& message : other.client[call].messages) {
      const auto page = Parse<tipb::SelectResponse>(Parse<tikvpb::BatchCoprocessorResponse>(message).data());
      REQUIRE(page.execution_summaries_size() == 1);
      rows.push_back(page.execution_summaries(0).num_produced_rows());
    }
    CHECK(rows == std::vector<uint64_t>{30, kRows - 40});
    add(*batch.add_regions(), 39, 38);
    CHECK(other.Ask<tikvpb::BatchCoprocessorResponse>("/tikvpb.Tikv/BatchCoprocessor", batch).other_error() ==
          "a range is empty or reversed");
  });
}

TEST_CASE("BatchCoprocessor: rows come in the scan's direction, across regions and thousands of ranges") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    const auto rows_in = [](const Bytes& data) {
      Bytes rows;
      const auto response = Parse<tipb::SelectResponse>(data);
      for (const tipb::Chunk& chunk : response.chunks()) rows += chunk.rows_data();
      return rows;
    };
    const std::vector<coprocessor::Request> scans = {table.Scan(false, 0), table.Scan(true, 0)};
    std::map<Bytes, Bytes> expected;
    for (const coprocessor::Request& scan : scans)
      expected[scan.data()] = rows_in(table.store.Ask<coprocessor::Response>("/tikvpb.Tikv/Coprocessor", scan).data());
    kvrpcpb::SplitRegionRequest split;
    *split.mutable_context() = scans[0].context();
    for (const uint64_t row : {30, 31, 60}) split.add_split_keys(KeyOf(row));
    REQUIRE(table.store.Ask<kvrpcpb::SplitRegionResponse>("/tikvpb.Tikv/SplitRegion", split).regions_size() == 4);
    for (const coprocessor::Request& scan : scans) {
      for (const size_t ranges_per_row : {1, 30}) {
        tikvpb::BatchCoprocessorRequest batch;
        batch.set_tp(scan.tp());
        batch.set_data(scan.data());
        batch.set_start_ts(scan.start_ts());
        tikvpb::RegionRanges& region = *batch.add_regions();
        for (size_t i = 0; i < kRows * ranges_per_row; ++i) {
          coprocessor::KeyRange& range = *region.add_ranges();
          range.set_start(KeyOf(i / ranges_per_row) + Bytes(i % ranges_per_row, 'x'));
          range.set_end(range.start() + 'a');
        }
        const int32_t call = table.store.client.Ask("/tikvpb.Tikv/BatchCoprocessor", batch.SerializeAsString());
        REQUIRE(table.store.Await(call));
        Bytes rows;
        for (const Bytes& message : table.store.client[call].messages)
          rows += rows_in(Parse<tikvpb::BatchCoprocessorResponse>(message).data());
        CHECK(rows.size() > kRows * 8000);
        CHECK((rows == expected.at(scan.data())));
      }
    }
  });
}

TEST_CASE("The minimum resolved timestamp follows the time, waits for a lock, and never goes back") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    Runtime& runtime = cluster.world().RuntimeOf(kClientNode);
    const auto resolved = [&] {
      runtime.scheduler.SleepFor(seconds(3));
      const std::string address = cluster.world().NameOf(NodeIdOf(StoreId(2))) + faults::kPdTxnPort;
      const auto page = FetchPage(runtime, address, "/pd/api/v1/min-resolved-ts", 1 << 20,
                                  Deadline::After(runtime.clock.Now(), seconds(20)));
      return nlohmann::json::parse(page.value().body).at("min_resolved_ts").get<uint64_t>();
    };
    const uint64_t early = NowAt(table.pd);
    CHECK(resolved() > early);
    const uint64_t start = NowAt(table.pd);
    table.Lock(55, start);
    CHECK(resolved() == start);
    table.Lock(56, early);
    CHECK(resolved() == start);
  });
}

TEST_CASE("Coprocessor: deep requests are computed or refused, and overflow no fiber's stack") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    // So many selections, each by: null or null or ... is null.
    const auto error_of = [&](int selections, int terms) {
      coprocessor::Request request = table.Scan(false, 1);
      Scheduler::CallOnMainStack([&] {
        auto dag = Parse<tipb::DAGRequest>(request.data());
        for (int i = 0; i < selections; ++i) {
          tipb::Executor& executor = *dag.add_executors();
          executor.set_tp(tipb::TypeSelection);
          tipb::Expr* expr = executor.mutable_selection()->add_conditions();
          for (int term = 0; term < terms; ++term, expr = expr->add_children()) {
            expr->set_tp(tipb::ScalarFunc);
            expr->set_sig(term == 0 ? 3116 : 3102);
            if (term > 0) expr->add_children();
          }
        }
        request.set_data(dag.SerializeAsString());
      });
      const auto answer = table.store.Ask<coprocessor::Response>("/tikvpb.Tikv/Coprocessor", request);
      CHECK(answer.other_error().empty() == (Parse<tipb::SelectResponse>(answer.data()).chunks_size() == 1));
      return answer.other_error();
    };
    for (const int terms : {7, 8, 9, 80, 990}) CHECK(error_of(15, terms) == "");
    CHECK(error_of(1, 1100).find("1000") != std::string::npos);
    CHECK(error_of(5000, 1).find("5001 executors") != std::string::npos);
  });
}

TEST_CASE("Coprocessor: what a client has encoded wrongly is its error, not damage to the store") {
  Tell([](Cluster& cluster, KvClient&) {
    Table table(cluster);
    coprocessor::Request request = table.Scan(false, 0);
    auto dag = Parse<tipb::DAGRequest>(request.data());
    tipb::ColumnInfo& column = *dag.mutable_executors(0)->mutable_tbl_scan()->mutable_columns(0);
    column.set_column_id(2);
    column.set_default_val("\3");  // A number without its bytes.
    request.set_data(dag.SerializeAsString());
    const auto answer = table.store.Ask<coprocessor::Response>("/tikvpb.Tikv/Coprocessor", request);
    CHECK(answer.other_error().find("row") != std::string::npos);
  });
}

}  // namespace orrery::tikv_scene
