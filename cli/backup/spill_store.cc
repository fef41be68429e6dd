#include "cli/backup/spill_store.h"

namespace orrery::cli {

Status SpillStore::Put(std::string_view name, ByteView content) {
  const std::lock_guard lock(mutex_);
  const Extent extent{.offset = file_.size_bytes(), .bytes = content.size()};
  ORRERY_RETURN_IF_ERROR(file_.Append(content));
  objects_[std::string(name)] = extent;
  return Status::Ok();
}

Result<Bytes> SpillStore::Get(std::string_view name, size_t bytes_max) {
  std::unique_lock lock(mutex_);
  const auto found = objects_.find(std::string(name));
  if (found == objects_.end()) return Status(StatusCode::kNotFound, "there is no object " + std::string(name));
  const Extent extent = found->second;
  lock.unlock();
  if (extent.bytes > bytes_max) return Status(StatusCode::kTooLarge, std::string(name) + " is too large");
  Bytes content(extent.bytes, '\0');
  ORRERY_RETURN_IF_ERROR(file_.ReadAt(extent.offset, content));
  return content;
}

Result<std::vector<backup::ObjectInfo>> SpillStore::List(std::string_view folder) {
  const std::string prefix = folder.empty() ? "" : std::string(folder) + "/";
  std::vector<backup::ObjectInfo> listed;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, extent] : objects_) {
    if (!name.starts_with(prefix) || name.find('/', prefix.size()) != std::string::npos) continue;
    listed.push_back({.name = name, .size_bytes = extent.bytes});
  }
  return listed;
}

Status SpillStore::Remove(std::string_view name) {
  const std::lock_guard lock(mutex_);
  objects_.erase(std::string(name));
  return Status::Ok();
}

}  // namespace orrery::cli
