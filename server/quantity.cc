#include "server/quantity.h"

#include <algorithm>
#include <string>

#include "runtime/base/parse_digits.h"

namespace orrery {
namespace {

struct QuantitySuffix {
  std::string_view unit;
  std::string_view name;
  int64_t factor;
};

constexpr QuantitySuffix kQuantitySuffixes[] = {
    {"bytes", "b", 1},
    {"bytes", "kb", 1'000},
    {"bytes", "mb", 1'000'000},
    {"bytes", "gb", 1'000'000'000},
    {"bytes", "tb", 1'000'000'000'000},
    {"bytes", "kib", int64_t{1} << 10},
    {"bytes", "mib", int64_t{1} << 20},
    {"bytes", "gib", int64_t{1} << 30},
    {"bytes", "tib", int64_t{1} << 40},
    {"ms", "ms", 1},
    {"ms", "s", 1'000},
    {"ms", "m", 60'000},
    {"ms", "min", 60'000},
    {"ms", "h", 3'600'000},
    {"ms", "d", 86'400'000},
};
constexpr size_t kDecimalsMax = 6;

}  // namespace

std::optional<int64_t> ParseQuantity(std::string_view text, std::string_view unit) {
  std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
  text.remove_prefix(digits.size());
  if (text.starts_with(' ')) text.remove_prefix(1);
  std::string name(text);
  for (char& letter : name) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  const auto* suffix = std::ranges::find_if(
      kQuantitySuffixes, [&](const QuantitySuffix& each) { return each.unit == unit && each.name == name; });
  int64_t divisor = 1;
  if (const size_t point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    if (digits.size() - point > kDecimalsMax) return std::nullopt;
    for (size_t decimal = point; decimal < digits.size(); ++decimal) divisor *= 10;
  }
  const std::optional<uint64_t> number = ParseDigits<uint64_t>(digits);
  int64_t scaled = 0;
  if (suffix == std::end(kQuantitySuffixes) || !number || __builtin_mul_overflow(*number, suffix->factor, &scaled)) {
    return std::nullopt;
  }
  return scaled % divisor == 0 ? std::optional(scaled / divisor) : std::nullopt;
}

std::string_view QuantityRule(std::string_view unit) {
  if (unit == "bytes") return "an integer, or a whole number of bytes with a unit, such as \"512MiB\"";
  return unit == "ms" ? "an integer, or a whole number of milliseconds with a unit, such as \"30s\"" : "";
}

}  // namespace orrery
