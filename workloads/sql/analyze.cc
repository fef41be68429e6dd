#include <fmt/core.h>

#include <algorithm>
#include <numeric>
#include <set>

#include "workloads/sql/query.h"

#include "workloads/boundaries.h"

namespace orrery::sql {
namespace {

constexpr int64_t kAnalyzeRequestType = 104;
constexpr Column kAnalyzedColumns[] = {kCount, kWeight, kPrice, kName, kSpan};
// The limits of docs/use/sql.md.
constexpr int64_t kAnalyzedBucketsMax = 10'000;
constexpr int64_t kAnalyzedSamplesMax = 1'000'000;
constexpr int32_t kSketchDepth = 2;
constexpr int32_t kSketchWidth = 16;
/// The columns of Source::kByName before the row id.
constexpr int32_t kIndexColumns = 2;

Status Expect(std::string_view what, int64_t found, int64_t expected) {
  if (found == expected) return Status::Ok();
  return Status(StatusCode::kCorruption, fmt::format("{} is {}, expected {}", what, found, expected));
}

template <class Response>
Result<std::vector<Response>> ParseAll(const std::vector<Bytes>& answers) {
  std::vector<Response> responses(answers.size());
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!responses[i].ParseFromString(answers[i])) return Status(StatusCode::kCorruption, "a malformed answer");
  }
  return responses;
}

/// Every row of a sketch counts each value once.
Status CheckSketch(const tipb::CMSketch& sketch, int64_t values) {
  ORRERY_RETURN_IF_ERROR(Expect("the depth of a sketch", sketch.rows_size(), kSketchDepth));
  for (const tipb::CMSketchRow& row : sketch.rows()) {
    const int64_t sum = std::accumulate(row.counters().begin(), row.counters().end(), int64_t{0});
    ORRERY_RETURN_IF_ERROR(Expect("the sum of a sketch's row", sum, values));
  }
  return Status::Ok();
}

/// `values`: of the whole table, in order. The histogram of one region covers those from `next` on, which advances.
Status CheckHistogram(const tipb::Histogram& histogram, const std::vector<Bytes>& values, int64_t& next) {
  const int64_t first = next;
  for (const tipb::Bucket& bucket : histogram.buckets()) {
    const int64_t end = first + bucket.count();
    if (end <= next || end > std::ssize(values) || bucket.lower_bound() != values[static_cast<size_t>(next)] ||
        bucket.upper_bound() != values[static_cast<size_t>(end - 1)]) {
      return Status(StatusCode::kCorruption, fmt::format("the bucket of rows {} to {} has other bounds", next, end));
    }
    const int64_t repeats = std::count(values.begin() + next, values.begin() + end, bucket.upper_bound());
    ORRERY_RETURN_IF_ERROR(Expect("the repeats of a bucket", bucket.repeats(), repeats));
    next = end;
  }
  const std::set<Bytes> distinct(values.begin() + first, values.begin() + next);
  return Expect("the distinct values of a histogram", histogram.ndv(), std::ssize(distinct));
}

Status CheckIndex(const std::vector<Bytes>& answers, const std::vector<Row>& rows) {
  ORRERY_ASSIGN_OR_RETURN(const auto responses, ParseAll<tipb::AnalyzeIndexResp>(answers));
  std::vector<Bytes> values;
  for (const Row& row : Project(rows, Source::kByName, ColumnsOf(Source::kByName))) {
    values.push_back(EncodeDatum(row[0], TypeOf(kName), true) + EncodeDatum(row[1], TypeOf(kCount), true));
  }
  int64_t next = 0;
  for (const tipb::AnalyzeIndexResp& response : responses) {
    const int64_t first = next;
    ORRERY_RETURN_IF_ERROR(CheckHistogram(response.hist(), values, next));
    ORRERY_RETURN_IF_ERROR(CheckSketch(response.cms(), kIndexColumns * (next - first)));  // Each prefix counts.
  }
  return Expect("the number of index entries", next, std::ssize(values));
}

