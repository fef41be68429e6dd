#pragma once

#include <optional>

#include "runtime/base/status.h"
#include "storage/column_family.h"

namespace orrery {
class File;
}

namespace orrery {

/// Verifies every checksum of a blob file, including those of values that no key refers to any more, which no public
/// reader of RocksDB does. If `family` is given, the file must belong to it. Reads 1 MiB at a time. kCorruption gives
/// the offset, and the caller adds the file's name; kIoError. Blocks.
Status CheckBlobFile(File& file, std::optional<ColumnFamily> family);

}  // namespace orrery
