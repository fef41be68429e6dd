#include "server/table_reader.h"

#include <fmt/format.h>

#include <cmath>

#include "runtime/base/parse_digits.h"
#include "server/quantity.h"

namespace orrery {
namespace {

std::string_view TypeName(const toml::node& node) {
  switch (node.type()) {
    case toml::node_type::table: return "a table";
    case toml::node_type::array: return "an array";
    case toml::node_type::string: return "a string";
    case toml::node_type::integer: return "an integer";
    case toml::node_type::floating_point: return "a float";
    case toml::node_type::boolean: return "a boolean";
    default: return "a date or time";
  }
}

}  // namespace

std::string TableReader::Text(std::string_view key, std::string fallback) {
  const toml::node* node = Find(key);
  if (node == nullptr) return fallback;
  if (const auto text = node->value_exact<std::string>()) return *text;
  WrongType(*node, key, "a string");
  return fallback;
}

bool TableReader::Flag(std::string_view key, bool fallback) {
  const toml::node* node = Find(key);
  if (node == nullptr) return fallback;
  if (const auto flag = node->value_exact<bool>()) return *flag;
  WrongType(*node, key, "true or false");
  return fallback;
}

toml::date TableReader::Date(std::string_view key, toml::date fallback) {
  const toml::node* node = Find(key);
  if (node == nullptr) return fallback;
  if (const auto date = node->value_exact<toml::date>()) return *date;
  Complain(*node, key, "must be a date like 2026-12-31");
  return fallback;
}

uint64_t TableReader::Unsigned(std::string_view key, uint64_t fallback) {
  const toml::node* node = Find(key);
  if (node == nullptr) return fallback;
  if (const auto number = node->value_exact<int64_t>(); number && *number >= 0) return static_cast<uint64_t>(*number);
  const std::string digits = node->value_exact<std::string>().value_or("");
  if (const std::optional<uint64_t> value = ParseDigits<uint64_t>(digits)) return *value;
  Complain(*node, key, "must be a whole number of 64 bits without a sign");
  return fallback;
}

double TableReader::Share(std::string_view key, double fallback) {
  const toml::node* node = Find(key);
  if (node == nullptr) return fallback;
  const std::optional<double> number = node->value<double>();
  if (number && node->is_number() && *number >= 0 && *number <= 1) return *number;
  Complain(*node, key, "must be a number between 0 and 1");
  return fallback;
}

Duration TableReader::Seconds(std::string_view key, Duration fallback, double low, double high) {
  const toml::node* node = Find(key);
  return node == nullptr ? fallback : CheckSeconds(*node, key, fallback, low, high);
}

std::pair<Duration, Duration> TableReader::SecondsRange(std::string_view key, std::pair<Duration, Duration> fallback,
                                                        double low, double high) {
  const toml::node* node = Find(key);
  if (node == nullptr) return fallback;
  const toml::array* pair = node->as_array();
  if (pair == nullptr) {
    const Duration value = CheckSeconds(*node, key, fallback.first, low, high);
    return {value, value};
  }
  if (pair->size() != 2) {
    Complain(*node, key, "must be seconds or [low, high]");
    return fallback;
  }
  const std::pair<Duration, Duration> range = {CheckSeconds(*pair->get(0), key, fallback.first, low, high),
                                               CheckSeconds(*pair->get(1), key, fallback.second, low, high)};
  if (range.first > range.second) Complain(*node, key, "has its low end above its high end");
  return range;
}

const toml::table* TableReader::Table(std::string_view key, std::string_view wanted) {
  const toml::node* node = Find(key);
  if (node == nullptr) return nullptr;
  if (node->is_table()) return node->as_table();
  WrongType(*node, key, wanted);
  return nullptr;
}

std::vector<const toml::table*> TableReader::Tables(std::string_view key) {
  std::vector<const toml::table*> tables;
  const toml::node* node = Find(key);
  if (node == nullptr) return tables;
  if (!node->is_array()) {
    WrongType(*node, key, fmt::format("an array of tables ([[{}{}]])", path_, key));
    return tables;
  }
  for (const toml::node& element : *node->as_array()) {
    if (element.is_table()) {
      tables.push_back(element.as_table());
    } else {
      WrongType(element, key, fmt::format("a table ([[{}{}]])", path_, key));
    }
  }
  return tables;
}

std::vector<std::pair<std::string, const toml::node*>> TableReader::Texts(std::string_view key) {
  std::vector<std::pair<std::string, const toml::node*>> texts;
  const toml::node* node = Find(key);
  if (node == nullptr) return texts;
  const toml::array* array = node->as_array();
  if (array == nullptr) {
    WrongType(*node, key, "an array of strings");
    return texts;
  }
  texts.reserve(array->size());
  for (const toml::node& element : *array) {
    if (const auto text = element.value_exact<std::string>()) {
      texts.emplace_back(*text, &element);
    } else {
      WrongType(element, key, "a string");
    }
  }
  return texts;
}

void TableReader::Require(std::string_view key) {
  if (!Has(key)) Complain(table_, key, "is missing");
}

void TableReader::Complain(const toml::node& node, std::string_view key, const std::string& what) {
  if (!status_.ok()) return;
  status_ = Status(StatusCode::kInvalidArgument,
                   fmt::format("{}:{}: {}{}: {}", file_, node.source().begin.line, path_, key, what));
}

Status TableReader::Error(const toml::node& node, std::string_view key, const std::string& what) {
  Complain(node, key, what);
  return status_;
}

void TableReader::WrongType(const toml::node& node, std::string_view key, std::string_view wanted) {
  Complain(node, key, fmt::format("is {}, must be {}", TypeName(node), wanted));
}

Status TableReader::Finish() {
  return ComplainOfUnknownKey("unknown key");
}

Status TableReader::FinishListingKeys() {
  return ComplainOfUnknownKey(fmt::format("unknown key; there are {}", fmt::join(asked_, ", ")));
}

Status TableReader::ComplainOfUnknownKey(const std::string& what) {
  for (const auto& [key, node] : table_) {
    if (!asked_.contains(key.str())) Complain(node, key.str(), what);
  }
  return status_;
}

const toml::node& TableReader::NodeOf(std::string_view key) const {
  const toml::node* node = table_.get(key);
  return node == nullptr ? static_cast<const toml::node&>(table_) : *node;
}

int64_t TableReader::CheckInteger(const toml::node& node, std::string_view key, int64_t fallback, int64_t low,
                                  int64_t high, std::string_view unit) {
  const std::optional<std::string> text = QuantityRule(unit).empty() ? std::nullopt : node.value_exact<std::string>();
  const std::optional<int64_t> number = text ? ParseQuantity(*text, unit) : node.value_exact<int64_t>();
  if (!number) {
    WrongType(node, key, text ? QuantityRule(unit) : "an integer");
    return fallback;
  }
  if (*number >= low && *number <= high) return *number;
  Complain(node, key, fmt::format("is {}; it must be {} to {}{}{}", *number, low, high, unit.empty() ? "" : " ", unit));
  return fallback;
}

Duration TableReader::CheckSeconds(const toml::node& node, std::string_view key, Duration fallback, double low,
                                   double high) {
  const std::optional<double> number = node.value<double>();
  if (!number || !node.is_number()) {
    Complain(node, key, "must be a number of seconds");
    return fallback;
  }
  if (*number >= low && *number <= high) return Duration(std::llround(*number * 1e9));
  Complain(node, key, fmt::format("is {:g} s, must be between {:g} and {:g}", *number, low, high));
  return fallback;
}

Result<toml::table> ParseToml(std::string_view text, std::string_view file) {
  toml::parse_result parsed = toml::parse(text, file);
  if (parsed) return std::move(parsed).table();
  const toml::parse_error& error = parsed.error();
  return Status(StatusCode::kInvalidArgument,
                fmt::format("{}:{}: {}", file, error.source().begin.line, error.description()));
}

}  // namespace orrery
