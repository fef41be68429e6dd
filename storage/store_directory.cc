#include "storage/store_directory.h"

#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/disk.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "storage/rocks_engine.h"

namespace orrery {
namespace {

/// Whose directory this is, made if that is wanted and nothing is there. Blocking.
Result<StoreIdent> OpenIdent(Runtime& runtime, const StoreDirectoryOptions& options) {
  StoreIdent wanted{.cluster = options.cluster, .store = options.store};
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> found, ReadStoreIdent(runtime.disk));
  if (found) {
    ORRERY_RETURN_IF_ERROR(CheckStoreIdent(*found, wanted));
    ORRERY_RETURN_IF_ERROR(CheckStoreFormat(found->format, options.format_max));
    // A process that was killed while raising it may have left a format that a power loss would take back.
    if (found->format > wanted.format) ORRERY_RETURN_IF_ERROR(runtime.disk.SyncDirectory("."));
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
                      " is new or its disk is lost, start it as new and add it to the cluster");
  }
  Random random = runtime.random.Split("incarnation");
  do wanted.incarnation = Incarnation(random.NextU64());
  while (!wanted.incarnation.valid());
  ORRERY_RETURN_IF_ERROR(WriteStoreIdent(runtime.disk, wanted));
  ORRERY_PROBE(runtime.probes, "server.node.new_incarnation");
  return wanted;
}

}  // namespace

Status StoreDirectory::Open(const StoreDirectoryOptions& options) {
  ORRERY_ASSERT(engine_ == nullptr);
  format_max_ = options.format_max;
  std::optional<Result<StoreIdent>> ident;
  runtime_.offload.Run(Lane::kBackground, [&] { ident.emplace(OpenIdent(runtime_, options)); });
  ORRERY_ASSIGN_OR_RETURN(ident_, *std::move(ident));
  ORRERY_ASSIGN_OR_RETURN(engine_, OpenRocksEngine(runtime_, options.engine));
  committer_.emplace(runtime_, *engine_, options.committer, options.commit_observer);
  ORRERY_ASSIGN_OR_RETURN(logs_, LogStore::Open(runtime_, *engine_, options.log));
  return Status::Ok();
}

Status StoreDirectory::RaiseFormat(uint32_t format) {
  ORRERY_ASSERT(format > ident_.format);
  ORRERY_RETURN_IF_ERROR(CheckStoreFormat(format, format_max_));
  StoreIdent raised = ident_;
  raised.format = format;
  Status written;
  runtime_.offload.Run(Lane::kBackground,
                       [&] { written = runtime_.disk.WriteFileDurably(kStoreIdentFile, EncodeStoreIdent(raised)); });
  if (written.ok()) ident_.format = format;
  return written;
}

Status StoreDirectory::Flush() {
  return engine_ == nullptr ? Status::Ok() : engine_->Flush();
}

}  // namespace orrery
