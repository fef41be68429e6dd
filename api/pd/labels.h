#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace orrery {

/// The label that numbers the stores of one machine, from 0. A store without it is shard 0.
inline constexpr char kShardLabel[] = "shard";

inline constexpr size_t kLabelBytesMax = 64;
inline constexpr char kLabelRule[] = "must be 1 to 64 letters, digits, \".\", \"_\" and \"-\"";

/// Whether `text` may be the name or the value of a store's label.
inline bool IsLabelText(std::string_view text) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
           c == '-';
  };
  return !text.empty() && text.size() <= kLabelBytesMax && std::all_of(text.begin(), text.end(), allowed);
}

}  // namespace orrery
