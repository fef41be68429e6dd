// How fast a store scans, filters and adds up the rows of a table, beside a bare RocksDB iterator over the same rows.
//
//   sql_scan [--rows 1000000] [--directory DIR] [--turns 5]
//
// Ten columns a row. Prints rows per second of CPU time, the median of the turns, as one line of JSON.

#include <fmt/core.h>
#include <rocksdb/db.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <ctime>

#include "api/keys/keys.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/real/real_process.h"
#include "runtime/runtime.h"
#include "storage/committer.h"
#include "storage/rocks/rocks_engine.h"
#include "txn/coprocessor/dag.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/scan.h"
#include "txn/mvcc/version_key.h"

namespace orrery::bench {
namespace {

constexpr int64_t kColumns = 10;
constexpr int32_t kBigint = 8;
constexpr int32_t kLessThanInt = 100;  // tipb.ScalarFuncSig.LTInt.
constexpr int64_t kBound = 500;        // Of 1,000 values: half of the rows.
constexpr Timestamp kCommit = MakeTimestamp(2, 0);
constexpr uint64_t kRowsInBatch = 1000;
constexpr Duration kCompactions = seconds(15);  ///< After loading, until the engine is quiet.

struct Arguments {
  uint64_t rows = 1'000'000;
  std::string directory = "sql-scan";
  int turns = 5;
};

Bytes Ordered(int64_t number) {
  Bytes bytes;
  Encoder(bytes).BigEndian64(static_cast<uint64_t>(number) ^ (uint64_t{1} << 63));
  return bytes;
}

/// TiDB's format 2: column 1 has two bytes, the others one.
Bytes RowOf(uint64_t number) {
  Bytes row;
  Encoder encoder(row);
  encoder.Fixed8(0x80).Fixed8(0).Fixed8(kColumns).Fixed8(0).Fixed8(0).Fixed8(0);
  for (uint8_t id = 1; id <= kColumns; ++id) encoder.Fixed8(id);
  for (uint8_t end = 2; end < 2 + kColumns; ++end) encoder.Fixed8(end).Fixed8(0);
  const uint64_t first = number * 7919 % 1000;
  encoder.Fixed8(static_cast<uint8_t>(first & 0xff)).Fixed8(static_cast<uint8_t>(first >> 8));
  for (uint8_t column = 2; column <= kColumns; ++column) encoder.Fixed8(static_cast<uint8_t>(number % 100));
  return row;
}

Bytes TableKey(uint64_t number) {
  return "t" + Ordered(1) + "_r" + Ordered(static_cast<int64_t>(number));
}

Status Load(Runtime& runtime, Engine& engine, uint64_t rows) {
  Committer committer(runtime, engine, CommitterOptions(), nullptr);
  for (uint64_t row = 0; row < rows;) {
    WriteBatch batch;
    for (const uint64_t end = std::min(rows, row + kRowsInBatch); row < end; ++row) {
      const txn::CommitRecord record{.start = MakeTimestamp(1, 0), .value = RowOf(row)};
      batch.Put(ColumnFamily::kWrite,
                txn::VersionKey(RowKey(KeyMode::kTransactional, Keyspace(), TableKey(row)), kCommit), Encode(record));
    }
    ORRERY_RETURN_IF_ERROR(committer.Commit(batch, Durability::kSync));
  }
  return engine.Flush();
}

class Rows final : public cop::PairSource {
 public:
  explicit Rows(const RegionSnapshot& snapshot) : scan_(snapshot, txn::ReadView{.at = MakeTimestamp(3, 0)}, {}) {}
  Result<std::optional<cop::StoredPair>> Next() override {
    ORRERY_ASSIGN_OR_RETURN(std::optional<txn::SeenRow> row, scan_.Next());
    if (!row) return std::optional<cop::StoredPair>();
    ORRERY_ASSIGN_OR_RETURN(RowKeyParts parts, ParseRowKey(row->row_key));
    return std::optional(cop::StoredPair{.key = std::move(parts.user_key), .value = std::move(row->value)});
  }

