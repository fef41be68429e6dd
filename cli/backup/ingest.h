#pragma once

#include <string>

#include "cli/kv/load.h"
#include "client/backup/job.h"

namespace orrery::cli {

/// The options of `kv load --ingest`.
struct IngestOptions {
  backup::JobOptions job;
  std::string temp_directory;  ///< Empty: TMPDIR, else /tmp.
};

/// `kv load --ingest`: checks and sorts all records, then writes them as a restore does and prints how many. The same
/// records resume an interrupted import. kAlreadyExists: the cluster has a raw key between the first and the last
/// record's. Other errors as backup::Restore. Suspends.
Status IngestFile(Session& session, const LoadOptions& load, const IngestOptions& options);

}  // namespace orrery::cli
