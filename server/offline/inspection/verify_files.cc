#include <array>

#include "server/offline/inspection/engine_files.h"
#include "server/offline/inspection/verify.h"
#include "storage/engine_options.h"
#include "storage/journal/reader.h"
#include "storage/rocks/blob_check.h"
#include "storage/rocks/manifest.h"
#include "storage/wal/wal_check.h"

namespace orrery::inspect {
namespace {

Status VerifyTable(StoppedDirectory& directory, const EngineFile& file) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, offline::TableFile::Open(directory.stored().Below(file.name)));
  return table->Verify();
}

Status VerifyBlobs(StoppedDirectory& directory, const EngineFile& file) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<File> opened, directory.disk().Open(file.name, OpenMode::kRead));
  return CheckBlobFile(*opened, file.live ? std::optional(file.live->family) : std::nullopt);
}

void NoteTornEnd(const std::string& file, Verdict& verdict) {
  verdict.warnings.push_back({.file = file,
                              .message =
                                  "its end is incomplete or damaged, and is ignored. A crash leaves such an end; "
                                  "after a clean stop it means that writes are lost"});
}

/// Requires: the logs as a whole have passed, so that any damage lies behind the last sync that they vouch for.
Status NoteTornWal(StoppedDirectory& directory, const EngineFile& file, Verdict& verdict) {
  std::array<WalFile, 1> log = {WalFile{.name = file.name}};
  ORRERY_ASSIGN_OR_RETURN(log[0].content, directory.disk().ReadFile(file.name, file.bytes));
  WalCheckReport report;
  CheckWal(log, &report).IgnoreError();  // One log cannot be judged alone; only its count matters.
  if (report.damaged_places > 0) NoteTornEnd(file.name, verdict);
  return Status::Ok();
}

void VerifyJournal(StoppedDirectory& directory, Verdict& verdict) {
  const auto reader = journal::Reader::Open(directory.disk(), kEngineFolder);
  if (!verdict.Expect(reader.status()) || *reader == nullptr) return;
  if (const auto torn = (*reader)->torn_at())
    NoteTornEnd(journal::SegmentPath(kEngineFolder, torn->generation), verdict);
}

bool VerifyManifest(StoppedDirectory& directory, Verdict& verdict) {
  const auto manifest = CheckManifest(directory.disk());
  if (!verdict.Expect(manifest.status())) return false;
  verdict.file_bytes += manifest->bytes;
  if (!manifest->torn_at) return true;
  verdict.warnings.push_back({.file = manifest->name,
                              .message = "its last record, at offset " + std::to_string(*manifest->torn_at) +
                                         ", is incomplete and is ignored. A crash may leave such a record"});
  return true;
}

}  // namespace

void VerifyEngineFiles(StoppedDirectory& directory, Verdict& verdict) {
  const bool has_sound_logs = verdict.Expect(offline::CheckLogsBeforeOpen(directory.disk()));
  VerifyJournal(directory, verdict);
  bool knows_live_files = VerifyManifest(directory, verdict);
  Result<std::vector<EngineFile>> files = std::vector<EngineFile>();
  if (knows_live_files) files = ListEngineFiles(directory);
  knows_live_files &= verdict.Expect(files.status());
  if (!knows_live_files) files = ListFilesOnDisk(directory);
  if (!verdict.Expect(files.status())) return;
  for (const EngineFile& file : *files) {
    if (file.kind != FileKind::kWal && knows_live_files && !file.live) continue;  // A crash may leave it unfinished.
    verdict.file_bytes += file.bytes;
    if (file.kind == FileKind::kWal) {
      ++verdict.wal_files;
      if (has_sound_logs && file.name.ends_with(".log"))
        verdict.Expect(NoteTornWal(directory, file, verdict), file.name);
      continue;
    }
    const bool is_table = file.kind == FileKind::kTable;
    ++(is_table ? verdict.tables : verdict.blob_files);
    if (!verdict.Expect(file.damage, file.name)) continue;
    verdict.Expect(is_table ? VerifyTable(directory, file) : VerifyBlobs(directory, file), file.name);
  }
}

}  // namespace orrery::inspect
