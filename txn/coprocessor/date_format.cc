#include <fmt/core.h>

#include <chrono>
#include <optional>
#include <string>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/functions.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

constexpr const char* kMonthNames[] = {"January", "February", "March",     "April",   "May",      "June",
                                       "July",    "August",   "September", "October", "November", "December"};
constexpr const char* kWeekdayNames[] = {"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"};
/// Of the longest field, such as "12:00:00 AM".
constexpr size_t kDateFieldBytesMax = 11;

int YearOfDay(std::chrono::sys_days day) {
  return static_cast<int>(std::chrono::year_month_day(day).year());
}

/// From 0.
int64_t DayInYear(std::chrono::sys_days day) {
  return (day - std::chrono::sys_days(std::chrono::year(YearOfDay(day)) / 1 / 1)).count();
}

/// The fields that depend on the calendar.
Result<std::string> CalendarField(char field, PackedTime time) {
  namespace chrono = std::chrono;
  const chrono::year_month_day date(chrono::year(static_cast<int>(time.year())),
                                    chrono::month(static_cast<unsigned>(time.month())),
                                    chrono::day(static_cast<unsigned>(time.day())));
  if (!date.ok() || time.year() == 0)
    return Unsupported(fmt::format("%{} of a date that is not in the calendar", field));
  const chrono::sys_days day(date);
  const int64_t weekday = chrono::weekday(day).c_encoding();
  const chrono::sys_days sunday = day - chrono::days(weekday);
  const int64_t since_monday = (weekday + 6) % 7;
  const chrono::sys_days thursday = day - chrono::days(since_monday - 3);
  switch (field) {
    case 'j': return fmt::format("{:03}", DayInYear(day) + 1);
    case 'a': return std::string(kWeekdayNames[weekday], 3);
    case 'W': return std::string(kWeekdayNames[weekday]);
    case 'w': return std::to_string(weekday);
    case 'U': return fmt::format("{:02}", (DayInYear(day) - weekday + 7) / 7);
    case 'u': return fmt::format("{:02}", (DayInYear(day) - since_monday + 3 + 7) / 7);
    case 'V': return fmt::format("{:02}", DayInYear(sunday) / 7 + 1);
    case 'X': return fmt::format("{:04}", YearOfDay(sunday));
    case 'v': return fmt::format("{:02}", DayInYear(thursday) / 7 + 1);
    default: return fmt::format("{:04}", YearOfDay(thursday));
  }
}

std::string OrdinalOfDay(uint64_t day) {
  constexpr const char* kEndings[] = {"th", "st", "nd", "rd"};
  return std::to_string(day) + kEndings[day % 10 < 4 && day / 10 != 1 ? day % 10 : 0];
}

/// Requires: a month.
Result<std::string> DateField(char field, PackedTime time) {
  const uint64_t hour_of_twelve = (time.hour() + 11) % 12 + 1;
  const char* const half = time.hour() % 24 < 12 ? "AM" : "PM";
  switch (field) {
    case 'Y': return fmt::format("{:04}", time.year());
    case 'y': return fmt::format("{:02}", time.year() % 100);
    case 'M': return std::string(kMonthNames[time.month() - 1]);
    case 'b': return std::string(kMonthNames[time.month() - 1], 3);
    case 'm': return fmt::format("{:02}", time.month());
    case 'c': return std::to_string(time.month());
    case 'D': return OrdinalOfDay(time.day());
    case 'd': return fmt::format("{:02}", time.day());
    case 'e': return std::to_string(time.day());
    case 'H': return fmt::format("{:02}", time.hour());
    case 'k': return std::to_string(time.hour());
    case 'h':
    case 'I': return fmt::format("{:02}", hour_of_twelve);
    case 'l': return std::to_string(hour_of_twelve);
    case 'i': return fmt::format("{:02}", time.minute());
    case 'S':
    case 's': return fmt::format("{:02}", time.second());
    case 'f': return fmt::format("{:06}", time.microseconds());
    case 'p': return std::string(half);
    case 'r': return fmt::format("{:02}:{:02}:{:02} {}", hour_of_twelve, time.minute(), time.second(), half);
    case 'T': return fmt::format("{:02}:{:02}:{:02}", time.hour(), time.minute(), time.second());
    default: break;
  }
  if (ByteView("jaWwUuVXvx").find(field) == ByteView::npos) return std::string(1, field);
  return CalendarField(field, time);
}

Result<Value> FormatDate(const Expression& /*call*/, const Value& value, const Value& format, Context& context) {
  const PackedTime time{.bits = value.whole};
  if (format.bytes == "0") return format;
  if (time.month() == 0 || time.day() == 0) {
    ORRERY_RETURN_IF_ERROR(context.Truncated(
        fmt::format("Incorrect datetime value: '{:04}-{:02}-{:02}'", time.year(), time.month(), time.day())));
    return Value();
  }
  ORRERY_RETURN_IF_ERROR(context.TakeForRow((format.bytes.size() + 1) / 2 * kDateFieldBytesMax));
  Bytes text;
  for (size_t at = 0; at < format.bytes.size(); ++at) {
    if (at % 16 == 15) YieldAfterWork();
    if (format.bytes[at] != '%') {
      text += format.bytes[at];
    } else if (++at < format.bytes.size()) {
      ORRERY_ASSIGN_OR_RETURN(const std::string field, DateField(format.bytes[at], time));
      text += field;
    }
  }
  return Value::Of(context.Keep(std::move(text)));
}

}  // namespace

Result<Value> DateFormat(const Expression& call, const Row& row, Context& context) {
  return OfTwo<&ToDatetime, &FormatDate, &ToText>(call, row, context);
}

}  // namespace orrery::cop
