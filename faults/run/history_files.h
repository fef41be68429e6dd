#pragma once

#include <fmt/core.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "runtime/base/status.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Writes "bank0.jsonl" and so on into `folder`, unless that is empty. kIoError names the first file that fails.
inline Status WriteHistories(const std::vector<std::unique_ptr<Workload>>& workloads, const std::string& folder) {
  if (folder.empty()) return Status::Ok();
  std::error_code unused;  // A folder that cannot be made shows when its files are written.
  std::filesystem::create_directories(folder, unused);
  for (size_t i = 0; i < workloads.size(); ++i) {
    const std::string text = workloads[i]->HistoryText();
    if (text.empty()) continue;
    const std::string path = fmt::format("{}/{}{}.jsonl", folder, workloads[i]->name(), i);
    std::ofstream file(path, std::ios::binary);
    file << text;
    file.close();
    if (!file) return Status(StatusCode::kIoError, "cannot write " + path);
  }
  return Status::Ok();
}

}  // namespace orrery::faults
