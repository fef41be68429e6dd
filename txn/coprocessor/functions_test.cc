#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "txn/coprocessor/blacklist.h"
#include "txn/coprocessor/checksum.h"
#include "txn/coprocessor/dag.h"
#include "txn/coprocessor/testing/test_query.h"

// The functions that TiDB pushes down beyond those of TinySQL. tests/clients/tidb compares many more cases with TiDB.
namespace orrery::cop::functions_test {
namespace {

constexpr int32_t kTimestampType = 7;
constexpr int32_t kBigintType = 8;
constexpr int32_t kDatetimeType = 12;

tipb::Expr I(int64_t integer) {
  return TestConstant(Value::Int(integer));
}
tipb::Expr R(double real) {
  return TestConstant(Value::Real(real));
}
tipb::Expr S(ByteView text) {
  return TestConstant(Value::Of(text));
}
tipb::Expr Null() {
  return TestConstant(Value());
}

std::string Of(int32_t signature, const std::vector<tipb::Expr>& arguments) {
  return TestQuery({kBigintType}, {{Value::Int(0)}}).Aggregate(tipb::First, TestCall(signature, arguments)).Run();
}

TEST_CASE("Functions: logic and choices") {
  CHECK(Of(160, {Null(), Null()}) == "1");
  CHECK(Of(160, {I(0), Null()}) == "0");
  CHECK(Of(163, {S("a"), S("a")}) == "1");
  CHECK(Of(3103, {I(2), I(3)}) == "0");
  CHECK(Of(3103, {I(0), I(3)}) == "1");
  CHECK(Of(3123, {R(0.1)}) == "1");
  CHECK(Of(3125, {Null()}) == "0");
  CHECK(Of(3125, {I(0)}) == "1");
  CHECK(Of(4201, {Null(), Null(), I(3), I(4)}) == "3");
  CHECK(Of(4208, {I(0), I(1), Null(), I(2), I(5), I(3), I(4)}) == "3");
  CHECK(Of(4208, {I(0), I(1), I(4)}) == "4");
  CHECK(Of(4208, {I(0), I(1)}) == "NULL");
}

TEST_CASE("Functions: a choice of times is in the session's zone, unless it is declared as a TIMESTAMP") {
  tipb::Expr choice = TestCall(4105, {Null(), TestConstant(TestTime(2020, 1, 1, 5), kTimestampType)});
  for (const int32_t type : {kTimestampType, kDatetimeType}) {
    choice.mutable_field_type()->set_tp(type);
    CHECK(TestQuery({kBigintType}, {{Value::Int(0)}}).InZone("", 3600).Aggregate(tipb::First, choice).Run() ==
          std::to_string(TestTime(2020, 1, 1, type == kTimestampType ? 5 : 6).whole));
  }
}

TEST_CASE("Functions: mathematics and bits") {
  CHECK(Of(2101, {I(-3)}) == "3");
  CHECK(Of(2101, {I(INT64_MIN)}) == "error 1690");
  CHECK(Of(2104, {TestDecimal("-1.50")}) == "1.50");
  CHECK(Of(2107, {TestDecimal("1.01")}) == "2");
  CHECK(Of(2108, {TestDecimal("-1.99")}) == "-1");
  CHECK(Of(2112, {TestDecimal("-1.01")}) == "-2");
  CHECK(Of(2113, {TestDecimal("1.99")}) == "1");
  CHECK(Of(2121, {R(-2.5)}) == "-3e0");
  CHECK(Of(2123, {TestDecimal("2.5")}) == "3");
  CHECK(Of(2131, {R(0)}) == "NULL");
  CHECK(Of(2132, {R(1), R(8)}) == "NULL");
  CHECK(Of(2132, {R(2), R(8)}) == "3e0");
  CHECK(Of(2133, {R(1024)}) == "10e0");
  CHECK(Of(2139, {S("MySQL")}) == "3259397556");
  CHECK(Of(2140, {R(-0.2)}) == "-1");
  CHECK(Of(2141, {R(-1)}) == "NULL");
  CHECK(Of(2147, {R(0)}) == "error 1690");
  CHECK(Of(3118, {I(-1), I(6)}) == "6");
  CHECK(Of(3121, {I(0)}) == "18446744073709551615");
  CHECK(Of(3129, {I(1), I(63)}) == "9223372036854775808");
  CHECK(Of(3129, {I(1), I(64)}) == "0");
  CHECK(Of(3130, {I(-1), I(-1)}) == "0");
  const std::vector<Row> rows = {{Value::Int(7)}, {Value()}, {Value::Int(13)}};
  CHECK(TestQuery({kBigintType}, rows).Aggregate(tipb::Agg_BitAnd, TestColumn(0)).Run() == "5");
  CHECK(TestQuery({kBigintType}, rows).Aggregate(tipb::Agg_BitOr, TestColumn(0)).Run() == "15");
  CHECK(TestQuery({kBigintType}, rows).Aggregate(tipb::Agg_BitXor, TestColumn(0)).Run() == "10");
  CHECK(TestQuery({kBigintType}, {{Value()}}).Aggregate(tipb::Agg_BitAnd, TestColumn(0)).Run() ==
        "18446744073709551615");
}

TEST_CASE("Functions: strings") {
  const auto like = [](ByteView text, ByteView pattern) { return Of(4310, {S(text), S(pattern), I('\\')}); };
  CHECK(like("abcabd", "%ab_") == "1");
  CHECK(like("abcabde", "%ab_") == "0");
  CHECK(like("a", "A") == "0");
  CHECK(like("", "%") == "1");
  CHECK(like("a%", "a\\%") == "1");
  CHECK(like("ab", "a\\%") == "0");
  CHECK(like("a\\b", "a\\b") == "1");
  CHECK(like(Bytes(1 << 20, 'a'), "%" + Bytes(1 << 10, 'a') + "b").ends_with("is not supported"));
  CHECK(Of(7006, {S("a"), I(1), S("")}) == "'a1'");
  CHECK(Of(7006, {S("a"), Null()}) == "NULL");
  CHECK(Of(7026, {S("  a ")}) == "'a '");
  CHECK(Of(7042, {S("  a ")}) == "'  a'");
  CHECK(Of(7029, {TestCall(7027, {S("漢字x"), I(2)})}) == "6");
  CHECK(Of(7028, {S("abc"), I(-1)}) == "''");
  CHECK(Of(143, {TestCall(7045, {S("a漢b")}), S("b漢a")}) == "1");
  CHECK(Of(7045, {S("\xff")}) == "a string that is not UTF-8 is not supported");
  CHECK(Of(7031, {S("B"), S("b漢ab"), I(2)}) == "4");
  CHECK(Of(7033, {S("B"), S("ab"), I(1)}) == "0");
  CHECK(Of(7033, {S(""), S("ab"), I(3)}) == "3");
  CHECK(Of(7033, {S(""), S("ab"), I(4)}) == "0");
  CHECK(Of(7030, {S("é"), S("É")}).ends_with("is not supported"));
}

TEST_CASE("Functions: DATE_FORMAT") {
  const auto format = [](const Value& time, ByteView text) {
    return Of(6001, {TestConstant(time, kDatetimeType), S(text)});
  };
  CHECK(format(TestTime(2021, 1, 3, 0, 7), "%W %D %b %y %r %j %%%q%") == "'Sunday 3rd Jan 21 12:07:00 AM 003 %q'");
  CHECK(format(TestTime(2021, 1, 3), "%U %u %V %X %v %x") == "'01 00 01 2021 53 2020'");
  CHECK(format(TestTime(2019, 12, 31, 13), "%U %u %V %X %v %x %l%p") == "'52 53 52 2019 01 2020 1PM'");
  CHECK(format(TestTime(2020, 0, 1), "%M") == "error 1292");
  CHECK(format(TestTime(2021, 2, 31), "%W").ends_with("is not supported"));
}

TEST_CASE("Functions: large results count against the request's memory, row by row") {
  TestQuery query({kBigintType}, std::vector<Row>(100, Row{Value::Int(0)}));
  query.Where(TestCall(7029, {TestCall(7006, {S(Bytes(3000, 'a')), S(Bytes(3000, 'b'))})}));
  CHECK_FALSE(RunDag(query.request, query.Open(), 8000).value().has_error());
  CHECK(TextOfAnswer(RunDag(query.request, query.Open(), 5000).value()) == "error 1038");
}

TEST_CASE("Functions: those of JSON are refused by the names of the blacklist") {
  CHECK(Of(5001, {}) == "the function json_extract (see `orrery sql-blacklist`) is not supported");
  CHECK(FunctionsToBlacklist().size() == 11);
  CHECK(FunctionsToBlacklist().front() == "json_extract");
}

TEST_CASE("Conditions: a true one that older TiDB rounds to false gets a warning") {
  for (const double real : {0.0, 0.4, 0.5}) {
    TestQuery query({kBigintType}, {{Value::Int(0)}});
    query.Where(R(real));
    CHECK(RunDag(query.request, query.Open()).value().warning_count() == (real == 0.4 ? 1 : 0));
  }
}

TEST_CASE("Checksum: it is the CRC-64/XZ of key and value, combined by exclusive or") {
  TestQuery query({kBigintType}, {});
  query.pairs = {{.key = "1234", .value = "56789"}, {.key = "a", .value = "b"}, {.key = "ab", .value = ""}};
  tipb::ChecksumRequest request;
  tipb::ChecksumResponse response;
  REQUIRE(response.ParseFromString(Checksum(request, query.Open()).value()));
  CHECK(response.checksum() == 0x995DC9BBDF1939FA);
  CHECK(response.total_kvs() == 3);
  CHECK(response.total_bytes() == 13);
  request.set_algorithm(1);
  CHECK(Checksum(request, query.Open()).code() == StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace orrery::cop::functions_test
