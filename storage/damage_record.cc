#include "storage/damage_record.h"

#include <fmt/core.h>

#include <utility>

#include "runtime/base/function_ref.h"
#include "runtime/disk.h"

namespace orrery {
namespace {

constexpr size_t kDamageMessageBytesMax = 2000;
constexpr std::string_view kQuarantinePrefix = "damaged-";

std::string InOpenQuarantine(std::string_view name) {
  return fmt::format("{}/{}", kOpenQuarantine, name);
}

/// An earlier release that was started in between may have made an empty one anew.
Status MoveToQuarantine(Disk& disk, const std::string& name) {
  ORRERY_ASSIGN_OR_RETURN(const bool is_moved, disk.Exists(InOpenQuarantine(name)));
  ORRERY_ASSIGN_OR_RETURN(const bool exists, disk.Exists(name));
  if (exists && !is_moved) ORRERY_RETURN_IF_ERROR(disk.Rename(name, InOpenQuarantine(name)));
  ORRERY_RETURN_IF_ERROR(disk.SyncDirectory(kOpenQuarantine));
  return disk.SyncDirectory(".");
}

/// Quarantines are two levels deep.
Status RemoveEntries(Disk& disk, const std::string& folder, FunctionRef<Status(const std::string&)> remove) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List(folder));
  for (const std::string& name : names) ORRERY_RETURN_IF_ERROR(remove(fmt::format("{}/{}", folder, name)));
  return disk.Remove(folder);
}

}  // namespace

Result<std::optional<std::string>> ReadDamage(Disk& disk) {
  ORRERY_ASSIGN_OR_RETURN(const bool exists, disk.Exists(kDamageFile));
  if (!exists) return std::optional<std::string>();
  const Bytes content = disk.ReadFile(kDamageFile, kDamageMessageBytesMax + 1).value_or(Bytes());
  std::string message = content.substr(0, content.find('\n'));
  return std::optional(message.empty() ? fmt::format("the file {} exists", kDamageFile) : std::move(message));
}

Status WriteDamage(Disk& disk, std::string_view message) {
  return disk.WriteFileDurably(kDamageFile, std::string(message.substr(0, kDamageMessageBytesMax)) + "\n");
}

Status BeginQuarantine(Disk& disk, const StoreIdent& ident) {
  ORRERY_RETURN_IF_ERROR(disk.MakeDirectory(kOpenQuarantine));
  ORRERY_RETURN_IF_ERROR(disk.SyncDirectory("."));
  return disk.WriteFileDurably(InOpenQuarantine(kStoreIdentFile), EncodeStoreIdent(ident));
}

Status FinishQuarantine(Disk& disk, const EngineOptions& engine, StoreIdent& ident, Incarnation next) {
  ORRERY_ASSIGN_OR_RETURN(const bool has_begun, disk.Exists(InOpenQuarantine(kStoreIdentFile)));
  if (!has_begun) return Status::Ok();
  // A process that was killed may have left a point of no return that a power loss would take back.
  ORRERY_RETURN_IF_ERROR(disk.SyncDirectory(kOpenQuarantine));
  constexpr size_t kIdentBytesMax = 4096;
  ORRERY_ASSIGN_OR_RETURN(const Bytes saved, disk.ReadFile(InOpenQuarantine(kStoreIdentFile), kIdentBytesMax));
  ORRERY_ASSIGN_OR_RETURN(const StoreIdent old, DecodeStoreIdent(saved));
  ORRERY_RETURN_IF_ERROR(MoveToQuarantine(disk, engine.folder));
  ORRERY_RETURN_IF_ERROR(MoveToQuarantine(disk, engine.folder + ".import"));
  // Nothing has run as a new incarnation yet. Until the mark has moved, no release creates an engine for the old one.
  ORRERY_ASSERT(next.valid() && next != old.incarnation);
  ident.incarnation = next;
  ORRERY_RETURN_IF_ERROR(disk.WriteFileDurably(kStoreIdentFile, EncodeStoreIdent(ident)));
  ORRERY_RETURN_IF_ERROR(MoveToQuarantine(disk, engine.folder + ".created"));
  ORRERY_RETURN_IF_ERROR(MoveToQuarantine(disk, kDamageFile));
  ORRERY_RETURN_IF_ERROR(
      disk.Rename(kOpenQuarantine, fmt::format("{}{:016x}", kQuarantinePrefix, old.incarnation.value())));
  return disk.SyncDirectory(".");
}

Result<std::vector<std::string>> ListQuarantines(Disk& disk) {
  constexpr size_t kIncarnationDigits = 16;
  ORRERY_ASSIGN_OR_RETURN(std::vector<std::string> names, disk.List("."));
  std::erase_if(names, [](const std::string& name) {
    return !name.starts_with(kQuarantinePrefix) || name.size() != kQuarantinePrefix.size() + kIncarnationDigits ||
           name.find_first_not_of("0123456789abcdef", kQuarantinePrefix.size()) != std::string::npos;
  });
  return names;
}

Status RemoveQuarantine(Disk& disk, const std::string& folder) {
  ORRERY_ASSERT(folder.starts_with(kQuarantinePrefix));
  const Result<Bytes> why = disk.ReadFile(fmt::format("{}/{}", folder, kDamageFile), kDamageMessageBytesMax + 1);
  if (why.code() == StatusCode::kIoError) return why.status();
  if (why.ok() && why->find(kOutvoted) != Bytes::npos) return {StatusCode::kConflict, "its data may be the right one"};
  const auto remove_file = [&disk](const std::string& path) { return disk.Remove(path); };
  const auto remove_any = [&](const std::string& path) {
    return remove_file(path).ok() ? Status::Ok() : RemoveEntries(disk, path, remove_file);
  };
  ORRERY_RETURN_IF_ERROR(RemoveEntries(disk, folder, remove_any));
  return disk.SyncDirectory(".");
}

}  // namespace orrery
