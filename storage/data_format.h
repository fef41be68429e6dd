#pragma once

#include <cstdint>
#include <string>

#include "runtime/base/status.h"

namespace rocksdb {
class Env;
}

/// Detects the format of a data directory (docs/operate/upgrades.md). Programs check it before they lock the directory
/// and start a node, because opening the engine changes it. These functions read the operating system's files, block,
/// and write nothing; do not call them on a fiber.
namespace orrery {

/// The folders that `orrery migrate` makes in a data directory. The first keeps the original files, and the second
/// holds the converted engine until it is moved into place.
inline constexpr char kFormat0Folder[] = "format-0";
inline constexpr char kMigrationFolder[] = "migrate.tmp";

/// Says whether a data directory needs `orrery migrate`.
enum class DataFormat : uint8_t {
  kCurrent,    ///< The directory needs no migration. It may also be missing or empty.
  kFormat0,    ///< Written by release 0.0.1, whether or not release 0.1.0 has tried to open it since.
  kSwitching,  ///< `orrery migrate` has moved the old engine away, and the new one is not in place yet.
};

/// Reads the engine's files through `env`, or RocksDB's default if that is null. kCorruption or kIoError if that fails.
Result<DataFormat> DetectDataFormat(const std::string& directory, rocksdb::Env* env = nullptr);

/// Fails with kVersionMismatch if the directory needs `orrery migrate` before a node may open it. Damage and formats of
/// later releases pass here: the node reports them, naming the file, before it changes anything.
Status CheckDataFormat(const std::string& directory, rocksdb::Env* env = nullptr);

}  // namespace orrery
