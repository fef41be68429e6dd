#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/engine.h"

/// The parts of a key that ends with a version (kVersionBytes), for the read caches. Pure. Internal.
namespace orrery {

/// 0 for a family without versions.
inline size_t VersionBytesOf(ColumnFamily family) {
  return family == ColumnFamily::kWrite ? kVersionBytes : 0;
}

/// A view into `key`. Requires: it has at least `version_bytes`.
inline ByteView WithoutVersion(ByteView key, size_t version_bytes = kVersionBytes) {
  return key.substr(0, key.size() - version_bytes);
}

/// The first key behind all versions of `row_key`.
inline Bytes BehindVersions(ByteView row_key, size_t version_bytes = kVersionBytes) {
  return Bytes(row_key).append(version_bytes, '\xff') + '\0';
}

/// Requires: `key` has at least kVersionBytes.
inline uint64_t TimestampOfVersion(ByteView key) {
  return ~Decoder(key.substr(key.size() - kVersionBytes)).BigEndian64();
}

}  // namespace orrery
