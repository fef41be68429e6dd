#include "server/offline/inspection/verify.h"

#include "server/store/known_cluster.h"
#include "storage/offline/table_file.h"

namespace orrery::inspect {
namespace {

/// The next start needs them to finish the snapshots that were being installed.
void VerifyStagedTables(const offline::StoredPath& directory, const StoreReplicas& store, Verdict& verdict) {
  for (const PendingImport& import : store.imports) {
    for (const PendingImport::File& file : import.files) {
      if (!file.has_rows) continue;
      const std::string name = "engine.import/" + file.name;
      const auto table = offline::TableFile::Open(directory.Below(name));
      verdict.Expect(table.ok() ? (*table)->Verify() : table.status(), name);
      ++verdict.tables;
    }
  }
}

Status VerifyRecords(StoppedDirectory& directory, Verdict& verdict) {
  Result<offline::OfflineEngine> engine = directory.OpenEngine();
  if (engine.code() == StatusCode::kVersionMismatch) return engine.status();
  if (!verdict.Expect(engine.status())) return Status::Ok();
  if (directory.is_embedded()) {
    VerifyEmbeddedRows(*engine, verdict);
  } else {
    const Result<StoreReplicas> store = ReadReplicas(*engine);
    if (!verdict.Expect(store.status())) return Status::Ok();
    VerifyStagedTables(directory.stored(), *store, verdict);
    VerifyReplicas(*engine, *store, verdict);
    VerifyStoreRows(*engine, *store, verdict);
  }
  verdict.has_read_records = true;
  return Status::Ok();
}

}  // namespace

bool Verdict::Expect(const Status& status, const std::string& file) {
  if (status.ok()) return true;
  if (++problem_count <= kFindingsMax) problems.push_back({.file = file, .message = std::string(status.message())});
  return false;
}

Status Verdict::ToStatus() const {
  if (problems.empty()) return Status::Ok();
  const Finding& first = problems.front();
  std::string message = first.file.empty() ? first.message : first.file + ": " + first.message;
  if (problem_count > 1) message += " (and " + std::to_string(problem_count - 1) + " more)";
  return Status(StatusCode::kCorruption, message);
}

Result<Verdict> Verify(StoppedDirectory& directory) {
  Verdict verdict;
  VerifyEngineFiles(directory, verdict);
  if (verdict.problems.empty()) ORRERY_RETURN_IF_ERROR(VerifyRecords(directory, verdict));
  verdict.Expect(ReadKnownCluster(directory.disk()).status(), kKnownClusterFile);
  return verdict;
}

}  // namespace orrery::inspect
