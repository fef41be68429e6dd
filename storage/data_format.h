#pragma once

#include <cstdint>
#include <string>

#include "runtime/base/status.h"

namespace rocksdb {
class Env;
}

/// Which release wrote a data directory (docs/operate/upgrades.md). Programs ask before they lock the directory and
/// start a node, because opening the engine changes it. These functions read the operating system's files, block, and
/// write nothing; do not call them on a fiber.
namespace orrery {

/// Below a data directory: the original files after `orrery migrate`, and the converted engine before it is in place.
inline constexpr char kFormat0Folder[] = "format-0";
inline constexpr char kMigrationFolder[] = "migrate.tmp";

enum class DataFormat : uint8_t {
  kCurrent,    ///< Also a missing or empty directory.
  kFormat0,    ///< Written by 6e614ba, whether or not 00001bd has tried to open it since.
  kSwitching,  ///< `orrery migrate` has moved the old engine away, and the new one is not in place yet.
};

/// kCorruption or kIoError if the engine's files cannot be read. They are read through `env`; null: RocksDB's default.
Result<DataFormat> DetectDataFormat(const std::string& directory, rocksdb::Env* env = nullptr);

/// kVersionMismatch, naming the directory and `orrery migrate`, unless a node may open it. Damage and formats of later
/// releases are left to the node, which names the file before it changes anything.
Status CheckDataFormat(const std::string& directory, rocksdb::Env* env = nullptr);

}  // namespace orrery