/// `rows`: those of one region.
Status CheckColumn(const tipb::SampleCollector& collector, Column column, std::span<const Row> rows, int64_t samples) {
  std::multiset<Cell> values;
  for (const Row& row : rows) {
    if (!IsNull(row[column])) values.insert(row[column]);
  }
  ORRERY_RETURN_IF_ERROR(Expect("the count", collector.count(), std::ssize(values)));
  ORRERY_RETURN_IF_ERROR(Expect("the null count", collector.null_count(), std::ssize(rows) - std::ssize(values)));
  ORRERY_RETURN_IF_ERROR(CheckSketch(collector.cm_sketch(), std::ssize(values)));
  if (collector.fm_sketch().mask() == 0) {  // Until it is full, the sketch is exact.
    const std::set<Cell> distinct(values.begin(), values.end());
    ORRERY_RETURN_IF_ERROR(Expect("the distinct count", collector.fm_sketch().hashset_size(), std::ssize(distinct)));
  }
  ORRERY_RETURN_IF_ERROR(Expect("the sample size", collector.samples_size(), std::min(samples, collector.count())));
  for (const Bytes& sample : collector.samples()) {
    ORRERY_ASSIGN_OR_RETURN(const Cell cell, DecodeDatum(sample, TypeOf(column)));
    if (values.extract(cell).empty()) return Status(StatusCode::kCorruption, "no row has " + Describe({cell}));
  }
  return Status::Ok();
}

Status CheckColumns(int64_t samples, const std::vector<Bytes>& answers, const std::vector<Row>& rows) {
  ORRERY_ASSIGN_OR_RETURN(const auto responses, ParseAll<tipb::AnalyzeColumnsResp>(answers));
  std::vector<Bytes> ids;
  ids.reserve(rows.size());
  for (const Row& row : rows) ids.push_back(EncodeDatum(row[kId], Type::kInt, true));
  int64_t next = 0;
  for (const tipb::AnalyzeColumnsResp& response : responses) {
    const auto first = rows.begin() + next;
    ORRERY_RETURN_IF_ERROR(CheckHistogram(response.pk_hist(), ids, next));
    ORRERY_RETURN_IF_ERROR(Expect("the number of columns", response.collectors_size(), std::ssize(kAnalyzedColumns)));
    auto collector = response.collectors().begin();
    for (const Column column : kAnalyzedColumns) {
      ORRERY_RETURN_IF_ERROR(
          CheckColumn(*collector++, column, {first, rows.begin() + next}, samples).Wrap(NameOf(column)));
    }
  }
  return Expect("the number of rows", next, std::ssize(rows));
}

}  // namespace

Query DrawAnalyze(const Table& table, Random random, Probes& probes) {
  Query query;
  Boundaries boundaries(random, &probes);
  const auto size = [&](int64_t ordinary_max, int64_t least, int64_t greatest) {
    if (!boundaries.IsDue()) return random.Between(1, ordinary_max);
    const auto drawn = boundaries.Number<int64_t>(-1, INT64_MAX, greatest);
    query.is_invalid |= drawn < least || drawn > greatest;
    return drawn;
  };
  const auto set_sizes = [&size](auto& part) {
    part.set_bucket_size(size(8, 1, kAnalyzedBucketsMax));
    part.set_cmsketch_depth(kSketchDepth);
    part.set_cmsketch_width(kSketchWidth);
  };
  tipb::AnalyzeReq request;
  if (random.Chance(0.4)) {
    request.set_tp(tipb::TypeIndex);
    set_sizes(*request.mutable_idx_req());
    request.mutable_idx_req()->set_num_columns(kIndexColumns);
    query.computation.ranges = {table.RangeOf(Source::kByName)};
    query.text = "ANALYZE INDEX (name, count)";
    query.check = &CheckIndex;
  } else {
    request.set_tp(tipb::TypeColumn);
    tipb::AnalyzeColumnsReq& columns = *request.mutable_col_req();
    set_sizes(columns);
    columns.set_sample_size(size(30, 0, kAnalyzedSamplesMax));
    columns.set_sketch_size(size(30, 0, kAnalyzedSamplesMax));
    *columns.add_columns_info() = InfoOf(kId);
    for (const Column column : kAnalyzedColumns) *columns.add_columns_info() = InfoOf(column);
    query.computation.ranges = {table.RangeOf(Source::kTable)};
    query.text = "ANALYZE COLUMNS";
    query.check = std::bind_front(&CheckColumns, columns.sample_size());
  }
  query.computation.type = kAnalyzeRequestType;
  query.computation.data = request.SerializeAsString();
  return query;
}

}  // namespace orrery::sql
