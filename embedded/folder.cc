#include "embedded/folder.h"

#include <algorithm>
#include <array>

#include "runtime/disk.h"
#include "storage/store_ident.h"

namespace orrery::embedded {
namespace {

/// Stands where the stores of a cluster have its name, so that neither takes the other's folder for its own.
constexpr char kCluster[] = "(embedded database)";
constexpr StoreId kStore{1};

/// What may lie in a folder that is empty all the same.
constexpr std::array<std::string_view, 3> kPassed = {"process.lock", "lost+found", "IDENT.tmp"};

Result<bool> IsClaimed(Disk& disk, bool may_create) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> ident, ReadStoreIdent(disk));
  if (ident) {
    if (ident->cluster == kCluster) return true;
    return Status(StatusCode::kWrongTarget, "the folder belongs to store " + ToString(ident->store) + " of cluster \"" +
                                                Printable(ident->cluster) + "\", it is no embedded database");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List("."));
  for (const std::string& name : names) {
    if (std::find(kPassed.begin(), kPassed.end(), name) != kPassed.end()) continue;
    return Status(StatusCode::kInvalidArgument,
                  "the folder is not empty (it has " + Printable(name) + ") and is no database");
  }
  if (!may_create) return Status(StatusCode::kNotFound, "the folder is empty: there is no database");
  return false;
}

}  // namespace

Status CheckFolder(Disk& disk, bool may_create) {
  return IsClaimed(disk, may_create).status();
}

Status ClaimFolder(Disk& disk, bool may_create, uint64_t incarnation) {
  ORRERY_ASSIGN_OR_RETURN(const bool claimed, IsClaimed(disk, may_create));
  if (claimed) return Status::Ok();
  return WriteStoreIdent(disk, {.cluster = kCluster, .store = kStore, .incarnation = Incarnation(incarnation)});
}

Status RaiseFolderFormat(Disk& disk, uint32_t format) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<StoreIdent> ident, ReadStoreIdent(disk));
  if (!ident) return Status(StatusCode::kCorruption, std::string(kStoreIdentFile) + " is missing");
  if (ident->format >= format) return Status::Ok();
  ident->format = format;
  return disk.WriteFileDurably(kStoreIdentFile, EncodeStoreIdent(*ident));
}

}  // namespace orrery::embedded
