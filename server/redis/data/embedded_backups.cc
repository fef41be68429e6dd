#include "server/redis/data/embedded_backups.h"

#include "runtime/fiber/domain.h"
#include "runtime/log.h"

namespace orrery {
namespace {

/// Manifests that cannot be read are passed over. Blocks.
std::optional<backup::Manifest> NewestBackupOf(const std::string& source, backup::ObjectStore& store) {
  backup::Repository repository(store);
  const std::vector<backup::BackupName> names = repository.List().value_or({});
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    if (!name->finished) continue;
    Result<backup::Manifest> manifest = repository.Load(*name);
    if (manifest.ok() && manifest->source == source) return *std::move(manifest);
  }
  return std::nullopt;
}

}  // namespace

Status EmbeddedRedisBackups::Open() {
  const auto store = backup::OffLoop(core_.runtime(), [&] { return options_.open_location(); });
  if (store.code() == StatusCode::kConflict) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(store.status());
  if (const auto newest = backup::OffLoop(core_.runtime(), [&] { return NewestBackupOf(options_.source, **store); })) {
    state_.id = newest->id;
    state_.taken_ms = newest->taken_ms;
  }
  return Status::Ok();
}

void EmbeddedRedisBackups::Begin(bool incremental) {
  ORRERY_ASSERT(!state_.is_running);
  state_.is_running = true;
  task_ = core_.runtime().domain.Spawn("backup", [this, incremental] {
    const Status status = Run(core_.Now(), incremental);
    if (!status.ok()) ORRERY_LOG(core_.runtime().log, LogLevel::kError, "backup", "failed: {}", status.ToString());
    state_.has_failed = !status.ok();
    state_.is_running = false;
  });
}

Status EmbeddedRedisBackups::Run(const embedded::Moment& moment, bool incremental) {
  Runtime& runtime = core_.runtime();
  ORRERY_ASSIGN_OR_RETURN(const auto store, backup::OffLoop(runtime, [&] { return options_.open_location(); }));
  backup::Repository repository(*store);
  // One segment at a time: clients' cold reads use the same threads.
  const embedded::BackupRequest request{.source = options_.source,
                                        .choice = {.incremental = incremental},
                                        .job = {.concurrency = 1, .bytes_per_second = options_.bytes_per_second}};
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest, embedded::BackUp(runtime, moment, repository, request));
  state_.id = manifest.id;
  state_.taken_ms = manifest.taken_ms;
  ORRERY_LOG(runtime.log, LogLevel::kInfo, "backup", "wrote {} backup {} to {}", incremental ? "incremental" : "full",
             manifest.id, repository.Describe());
  return Status::Ok();
}

}  // namespace orrery
