#include <doctest/doctest.h>

#include <charconv>
#include <fstream>
#include <map>
#include <sstream>

#include "txn/coprocessor/datum.h"
#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/expression.h"

// Functions of edge values, as a MariaDB has answered them: recorded/expressions.py.

namespace orrery::cop {
namespace {

constexpr char kFile[] = "txn/coprocessor/recorded/expressions.tsv";
constexpr uint64_t kSign = uint64_t{1} << 63;

/// Where TinySQL and TiDB say something else than MariaDB, theirs is right here: the greatest DOUBLE plus anything is
/// out of range, even if that would be rounded away, and so is 0 minus the least BIGINT.
const std::map<std::string, std::string>& Differences() {
  static const std::map<std::string, std::string> differences = [] {
    std::map<std::string, std::string> all = {{"207\ti:0\ti:-9223372036854775808", "error 1690"}};
    const std::string max = "r:1.7976931348623157e+308\t";
    const std::string min = "r:-1.7976931348623157e+308\t";
    for (const char* small : {"r:5e-324", "r:0.5", "r:3.0", "r:1e+17"}) {
      all["200\t" + max + small] = all["204\t" + min + small] = "error 1690";
    }
    all["200\t" + min + "r:-2.5"] = all["204\t" + max + "r:-2.5"] = "error 1690";
    return all;
  }();
  return differences;
}

Bytes EightBytes(uint64_t bits) {
  Bytes bytes;
  Encoder(bytes).BigEndian64(bits);
  return bytes;
}

template <class Number>
Number NumberIn(const std::string& text) {
  Number number{};
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

tipb::Expr ExprOf(const std::string& word) {
  tipb::Expr expr;
  const std::string rest = word.substr(word.find(':') + 1);
  switch (word.front()) {
    case 'i':
      expr.set_tp(tipb::Int64);
      expr.set_val(EightBytes(static_cast<uint64_t>(NumberIn<int64_t>(rest)) ^ kSign));
      break;
    case 'u':
      expr.set_tp(tipb::Uint64);
      expr.set_val(EightBytes(NumberIn<uint64_t>(rest)));
      break;
    case 'r': {
      Bytes datum;
      AppendDatum(Value::Real(NumberIn<double>(rest)), DatumForm::kCompact, datum);
      expr.set_tp(tipb::Float64);
      expr.set_val(datum.substr(1));
      break;
    }
    case 'd': {
      const size_t point = rest.find('.');
      const int fraction = point == std::string::npos ? 0 : static_cast<int>(rest.size() - point - 1);
      std::string digits = rest;
      if (point != std::string::npos) digits.erase(point, 1);
      expr.set_tp(tipb::MysqlDecimal);
      expr.set_val(Decimal(digits, fraction).Encode());
      break;
    }
    case 's':
      expr.set_tp(tipb::String);
      for (size_t i = 0; i < rest.size(); i += 2) {
        *expr.mutable_val() += static_cast<char>(std::stoi(rest.substr(i, 2), nullptr, 16));
      }
      break;
    default: break;  // Null.
  }
  return expr;
}

/// What a call comes to agrees with a recorded value; numbers as numbers, whatever their type.
bool Agrees(const Result<Value>& value, const Context& context, const std::string& recorded) {
  if (recorded.starts_with("error ")) {
    return context.failure() != nullptr &&
           "error " + std::to_string(static_cast<int>(context.failure()->code)) == recorded;
  }
  if (!value.ok()) return false;
  const Result<Expression> expected = Expression::Of(ExprOf(recorded), 0);
  Context unused(0, 0, 0);
  const Result<Value> right = expected->Evaluate({}, unused);
  return value->null() == right->null() && Compare(*value, *right) == 0;
}

}  // namespace

TEST_CASE("Coprocessor: functions of edge values come to what MariaDB says") {
  constexpr uint64_t kSelectWithWarnings = 32 + 2;
  constexpr int32_t kDivideDecimal = 212;
  std::ifstream file(kFile);
  REQUIRE(file.good());
  size_t count = 0;
  size_t differences = 0;
  for (std::string line; std::getline(file, line); ++count) {
    CAPTURE(line);
    std::istringstream words(line);
    std::vector<std::string> parts;
    for (std::string word; std::getline(words, word, '\t');) parts.push_back(word);
    REQUIRE(parts.size() >= 3);
    tipb::Expr call;
    call.set_tp(tipb::ScalarFunc);
    call.set_sig(std::stoi(parts.front()));
    for (size_t i = 1; i + 1 < parts.size(); ++i) *call.add_children() = ExprOf(parts[i]);
    const Result<Expression> expression = Expression::Of(call, 0);
    REQUIRE(expression.ok());
    const auto difference = Differences().find(line.substr(0, line.rfind('\t')));
    const bool differs = difference != Differences().end();
    differences += differs ? 1 : 0;
    Context context(kSelectWithWarnings, 0, 0);
    Result<Value> value = expression->Evaluate({}, context);
    if (call.sig() == kDivideDecimal && value.ok() && !value->null()) {
      // The record is what SELECT displays: four more digits than the dividend. exactness_test.cc checks the others.
      const int shown = Decimal::Decode(call.children(0).val()).fraction() + 4;
      value = Value::OfDecimal(context.Keep(Decimal::Decode(value->bytes).WithFraction(shown).Encode()));
    }
    CHECK(Agrees(value, context, differs ? difference->second : parts.back()));
  }
  CHECK(count > 2000);
  CHECK(differences == Differences().size());
}

}  // namespace orrery::cop
