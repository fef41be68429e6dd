#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "runtime/base/status.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace orrery {

/// A fault hook that is called before each operation on a file: "create", "read", "write", "sync", "rename" or
/// "remove". An error fails the operation, as a full disk if it is kNoSpace, else as an I/O error. Called from any
/// thread, also from several at once.
using FileFaults = std::function<Status(std::string_view operation, std::string_view path)>;

/// `below` with the faults of `faults`. The result must outlive every DB that uses it.
std::unique_ptr<rocksdb::Env> NewFaultyEnv(rocksdb::Env& below, FileFaults faults);

}  // namespace orrery
