#include "server/offline/inspection/engine_files.h"

#include <filesystem>
#include <map>

#include "storage/journal/format.h"
#include "storage/offline/read_only_env.h"
#include "storage/rocks/manifest.h"

namespace orrery::inspect {
namespace {

std::optional<FileKind> KindOfFile(std::string_view name) {
  if (name.ends_with(".sst")) return FileKind::kTable;
  if (name.ends_with(".blob")) return FileKind::kBlob;
  if (name.ends_with(".log") || journal::GenerationOf(name)) return FileKind::kWal;
  return std::nullopt;
}

std::string InEngine(const std::string& name) {
  return std::string(kEngineFolder) + "/" + name;
}

Status QuickCheck(const offline::StoredPath& directory, EngineFile& file) {
  if (file.bytes != file.live->bytes) {
    return Status(StatusCode::kCorruption, "it has " + std::to_string(file.bytes) +
                                               " bytes, and the manifest records " + std::to_string(file.live->bytes));
  }
  if (file.kind != FileKind::kTable) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const auto table, offline::TableFile::Open(directory.Below(file.name)));
  file.table = table->Summary();
  return Status::Ok();
}

}  // namespace

Result<std::vector<EngineFile>> ListFilesOnDisk(StoppedDirectory& directory) {
  const Result<std::vector<std::string>> names = directory.disk().List(kEngineFolder);
  if (names.code() == StatusCode::kNotFound) return Status(StatusCode::kCorruption, InEngine("") + " is missing");
  ORRERY_RETURN_IF_ERROR(names.status());
  std::vector<EngineFile> files;
  for (const std::string& name : *names) {
    const std::optional<FileKind> kind = KindOfFile(name);
    if (!kind) continue;
    std::error_code error;
    uint64_t bytes = std::filesystem::file_size(directory.path() + "/" + InEngine(name), error);
    if (error) return Status(StatusCode::kIoError, InEngine(name) + ": " + error.message());
    if (directory.stored().keys != nullptr) bytes = encryption::ContentBytes(bytes);
    files.push_back({.name = InEngine(name), .kind = *kind, .bytes = bytes});
  }
  return files;
}

Result<std::vector<EngineFile>> ListEngineFiles(StoppedDirectory& directory) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<EngineFile> on_disk, ListFilesOnDisk(directory));
  ORRERY_RETURN_IF_ERROR(CheckManifest(directory.disk()).status());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<offline::LiveFile> live_files, offline::ListLiveFiles(directory.stored()));
  std::map<std::string, EngineFile> others;
  for (const EngineFile& file : on_disk) others[file.name] = file;
  std::vector<EngineFile> files;
  for (const offline::LiveFile& live : live_files) {
    EngineFile file{.name = InEngine(live.name), .kind = KindOfFile(live.name).value(), .live = live};
    if (const auto found = others.extract(file.name)) {
      file.bytes = found.mapped().bytes;
      file.damage = QuickCheck(directory.stored(), file);
    } else {
      file.damage = Status(StatusCode::kCorruption, "the file is missing");
    }
    files.push_back(std::move(file));
  }
  for (const auto& other : others) files.push_back(other.second);
  return files;
}

}  // namespace orrery::inspect
