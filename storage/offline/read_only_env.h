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

/// Returns an environment that decrypts the files of `of`, and refuses to create, change or remove any: even a
/// read-only open would otherwise truncate a log and delete files. It also refuses to open a table that would abort
/// RocksDB. It must outlive whatever uses it.
std::shared_ptr<rocksdb::Env> NewReadOnlyEnv(const StoredPath& of);

/// Converts RocksDB's status to kIoError if a file could not be read. Any other failure, including a missing file,
/// becomes kCorruption.
Status ReadFailure(const rocksdb::Status& status);

/// Calls CheckDataFormat (data_format.h) with a read-only environment.
Status CheckDataFormatReadOnly(const std::string& directory);

}  // namespace orrery::offline
