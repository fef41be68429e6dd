#include <doctest/doctest.h>

#include <cfloat>
#include <cstdlib>
#include <deque>

#include "txn/coprocessor/analyze.h"
#include "txn/coprocessor/dag.h"
#include "txn/coprocessor/testing/test_query.h"

// Every answer is the one that SQL defines, or a refusal that names its cause.

namespace orrery::cop::exactness {
namespace {

using namespace std::string_view_literals;

enum TypeNumber : int32_t {
  kFloat = 4,
  kDouble = 5,
  kTimestamp = 7,
  kBigint = 8,
  kDate = 10,
  kTime = 11,
  kDatetime = 12,
  kYear = 13,
  kVarchar = 15,
  kBit = 16,
  kJson = 245,
  kDecimal = 246,
  kEnum = 247,
  kSet = 248,
  kChar = 254,
  kGeometry = 255
};
enum SignatureNumber : int32_t {
  kCastToDecimal = 4,
  kLessString = 103,
  kGreaterDecimal = 122,
  kEqualInt = 140,
  kEqualString = 143,
  kEqualTime = 144,
  kMinusInt = 207,
  kTimesDecimal = 209,
  kDivideDecimal = 212,
  kInTime = 4005,
  kLength = 7029
};

tipb::Expr Integer(int64_t number) {
  return TestConstant(Value::Int(number));
}

TestQuery Computing(const tipb::Expr& expr) {
  return TestQuery({kBigint}, {{Value::Int(1)}}).Aggregate(tipb::First, expr);
}

tipb::Expr Quotient(const std::string& a, const std::string& b) {
  return TestCall(kDivideDecimal, {TestDecimal(a), TestDecimal(b)});
}

/// Sets a field by its number on the wire, as a newer client would.
void SetWireField(google::protobuf::MessageLite& message, uint64_t number, std::optional<uint64_t> value) {
  Bytes field;
  Encoder(field).Varint(number << 3 | (value ? 0 : 2)).Varint(value.value_or(0));
  REQUIRE(message.MergeFromString(field));
}

void CheckRefused(const TestQuery& query, const std::string& name) {
  const std::string answer = query.Run();
  CAPTURE(name);
  CHECK_MESSAGE((answer.find(name) != std::string::npos && answer.ends_with("is not supported")), answer);
}

TEST_CASE("Coprocessor: TIMESTAMP columns and constants compare in the session's time zone") {
  const std::tuple<const char*, int64_t, Value, Value> cases[] = {
      {"", 8 * 3600, TestTime(2020, 2, 28, 20), TestTime(2020, 2, 29, 4)},
      {"", -12600, TestTime(1970, 1, 1, 1), TestTime(1969, 12, 31, 21, 30)},
      {"Europe/Berlin", 7200, TestTime(2021, 3, 28, 0, 59), TestTime(2021, 3, 28, 1, 59)},
      {"Europe/Berlin", 3600, TestTime(2021, 3, 28, 1), TestTime(2021, 3, 28, 3)},
      {"America/New_York", 0, TestTime(2019, 11, 3, 5, 30), TestTime(2019, 11, 3, 1, 30)},
      {"America/New_York", 0, TestTime(2019, 11, 3, 6, 30), TestTime(2019, 11, 3, 1, 30)},
      {"Asia/Shanghai", 28800, TestTime(1988, 7, 1), TestTime(1988, 7, 1, 9)},
      {"Etc/GMT-3", 0, TestTime(2038, 1, 19, 3, 14), TestTime(2038, 1, 19, 6, 14)},
      {"Asia/Tokyo", 0, TestTime(0, 0, 0), TestTime(0, 0, 0)}};
  for (const auto& [name, offset, utc, local] : cases) {
    for (const int format : {0, 1, 2}) {
      for (const tipb::Expr& other : {TestColumn(2), TestConstant(local, kDatetime), TestConstant(utc, kTimestamp)}) {
        TestQuery query({kTimestamp, kTimestamp, kDatetime}, {{utc, utc, local}, {utc, TestTime(2000, 1, 1), local}},
                        format);
        query.InZone(name, offset).Where(TestCall(kEqualTime, {TestColumn(1), other}));
        CHECK(query.Run() == std::to_string(utc.whole));  // Datums stay in UTC.
        CHECK(query.Where(TestCall(kInTime, {other, TestColumn(1)})).Run() == std::to_string(utc.whole));
      }
    }
  }
  TestQuery query({kBigint, kTimestamp}, {{Value::Int(1), TestTime(2040, 1, 1)}});
  CHECK(query.InZone("Mars/Olympus").Run() == "1");
  CheckRefused(query.OrderBy(TestColumn(1), 1), "Mars/Olympus");
  CheckRefused(query.InZone("", INT64_MIN), "offset");
  CheckRefused(query.InZone("Europe/Paris"), "2038");
}

TEST_CASE("Coprocessor: SUM and AVG read dates and times as numbers, and have the declared type") {
  const std::tuple<int32_t, Value, std::string> cases[] = {
      {kDate, TestTime(2021, 3, 4), "40420608"},
      {kDatetime, Value::Unsigned(TestTime(2021, 3, 4, 5, 6).whole + 125000), "40420608101200.25"},
      {kTimestamp, TestTime(2021, 3, 4, 23), "40420610000000"},
      {kTime, Value::Int(-3'723'250'000'000), "-20406.5"},
      {kYear, Value::Int(2021), "4042"},
      {kEnum, Value::Unsigned(3), "6"}};
  for (const auto& [type, value, twice] : cases) {
    for (const int format : {0, 1, 2}) {
      const TestQuery scan = TestQuery({type}, {{value}, {Value()}, {value}}, format).InZone("", 3600);
      CHECK(TestQuery(scan).Aggregate(tipb::Sum, TestColumn(0), kDouble).Run() == twice + "e0");
      CHECK(TestQuery(scan).Aggregate(tipb::Avg, TestColumn(0), kDouble).Run() == "2 " + twice + "e0");
      CHECK(std::stod(TestQuery(scan).Aggregate(tipb::Sum, TestColumn(0), kDecimal).Run()) == std::stod(twice));
    }
  }
}

TEST_CASE("Coprocessor: decimal quotients and products keep the digits that TiDB keeps") {
  CHECK(Computing(Quotient("2", "3")).Run() == "0.666666666");
  CHECK(Computing(Quotient("-2.00000", "3")).Run() == "-0.666666666");
  CHECK(Computing(Quotient("2.000000", "3")).Run() == "0.666666666666666666");
  CHECK(Computing(Quotient("2.0", "3.0")).Run() == "0.666666666666666666");
  CHECK(Computing(TestCall(kGreaterDecimal, {Quotient("1", "3"), TestDecimal("0.3333")})).Run() == "1");
  CHECK(Computing(TestCall(kTimesDecimal, {Quotient("1", "3"), Integer(3)})).Run() == "0.999999999");
  const tipb::Expr square = TestCall(kTimesDecimal, {Quotient("1.0", "3.0"), Quotient("1.0", "3.0")});
  CHECK(Computing(square).Run() == "0.111111111111111110888888888888888889");
  CheckRefused(Computing(TestCall(kTimesDecimal, {square, square})), "DECIMAL product");
  CheckRefused(Computing(Quotient(std::string(64, '9') + ".1", "1.1")), "DECIMAL result");
  TestQuery finer = Computing(Quotient("2", "3"));
  SetWireField(finer.request, 19, 10);  // div_precision_increment
  CHECK(finer.Run() == "0.666666666666666666");
  tipb::Expr cast = TestCall(kCastToDecimal, {Integer(123)});
  cast.mutable_field_type()->set_flen(5);
  cast.mutable_field_type()->set_decimal(2);
  CHECK(Computing(cast).Run() == "123.00");
  cast.mutable_field_type()->set_flen(4);
  CheckRefused(Computing(cast), "DECIMAL(4, 2)");
}

TEST_CASE("Coprocessor: JSON is skipped, returned and counted, and never compared as bytes") {
  for (const ByteView json :
       {"\x04\x01"sv, "\x09ghijklmn"sv, "\x0bghijklmn"sv, "\x0c\x02hi"sv, "\x01\0\0\0\0\x08\0\0\0"sv,
        "\x03\x01\0\0\0\x0d\0\0\0\x04\0\0\0\0"sv, "\x0d\xfc\x01x"sv, "\x0fghijklmn"sv, "\x11ghijklmnopqr"sv}) {
    for (const int format : {1, 2}) {
      TestQuery scan({kJson, kBigint}, {{Value::Of(json), Value::Int(7)}}, format);
      const Result<tipb::SelectResponse> answer = RunDag(scan.request, scan.Open());
      REQUIRE(answer.ok());
      CHECK(answer->chunks(0).rows_data() == "\x0a" + Bytes(json));
      CHECK(TestQuery(scan).Aggregate(tipb::Sum, TestColumn(1)).Run() == "7");
      CHECK(TestQuery(scan).Aggregate(tipb::Count, TestColumn(0)).Run() == "1");
      CheckRefused(TestQuery(scan).Aggregate(tipb::Max, TestColumn(0)), "JSON");
      CheckRefused(TestQuery(scan).Aggregate(tipb::Sum, TestColumn(0)), "JSON");
      CheckRefused(TestQuery(scan).Aggregate(tipb::Count, Integer(1)).GroupBy(TestColumn(0)), "JSON");
      CheckRefused(TestQuery(scan).OrderBy(TestColumn(0), 1), "JSON");
      CheckRefused(TestQuery(scan).Where(TestColumn(0)), "JSON");
      CheckRefused(TestQuery(scan).Where(TestCall(kLength, {TestColumn(0)})), "JSON");
      scan.request.set_encode_type(tipb::TypeChunk);
      CHECK(RunDag(scan.request, scan.Open())->chunks(0).rows_data().ends_with(json));
    }
    CHECK(TestQuery({kJson}, {{Value::Of(json.substr(0, json.size() - 1))}}).Run() == "malformed datum");
  }
}

TEST_CASE("Coprocessor: binary collations are applied and others refused") {
  const auto scan = [](int32_t collation, int format = 1) {
    TestQuery query({kVarchar}, {{Value::Of("a ")}, {Value::Of("a")}}, format);
    query.column(0).set_collation(collation);
    return query;
  };
  tipb::Expr equal = TestCall(kEqualString, {TestColumn(0), TestConstant(Value::Of("a"))});
  CHECK(scan(46).Where(equal).Run() == "'a'");
  CHECK(scan(-63).Where(equal).Run() == "'a'");
  CHECK(scan(-46).Where(equal).Run() == "'a ' 'a'");
  CHECK(scan(-46).Aggregate(tipb::Count, Integer(1)).GroupBy(TestColumn(0)).Run() == "2");
  CHECK(scan(-45).Run() == "'a ' 'a'");
  CheckRefused(scan(-45).Where(equal), "collation with id 45");
  CheckRefused(scan(-45).OrderBy(TestColumn(0), 1), "collation with id 45");
  CheckRefused(scan(-45).Aggregate(tipb::Min, TestColumn(0)), "collation with id 45");
  CheckRefused(scan(-46, 0), "index scan");
  equal.mutable_field_type()->set_collate(-224);
  CheckRefused(scan(-46).Where(equal), "collation with id 224");
}

TEST_CASE("Coprocessor: arguments of another type are converted exactly or refused") {
  CHECK(Computing(TestCall(kLessString, {Integer(10), Integer(9)})).Run() == "1");
  CHECK(
      Computing(TestCall(kEqualInt, {Integer(9007199254740993), TestConstant(Value::Of("9007199254740993"))})).Run() ==
      "1");
  CHECK(TestQuery({kDouble}, {{Value::Real(0.1)}, {Value::Real(0)}}).Where(TestColumn(0)).Run() == "0.1e0");
  const TestQuery scan({kEnum, kSet, kDate}, {{Value::Unsigned(1), Value::Unsigned(1), TestTime(2020, 1, 1)}});
  CheckRefused(TestQuery(scan).Aggregate(tipb::Max, TestColumn(0)), "ENUM");
  CheckRefused(TestQuery(scan).Where(TestCall(kEqualString, {TestColumn(1), TestColumn(0)})), "SET");
  CheckRefused(TestQuery(scan).Where(TestCall(kEqualInt, {TestColumn(2), Integer(20200101)})), "DATE");
  CheckRefused(TestQuery(scan).Where(TestCall(kEqualTime, {TestColumn(2), Integer(20200101)})), "BIGINT");
  CHECK(TestQuery({kDecimal}, {{Value::OfDecimal("\x01\x00\xff"sv)}}).Run() == "malformed datum");
}

TEST_CASE("Coprocessor: request fields that change the answer are applied or refused") {
  TestQuery strict = Computing(Quotient("1", "0"));
  SetWireField(strict.request, 9, 1 << 21 | 1 << 26);  // STRICT_TRANS_TABLES, ERROR_FOR_DIVISION_BY_ZERO
  CHECK(strict.Run() == "NULL");
  strict.request.set_flags(16);  // UPDATE or DELETE
  CHECK(strict.Run() == "error 1365");
  TestQuery minus = Computing(TestCall(kMinusInt, {TestConstant(Value::Unsigned(0)), Integer(1)}));
  SetWireField(minus.request, 9, 1 << 6);  // NO_UNSIGNED_SUBTRACTION
  CHECK(minus.Run() == "-1");

  TestQuery query({kChar, kChar}, {{Value::Of("a"), Value::Of("b")}});
  query.column(1).set_column_id(1);
  query.request.add_output_offsets(1);
  CHECK(query.OrderBy(TestCall(kLength, {TestColumn(0)}), 1).Run() == "'a' 'a'");
  query.request.set_flags(4);
  CheckRefused(query, "PAD_CHAR_TO_FULL_LENGTH");
  SetWireField(*query.request.mutable_executors(1)->mutable_topn(), 4, std::nullopt);
  CheckRefused(query, "partition_by");
  query.column(0).set_column_id(-3);
  CheckRefused(query, "virtual column");
  SetWireField(*query.request.mutable_executors(0)->mutable_tbl_scan(), 4, 1);
  CheckRefused(query, "clustered");
  SetWireField(query.request, 15, 1);
  CheckRefused(query, "RPN");

  TestQuery index({kBigint}, {{Value::Int(5)}}, 0);
  index.column(0).set_column_id(-1);
  CheckRefused(index, "omits columns");
}

TEST_CASE("Coprocessor: ANALYZE keeps the index bytes of a duration and refuses version 2") {
  TestQuery index({kTime}, {{Value::Int(5)}}, 0);
  constexpr size_t kFirstDatum = 19;
  index.pairs[0].key[kFirstDatum] = 7;
  tipb::AnalyzeReq request;
  request.mutable_idx_req()->set_bucket_size(1);
  request.mutable_idx_req()->set_num_columns(1);
  tipb::AnalyzeIndexResp response;
  REQUIRE(response.ParseFromString(Analyze(request, index.Open(), Random(1)).value()));
  CHECK(response.hist().buckets(0).lower_bound() == index.pairs[0].key.substr(kFirstDatum, 9));
  SetWireField(*request.mutable_idx_req(), 8, 2);
  CHECK(Analyze(request, index.Open(), Random(1)).code() == StatusCode::kInvalidArgument);
}

/// Any function and aggregate over boundary values of any type.
class BoundaryQueries {
 public:
  BoundaryQueries() {
    for (int32_t number = 0; number < 10000; ++number) {
      if (const Signature* signature = FindSignature(number)) signatures_.push_back(signature);
    }
  }

