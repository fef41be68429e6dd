#include "txn/coprocessor/testing/test_query.h"

#include <fmt/core.h>

#include "txn/coprocessor/dag.h"
#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/testing/recorded.h"

namespace orrery::cop {
namespace {

using Kind = Value::Kind;

constexpr int32_t kJsonTypeNumber = 245;

Bytes WithoutFlag(const Value& value) {
  if (value.kind == Kind::kBytes) return Bytes(value.bytes);
  Bytes datum;
  AppendDatum(value, DatumForm::kOrdered, datum);
  return datum.substr(1);
}

Bytes RowInFormat1(const std::vector<int32_t>& types, const Row& row) {
  Bytes stored;
  for (size_t i = 0; i < row.size(); ++i) {
    AppendDatum(Value::Int(static_cast<int64_t>(i) + 1), DatumForm::kCompact, stored);
    if (types[i] == kJsonTypeNumber && !row[i].null()) {
      stored.append("\x0a").append(row[i].bytes);
    } else {
      AppendDatum(row[i], DatumForm::kCompact, stored);
    }
  }
  return stored;
}

/// With ids and offsets of four bytes. Null columns are left out.
Bytes RowInFormat2(const Row& row) {
  Bytes ids;
  Bytes ends;
  Bytes values;
  for (uint32_t i = 0; i < row.size(); ++i) {
    if (row[i].null()) continue;
    if (row[i].kind == Kind::kInt || row[i].kind == Kind::kUnsigned) {
      Encoder(values).Fixed64(row[i].whole);
    } else {
      values += WithoutFlag(row[i]);
    }
    Encoder(ids).Fixed32(i + 1);
    Encoder(ends).Fixed32(static_cast<uint32_t>(values.size()));
  }
  Bytes stored = "\x80\x01";
  Encoder(stored).Fixed32(static_cast<uint32_t>(ids.size() / 4)).Raw(ids).Raw(ends).Raw(values);
  return stored;
}

std::string TextOfValue(const Value& value) {
  switch (value.kind) {
    case Kind::kInt: return std::to_string(value.integer);
    case Kind::kUnsigned: return std::to_string(value.whole);
    case Kind::kReal: return fmt::format("{}e0", value.real);
    case Kind::kBytes: return "'" + Printable(value.bytes) + "'";
    case Kind::kDecimal: return Decimal::Decode(value.bytes).ToString();
    default: return "NULL";
  }
}

}  // namespace

Value TestTime(uint64_t year, uint64_t month, uint64_t day, uint64_t hour, uint64_t minute) {
  return Value::Unsigned((year * 13 + month) << 46 | day << 41 | hour << 36 | minute << 30);
}

tipb::Expr TestColumn(int64_t offset) {
  tipb::Expr expr = TestConstant(Value::Int(offset));
  expr.set_tp(tipb::ColumnRef);
  return expr;
}

tipb::Expr TestConstant(const Value& value, int32_t type) {
  constexpr tipb::ExprType kOfKind[] = {tipb::Null,    tipb::Int64,  tipb::Uint64,
                                        tipb::Float64, tipb::String, tipb::MysqlDecimal};
  const auto declared = static_cast<ColumnType>(type);
  const bool time =
      declared == ColumnType::kDate || declared == ColumnType::kDatetime || declared == ColumnType::kTimestamp;
  tipb::Expr expr;
  expr.set_tp(time && !value.null() ? tipb::MysqlTime : kOfKind[static_cast<size_t>(value.kind)]);
  expr.set_val(WithoutFlag(value));
  expr.mutable_field_type()->set_tp(type);
  return expr;
}

tipb::Expr TestDecimal(std::string literal) {
  const size_t point = literal.find('.');
  const int fraction = point == std::string::npos ? 0 : static_cast<int>(literal.erase(point, 1).size() - point);
  return TestConstant(Value::OfDecimal(Decimal(literal, fraction).Encode()));
}

tipb::Expr TestCall(int32_t signature, const std::vector<tipb::Expr>& arguments) {
  tipb::Expr expr;
  expr.set_tp(tipb::ScalarFunc);
  expr.set_sig(signature);
  for (const tipb::Expr& argument : arguments) *expr.add_children() = argument;
  return expr;
}

std::string TextOfAnswer(const tipb::SelectResponse& response) {
  if (response.has_error()) return fmt::format("error {}", response.error().code());
  std::string text;
  Bytes unpacked;
  for (const tipb::Chunk& chunk : response.chunks()) {
    for (ByteView rest = chunk.rows_data(); !rest.empty();) {
      if (!text.empty()) text += ' ';
      text += TextOfValue(TakeDatum(&rest, unpacked).value());
    }
  }
  return text;
}

TestQuery::TestQuery(const std::vector<int32_t>& types, const std::vector<Row>& rows, int format) {
  tipb::Executor& scan = *request.add_executors();
  scan.set_tp(format == 0 ? tipb::TypeIndexScan : tipb::TypeTableScan);
  auto& columns =
      format == 0 ? *scan.mutable_idx_scan()->mutable_columns() : *scan.mutable_tbl_scan()->mutable_columns();
  for (const int32_t type : types) {
    tipb::ColumnInfo& info = *columns.Add();
    info.set_column_id(columns.size());
    info.set_tp(type);
  }
  request.add_output_offsets(0);
  const Bytes one = WithoutFlag(Value::Int(1));
  for (const Row& row : rows) {
    const Value id = Value::Int(static_cast<int64_t>(pairs.size()));
    StoredPair& pair = pairs.emplace_back(StoredPair{.key = "t" + one, .value = "0"});
    if (format == 0) {
      pair.key.append("_i").append(one);
      for (const Value& value : row) AppendDatum(value, DatumForm::kOrdered, pair.key);
      AppendDatum(id, DatumForm::kOrdered, pair.key);
    } else {
      pair.key.append("_r").append(WithoutFlag(id));
      pair.value = format == 1 ? RowInFormat1(types, row) : RowInFormat2(row);
    }
  }
}

TestQuery& TestQuery::Where(const tipb::Expr& condition) {
  tipb::Executor& executor = *request.add_executors();
  executor.set_tp(tipb::TypeSelection);
  *executor.mutable_selection()->add_conditions() = condition;
  return *this;
}

TestQuery& TestQuery::OrderBy(const tipb::Expr& key, uint64_t limit) {
  tipb::Executor& executor = *request.add_executors();
  executor.set_tp(tipb::TypeTopN);
  executor.mutable_topn()->set_limit(limit);
  *executor.mutable_topn()->add_order_by()->mutable_expr() = key;
  return *this;
}

TestQuery& TestQuery::Aggregate(tipb::ExprType function, const tipb::Expr& argument, int32_t result_type) {
  tipb::Executor& executor = *request.add_executors();
  executor.set_tp(tipb::TypeAggregation);
  tipb::Expr& expr = *executor.mutable_aggregation()->add_agg_func();
  expr.set_tp(function);
  expr.mutable_field_type()->set_tp(result_type);
  *expr.add_children() = argument;
  if (function == tipb::Avg) request.add_output_offsets(1);
  return *this;
}

TestQuery& TestQuery::GroupBy(const tipb::Expr& key) {
  *request.mutable_executors()->rbegin()->mutable_aggregation()->add_group_by() = key;
  return *this;
}

TestQuery& TestQuery::InZone(const std::string& name, int64_t offset) {
  request.set_time_zone_name(name);
  request.set_time_zone_offset(offset);
  return *this;
}

tipb::ColumnInfo& TestQuery::column(int offset) {
  tipb::Executor& scan = *request.mutable_executors(0);
  return scan.has_idx_scan() ? *scan.mutable_idx_scan()->mutable_columns(offset)
                             : *scan.mutable_tbl_scan()->mutable_columns(offset);
}

OpenPairs TestQuery::Open() const {
  return [this](bool reverse) { return std::make_unique<RecordedPairs>(pairs, reverse); };
}

std::string TestQuery::Run() const {
  const Result<tipb::SelectResponse> response = RunDag(request, Open());
  return response.ok() ? TextOfAnswer(*response) : std::string(response.status().message());
}

}  // namespace orrery::cop
