#include "client/backup/disk_object_store.h"

#include <fmt/format.h>

#include <atomic>
#include <mutex>
#include <set>

#include "client/backup/object_name.h"

namespace orrery::backup {
namespace {

/// No object's name has a '~', so a temporary file is never taken for an object.
constexpr std::string_view kTemporaryMark = "~partial-";

std::string ParentOf(std::string_view path) {
  const size_t slash = path.rfind('/');
  return std::string(slash == std::string_view::npos ? "." : path.substr(0, slash));
}

class DiskObjectStore final : public ObjectStore {
 public:
  DiskObjectStore(Disk& disk, std::string folder) : disk_(disk), folder_(std::move(folder)) {}

  Status Put(std::string_view name, ByteView content) override {
    ORRERY_RETURN_IF_ERROR(CheckObjectName(name));
    return Replace(JoinNames(folder_, name), content).Wrap(fmt::format("cannot write {}", name));
  }

  Result<Bytes> Get(std::string_view name, size_t bytes_max) override {
    ORRERY_RETURN_IF_ERROR(CheckObjectName(name));
    const std::string path = JoinNames(folder_, name);
    Result<Bytes> content = disk_.ReadFile(path, bytes_max);
    if (content.ok()) return content;
    const bool absent = MeansNoFile(content.code(), path);
    return (absent ? Status(StatusCode::kNotFound, "no such object") : content.status())
        .Wrap(fmt::format("cannot read {}", name));
  }

  Result<std::vector<ObjectInfo>> List(std::string_view folder) override {
    ORRERY_RETURN_IF_ERROR(CheckFolderName(folder));
    const std::string path = JoinNames(folder_, folder);
    std::vector<ObjectInfo> objects;
    const Result<std::vector<std::string>> entries = disk_.List(path.empty() ? "." : path);
    if (!entries.ok()) {
      if (entries.code() == StatusCode::kNotFound || (!path.empty() && (IsMissing(path) || SizeOf(path).ok()))) {
        return objects;
      }
      return entries.status().Wrap(fmt::format("cannot list {}", folder.empty() ? "the top folder" : folder));
    }
    for (const std::string& entry : *entries) {
      std::string name = JoinNames(folder, entry);
      if (!CheckObjectName(name).ok()) continue;
      const std::string file = JoinNames(path, entry);
      const Result<uint64_t> size = SizeOf(file);
      if (size.ok()) {
        objects.push_back({.name = std::move(name), .size_bytes = *size});
      } else if (!MeansNoFile(size.code(), file)) {
        return size.status().Wrap(fmt::format("cannot list {}", name));
      }
    }
    return objects;
  }

  Status Remove(std::string_view name) override {
    ORRERY_RETURN_IF_ERROR(CheckObjectName(name));
    const std::string path = JoinNames(folder_, name);
    if (MeansNoFile(SizeOf(path).code(), path)) return Status::Ok();
    Status status = disk_.Remove(path);
    if (status.ok() || status.code() == StatusCode::kNotFound) status = disk_.SyncDirectory(ParentOf(path));
    return status.Wrap(fmt::format("cannot remove {}", name));
  }

  std::string Describe() const override { return folder_.empty() ? "." : folder_; }

 private:
  Result<uint64_t> SizeOf(const std::string& path) {
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk_.Open(path, OpenMode::kRead));
    return file->SizeBytes();
  }

  bool IsMissing(const std::string& path) { return !disk_.Exists(path).value_or(true); }

  /// Whether opening `path` ended with `code` because it is missing, is a folder, or lies below a file.
  bool MeansNoFile(StatusCode code, const std::string& path) {
    return code == StatusCode::kNotFound || code == StatusCode::kInvalidArgument ||
           (code == StatusCode::kIoError && IsMissing(path));
  }

  Status Replace(const std::string& path, ByteView content) {
    const std::string parent = ParentOf(path);
    ORRERY_RETURN_IF_ERROR(MakeParents(path));
    ORRERY_RETURN_IF_ERROR(RemoveLeftoversOnce(parent));
    const std::string temporary = fmt::format("{}{}{}", path, kTemporaryMark, temporaries_++);
    Status status = WriteSynced(temporary, content);
    if (status.ok()) status = disk_.Rename(temporary, path);
    if (status.ok()) return disk_.SyncDirectory(parent);
    disk_.Remove(temporary).IgnoreError();  // The next writer removes it otherwise.
    return status;
  }

  /// Syncs folders that exist, too: whoever made them may not have got that far.
  Status MakeParents(std::string_view path) {
    for (size_t slash = path.find('/'); slash != std::string_view::npos; slash = path.find('/', slash + 1)) {
      ORRERY_RETURN_IF_ERROR(disk_.MakeDirectory(path.substr(0, slash)));
      ORRERY_RETURN_IF_ERROR(disk_.SyncDirectory(ParentOf(path.substr(0, slash))));
    }
    return Status::Ok();
  }

  Status RemoveLeftoversOnce(const std::string& folder) {
    const std::lock_guard lock(mutex_);
    if (cleaned_.contains(folder)) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> entries, disk_.List(folder));
    for (const std::string& entry : entries) {
      if (entry.find(kTemporaryMark) == std::string::npos) continue;
      ORRERY_RETURN_IF_ERROR(disk_.Remove(folder == "." ? entry : JoinNames(folder, entry)));
    }
    cleaned_.insert(folder);
    return Status::Ok();
  }

  Status WriteSynced(const std::string& path, ByteView content) {
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk_.Open(path, OpenMode::kCreateExclusive));
    ORRERY_RETURN_IF_ERROR(file->WriteAt(0, content));
    return file->Sync();
  }

  Disk& disk_;
  const std::string folder_;
  std::atomic<uint64_t> temporaries_ = 0;
  std::mutex mutex_;
  std::set<std::string> cleaned_;  ///< Guarded by mutex_.
};

}  // namespace

std::unique_ptr<ObjectStore> NewDiskObjectStore(Disk& disk, std::string folder) {
  return std::make_unique<DiskObjectStore>(disk, std::move(folder));
}

}  // namespace orrery::backup
