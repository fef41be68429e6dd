#pragma once

#include <string>
#include <vector>

#include "server/offline/inspection/replicas.h"
#include "server/offline/inspection/stopped_directory.h"

namespace orrery::inspect {

/// One problem or warning that a verification has found.
struct Finding {
  std::string file;  ///< Within the data directory; empty if the finding is about records, or the message names it.
  std::string message;
};

/// The problems that a verification has found, and the counts of what it has checked.
struct Verdict {
  static constexpr size_t kFindingsMax = 100;

  std::vector<Finding> problems;  ///< The first kFindingsMax.
  uint64_t problem_count = 0;
  std::vector<Finding> warnings;  ///< What a crash may leave, and a start copes with.

  uint64_t tables = 0;
  uint64_t blob_files = 0;
  uint64_t wal_files = 0;
  uint64_t file_bytes = 0;
  bool has_read_records = false;  ///< Not with damaged files.
  uint64_t regions = 0;
  uint64_t log_entries = 0;
  uint64_t rows = 0;

  /// Adds a problem unless `status` is ok. Returns whether it is.
  bool Expect(const Status& status, const std::string& file = "");
  /// kCorruption with the first problem, if there is one.
  Status ToStatus() const;
};

/// Compares every checksum of the manifest, the write-ahead logs, and the live tables and blob files.
void VerifyEngineFiles(StoppedDirectory& directory, Verdict& verdict);
/// The Raft state, log and state machine of each replica, and that replicas do not overlap.
void VerifyReplicas(EngineReader& engine, const StoreReplicas& store, Verdict& verdict);
/// That each row of a store decodes, and that transactional records agree with each other.
void VerifyStoreRows(const offline::OfflineEngine& engine, const StoreReplicas& store, Verdict& verdict);
/// That each row of an embedded database decodes.
void VerifyEmbeddedRows(EngineReader& engine, Verdict& verdict);

/// All of these that apply, and the directory's other files. Damage goes into the verdict; the only error is
/// kVersionMismatch, for a later storage format.
Result<Verdict> Verify(StoppedDirectory& directory);

}  // namespace orrery::inspect
