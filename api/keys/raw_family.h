#pragma once

#include <cstdint>
#include <optional>

#include "runtime/base/bytes.h"

/// The column families of raw data, as TiKV's clients name them. The row key in `lock` or `write` is the key's raw row
/// key (api/keys/keys.h) plus one byte. So all families of a key lie in one region, and none collides with
/// transactional data. Nothing here suspends.
namespace orrery {

/// A column family of raw data. A nonzero value is the suffix byte of stored row keys: never change it.
enum class RawFamily : char { kDefault = 0, kLock = 'l', kWrite = 'w' };

/// Parses a family's name. An empty name means `default`. Returns nullopt for an unknown name.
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

/// The family of a raw row key: kDefault unless the key has the suffix byte of another family.
inline RawFamily RawFamilyOf(ByteView row_key) {
  constexpr size_t kEncodedGroupBytes = 9;
  if (row_key.size() % kEncodedGroupBytes != 1) return RawFamily::kDefault;
  const auto family = static_cast<RawFamily>(row_key.back());
  return family == RawFamily::kLock || family == RawFamily::kWrite ? family : RawFamily::kDefault;
}

/// The row key of the same user key in the family `default`. Only such a row key may be a region's boundary.
inline ByteView WithoutRawFamily(ByteView row_key) {
  return RawFamilyOf(row_key) == RawFamily::kDefault ? row_key : row_key.substr(0, row_key.size() - 1);
}

}  // namespace orrery
