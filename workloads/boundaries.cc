#include "workloads/boundaries.h"

#include <algorithm>
#include <array>
#include <cfloat>
#include <cmath>
#include <set>
#include <string>

#include "runtime/base/assert.h"
#include "runtime/base/span_set.h"

namespace orrery {

bool Boundaries::IsAbsent() {
  const bool is_absent = IsDue();
  if (is_absent) ORRERY_PROBE_IF(probes_, "workload.boundary.absent");
  return is_absent;
}

std::vector<Boundaries::Wide> Boundaries::WideNumbers(Wide least, Wide greatest) {
  ORRERY_ASSERT(least <= greatest);
  // Beside the sizes of types, these overflow when seconds become milliseconds or bytes become bits.
  constexpr Wide kOne = 1;
  constexpr Wide kOverflows[] = {kOne << 31, kOne << 32, kOne << 48, INT64_MAX / 1000 + 1, kOne << 60, kOne << 63};
  std::set<Wide> numbers = {least, least + 1, -(kOne << 32), -(kOne << 31), -1, 0, 1, greatest - 1, greatest};
  for (const Wide overflow : kOverflows) numbers.insert({overflow - 1, overflow});
  return {numbers.lower_bound(least), numbers.upper_bound(greatest)};
}

Boundaries::Wide Boundaries::WideNumber(Wide least, Wide greatest, std::optional<Wide> limit) {
  Wide number = DrawOneOf(random_, WideNumbers(least, greatest));
  if (random_.Chance(0.4)) number = DrawOneOf(random_, std::array<Wide, 6>{least, -1, 0, 1, greatest, greatest});
  if (limit && random_.Chance(0.5)) number = *limit + random_.Between(-1, 1);
  number = std::clamp(number, least, greatest);
  if (number == 0) ORRERY_PROBE_IF(probes_, "workload.boundary.zero");
  if (number < 0) ORRERY_PROBE_IF(probes_, "workload.boundary.negative");
  if (number == greatest) ORRERY_PROBE_IF(probes_, "workload.boundary.greatest");
  if (number == limit) ORRERY_PROBE_IF(probes_, "workload.boundary.at_limit");
  if (number - 1 == limit) ORRERY_PROBE_IF(probes_, "workload.boundary.beyond_limit");
  return number;
}

Bytes Boundaries::Decimal() {
  if (!IsDue()) return std::to_string(Number<int64_t>());
  ORRERY_PROBE_IF(probes_, "workload.boundary.malformed_number");
  return DrawOneOf(random_,
                   std::array{"9223372036854775808", "-9223372036854775809", "18446744073709551615", "1.5", "x", ""});
}

double Boundaries::Real(bool is_finite) {
  constexpr double kReals[] = {0, -0.0, DBL_TRUE_MIN, 1e9, 0x1p53, 1e300, DBL_MAX, -DBL_MAX, HUGE_VAL, -HUGE_VAL, NAN};
  const double real = DrawOneOf(random_, kReals);
  if (is_finite && !std::isfinite(real)) return Real(is_finite);
  ORRERY_PROBE_IF(probes_, "workload.boundary.real");
  return real;
}

uint64_t Boundaries::TimestampBeside(uint64_t own) {
  ORRERY_PROBE_IF(probes_, "workload.boundary.timestamp");
  return random_.Chance(0.6) ? Number<uint64_t>(kUnissuedTimestamp) : DrawNumberOf(random_, {0, own});
}

Bytes Boundaries::Counted(Bytes text, size_t longest) {
  if (text.empty()) ORRERY_PROBE_IF(probes_, "workload.boundary.empty");
  if (text.size() == longest) ORRERY_PROBE_IF(probes_, "workload.boundary.longest");
  return text;
}

Bytes Boundaries::Text(size_t longest) {
  using namespace std::string_view_literals;
  if (random_.Chance(0.6)) return Name(longest);
  if (IsDue()) return Counted(Bytes(longest, '\xff'), longest);
  return Bytes(DrawOneOf(random_, std::array{"\xff"sv, "\xff\xc3"sv, "\x80\0"sv}));
}

Bytes Boundaries::Name(size_t longest) {
  using namespace std::string_view_literals;
  if (IsDue()) return Counted(Bytes(longest - random_.Below(2), 'n'), longest);
  return Counted(Bytes(DrawOneOf(random_, std::array{""sv, ""sv, "\0\0"sv, "a\0b"sv, "\r\n"sv, "\" /"sv})), longest);
}

std::vector<Bytes> Boundaries::Keys(const Bytes& prefix, size_t longest) {
  ORRERY_ASSERT(longest >= prefix.size() + 2);
  const Bytes padded = prefix + Bytes(longest - prefix.size() - 1, 'k');
  return {prefix, prefix + '\0', prefix + "\xff\xff", padded, padded + 'k'};
}

std::vector<Bytes> Boundaries::Bounds(const Bytes& prefix, size_t longest, bool is_upper) {
  std::vector<Bytes> bounds = Keys(prefix, longest);
  // A bound may exceed a key by the zero byte with which a scan resumes, and by the four bytes of a keyspace.
  const Bytes last = bounds.back();
  for (const size_t excess : {1, 2, 5, 6}) bounds.push_back(last + Bytes(excess, 'k'));
  if (is_upper) bounds.front() = SpanOfPrefix(prefix).end;
  return bounds;
}

}  // namespace orrery
