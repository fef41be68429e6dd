#pragma once

#include <memory>

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace orrery {

/// RocksDB's default environment, but new files get mode 0600 and new directories 0700, whatever the process's umask
/// allows beyond that. Existing ones keep their modes. The result must outlive every DB that uses it.
std::unique_ptr<rocksdb::Env> NewOwnerOnlyEnv();

}  // namespace orrery