  /// The same seed gives the same query and rows in every format.
  TestQuery Draw(uint64_t seed, int format) {
    random_ = Random(seed);
    decimals_.clear();
    const std::vector<int32_t> types = {Type(), Type(), Type()};
    std::vector<Row> rows(4);
    for (Row& row : rows) row = {ValueOf(types[0]), ValueOf(types[1]), ValueOf(types[2])};
    TestQuery query(types, rows, format);
    query.InZone(OneOf({"", "UTC", "Pacific/Apia", "System"}), OneOf<int64_t>({0, -86399, 50400, INT64_MAX}));
    query.request.set_flags(random_.Below(512));
    if (random_.Chance(0.4)) query.Where(Expr(2));
    if (random_.Chance(0.3)) query.OrderBy(Expr(1), OneOf<uint64_t>({0, 2, UINT64_MAX}));
    if (random_.Chance(0.3)) return query;
    const auto function = static_cast<tipb::ExprType>(random_.Between(tipb::Count, tipb::First));
    const int32_t result = Type();
    query.Aggregate(function, Expr(2), result);
    if (random_.Chance(0.5)) query.request.mutable_executors()->rbegin()->set_tp(tipb::TypeStreamAgg);
    return random_.Chance(0.5) ? query : query.GroupBy(Expr(1));
  }

