#include "txn/coprocessor/sql_time.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>

#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

struct NamedZone {
  ByteView name;
  std::span<const TimeZone::Transition> transitions;  ///< In order; the first is since 0.
};

// kNamedZones, sorted by name.
#include <sql_zone_table.inc>

constexpr int64_t kSecondsPerDay = 24 * 60 * 60;

PackedTime PackUnixTime(std::chrono::sys_seconds time, uint64_t microseconds) {
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const auto rest = static_cast<uint64_t>((time - day).count());
  const auto months = static_cast<uint64_t>(static_cast<int>(date.year())) * 13 + static_cast<unsigned>(date.month());
  return {.bits = months << PackedTime::kMonths | uint64_t{static_cast<unsigned>(date.day())} << PackedTime::kDay |
                  rest / 3600 << PackedTime::kHour | rest / 60 % 60 << PackedTime::kMinute |
                  rest % 60 << PackedTime::kSecond | microseconds};
}

}  // namespace

TimeZone::TimeZone(ByteView name, int64_t offset) {
  if (name.empty()) {
    offset_ = offset;
    if (offset <= -kSecondsPerDay || offset >= kSecondsPerDay) {
      error_ = Unsupported(fmt::format("a time zone offset of {} s", offset));
    }
    return;
  }
  if (name == "UTC") return;
  const NamedZone* const zone = std::ranges::lower_bound(kNamedZones, name, {}, &NamedZone::name);
  if (zone != std::end(kNamedZones) && zone->name == name) {
    transitions_ = zone->transitions;
  } else {
    error_ = Unsupported("the time zone '" + Printable(name) + "'");
  }
}

Result<PackedTime> TimeZone::ToLocal(PackedTime utc) const {
  namespace chrono = std::chrono;
  ORRERY_RETURN_IF_ERROR(error_);
  if (fixed() && offset_ == 0) return utc;
  const chrono::year_month_day date(chrono::year(static_cast<int>(utc.year())),
                                    chrono::month(static_cast<unsigned>(utc.month())),
                                    chrono::day(static_cast<unsigned>(utc.day())));
  if (!date.ok()) return utc;
  const chrono::sys_seconds time =
      chrono::sys_days(date) + chrono::seconds(utc.hour() * 3600 + utc.minute() * 60 + utc.second());
  int64_t offset = offset_;
  if (!fixed()) {
    const int64_t second = time.time_since_epoch().count();
    if (second < 0 || second > INT32_MAX) {
      return Unsupported("a TIMESTAMP outside 1970-01-01 to 2038-01-19 in a named time zone");
    }
    offset = std::prev(std::ranges::upper_bound(transitions_, second, {}, &Transition::since))->offset;
  }
  return PackUnixTime(time + chrono::seconds(offset), utc.microseconds());
}

Result<Decimal> NumberOfTime(const Value& value, const TimeZone& zone) {
  ORRERY_ASSERT(value.temporal());
  if (value.subtype == Value::Subtype::kDuration) {
    const int64_t microseconds = value.integer / 1000;
    const int64_t total = microseconds / 1'000'000;
    const int64_t clock = total / 3600 * 10000 + total / 60 % 60 * 100 + total % 60;
    return Decimal(clock * 1'000'000 + microseconds % 1'000'000, 6).Shortest();
  }
  PackedTime time{.bits = value.whole};
  if (value.subtype == Value::Subtype::kTimestamp) {
    ORRERY_ASSIGN_OR_RETURN(time, zone.ToLocal(time));
  }
  const uint64_t date = time.year() * 10000 + time.month() * 100 + time.day();
  if (value.subtype == Value::Subtype::kDate) return Decimal(date, 0);
  const uint64_t clock = time.hour() * 10000 + time.minute() * 100 + time.second();
  return Add(Decimal(date * 1'000'000 + clock, 0), Decimal(time.microseconds(), 6)).Shortest();
}

}  // namespace orrery::cop
