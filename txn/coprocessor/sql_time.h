#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/value.h"

/// SQL's dates, times and time zones. Nothing here suspends.
namespace orrery::cop {

/// A date and time as MySQL packs it, which orders as a number: year * 13 + month, then 5 bits for the day, 5 for the
/// hour, 6 for the minute, 6 for the second and 24 for microseconds.
struct PackedTime {
  static constexpr int kSecond = 24;
  static constexpr int kMinute = 30;
  static constexpr int kHour = 36;
  static constexpr int kDay = 41;
  static constexpr int kMonths = 46;
  static constexpr uint64_t kDayToSecond = ((uint64_t{1} << (kMonths - kSecond)) - 1) << kSecond;

  uint64_t year() const { return (bits >> kMonths) / 13; }
  uint64_t month() const { return (bits >> kMonths) % 13; }
  uint64_t day() const { return bits >> kDay & 31; }
  uint64_t hour() const { return bits >> kHour & 31; }
  uint64_t minute() const { return bits >> kMinute & 63; }
  uint64_t second() const { return bits >> kSecond & 63; }
  uint64_t microseconds() const { return bits & ((1 << 20) - 1); }

  uint64_t bits = 0;
};

/// The time zone of a client's session; UTC by default. Named zones come from a table compiled into the program.
class TimeZone {
 public:
  /// A change of a named zone's offset, such as the start of daylight saving time.
  struct Transition {
    int32_t since;   ///< When the offset takes effect, as Unix time in seconds.
    int32_t offset;  ///< Seconds east of UTC.
  };

  TimeZone() = default;
  /// Creates the zone with the IANA name `name` or, if that is empty, with a fixed `offset` in seconds east of UTC. An
  /// unknown zone fails only when it is used.
  TimeZone(ByteView name, int64_t offset);

  /// Returns whether the zone is valid and has a constant offset.
  bool fixed() const { return error_.ok() && transitions_.empty(); }
  /// Converts a UTC time to this zone. Zero and other values that are no calendar date stay as they are. Fails with
  /// kInvalidArgument if the zone is unknown, or if it is a named zone and `utc` is outside the range of TIMESTAMP.
  Result<PackedTime> ToLocal(PackedTime utc) const;

 private:
  Status error_;
  int64_t offset_ = 0;
  std::span<const Transition> transitions_;
};

/// Converts a temporal value to the number that SQL reads it as: YYYYMMDD, YYYYMMDDhhmmss.ffffff or hhmmss.ffffff. It
/// has the errors of TimeZone::ToLocal. Requires: value.temporal().
Result<Decimal> NumberOfTime(const Value& value, const TimeZone& zone);

}  // namespace orrery::cop