 private:
  template <class T>
  T OneOf(std::initializer_list<T> choices) {
    return choices.begin()[random_.Below(choices.size())];
  }
  int32_t Type() {
    if (random_.Chance(0.4)) return OneOf({kDecimal, kBigint});
    return OneOf({kFloat, kDouble, kTimestamp, kDate, kTime, kDatetime, kYear, kVarchar, kBit, kJson, kEnum, kSet,
                  kChar, kGeometry});
  }
  Value ValueOf(int32_t type) {
    if (random_.Chance(0.1)) return {};
    switch (type) {
      case kFloat:
      case kDouble: return Value::Real(OneOf({-DBL_MAX, -0.0, DBL_TRUE_MIN, 0.5, 0x1p63, DBL_MAX}));
      case kBigint:
      case kTime:
      case kYear: return Value::Int(OneOf<int64_t>({INT64_MIN, -1, 0, 3, INT64_MAX}));
      case kVarchar:
      case kChar:
      case kGeometry: return Value::Of(OneOf({""sv, " "sv, "-"sv, "1e999"sv, "18446744073709551615"sv, "\xff\0"sv}));
      case kJson: return Value::Of("\x04\x01");
      case kDecimal: {
        const std::string nines(30, '9');
        const auto literal =
            OneOf<std::string>({"0", "0.00", "-7", "." + nines, "-99999" + nines + nines, nines + "." + nines});
        return Value::OfDecimal(decimals_.emplace_back(TestDecimal(literal).val()));
      }
      default:
        return OneOf({TestTime(0, 0, 0), TestTime(0, 1, 1), TestTime(2011, 12, 30, 10), TestTime(9999, 12, 31, 23),
                      Value::Unsigned(UINT64_MAX)});
    }
  }
  tipb::Expr Expr(int depth) {
    if (depth == 0 || random_.Chance(0.3)) {
      const int32_t type = Type();
      return random_.Chance(0.7) ? TestColumn(random_.Between(0, 2)) : TestConstant(ValueOf(type), type);
    }
    const Signature& signature = *signatures_[random_.Below(signatures_.size())];
    tipb::Expr call = TestCall(signature.number, {});
    for (size_t i = signature.arguments + std::min<size_t>(signature.further_max, 2); i > 0; --i)
      *call.add_children() = Expr(depth - 1);
    call.mutable_field_type()->set_flen(OneOf({INT32_MIN, -1, 1, 65, INT32_MAX}));
    call.mutable_field_type()->set_decimal(OneOf({INT32_MIN, -1, 0, 30, INT32_MAX}));
    call.mutable_field_type()->set_collate(OneOf({INT32_MIN, -46, 0, 63}));
    return call;
  }