 private:
  txn::MvccScan scan_;
};

tipb::Expr ColumnAt(int64_t offset) {
  tipb::Expr column;
  column.set_tp(tipb::ColumnRef);
  column.set_val(Ordered(offset));
  return column;
}

/// select count(c2), sum(c2) from the table where c1 < 500
tipb::DAGRequest Query() {
  tipb::DAGRequest request;
  tipb::TableScan& scan = *request.add_executors()->mutable_tbl_scan();
  for (int64_t id = 1; id <= kColumns; ++id) {
    scan.add_columns()->set_column_id(id);
    scan.mutable_columns(static_cast<int>(id) - 1)->set_tp(kBigint);
  }
  tipb::Executor& filter = *request.add_executors();
  filter.set_tp(tipb::TypeSelection);
  tipb::Expr& condition = *filter.mutable_selection()->add_conditions();
  condition.set_tp(tipb::ScalarFunc);
  condition.set_sig(kLessThanInt);
  *condition.add_children() = ColumnAt(0);
  tipb::Expr& bound = *condition.add_children();
  bound.set_tp(tipb::Int64);
  bound.set_val(Ordered(kBound));
  tipb::Executor& sums = *request.add_executors();
  sums.set_tp(tipb::TypeAggregation);
  for (const tipb::ExprType type : {tipb::Count, tipb::Sum}) {
    tipb::Expr& function = *sums.mutable_aggregation()->add_agg_func();
    function.set_tp(type);
    *function.add_children() = ColumnAt(1);
  }
  request.add_output_offsets(0);
  request.add_output_offsets(1);
  return request;
}

double CpuSeconds() {
  return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

double Median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values[values.size() / 2];
}

Result<double> TimeQueries(Engine& engine, const Arguments& arguments) {
  std::vector<double> seconds;
  for (int turn = 0; turn < arguments.turns; ++turn) {
    const RegionSnapshot snapshot(Region{.id = RegionId(1)}, LogIndex(), engine.TakeSnapshot());
    const double begin = CpuSeconds();
    const cop::OpenPairs open = [&snapshot](bool) { return std::make_unique<Rows>(snapshot); };
    ORRERY_ASSIGN_OR_RETURN(const tipb::SelectResponse response, cop::RunDag(Query(), open));
    seconds.push_back(CpuSeconds() - begin);
    if (response.chunks_size() != 1) return Status(StatusCode::kCorruption, "the query came to nothing");
  }
  return Median(std::move(seconds));
}

/// The same files, read by RocksDB alone.
double TimeIterator(const std::string& folder, const Arguments& arguments) {
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const std::string_view name : kColumnFamilyNames) families.emplace_back(std::string(name), rocksdb::Options());
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status =
      rocksdb::DB::OpenForReadOnly(rocksdb::DBOptions(), folder, families, &handles, &opened);
  ORRERY_ASSERT_THAT(status.ok(), status.ToString());
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::vector<double> seconds;
  for (int turn = 0; turn < arguments.turns; ++turn) {
    const double begin = CpuSeconds();
    const std::unique_ptr<rocksdb::Iterator> rows(
        db->NewIterator(rocksdb::ReadOptions(), handles.at(static_cast<size_t>(ColumnFamily::kWrite))));
    uint64_t count = 0;
    size_t bytes = 0;
    for (rows->SeekToFirst(); rows->Valid(); rows->Next(), ++count) bytes += rows->key().size() + rows->value().size();
    ORRERY_ASSERT(count == arguments.rows);
    ORRERY_ASSERT(bytes > 0);
    seconds.push_back(CpuSeconds() - begin);
  }
  for (rocksdb::ColumnFamilyHandle* handle : handles) ORRERY_ASSERT(db->DestroyColumnFamilyHandle(handle).ok());
  return Median(std::move(seconds));
}

int Run(const Arguments& arguments) {
  RealOptions options;
  options.cluster = ClusterId(1);
  options.node = NodeId(1);
  options.data_directory = arguments.directory;
  double queried = 0;
  {
    Result<std::unique_ptr<RealProcess>> process = RealProcess::Create(options);
    ORRERY_ASSERT_THAT(process.ok(), process.status().ToString());
    const Status ended = process.value()->RunFiber([&](Runtime& runtime) -> Status {
      ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenRocksEngine(runtime, EngineOptions()));
      ORRERY_RETURN_IF_ERROR(Load(runtime, *engine, arguments.rows));
      runtime.scheduler.SleepFor(kCompactions);
      ORRERY_ASSIGN_OR_RETURN(queried, TimeQueries(*engine, arguments));
      return Status::Ok();
    });
    ORRERY_ASSERT_THAT(ended.ok(), ended.ToString());
  }
  const double iterated = TimeIterator(arguments.directory + "/" + EngineOptions().folder, arguments);
  const auto rate = [&](double seconds) { return static_cast<double>(arguments.rows) / seconds; };
  fmt::print("{{\"rows\": {}, \"query_rows_per_cpu_second\": {:.0f}, \"iterator_rows_per_cpu_second\": {:.0f}}}\n",
             arguments.rows, rate(queried), rate(iterated));
  return 0;
}

}  // namespace
}  // namespace orrery::bench

int main(int argc, char** argv) {
  orrery::bench::Arguments arguments;
  CLI::App app("Scans a table with SQL's conditions and sums");
  app.add_option("--rows", arguments.rows);
  app.add_option("--directory", arguments.directory, "New, or empty");
  app.add_option("--turns", arguments.turns)->check(CLI::PositiveNumber);
  CLI11_PARSE(app, argc, argv);
  return orrery::bench::Run(arguments);
}
