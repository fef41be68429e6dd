#include "cli/backup/ingest.h"

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "api/backup_rows.h"
#include "api/pd/pd_api.h"
#include "api/pd/pd_states.h"
#include "cli/backup/commands.h"
#include "cli/backup/record_sorter.h"
#include "cli/backup/reporting.h"
#include "cli/backup/spill_store.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/kv/record_pass.h"
#include "client/backup/layers.h"
#include "client/backup/restore.h"
#include "client/backup/verify.h"
#include "client/pd_client.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

/// The records of an input in the form of a backup.
struct Import {
  backup::Manifest manifest;
  Bytes first_key;
  Bytes last_key;
  uint64_t records = 0;  ///< Of the input, where a key may have several.
  uint64_t input_bytes = 0;
};

std::string TempDirectory(const IngestOptions& options) {
  if (!options.temp_directory.empty()) return options.temp_directory;
  const char* const named = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe): nothing sets the environment.
  return named != nullptr && *named != '\0' ? named : "/tmp";
}

/// Adds the next segment to the import. False: it was the last. Blocks.
Result<bool> PackSegment(RecordSorter& sorter, backup::Repository& repository, size_t segment_bytes, Import& import) {
  Bytes rows;
  const auto add = [&](ByteView key, ByteView value) {
    if (import.first_key.empty()) import.first_key = key;
    import.last_key = key;
    AppendBackupRow({.key = RowKey(KeyMode::kRaw, {}, key), .value = value}, rows);
  };
  bool more = true;
  while (more && rows.size() < segment_bytes) {
    ORRERY_ASSIGN_OR_RETURN(more, sorter.Next(add));
  }
  if (rows.empty()) return false;
  std::vector<backup::Segment>& segments = import.manifest.segments;
  const KeySpan range{
      .begin = segments.empty() ? RowKey(KeyMode::kRaw, {}, import.first_key) : segments.back().range.end,
      .end = RowKey(KeyMode::kRaw, {}, import.last_key + '\0')};
  ORRERY_ASSIGN_OR_RETURN(backup::Segment segment, backup::Summarize(range, rows));
  ORRERY_ASSIGN_OR_RETURN(backup::Chunk chunk, repository.WriteChunk(import.manifest.id, rows));
  segment.layers.push_back(std::move(chunk));
  segments.push_back(std::move(segment));
  return more;
}

/// Reads and sorts the input into `repository`. Suspends.
Result<Import> PrepareImport(Session& session, const LoadOptions& load, const std::string& directory,
                             const backup::JobOptions& job, backup::Repository& repository) {
  Runtime& runtime = session.runtime;
  ORRERY_ASSIGN_OR_RETURN(SpillFile file, SpillFile::Create(directory));
  RecordSorter sorter(std::move(file), {});
  RecordPass pass(session, load, "reading");
  backup::Pace reading(runtime, job, "reading", 0);
  ORRERY_RETURN_IF_ERROR(pass.RunInOrder([&](const Record& record) {
    reading.Skipped(record.key.size() + record.value.size());
    return sorter.Add(record.key, record.value);
  }));
  ORRERY_RETURN_IF_ERROR(backup::OffLoop(runtime, [&] { return sorter.Finish(); }));

  Import import;
  import.records = pass.records();
  import.input_bytes = pass.bytes();
  import.manifest.id = backup::MakeBackupId(0, 0);
  backup::Pace sorting(runtime, job, "sorting", 0);
  for (bool more = true; more;) {
    ORRERY_ASSIGN_OR_RETURN(
        more, backup::OffLoop(runtime, [&] { return PackSegment(sorter, repository, job.segment_bytes, import); }));
    if (more) sorting.Skipped(import.manifest.segments.back().bytes);
  }
  return import;
}

/// Depends only on the keys and their last values.
std::string SourceOf(const backup::Manifest& manifest) {
  backup::Digest digest;
  for (const backup::Segment& segment : manifest.segments) {
    digest = backup::Digest::Of(digest.ToString() + segment.digest.ToString());
  }
  return "import " + digest.ToString();
}

/// The same raw row, or bound of rows, in another keyspace than the default one.
Bytes InKeyspace(const Bytes& row_key, Keyspace keyspace) {
  const Bytes front = PlainKey(KeyMode::kRaw, keyspace, "");
  ORRERY_ASSERT(row_key.starts_with(PlainKey(KeyMode::kRaw, Keyspace(), "")));
  return front + row_key.substr(front.size());
}

