#pragma once

#include <memory>

namespace rocksdb {
class FileSystem;
}  // namespace rocksdb

namespace orrery {

/// Returns `base`, changed so that reading a manifest stops before a torn last record. RocksDB ignores such a record if
/// it is truncated, but refuses one with holes, which a power loss can also leave. No file is changed, because each
/// open for writing begins a new manifest. The checks in manifest.h decide whether the record may be missing. Internal.
std::shared_ptr<rocksdb::FileSystem> HideTornManifestEnds(const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace orrery
