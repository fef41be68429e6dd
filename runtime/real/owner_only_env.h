#pragma once

#include <memory>

namespace rocksdb {
class Env;
class FileSystem;
}  // namespace rocksdb

namespace orrery {

/// RocksDB's default environment on `files`, but new files get mode 0600 and new directories 0700, whatever the
/// process's umask allows beyond that. Existing ones keep their modes. The result must outlive every DB that uses it.
std::unique_ptr<rocksdb::Env> NewOwnerOnlyEnv(const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace orrery
