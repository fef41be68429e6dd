#include "storage/store_directory.h"

#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/disk.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "storage/damage_record.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/write_pacer.h"

namespace orrery {
namespace {

/// No release that lacks the journal opens a directory of this format.
constexpr uint32_t kJournaledStoreFormat = 3;

Incarnation DrawIncarnation(Runtime& runtime) {
  Random random = runtime.random.Split("incarnation");
  Incarnation incarnation;
  while (!incarnation.valid()) incarnation = Incarnation(random.NextU64());
  return incarnation;
}

/// Whose directory this is, made if that is wanted and nothing is there. Blocking.
Result<StoreIdent> OpenIdent(Runtime& runtime, const StoreDirectoryOptions& options) {
  StoreIdent wanted{.cluster = options.cluster, .store = options.store};
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> found, ReadStoreIdent(runtime.disk));
  if (found) {
    ORRERY_RETURN_IF_ERROR(CheckStoreIdent(*found, wanted));
    ORRERY_RETURN_IF_ERROR(CheckStoreFormat(found->format, options.format_max));
    // A process that was killed may have left an identity, or a raised format, that a power loss would take back.
    ORRERY_RETURN_IF_ERROR(runtime.disk.SyncDirectory("."));
    return *found;
  }
  ORRERY_ASSIGN_OR_RETURN(const bool has_engine, runtime.disk.Exists(options.engine.folder));
  if (has_engine) {
    return Status(StatusCode::kCorruption, "the data directory holds data but no " + std::string(kStoreIdentFile));
  }
  if (!options.create) {
    return Status(StatusCode::kNotFound,
                  "the data directory is empty: if its disk is merely not mounted, mount it; "
                  "if store " +
                      ToString(options.store) +
                      " is new or its disk is lost, start it with --new and add it to the cluster");
  }
  wanted.incarnation = DrawIncarnation(runtime);
  ORRERY_RETURN_IF_ERROR(WriteStoreIdent(runtime.disk, wanted));
  ORRERY_PROBE(runtime.probes, "server.node.new_incarnation");
  return wanted;
}

}  // namespace

Status StoreDirectory::Open(const StoreDirectoryOptions& options) {
  ORRERY_ASSERT(engine_ == nullptr);
  format_max_ = options.format_max;
  Status status;
  runtime_.offload.Run(Lane::kBackground, [&] { status = Identify(options); });
  ORRERY_RETURN_IF_ERROR(status);
  if (damage_ && options.may_quarantine && options.may_quarantine()) {
    runtime_.offload.Run(Lane::kBackground, [&] {
      status = BeginQuarantine(runtime_.disk, ident_);
      if (status.ok()) status = Identify(options);
    });
    ORRERY_RETURN_IF_ERROR(status.Wrap("putting damaged data in quarantine"));
    ORRERY_PROBE(runtime_.probes, "storage.damage.quarantined");
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "storage",
               "the damaged data is in quarantine: this store starts empty, and is rebuilt from the others");
  }
  status = OpenData(options);
  if (status.code() == StatusCode::kCorruption) NoteDamage(status);
  return status;
}

/// Blocking.
Status StoreDirectory::Identify(const StoreDirectoryOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(ident_, OpenIdent(runtime_, options));
  ORRERY_RETURN_IF_ERROR(FinishQuarantine(runtime_.disk, options.engine, ident_, DrawIncarnation(runtime_)));
  ORRERY_ASSIGN_OR_RETURN(damage_, ReadDamage(runtime_.disk));
  return Status::Ok();
}

Status StoreDirectory::OpenData(const StoreDirectoryOptions& options) {
  ORRERY_RETURN_IF_ERROR(options.engine.Validate());
  EngineOptions own = options.engine;
  own.level0_compaction_files = StaggeredCompactionFiles(own, options.store.value());
  ORRERY_ASSIGN_OR_RETURN(engine_, OpenRocksEngine(runtime_, own, std::bind_front(&StoreDirectory::NoteDamage, this),
                                                   options.may_quarantine != nullptr));
  if (ident_.format >= kJournaledStoreFormat) ORRERY_RETURN_IF_ERROR(engine_->StartJournal());
  committer_.emplace(runtime_, *engine_, options.committer, options.commit_observer);
  ORRERY_ASSIGN_OR_RETURN(logs_, LogStore::Open(runtime_, *engine_, options.log));
  return Status::Ok();
}

void StoreDirectory::NoteDamage(const Status& damage) {
  if (damage_) return;
  damage_ = damage.message();
  ORRERY_PROBE(runtime_.probes, "storage.damage.recorded");
  const Status written = WriteDamage(runtime_.disk, damage.message());
  ORRERY_LOG(runtime_.log, LogLevel::kError, "storage", "this store is damaged: {}{}", damage.message(),
             written.ok() ? "" : "; that cannot be recorded: " + written.ToString());
}

Status StoreDirectory::RaiseFormat(uint32_t format) {
  ORRERY_ASSERT(format > ident_.format);
  ORRERY_RETURN_IF_ERROR(CheckStoreFormat(format, format_max_));
  StoreIdent raised = ident_;
  raised.format = format;
  Status written;
  runtime_.offload.Run(Lane::kBackground,
                       [&] { written = runtime_.disk.WriteFileDurably(kStoreIdentFile, EncodeStoreIdent(raised)); });
  ORRERY_RETURN_IF_ERROR(written);
  ident_.format = format;
  return format >= kJournaledStoreFormat ? engine_->StartJournal() : Status::Ok();
}

Status StoreDirectory::Flush() {
  return engine_ == nullptr ? Status::Ok() : engine_->Flush();
}

}  // namespace orrery
