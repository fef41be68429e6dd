#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/offline/inspection/stopped_directory.h"
#include "storage/offline/live_files.h"
#include "storage/offline/table_file.h"

namespace orrery::inspect {

enum class FileKind : uint8_t { kTable, kBlob, kWal };

/// A table, blob file or write-ahead log that is on the disk or in the manifest.
struct EngineFile {
  std::string name;  ///< Within the data directory.
  FileKind kind = FileKind::kTable;
  uint64_t bytes = 0;  ///< On the disk.
  /// Of tables and blob files that the manifest lists. The next start deletes the others.
  std::optional<offline::LiveFile> live;
  std::optional<offline::TableSummary> table;  ///< Of a live table without `damage`.
  /// What is wrong with a live file at first sight: it is missing, has another size, or does not open. Without its
  /// name.
  Status damage;
};

/// What is on the disk, by name, without `live`. kIoError; kCorruption if the engine's folder is missing.
Result<std::vector<EngineFile>> ListFilesOnDisk(StoppedDirectory& directory);
/// The live files in the order of ListLiveFiles, then the others. Also fails if the manifest cannot be read.
Result<std::vector<EngineFile>> ListEngineFiles(StoppedDirectory& directory);

}  // namespace orrery::inspect
