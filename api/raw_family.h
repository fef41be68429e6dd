#pragma once

#include <cstdint>
#include <optional>

#include "runtime/base/bytes.h"

/// The column families of raw data, as TiKV's clients name them. A row of `lock` or `write` is the raw row of its key
/// (api/keys.h) plus one byte, so all families of a key lie in one region, and none meets transactional data. Nothing
/// here suspends.
namespace orrery {

/// Stored: never renumber.
enum class RawFamily : char { kDefault = 0, kLock = 'l', kWrite = 'w' };

/// An empty name is `default`. nullopt: there is no such family.
inline std::optional<RawFamily> RawFamilyNamed(ByteView name) {
  if (name.empty() || name == "default") return RawFamily::kDefault;
  if (name == "lock") return RawFamily::kLock;
  return name == "write" ? std::optional(RawFamily::kWrite) : std::nullopt;
}

inline const char* RawFamilyName(RawFamily family) {
  if (family == RawFamily::kDefault) return "default";
  return family == RawFamily::kLock ? "lock" : "write";
}

inline void AppendRawFamily(RawFamily family, Bytes& row_key) {
  if (family != RawFamily::kDefault) row_key += static_cast<char>(family);
}

/// kDefault for every row key that does not end in the byte of another family.
inline RawFamily RawFamilyOf(ByteView row_key) {
  constexpr size_t kEncodedGroupBytes = 9;
  if (row_key.size() % kEncodedGroupBytes != 1) return RawFamily::kDefault;
  const auto family = static_cast<RawFamily>(row_key.back());
  return family == RawFamily::kLock || family == RawFamily::kWrite ? family : RawFamily::kDefault;
}

/// The row of the same key in `default`. Only such a row may be the border of a region.
inline ByteView WithoutRawFamily(ByteView row_key) {
  return RawFamilyOf(row_key) == RawFamily::kDefault ? row_key : row_key.substr(0, row_key.size() - 1);
}

}  // namespace orrery
