#pragma once

#include <memory>

namespace rocksdb {
class FileSystem;
}  // namespace rocksdb

namespace orrery {

/// `base`, except that a manifest is read only up to a torn last record. RocksDB ignores such a record if it is cut
/// short, but refuses one with holes, which a power loss can leave as well. No file changes: each open for writing
/// begins a new manifest. Whether the record may be missing is for the checks in manifest.h to say. Internal.
std::shared_ptr<rocksdb::FileSystem> HideTornManifestEnds(const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace orrery
