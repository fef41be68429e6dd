#include "faults/campaign/folders.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>

#include "faults/capsule/files.h"

namespace orrery::faults {

Status MakeFolder(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  return error ? SystemError(path, error.value()) : Status::Ok();
}

Result<std::vector<std::string>> ListFolder(const std::string& path) {
  std::vector<std::string> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator each(path, error), end; !error && each != end; each.increment(error)) {
    entries.push_back(fmt::format("{}/{}", path, each->path().filename().string()));
  }
  if (error && error != std::errc::no_such_file_or_directory) return SystemError(path, error.value());
  std::sort(entries.begin(), entries.end());
  return entries;
}

std::string FindInFolders(const std::vector<std::string>& folders, const std::string& name) {
  for (const std::string& folder : folders) {
    std::string path = fmt::format("{}/{}", folder, name);
    std::error_code ignored;
    if (std::filesystem::is_regular_file(path, ignored)) return path;
  }
  return {};
}

}  // namespace orrery::faults
