#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// The readers of the numbers and lists that people type into flags and environment variables. All are pure.
namespace orrery {

/// Returns `text` without the spaces, tabs and line ends around it.
inline std::string_view Trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kBlanks)));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

/// Splits `text` at each of `separators` that is not within quotes. Entries are trimmed, and empty ones are left out.
inline std::vector<std::string> ReadList(std::string_view text, std::string_view separators = ",") {
  std::vector<std::string> entries(1);
  char quote = 0;
  bool is_escaped = false;
  for (const char c : text) {
    if (quote == 0 && separators.find(c) != std::string_view::npos) {
      entries.emplace_back();
      continue;
    }
    entries.back() += c;
    if (std::exchange(is_escaped, false)) continue;
    is_escaped = quote == '"' && c == '\\';
    if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    }
  }
  for (std::string& entry : entries) entry = std::string(Trimmed(entry));
  std::erase(entries, "");
  return entries;
}

/// Reads a number that is decimal, also with leading zeros, or hexadecimal after "0x". Blanks around it and a plus sign
/// are allowed. Returns nullopt for any other text, and if the number does not fit.
inline std::optional<uint64_t> ReadWholeNumber(std::string_view text) {
  text = Trimmed(text);
  if (text.starts_with('+')) text.remove_prefix(1);
  const bool is_hexadecimal = text.starts_with("0x") || text.starts_with("0X");
  if (is_hexadecimal) text.remove_prefix(2);
  uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number, is_hexadecimal ? 16 : 10);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(number) : std::nullopt;
}

}  // namespace orrery
