#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/engine.h"

/// Functions on keys that end with a version suffix of kVersionBytes, for the read caches. Pure. Internal.
namespace orrery {

/// The length of the version suffix of the keys in `family`; 0 if they have none.
inline size_t VersionBytesOf(ColumnFamily family) {
  return family == ColumnFamily::kWrite ? kVersionBytes : 0;
}

/// Returns a view of `key` without its version suffix. Requires: `key` is at least `version_bytes` long.
inline ByteView WithoutVersion(ByteView key, size_t version_bytes = kVersionBytes) {
  return key.substr(0, key.size() - version_bytes);
}

/// The smallest key that sorts after all versions of `row_key`.
inline Bytes BehindVersions(ByteView row_key, size_t version_bytes = kVersionBytes) {
  return Bytes(row_key).append(version_bytes, '\xff') + '\0';
}

/// Requires: `key` has at least kVersionBytes.
inline uint64_t TimestampOfVersion(ByteView key) {
  return ~Decoder(key.substr(key.size() - kVersionBytes)).BigEndian64();
}

}  // namespace orrery
