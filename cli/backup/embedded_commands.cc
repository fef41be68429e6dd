#include "cli/backup/embedded_commands.h"

#include "cli/backup/location_checks.h"
#include "cli/backup/reporting.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/common/output_file.h"
#include "client/backup/encrypted_store.h"
#include "embedded/database_backup.h"
#include "runtime/base/escape.h"
#include "runtime/real/os_encryption.h"

namespace orrery::cli {
namespace {

int ExitWith(const Status& status) {
  if (!status.ok()) Print(stderr, "orrery: {}\n", EscapeLine(status.ToString()));
  return ExitCodeOf(status);
}

Result<std::unique_ptr<backup::ObjectStore>> OpenApartFrom(const std::string& path,
                                                           const backup::LocationOptions& location,
                                                           backup::LocationUse use, encryption::Options keys) {
  if (location.location.find("://") == std::string::npos) {
    ORRERY_RETURN_IF_ERROR(embedded::CheckBackupDirectory(location.location, path));
  }
  keys.allows_plain = use == backup::LocationUse::kRead;
  ORRERY_ASSIGN_OR_RETURN(auto store, backup::OpenBareLocation(location, use));
  return backup::UnlockStore(std::move(store), keys);
}

}  // namespace

int BackUpEmbedded(const std::string& path, const backup::LocationOptions& location, const backup::BackupChoice& choice,
                   const backup::JobOptions& job, const std::function<void(const backup::Manifest&, double)>& print) {
  const Result<encryption::Options> keys = encryption::LoadKeys(location.keys);
  if (!keys.ok()) return ExitWith(keys.status());
  const auto back_up = [&](Runtime& runtime, const embedded::Moment& moment) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const auto store, backup::OffLoop(runtime, [&] {
                              return OpenApartFrom(path, location, backup::LocationUse::kWrite, *keys);
                            }));
    backup::Repository repository(*store);
    embedded::BackupRequest request{.source = embedded::BackupSourceOf(path), .choice = choice, .job = job};
    JobDisplay display(runtime, request.job);
    ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest, embedded::BackUp(runtime, moment, repository, request));
    print(manifest, display.End());
    return Status::Ok();
  };
  const Status status = embedded::WithClosedDatabase(path, *keys, embedded::Signals::kHandle, back_up);
  if (status.code() != StatusCode::kAlreadyExists) return ExitWith(status);
  return ExitWith(
      Status(status.code(), status.reason(),
             std::string(status.message()) + ": stop it, or let it take the backup (BGSAVE, Database::Backup)"));
}

int RestoreEmbedded(const std::string& path, bool plain, const backup::LocationOptions& location, const std::string& id,
                    const backup::JobOptions& job,
                    const std::function<void(const backup::Manifest&, const backup::RestoreReport&, double)>& print) {
  Result<encryption::Options> keys = encryption::LoadKeys(location.keys);
  if (!keys.ok()) return ExitWith(keys.status());
  const auto store = OpenApartFrom(path, location, backup::LocationUse::kRead, *keys);
  if (!store.ok()) return ExitWith(store.status());
  backup::Repository repository(**store);
  const Result<backup::Manifest> manifest = repository.LoadFinished(id);
  if (!manifest.ok()) return ExitWith(manifest.status());
  if (const Status checked = CheckAuthenticated(**store, location); !checked.ok()) return ExitWith(checked);
  embedded::RestoredRows restored;
  double seconds = 0;
  if (plain) keys->master_keys.clear();
  const Status status =
      embedded::BuildDatabase(path, *keys, embedded::Signals::kHandle, [&](embedded::Core& core) -> Status {
        backup::JobOptions options = job;
        JobDisplay display(core.runtime(), options);
        ORRERY_ASSIGN_OR_RETURN(restored, embedded::RestoreInto(core, repository, *manifest, options));
        seconds = display.End();
        return Status::Ok();
      });
  if (status.ok()) {
    if (plain && (*store)->is_encrypted()) WarnOfPlainCopy(path);
    print(*manifest, {.rows = restored.rows, .bytes = restored.bytes, .expired_rows = restored.expired_rows}, seconds);
  }
  return ExitWith(status);
}

}  // namespace orrery::cli
