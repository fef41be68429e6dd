#include "cli/common/output.h"
#include "cli/inspect/print_rows.h"
#include "runtime/base/escape.h"
#include "server/offline/inspection/compact.h"
#include "server/offline/inspection/verify.h"

namespace orrery::inspect {
namespace {

nlohmann::json FindingsJson(const std::vector<Finding>& findings) {
  nlohmann::json all = nlohmann::json::array();
  for (const Finding& finding : findings) {
    all.push_back({{"message", EscapeLine(finding.message)}});
    if (!finding.file.empty()) all.back()["file"] = finding.file;
  }
  return all;
}

void PrintFindings(const char* label, const std::vector<Finding>& findings) {
  for (const Finding& finding : findings) {
    cli::Print("{}: {}\n", label, EscapeLine((finding.file.empty() ? "" : finding.file + ": ") + finding.message));
  }
}

}  // namespace

Status PrintVerdict(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const Verdict verdict, Verify(directory));
  if (arguments.json) {
    PrintJsonLine({{"ok", verdict.problems.empty()},
                   {"problem_count", verdict.problem_count},
                   {"problems", FindingsJson(verdict.problems)},
                   {"warnings", FindingsJson(verdict.warnings)},
                   {"tables", verdict.tables},
                   {"blob_files", verdict.blob_files},
                   {"wal_files", verdict.wal_files},
                   {"bytes", verdict.file_bytes},
                   {"records_checked", verdict.has_read_records},
                   {"regions", verdict.regions},
                   {"log_entries", verdict.log_entries},
                   {"rows", verdict.rows}});
    return verdict.ToStatus();
  }
  cli::Print("files: the manifest, {} tables, {} blob files, {} write-ahead logs; {} bytes\n", verdict.tables,
             verdict.blob_files, verdict.wal_files, verdict.file_bytes);
  if (verdict.has_read_records) {
    cli::Print("records: {} replicas, {} log entries, {} rows\n", verdict.regions, verdict.log_entries, verdict.rows);
  } else {
    cli::Print("records: not checked\n");
  }
  PrintFindings("warning", verdict.warnings);
  PrintFindings("problem", verdict.problems);
  cli::Print("{}\n", verdict.problems.empty() ? "ok" : fmt::format("problems: {}", verdict.problem_count));
  return verdict.ToStatus();
}

Status CompactAndPrint(const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const CompactedBytes bytes, CompactDirectory(arguments.directory, arguments.keys));
  if (arguments.json) {
    PrintJsonLine({{"bytes_before", bytes.before}, {"bytes_after", bytes.after}});
  } else {
    cli::Print("compacted from {} to {} bytes\n", bytes.before, bytes.after);
  }
  return Status::Ok();
}

}  // namespace orrery::inspect
