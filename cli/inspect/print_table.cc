#include <array>
#include <filesystem>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/inspect/print_rows.h"
#include "storage/offline/read_only_env.h"
#include "storage/offline/table_file.h"

namespace orrery::inspect {
namespace {

using offline::TableEntry;

void PrintTableSummary(const offline::TableSummary& table, bool json) {
  const std::string_view family = table.family ? ColumnFamilyName(*table.family) : "unknown";
  if (json) {
    return PrintJsonLine({{"family", table.family ? nlohmann::json(family) : nlohmann::json()},
                          {"entries", table.entries},
                          {"deletions", table.deletions},
                          {"data_bytes", table.data_bytes},
                          {"index_bytes", table.index_bytes},
                          {"filter_bytes", table.filter_bytes},
                          {"compression", table.compression}});
  }
  cli::Print("family {}: {} entries, of which {} deletions; {} bytes of data, {} of index, {} of filter; {}\n", family,
             table.entries, table.deletions, table.data_bytes, table.index_bytes, table.filter_bytes,
             Printable(table.compression));
  cli::Print("sequence\ttype\tkey\tstored value\n");
}

void PrintTableEntry(std::optional<ColumnFamily> family, const TableEntry& entry, bool json) {
  constexpr std::array kTypes = {"put", "delete", "blob", "other"};
  const char* const type = kTypes.at(static_cast<size_t>(entry.kind));
  const bool is_blob = entry.kind == TableEntry::Kind::kBlob;
  const std::string blob_file = is_blob ? fmt::format("{:06}.blob", entry.blob_file) : "";
  if (!json) {
    return cli::Print("{}\t{}\t{}\t{}\n", entry.sequence, type, PlaceText(family, entry.key),
                      is_blob ? fmt::format("{} bytes at {} of {}", entry.blob_bytes, entry.blob_offset, blob_file)
                              : Printable(entry.value, kValueTextBytes));
  }
  nlohmann::json line = {{"sequence", entry.sequence}, {"type", type}, {"place", PlaceText(family, entry.key)}};
  cli::SetBytes(line, "key", entry.key);
  if (is_blob) {
    line["blob"] = {{"file", blob_file}, {"offset", entry.blob_offset}, {"bytes", entry.blob_bytes}};
  } else if (entry.kind != TableEntry::Kind::kDelete) {
    cli::SetBytes(line, "value", entry.value);
  }
  cli::Print("{}\n", line.dump());
}

Status PrintTableAt(const offline::StoredPath& file, const InspectArguments& arguments) {
  const std::string& path = file.path;
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) {
    return Status(StatusCode::kInvalidArgument, error ? error.message() : "not a file");
  }
  const auto table = offline::TableFile::Open(file);
  if (table.code() == StatusCode::kCorruption) {
    const std::filesystem::path root = std::filesystem::absolute(path, error).parent_path().parent_path();
    if (file.keys == nullptr && std::filesystem::exists(root / encryption::kKeyRecordName, error)) {
      return Status(StatusCode::kWrongTarget, "the table is encrypted: run `orrery inspect DIR sst FILE` with the key");
    }
    // Only the name tells a damaged table from a file that never was one.
    if (path.ends_with(".sst")) return table.status().Wrap("damaged, or not an SST file");
    return Status(StatusCode::kInvalidArgument, "not an SST file");
  }
  ORRERY_RETURN_IF_ERROR(table.status());
  const offline::TableSummary summary = (*table)->Summary();
  PrintTableSummary(summary, arguments.json);
  RowLimit limit(arguments);
  uint64_t shown = 0;
  bool is_whole = true;
  ORRERY_RETURN_IF_ERROR((*table)->ForEach([&](const TableEntry& entry) {
    is_whole = limit.Admit();
    if (is_whole) PrintTableEntry(summary.family, entry, arguments.json);
    ++shown;
    return is_whole;
  }));
  if (is_whole && shown < summary.entries) {
    PrintNote(fmt::format("{} entries are hidden by newer ones of the same key", summary.entries - shown));
  }
  return limit.Finish();
}

}  // namespace

Status PrintTable(const InspectArguments& arguments) {
  std::error_code error;
  if (arguments.file.empty()) {
    if (!std::filesystem::is_directory(arguments.directory, error))
      return PrintTableAt({.path = arguments.directory}, arguments);
    return Status(StatusCode::kInvalidArgument, "name a table: `files` lists them");
  }
  ORRERY_ASSIGN_OR_RETURN(const auto directory, StoppedDirectory::Open(arguments.directory, arguments.keys));
  const std::filesystem::path name = arguments.file;
  const std::filesystem::path root = arguments.directory;
  std::filesystem::path path = name.has_parent_path() ? root / name : root / kEngineFolder / name;
  if (!std::filesystem::exists(path, error) && name.has_parent_path()) path = name;  // As a shell completes it.
  return PrintTableAt({.path = path.string(), .keys = directory->stored().keys}, arguments).Wrap(arguments.file);
}

}  // namespace orrery::inspect
