#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/inspect/print_rows.h"
#include "server/offline/inspection/engine_files.h"

namespace orrery::inspect {
namespace {

struct FamilyTotals {
  uint64_t tables = 0;
  uint64_t table_bytes = 0;
  uint64_t entries = 0;
  uint64_t deletions = 0;
  uint64_t blob_files = 0;
  uint64_t blob_bytes = 0;
};

Result<FamilyTotals> TotalsOf(const std::vector<EngineFile>& files, ColumnFamily family) {
  FamilyTotals totals;
  for (const EngineFile& file : files) {
    if (!file.live || file.live->family != family) continue;
    ORRERY_RETURN_IF_ERROR(file.damage.Wrap(file.name));
    ++(file.table ? totals.tables : totals.blob_files);
    (file.table ? totals.table_bytes : totals.blob_bytes) += file.bytes;
    if (!file.table) continue;
    totals.entries += file.table->entries;
    totals.deletions += file.table->deletions;
  }
  return totals;
}

Status AddFamilies(const offline::OfflineEngine& engine, const std::vector<EngineFile>& files, nlohmann::json& json,
                   std::string& text) {
  cli::Table table(
      {"family", "tables", "table bytes", "entries", "deletions", "blob files", "blob bytes", "only in the WAL"});
  for (int i = 0; i < kColumnFamilyCount; ++i) {
    const auto family = static_cast<ColumnFamily>(i);
    ORRERY_ASSIGN_OR_RETURN(const FamilyTotals totals, TotalsOf(files, family));
    const std::pair<const char*, uint64_t> figures[] = {{"tables", totals.tables},
                                                        {"table_bytes", totals.table_bytes},
                                                        {"entries", totals.entries},
                                                        {"deletions", totals.deletions},
                                                        {"blob_files", totals.blob_files},
                                                        {"blob_bytes", totals.blob_bytes},
                                                        {"wal_entries", engine.UnflushedChanges(family)}};
    std::vector<std::string> cells = {std::string(ColumnFamilyName(family))};
    for (const auto& [name, number] : figures) {
      json["families"][cells.front()][name] = number;
      cells.push_back(std::to_string(number));
    }
    table.Add(cells);
  }
  text += "\n" + table.ToString();
  return Status::Ok();
}

Status AddStore(const StoreIdent& ident, EngineReader& engine, nlohmann::json& json, std::string& text) {
  ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
  ORRERY_RETURN_IF_ERROR(store.FirstDamage());
  const bool has_pd = store.Find(kPdRegion).ok();
  const size_t regions = store.replicas.size() - (has_pd ? 1 : 0);
  const std::string incarnation = fmt::format("{:016x}", ident.incarnation.value());
  json.update({{"cluster", ident.cluster},
               {"store", ident.store.value()},
               {"incarnation", ident.incarnation.value()},
               {"incarnation_hex", incarnation},
               {"format", ident.format},
               {"regions", regions},
               {"has_pd", has_pd}});
  text += fmt::format("store {} of cluster {}, incarnation {}, prepared for cluster version {}\nregions: {}{}\n",
                      ident.store.value(), Printable(ident.cluster), incarnation, ident.format, regions,
                      has_pd ? ", and the placement driver" : "");
  return Status::Ok();
}

}  // namespace

Status PrintStats(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<EngineFile> files, ListEngineFiles(directory));
  uint64_t wal_bytes = 0;
  for (const EngineFile& file : files) wal_bytes += file.kind == FileKind::kWal ? file.bytes : 0;
  const uint64_t bytes = directory.disk().UsedBytes();
  nlohmann::json json = {{"type", directory.is_embedded() ? "embedded" : "store"},
                         {"bytes", bytes},
                         {"wal_bytes", wal_bytes},
                         {"starts", engine.boots()},
                         {"last_sequence", engine.last_sequence()}};
  std::string text = directory.is_embedded() ? "embedded database\n" : "";
  if (!directory.is_embedded()) ORRERY_RETURN_IF_ERROR(AddStore(directory.ident(), engine, json, text));
  text += fmt::format("bytes: {}, of which {} in the write-ahead log (WAL)\nstarts: {}\nlast sequence number: {}\n",
                      bytes, wal_bytes, engine.boots(), engine.last_sequence());
  ORRERY_RETURN_IF_ERROR(AddFamilies(engine, files, json, text));
  arguments.json ? PrintJsonLine(json) : cli::Print("{}", text);
  return Status::Ok();
}

}  // namespace orrery::inspect