/// kNoSpace if the stores have less room than all replicas of the rows need. Says nothing of an import that is resumed
/// or that will be compressed, or if the placement driver does not tell. Suspends.
Status CheckRoom(const Session& session, backup::Cluster& cluster, const Import& import,
                 const std::vector<KeySpan>& target) {
  if (cluster.pd() == nullptr || session.cluster.options.engine.compress) return Status::Ok();
  const PdOverview overview = cluster.pd()->Overview(cluster.Soon()).value_or(PdOverview());
  uint64_t free_bytes = 0;
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() == StoreCondition::kTombstone) continue;
    if (store.capacity_bytes == 0) return Status::Ok();
    free_bytes += store.free_bytes;
  }
  uint64_t bytes = 0;
  for (const backup::Segment& segment : import.manifest.segments) bytes += segment.bytes * overview.replicas;
  if (bytes <= free_bytes) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Fence> unfinished, cluster.ListFences(target));
  if (!unfinished.empty()) return Status::Ok();
  return {StatusCode::kNoSpace,
          fmt::format("the import needs {} MiB with its replicas, and the stores have {} MiB; nothing was written",
                      bytes >> 20, free_bytes >> 20)};
}

Result<backup::RestoreReport> WriteImport(Session& session, backup::Repository& repository, const Import& import,
                                          backup::RestoreOptions options) {
  const std::vector<backup::Segment>& segments = import.manifest.segments;
  backup::RestoreReport report;
  if (segments.empty()) return report;
  options.source = SourceOf(import.manifest);
  options.target = {{.begin = InKeyspace(segments.front().range.begin, session.keyspace),
                     .end = InKeyspace(segments.back().range.end, session.keyspace)}};
  options.only = Keyspace{};
  options.into = session.keyspace;
  options.stage = "importing";
  options.verify_first = false;  // This process has just written it.
  const StopHint hint(backup::kRestoreLeftClosed);
  const Status status = WithBackupCluster(session, [&](backup::Cluster& cluster) -> Status {
    ORRERY_RETURN_IF_ERROR(CheckRoom(session, cluster, import, options.target));
    ORRERY_ASSIGN_OR_RETURN(report, backup::Restore(cluster, repository, import.manifest, options));
    return Status::Ok();
  });
  if (status.ok()) return report;
  if (status.code() != StatusCode::kAlreadyExists) return status;
  return Status(status.code(), status.reason(),
                fmt::format("{}; --ingest needs all keys from {} to {} to be absent, a plain load does not",
                            status.message(), Printable(import.first_key), Printable(import.last_key)));
}

}  // namespace

Status IngestFile(Session& session, const LoadOptions& load, const IngestOptions& options) {
  const std::string directory = TempDirectory(options);
  ORRERY_ASSIGN_OR_RETURN(SpillFile file, SpillFile::Create(directory));
  SpillStore store(std::move(file));
  backup::Repository repository(store);
  backup::RestoreOptions restore{.job = options.job, .target = {}};
  restore.job.concurrency = std::min(restore.job.concurrency, load.concurrency);
  JobDisplay display(session.runtime, restore.job);
  restore.notice = [&display](const std::string& text) { display.Notice(text); };

  ORRERY_ASSIGN_OR_RETURN(const Import import, PrepareImport(session, load, directory, restore.job, repository));
  ORRERY_ASSIGN_OR_RETURN(const backup::RestoreReport report, WriteImport(session, repository, import, restore));
  const double seconds = display.End();
  const uint64_t keys = backup::SizesOf(import.manifest).rows;
  if (session.json) {
    Print("{}\n", DumpJson({{"records", import.records},
                            {"bytes", import.input_bytes},
                            {"keys", keys},
                            {"written_keys", report.rows},
                            {"resumed", report.resumed}}));
  } else {
    Print("ingested {} records with {} keys, {} bytes, in {:.1f} s{}\n", import.records, keys, import.input_bytes,
          seconds, report.resumed ? fmt::format("; this run wrote {} of the keys", report.rows) : "");
  }
  return Status::Ok();
}

}  // namespace orrery::cli
