#pragma once

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "faults/capsule/files.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// A temporary folder, removed with all that is in it. Check status() before using it.
class ScratchFolder {
 public:
  ScratchFolder() {
    std::error_code unused;
    const std::filesystem::path parent = std::filesystem::temp_directory_path(unused);
    path_ = ((parent.empty() ? "/tmp" : parent) / "orrery-sim-XXXXXX").string();
    if (mkdtemp(path_.data()) == nullptr) status_ = SystemError(path_, errno);
  }
  ~ScratchFolder() {
    std::error_code unused;
    if (status_.ok()) std::filesystem::remove_all(path_, unused);
  }
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;

  const Status& status() const { return status_; }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
  Status status_;
};

}  // namespace orrery::faults
