#include "embedded/database_path.h"

#include <atomic>
#include <filesystem>

#include "embedded/folder.h"
#include "runtime/encryption/encrypted_disk.h"
#include "runtime/real/real_disk.h"
#include "storage/data_format.h"

namespace orrery::embedded {

Status CheckDatabasePath(const std::string& path, bool may_create, const encryption::Options& keys) {
  if (path.empty()) return Status(StatusCode::kInvalidArgument, "the path of the database is empty");
  std::error_code error;
  const std::filesystem::file_status found = std::filesystem::status(path, error);
  if (found.type() == std::filesystem::file_type::not_found) {
    return may_create ? Status::Ok() : Status(StatusCode::kNotFound, path + ": there is no such folder");
  }
  if (found.type() != std::filesystem::file_type::directory) {
    return Status(StatusCode::kInvalidArgument, path + " is no folder" + (error ? ": " + error.message() : ""));
  }
  const std::atomic<bool> ended = false;
  RealDisk disk(path, &ended);
  const auto decrypted = encryption::EncryptedDisk::Unlock(disk, keys);
  ORRERY_RETURN_IF_ERROR(decrypted.status().Wrap(path));
  Status status = CheckFolder(*decrypted != nullptr ? static_cast<Disk&>(**decrypted) : disk, may_create).Wrap(path);
  if (status.code() != StatusCode::kWrongTarget) return status;
  const Status format = CheckDataFormat(path);
  if (format.ok()) return status;
  return Status(status.code(), status.reason(), std::string(status.message()) + "; " + std::string(format.message()));
}

}  // namespace orrery::embedded
