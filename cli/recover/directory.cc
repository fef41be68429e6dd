#include "cli/recover/directory.h"

#include "runtime/real/os_encryption.h"
#include "runtime/real/owner_guard.h"
#include "runtime/real/real_process.h"
#include "server/offline/inspection/stopped_directory.h"
#include "storage/offline/stored_options.h"

namespace orrery::recovery {
namespace {

constexpr uint64_t kCacheBytes = uint64_t{32} << 20;

/// Only reads, so that a wrong path is left as it was.
Result<EngineOptions> CheckDirectory(const inspect::StoppedDirectory& directory) {
  if (directory.is_embedded()) {
    return Status(StatusCode::kWrongTarget, "this is an embedded database, which belongs to no cluster");
  }
  ORRERY_ASSIGN_OR_RETURN(EngineOptions options, offline::ReadStoredOptions(directory.stored()));
  options.block_cache_bytes = kCacheBytes;
  options.reclaim_after = Duration::zero();
  return options;
}

Status CheckAndRun(const std::string& path, const encryption::Options& keys,
                   const std::function<Status(Runtime&, const EngineOptions&)>& body) {
  ORRERY_ASSIGN_OR_RETURN(auto directory, inspect::StoppedDirectory::Open(path, keys));
  ORRERY_ASSIGN_OR_RETURN(const OwnerGuard owner, OwnerGuard::Take(path, OwnerGuard::Writers::kOwner, kStoreIdentFile));
  ORRERY_ASSIGN_OR_RETURN(const EngineOptions options, CheckDirectory(*directory));
  const RealOptions real = directory->ProcessOptions();
  // The process listens nowhere. It takes the directory's lock, and fails if a store has started since.
  directory.reset();
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(real));
  return process->RunFiber([&](Runtime& runtime) { return body(runtime, options); });
}

}  // namespace

Status RunInDirectory(const std::string& path, const encryption::KeySource& key_source,
                      const std::function<Status(Runtime&, const EngineOptions&)>& body) {
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(key_source));
  return CheckAndRun(path, keys, body).Wrap(path);
}

}  // namespace orrery::recovery
