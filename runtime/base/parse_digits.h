#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace orrery {

/// Parses a decimal number. Returns nullopt unless all of `text` is digits, without sign or blanks, and the number
/// fits.
template <class Integer>
std::optional<Integer> ParseDigits(std::string_view text) {
  Integer value = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, value);
  if (text.starts_with('-') || parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return value;
}

}  // namespace orrery
