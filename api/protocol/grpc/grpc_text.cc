#include "api/protocol/grpc/grpc_text.h"

#include <algorithm>

namespace orrery {
namespace {

constexpr size_t kTimeoutDigitsMax = 8;

std::optional<Duration> UnitOf(char letter) {
  switch (letter) {
    case 'H': return hours(1);
    case 'M': return minutes(1);
    case 'S': return seconds(1);
    case 'm': return milliseconds(1);
    case 'u': return microseconds(1);
    case 'n': return nanoseconds(1);
    default: return std::nullopt;
  }
}

}  // namespace

std::optional<Duration> ParseGrpcTimeout(std::string_view text) {
  if (text.size() < 2 || text.size() > kTimeoutDigitsMax + 1) return std::nullopt;
  const std::optional<Duration> unit = UnitOf(text.back());
  text.remove_suffix(1);
  if (!unit || text.find_first_not_of("0123456789") != std::string_view::npos) return std::nullopt;
  int64_t number = 0;
  for (const char digit : text) number = number * 10 + (digit - '0');
  // 99,999,999 hours are more than a Duration holds.
  const Duration longest = hours(24 * 365);
  return number > longest / *unit ? longest : *unit * number;
}

std::string EncodeGrpcMessage(std::string_view message) {
  constexpr char kHex[] = "0123456789ABCDEF";
  std::string encoded;
  encoded.reserve(message.size());
  for (const char character : message) {
    const auto byte = static_cast<uint8_t>(character);
    if (byte >= 0x20 && byte < 0x7f && character != '%') {
      encoded += character;
    } else {
      encoded += {'%', kHex[byte >> 4], kHex[byte & 15]};
    }
  }
  return encoded;
}

}  // namespace orrery
