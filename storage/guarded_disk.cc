#include "storage/guarded_disk.h"

#include <utility>

#include "runtime/base/probe.h"
#include "runtime/encryption/master_keys.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "storage/damage_record.h"

namespace orrery {
namespace {

constexpr size_t kGuardedFileBytesMax = size_t{64} << 20;

bool IsGuardable(std::string_view path) {
  return path.find('/') == std::string_view::npos && path != kDamageFile;
}

/// `orrery encryption rotate` replaces the key record from another process, and keeps its data key.
bool IsRotated(std::string_view path, ByteView before, ByteView now) {
  if (path != encryption::kKeyRecordName) return false;
  const Result<encryption::KeyIds> old_ids = encryption::ReadKeyIds(before);
  const Result<encryption::KeyIds> new_ids = encryption::ReadKeyIds(now);
  return old_ids.ok() && new_ids.ok() && old_ids->data == new_ids->data;
}

}  // namespace

GuardedDisk::GuardedDisk(Disk& below) : below_(below) {
  copies_.try_emplace(encryption::kKeyRecordName);  // The disk below reads it, and passes it through unchanged.
}

Status GuardedDisk::Repair(Runtime& runtime) {
  std::map<std::string, Status> rewrites;
  runtime.offload.Run(Lane::kBackground, [&] { rewrites = RewriteDamaged(); });
  Status failure;
  for (const auto& [path, written] : rewrites) {
    if (written.ok()) {
      ORRERY_PROBE(runtime.probes, "storage.scrub.small_file_rewritten");
      ORRERY_LOG(runtime.log, LogLevel::kWarn, "storage", "{} was damaged, and has been written anew", path);
      continue;
    }
    const Status named = written.Wrap("the file " + path + " is damaged, and cannot be written anew");
    ORRERY_LOG(runtime.log, LogLevel::kError, "storage", "{}", named.ToString());
    if (failure.ok()) failure = named;
  }
  return failure;
}

std::map<std::string, Status> GuardedDisk::RewriteDamaged() {
  const std::lock_guard lock(mutex_);
  takes_copies_ = true;
  std::map<std::string, Status> rewrites;
  for (auto& [path, copy] : copies_) {
    std::optional<Bytes> found = ReadCopy(path);
    if (!copy || (found && IsRotated(path, *copy, *found))) {
      copy = std::move(found);
    } else if (found != copy) {
      rewrites[path] = Rewrite(path, *copy);
    }
  }
  return rewrites;
}

std::optional<Bytes> GuardedDisk::ReadCopy(std::string_view path) {
  Bytes content = below_.ReadFile(path, kGuardedFileBytesMax).value_or(Bytes());
  return content.empty() ? std::nullopt : std::optional(std::move(content));
}

/// Under another name first, because the file's owner may be filling the usual temporary file.
Status GuardedDisk::Rewrite(const std::string& path, ByteView content) {
  const std::string repaired = path + ".repaired";
  ORRERY_RETURN_IF_ERROR(below_.WriteFileDurably(repaired, content));
  ORRERY_RETURN_IF_ERROR(below_.Rename(repaired, path));
  return below_.SyncDirectory(".");
}

void GuardedDisk::Forget(std::string_view path) {
  if (!IsGuardable(path)) return;
  const std::lock_guard lock(mutex_);
  copies_.erase(std::string(path));
}

Result<std::unique_ptr<File>> GuardedDisk::Open(std::string_view path, OpenMode mode) {
  if (mode != OpenMode::kRead) Forget(path);
  Result<std::unique_ptr<File>> file = below_.Open(path, mode);
  if (mode == OpenMode::kRead && file.ok() && IsGuardable(path)) {
    const std::lock_guard lock(mutex_);
    copies_.try_emplace(std::string(path));
  }
  return file;
}

Status GuardedDisk::Rename(std::string_view from, std::string_view to) {
  Forget(from);
  if (!IsGuardable(to)) return below_.Rename(from, to);
  const std::lock_guard lock(mutex_);
  const std::string path(to);
  const Status renamed = below_.Rename(from, to);
  copies_.erase(path);
  if (from == path + ".tmp") copies_[path] = takes_copies_ ? ReadCopy(path) : std::nullopt;
  return renamed;
}

Status GuardedDisk::Reuse(std::string_view from, std::string_view to) {
  Forget(from);
  Forget(to);
  return below_.Reuse(from, to);
}

Status GuardedDisk::Remove(std::string_view path) {
  Forget(path);
  return below_.Remove(path);
}

}  // namespace orrery
