#include "server/join/directory.h"

#include <algorithm>
#include <string>

#include "runtime/base/parse_digits.h"
#include "runtime/disk.h"
#include "server/join/founding_mark.h"
#include "server/store/store_fitness.h"
#include "storage/damage_record.h"
#include "storage/recovery_mark.h"

namespace orrery::joining {
namespace {

StoreIdent IdentOf(const Place& place, Incarnation incarnation) {
  return {.cluster = ToString(place.cluster), .store = place.store, .incarnation = incarnation};
}

}  // namespace

void Place::SetAddress(StoreId of, const std::string& address) {
  std::erase_if(known.stores, [of](const StoreAddress& each) { return each.store == of; });
  known.stores.push_back({.store = of, .address = address});
  std::ranges::sort(known.stores, {}, &StoreAddress::store);
}

Result<std::optional<Place>> ReadPlace(Disk& disk, const EngineOptions& engine) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> ident, ReadStoreIdent(disk));
  if (!ident) {
    ORRERY_ASSIGN_OR_RETURN(const bool has_engine, disk.Exists(engine.folder));
    if (!has_engine) return std::optional<Place>();
    return Status(StatusCode::kCorruption, std::string("it holds data but no ") + kStoreIdentFile +
                                               ": put that file back, or move the data away to replace the store");
  }
  if (ident->cluster.starts_with(kRecoveryMark)) return CheckStoreIdent(*ident, StoreIdent());
  const ClusterId cluster(ParseDigits<uint64_t>(ident->cluster).value_or(0));
  if (!cluster.valid()) {
    return Status(StatusCode::kWrongTarget,
                  "it belongs to \"" + Printable(ident->cluster) + "\", which is no cluster: give another --data-dir");
  }
  const KnownCluster known = ReadKnownCluster(disk).value_or(std::nullopt).value_or(KnownCluster());
  return std::optional(Place{.cluster = cluster, .store = ident->store, .known = known});
}

Status SettleBlank(Disk& disk, const Place& place, const std::vector<StoreAddress>& founders, Incarnation incarnation) {
  // An adoption that was interrupted may have left its mark.
  ORRERY_RETURN_IF_ERROR(founders.empty() ? RemoveFoundingMark(disk) : WriteFoundingMark(disk, founders));
  ORRERY_RETURN_IF_ERROR(WriteKnownCluster(disk, place.known));
  return WriteStoreIdent(disk, IdentOf(place, incarnation));
}

Status SettleAnew(Disk& disk, const EngineOptions& engine, const Place& place, Incarnation incarnation) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> old, ReadStoreIdent(disk));
  if (!old) return {StatusCode::kCorruption, std::string(kStoreIdentFile) + " has vanished"};
  // The new store would otherwise get no leaders until somebody ends a maintenance that was not its own.
  const Status removed = disk.Remove(kMaintenanceFile);
  if (removed.code() != StatusCode::kNotFound) ORRERY_RETURN_IF_ERROR(removed);
  ORRERY_RETURN_IF_ERROR(RemoveFoundingMark(disk));
  // First, because the next start completes a quarantine, and must know that the new incarnation is provisional.
  ORRERY_RETURN_IF_ERROR(WriteKnownCluster(disk, place.known));
  ORRERY_RETURN_IF_ERROR(BeginQuarantine(disk, *old));
  StoreIdent ident = IdentOf(place, incarnation);
  return FinishQuarantine(disk, engine, ident, incarnation);
}

}  // namespace orrery::joining
