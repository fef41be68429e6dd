#include "cli/common/moment.h"

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>
#include <fmt/core.h>

#include <charconv>
#include <chrono>
#include <map>
#include <regex>

#include "runtime/base/bytes.h"

namespace orrery::cli {
namespace {

namespace chrono = std::chrono;
using MsPoint = cctz::time_point<chrono::milliseconds>;

constexpr size_t kMomentBytesMax = 100;
/// Timestamps of the years since 1977 have at least so many digits, and Unix times in any unit fewer or too many.
constexpr size_t kTimestampDigitsMin = 17;
constexpr int64_t kMomentMsMax = int64_t{1} << (63 - kLogicalBits);

Status BadMoment(const std::string& text, const std::string& why) {
  return {StatusCode::kInvalidArgument, fmt::format("the time \"{}\" {}", Printable(text), why)};
}

Result<Timestamp> MomentAt(const std::string& text, int64_t ms) {
  if (ms <= 0 || ms >= kMomentMsMax) return BadMoment(text, "is out of range");
  return MakeTimestamp(static_cast<uint64_t>(ms), 0);
}

int NumberOr(const std::ssub_match& digits, int absent) {
  return digits.matched ? std::stoi(digits.str()) : absent;
}

std::string LowerCase(std::string word) {
  for (char& letter : word) letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return word;
}

/// "1h 30 minutes".
Result<Timestamp> ParseAgo(const std::string& text, const std::string& span, uint64_t now_ms) {
  const std::map<std::string, int64_t> unit_seconds = {{"s", 1},       {"sec", 1},     {"second", 1}, {"m", 60},
                                                       {"min", 60},    {"minute", 60}, {"h", 3600},   {"hr", 3600},
                                                       {"hour", 3600}, {"d", 86400},   {"day", 86400}};
  const std::regex part(R"((\d{1,8}) *([a-z]+))");
  auto ms = static_cast<int64_t>(now_ms);
  for (std::sregex_iterator match(span.begin(), span.end(), part), end; match != end; ++match) {
    std::string unit = (*match)[2];
    if (unit.size() > 2 && unit.ends_with('s')) unit.pop_back();
    if (!unit_seconds.contains(unit)) return BadMoment(text, "needs seconds, minutes, hours or days");
    ms -= NumberOr((*match)[1], 0) * unit_seconds.at(unit) * 1000;
  }
  return MomentAt(text, ms);
}

Result<cctz::time_zone> ParseZone(const std::string& text, const std::string& name) {
  const std::string lower = LowerCase(name);
  if (lower == "z" || lower == "utc" || lower == "gmt") return cctz::utc_time_zone();
  if (lower == "local") return cctz::local_time_zone();
  std::smatch offset;
  if (std::regex_match(lower, offset, std::regex(R"((?:utc|gmt)?([+-])(1[0-4]|0?\d)(?::?([0-5]\d))?)"))) {
    const chrono::minutes ahead(NumberOr(offset[2], 0) * 60 + NumberOr(offset[3], 0));
    return cctz::fixed_time_zone(offset[1] == "-" ? -ahead : ahead);
  }
  // Abbreviations are left out: CST is three zones, and the file CET has summer time.
  cctz::time_zone zone;
  if (std::regex_match(name, std::regex(R"([A-Za-z_]+(/[\w+-]+){1,2})")) && cctz::load_time_zone(name, &zone))
    return zone;
  return BadMoment(text, std::string(name.empty() ? "lacks its zone" : "has an unknown or ambiguous zone") +
                             ": end it with UTC, an offset such as +01:00, a name such as Europe/Berlin, or local");
}

/// `parts`: year, month, day, "today" or "yesterday", hour, minute, second, fraction, am or pm, zone.
Result<Timestamp> ParseTimeOfDay(const std::string& text, const std::smatch& parts, uint64_t now_ms) {
  ORRERY_ASSIGN_OR_RETURN(const cctz::time_zone zone, ParseZone(text, parts[10]));
  const cctz::civil_day today(cctz::convert(MsPoint(chrono::milliseconds(now_ms)), zone));
  const cctz::civil_day usual = LowerCase(parts[4]) == "yesterday" ? today - 1 : today;
  const int month = NumberOr(parts[2], usual.month());
  const int day = NumberOr(parts[3], usual.day());
  int hour = NumberOr(parts[5], 0);
  if (parts[9].matched && (hour < 1 || hour > 12)) return BadMoment(text, "is not on the clock");
  if (parts[9].matched) hour = hour % 12 + (LowerCase(parts[9]) == "pm" ? 12 : 0);
  const int minute = NumberOr(parts[6], 0);
  const int second = NumberOr(parts[7], 0);
  const cctz::civil_second civil(NumberOr(parts[1], static_cast<int>(usual.year())), month, day, hour, minute, second);
  if (civil.month() != month || civil.day() != day || civil.hour() != hour || civil.minute() != minute) {
    return BadMoment(text, "is not in the calendar");
  }
  const cctz::time_zone::civil_lookup found = zone.lookup(civil);
  if (found.kind != cctz::time_zone::civil_lookup::UNIQUE) {
    const bool is_skipped = found.kind == cctz::time_zone::civil_lookup::SKIPPED;
    return BadMoment(text, std::string(is_skipped ? "is skipped" : "occurs twice") +
                               " when the clocks change: give an offset, such as +01:00");
  }
  const int ms = std::stoi((parts[8].str() + "000").substr(0, 3));
  return MomentAt(text, found.pre.time_since_epoch().count() * 1000 + ms);
}

}  // namespace

Result<Timestamp> ParseMoment(const std::string& text, uint64_t now_ms) {
  if (text.size() > kMomentBytesMax) return BadMoment(text, "is too long");
  const std::string lower = LowerCase(text);
  std::smatch parts;
  if (std::regex_match(lower, parts, std::regex(R"( *((?:\d{1,8} *[a-z]+ *)+) ago *)")))
    return ParseAgo(text, parts[1], now_ms);
  const std::regex time_of_day(R"( *(?:(\d{4})[-/](\d\d?)[-/](\d\d?)(?:T| +)|(today|yesterday) +)?)"
                               R"((\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?(?: *([ap]m)\b)? *(\S*) *)",
                               std::regex::icase);
  if (std::regex_match(text, parts, time_of_day)) return ParseTimeOfDay(text, parts, now_ms);
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_number = error == std::errc() && end == text.data() + text.size();
  if (is_number && text.size() >= kTimestampDigitsMin && number != 0) return Timestamp(number);
  return BadMoment(text, std::string("is not understood: give one ") + kMomentHelp);
}

std::string IsoText(Timestamp timestamp) {
  return cctz::format("%Y-%m-%dT%H:%M:%E3SZ", MsPoint(chrono::milliseconds(PhysicalMs(timestamp))),
                      cctz::utc_time_zone());
}

}  // namespace orrery::cli
