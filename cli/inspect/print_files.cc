#include <array>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/inspect/print_rows.h"
#include "runtime/base/hex.h"
#include "server/offline/inspection/engine_files.h"
#include "storage/rocks/manifest.h"

namespace orrery::inspect {
namespace {

constexpr size_t kKeyTextBytes = 40;

const char* FileKindName(FileKind kind) {
  constexpr std::array kNames = {"table", "blob", "wal"};
  return kNames.at(static_cast<size_t>(kind));
}

const char* FileState(const EngineFile& file) {
  if (!file.damage.ok()) return "damaged";
  return file.live || file.kind == FileKind::kWal ? "live" : "unused";
}

std::string ShortPlace(ColumnFamily family, ByteView key) {
  const std::string text = PlaceText(family, key);
  return text.size() <= kKeyTextBytes ? text : text.substr(0, kKeyTextBytes) + "...";
}

std::vector<std::string> FileCells(const EngineFile& file) {
  std::string level = "-";
  std::string entries = "-";
  std::string dead = "-";
  std::string keys = "-";
  if (file.live && file.kind == FileKind::kBlob) {
    entries = std::to_string(file.live->blobs);
    dead = std::to_string(file.live->garbage_blobs);
  } else if (file.live) {
    level = std::to_string(file.live->level);
    keys = ShortPlace(file.live->family, file.live->first_key) + " .. " +
           ShortPlace(file.live->family, file.live->last_key);
  }
  if (file.table) {
    entries = std::to_string(file.table->entries);
    dead = std::to_string(file.table->deletions);
  }
  const std::string family(file.live ? ColumnFamilyName(file.live->family) : "-");
  return {file.name, FileState(file), family, level, std::to_string(file.bytes), entries, dead, keys};
}

nlohmann::json FileJson(const EngineFile& file) {
  nlohmann::json json = {
      {"file", file.name}, {"type", FileKindName(file.kind)}, {"state", FileState(file)}, {"bytes", file.bytes}};
  if (!file.damage.ok()) json["error"] = file.damage.message();
  if (!file.live) return json;
  json["family"] = ColumnFamilyName(file.live->family);
  if (file.kind == FileKind::kBlob) {
    json["blobs"] = file.live->blobs;
    json["garbage_blobs"] = file.live->garbage_blobs;
    json["garbage_bytes"] = file.live->garbage_bytes;
    return json;
  }
  json["level"] = file.live->level;
  json["first_key"] = Hex(file.live->first_key);
  json["last_key"] = Hex(file.live->last_key);
  if (!file.table) return json;
  json["entries"] = file.table->entries;
  json["deletions"] = file.table->deletions;
  return json;
}

void PrintEdit(const ManifestEdit& edit, bool json) {
  constexpr std::array kTypes = {"add_table",    "remove_table", "add_blobs",
                                 "blob_garbage", "close_wal",    "remove_wals_before"};
  constexpr std::array kSuffixes = {"sst", "sst", "blob", "blob", "log", "log"};
  const std::string family = edit.family < kColumnFamilyNames.size() ? std::string(kColumnFamilyNames[edit.family])
                                                                     : std::to_string(edit.family);
  nlohmann::json line = {{"offset", edit.offset}, {"family", family}, {"changes", nlohmann::json::array()}};
  std::string text = edit.new_family ? "; create the family" : "";
  if (edit.new_family) line["creates_family"] = true;
  const auto add_number = [&](nlohmann::json& object, const char* name, const char* lead,
                              std::optional<uint64_t> number) {
    if (!number) return;
    object[name] = *number;
    text += fmt::format("{}{} {}", lead, name, *number);
  };
  for (const ManifestChange& change : edit.changes) {
    const auto kind = static_cast<size_t>(change.kind);
    const std::string file = fmt::format("{:06}.{}", change.file, kSuffixes.at(kind));
    text += fmt::format("; {} {}", kTypes.at(kind), file);
    nlohmann::json& object = line["changes"].emplace_back(nlohmann::json{{"type", kTypes.at(kind)}, {"file", file}});
    add_number(object, "level", " ", change.level);
    add_number(object, "bytes", " ", change.bytes);
  }
  add_number(line, "log_number", "; ", edit.log_number);
  add_number(line, "next_file", "; ", edit.next_file);
  add_number(line, "last_sequence", "; ", edit.last_sequence);
  if (json) return PrintJsonLine(line);
  cli::Print("{:<9} {:<8} {}\n", edit.offset, family, text.empty() ? "-" : text.substr(2));
}

}  // namespace

Status PrintFiles(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<EngineFile> files, ListEngineFiles(directory));
  cli::Table table({"file", "state", "family", "level", "bytes", "entries", "deleted", "keys"});
  nlohmann::json all = nlohmann::json::array();
  Status damage;
  for (const EngineFile& file : files) {
    table.Add(FileCells(file));
    all.push_back(FileJson(file));
    if (damage.ok()) damage = file.damage.Wrap(file.name);
  }
  cli::Print("{}", arguments.json ? cli::DumpJson(all) + "\n" : table.ToString());
  return damage;
}

Status PrintManifest(StoppedDirectory& directory, const InspectArguments& arguments) {
  if (!arguments.json) cli::Print("{:<9} {:<8} {}\n", "offset", "family", "edit");
  const auto print = [&](const ManifestEdit& edit) {
    PrintEdit(edit, arguments.json);
    return cli::OutputStatus();
  };
  ORRERY_ASSIGN_OR_RETURN(const ManifestSummary manifest, ReadManifest(directory.disk(), print));
  if (!arguments.json) cli::Print("{}: {} edits, {} bytes\n", manifest.name, manifest.edits, manifest.bytes);
  if (manifest.torn_at)
    PrintNote(fmt::format("the record at offset {} is incomplete and is ignored", *manifest.torn_at));
  return Status::Ok();
}

}  // namespace orrery::inspect