  Random random_{0};
  std::vector<const Signature*> signatures_;
  std::deque<Bytes> decimals_;
};

TEST_CASE("Coprocessor: boundary values get the same answer or refusal from both row formats and an index") {
  const char* const seeds = std::getenv("ORRERY_PROPERTY_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  const uint64_t count = 500 * (seeds != nullptr ? std::stoull(seeds) : 8);
  BoundaryQueries queries;
  uint64_t answered = 0;
  for (uint64_t seed = 0; seed < count; ++seed) {
    CAPTURE(seed);
    TestQuery query = queries.Draw(seed, 1);
    const std::string answer = query.Run();
    REQUIRE(queries.Draw(seed, 2).Run() == answer);
    REQUIRE(queries.Draw(seed, 0).Run() == answer);
    const bool refused = !RunDag(query.request, query.Open()).ok();
    REQUIRE(refused == answer.ends_with("is not supported"));
    answered += refused ? 0 : 1;
    query.request.set_encode_type(tipb::TypeChunk);
    const StatusCode chunked = RunDag(query.request, query.Open()).code();
    REQUIRE((chunked == StatusCode::kInvalidArgument || (chunked == StatusCode::kOk && !refused)));
    tipb::AnalyzeReq analysis;
    analysis.set_tp(tipb::TypeColumn);
    analysis.mutable_col_req()->set_bucket_size(1);
    *analysis.mutable_col_req()->mutable_columns_info() = query.request.executors(0).tbl_scan().columns();
    tipb::AnalyzeColumnsResp statistics;
    REQUIRE(statistics.ParseFromString(Analyze(analysis, query.Open(), Random(seed)).value()));
    REQUIRE(statistics.collectors_size() == 3);
    REQUIRE(statistics.collectors(2).count() + statistics.collectors(2).null_count() == 4);
  }
  CHECK(answered > count / 3);
}

}  // namespace
}  // namespace orrery::cop::exactness
