#include "server/offline/recovery/apply_plan.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/disk.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "server/offline/recovery/found_pieces.h"
#include "server/offline/recovery/pd_founding.h"
#include "server/offline/recovery/stopped_store.h"
#include "server/store/known_cluster.h"
#include "storage/recovery_mark.h"

namespace orrery::recovery {
namespace {

std::string MarkOf(const Plan& plan) {
  return std::string(kRecoveryMark) + ToString(plan.new_cluster);
}

Result<const Survivor*> FindSurvivor(const Plan& plan, const StoreIdent& ident) {
  const std::string& cluster = ident.cluster;
  if (cluster != ToString(plan.old_cluster) && cluster != ToString(plan.new_cluster) && cluster != MarkOf(plan)) {
    if (cluster.starts_with(kRecoveryMark)) return CheckStoreIdent(ident, {.cluster = MarkOf(plan)});
    return Status(StatusCode::kWrongTarget,
                  fmt::format("the directory belongs to cluster {}, but the plan recovers cluster {} as {}",
                              Printable(cluster), plan.old_cluster.value(), plan.new_cluster.value()));
  }
  const auto found = std::ranges::find(plan.survivors, StoreLife{ident.store, ident.incarnation}, &Survivor::store);
  if (found != plan.survivors.end()) return &*found;
  return Status(StatusCode::kWrongTarget,
                fmt::format("the plan was made without this directory of store {}. If the plan is not applied anywhere "
                            "yet, inspect the directory and make a new one",
                            ident.store.value()));
}

Status CheckUnchanged(StoreDirectory& directory, const Survivor& survivor) {
  ORRERY_ASSIGN_OR_RETURN(const Tombstones tombstones, ReadTombstones(directory.engine()));
  if (DigestOf(directory.logs(), tombstones) == survivor.digest) return Status::Ok();
  return Status(StatusCode::kConflict,
                fmt::format("the plan is outdated: store {} has run since it was inspected. Stop all stores, inspect "
                            "each again and make a new plan",
                            survivor.store.store.value()));
}

Status OnDisk(Runtime& runtime, FunctionRef<Status(Disk&)> work) {
  Status status;
  runtime.offload.Run(Lane::kBackground, [&] { status = work(runtime.disk); });
  return status;
}

Status WriteClusterId(Runtime& runtime, StoreIdent ident, std::string cluster) {
  ident.cluster = std::move(cluster);
  return OnDisk(runtime, [&](Disk& disk) { return disk.WriteFileDurably(kStoreIdentFile, EncodeStoreIdent(ident)); });
}

Status WriteDrivers(Runtime& runtime, const PdFounding& pd) {
  KnownCluster known;
  for (const GroupMember& member : pd.members) known.drivers.push_back(member.life.store);
  for (const KnownAddress& each : pd.addresses) known.stores.push_back({.store = each.store, .address = each.address});
  return OnDisk(runtime, [&](Disk& disk) { return WriteKnownCluster(disk, known); });
}

/// All pieces are founded before any replica is removed, because a replay may need the source of a merge.
Status ChangeRegions(Runtime& runtime, StoreDirectory& directory, const Plan& plan, const Survivor& survivor,
                     const LockListener& on_lock) {
  std::map<RegionId, std::vector<const Piece*>> by_source;
  std::set<RegionId> staying(survivor.stays.begin(), survivor.stays.end());
  std::set<RegionId> with_rows = staying;
  for (const Piece& piece : plan.pieces) {
    if (piece.store() != survivor.store.store) continue;
    by_source[piece.source].push_back(&piece);
    staying.insert(piece.region.id);
    if (piece.source.valid()) with_rows.insert(piece.region.id);
  }
  for (const auto& [source, pieces] : by_source) {
    ORRERY_RETURN_IF_ERROR(FoundPieces(directory, runtime.probes, pieces, plan.removal_point));
  }
  for (const RegionId region : staying) {
    if (directory.logs().Find(region) != nullptr) continue;
    return Status(StatusCode::kCorruption, "the replica of region " + ToString(region) + " is missing");
  }
  ORRERY_RETURN_IF_ERROR(RemoveReplicas(directory, plan, staying));
  for (const RegionId region : directory.logs().Groups())
    ORRERY_ASSERT(region == kPdRegion || staying.contains(region));
  ORRERY_RETURN_IF_ERROR(ClearOtherRows(directory, with_rows));
  for (const auto& [source, pieces] : by_source) {
    for (const Piece* piece : pieces) {
      ORRERY_RETURN_IF_ERROR(RollBackOldLocks(directory, piece->region, plan.removal_point, on_lock));
    }
  }
  return Status::Ok();
}

}  // namespace

Result<Applied> ApplyPlan(Runtime& runtime, const EngineOptions& engine, const Plan& plan,
                          const LockListener& on_lock) {
  ORRERY_ASSIGN_OR_RETURN(const StoreIdent ident, ReadIdent(runtime));
  ORRERY_ASSIGN_OR_RETURN(const Survivor* survivor, FindSurvivor(plan, ident));
  ORRERY_ASSIGN_OR_RETURN(const PdRows pd_rows, FinalPdRows(plan));
  // A survivor that had never registered is not prepared for the cluster's version, but may get a replica now.
  ORRERY_ASSIGN_OR_RETURN(const PdState pd, PdStateOf(pd_rows));
  StoreIdent prepared = ident;
  prepared.format = std::max(ident.format, pd.version());
  ORRERY_RETURN_IF_ERROR(CheckStoreFormat(prepared.format, kStoreFormatMax));
  // A process that was killed may have left an identity that a power loss would take back.
  ORRERY_RETURN_IF_ERROR(OnDisk(runtime, [](Disk& disk) { return disk.SyncDirectory("."); }));
  if (ident.cluster == ToString(plan.new_cluster)) return Applied::kBefore;
  const bool resumes = ident.cluster == MarkOf(plan);
  StoreDirectory directory(runtime);
  ORRERY_RETURN_IF_ERROR(OpenAs(directory, ident, engine));
  if (resumes) {
    ORRERY_PROBE(runtime.probes, "recovery.apply.resumed");
  } else {
    ORRERY_RETURN_IF_ERROR(CheckUnchanged(directory, *survivor));
    ORRERY_RETURN_IF_ERROR(WriteClusterId(runtime, ident, MarkOf(plan)));
  }
  ORRERY_RETURN_IF_ERROR(ChangeRegions(runtime, directory, plan, *survivor, on_lock));
  if (plan.has_pd()) {
    ORRERY_RETURN_IF_ERROR(ReplacePd(directory, plan, pd_rows));
    ORRERY_RETURN_IF_ERROR(WriteDrivers(runtime, plan.pd));
  }
  ORRERY_RETURN_IF_ERROR(directory.committer().Commit(WriteBatch(), Durability::kSync));
  ORRERY_RETURN_IF_ERROR(WriteClusterId(runtime, prepared, ToString(plan.new_cluster)));
  return resumes ? Applied::kResumed : Applied::kNow;
}

}  // namespace orrery::recovery
