#pragma once

#include <optional>

#include "runtime/base/status.h"
#include "storage/column_family.h"

namespace orrery {
class File;
}

namespace orrery {

/// Compares every checksum of a blob file, also those of values that no key refers to any more; RocksDB publishes no
/// reader that does. `family`: whose file it must be, if that is known. Reads in portions of 1 MiB. kCorruption gives
/// the offset, and the caller adds the file's name; kIoError. Blocks.
Status CheckBlobFile(File& file, std::optional<ColumnFamily> family);

}  // namespace orrery
