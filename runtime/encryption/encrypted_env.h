#pragma once

#include <memory>

#include "runtime/encryption/file_keys.h"

namespace rocksdb {
class Env;
class FileSystem;
}  // namespace rocksdb

namespace orrery::encryption {

/// RocksDB's view of the files that an EncryptedDisk with `keys` sees. A file can only be written once, from its
/// start; reopened, it can be synced and truncated. A damaged header is Corruption. Direct and mapped I/O is not
/// supported.
std::shared_ptr<rocksdb::FileSystem> NewEncryptedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                            std::shared_ptr<const FileKeys> keys);

/// `base`, which outlives the result, with such a file system.
std::unique_ptr<rocksdb::Env> NewEncryptedEnv(rocksdb::Env* base, std::shared_ptr<const FileKeys> keys);

}  // namespace orrery::encryption
