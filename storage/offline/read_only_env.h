#pragma once

#include <memory>
#include <string>

#include "runtime/base/status.h"
#include "storage/engine_options.h"
#include "storage/offline/stored_path.h"

namespace rocksdb {
class Env;
class Status;
}  // namespace rocksdb

/// storage/offline reads the files of an engine that no process has open. It works on the operating system's files,
/// blocks, and never suspends: it is for tools, not for nodes or fibers. The caller keeps writers out of the directory.
namespace orrery::offline {

/// RocksDB's default environment, except that it decrypts, and that it refuses to create, change or remove anything,
/// and to open a table that would abort RocksDB. Even a read-only open truncates a log and deletes files otherwise. It
/// outlives whatever uses it.
std::shared_ptr<rocksdb::Env> NewReadOnlyEnv(const StoredPath& of);

/// kIoError if a file could not be read. Anything else, a missing file included, is kCorruption.
Status ReadFailure(const rocksdb::Status& status);

/// CheckDataFormat (data_format.h) through such an environment.
Status CheckDataFormatReadOnly(const std::string& directory);

}  // namespace orrery::offline
