#include <set>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/output_file.h"
#include "cli/common/table.h"
#include "cli/inspect/print_rows.h"
#include "cli/kv/scan.h"
#include "server/offline/inspection/keyspaces.h"

namespace orrery::inspect {
namespace {

void PrintCaveats(const Caveats& caveats) {
  if (caveats.has_gaps) PrintNote("this store holds only a part of the range: see `regions`");
  if (!caveats.unapplied.empty()) {
    const size_t others = caveats.unapplied.size() - 1;
    PrintNote(fmt::format("region {}{} has log entries that are not applied, and may hold newer writes: see `log`",
                          caveats.unapplied.front().value(), others > 0 ? fmt::format(", like {} more,", others) : ""));
  }
  if (caveats.locked_keys > 0) {
    PrintNote(fmt::format("keys with a change by a transaction that may have committed: {}; see `locks`",
                          caveats.locked_keys));
  }
  if (caveats.collected != Timestamp()) {
    PrintNote("garbage collection may have removed versions up to " + ToString(caveats.collected));
  }
}

nlohmann::json PairJson(const StoredPair& pair, bool keys_only) {
  nlohmann::json line;
  cli::SetBytes(line, "key", pair.key);
  if (!keys_only) cli::SetBytes(line, "value", pair.value);
  if (pair.expires_ms != 0) line["expires_ms"] = pair.expires_ms;
  if (pair.commit != Timestamp()) line["commit_ts"] = pair.commit.value();
  if (pair.locked) line["locked"] = true;
  return line;
}

void NoteFences(const StoreReplicas& store, const PairQuery& query) {
  const auto rows = query.rows();
  std::set<std::string> jobs;
  for (const Replica& replica : store.replicas) {
    for (const Fence& fence : replica.fences) {
      if (fence.Overlaps(rows.begin, rows.end)) jobs.insert(fence.ToString());
    }
  }
  for (const std::string& job : jobs) PrintNote("keys may be missing: they are closed by the unfinished " + job);
}

/// The pair of the key that `query` starts at, if there is one.
Result<Caveats> VisitOneKey(const StoppedDirectory& directory, offline::OfflineEngine& engine, PairQuery query,
                            PairVisitor visit) {
  query.end = query.start + '\0';
  if (directory.is_embedded()) {
    ORRERY_RETURN_IF_ERROR(ScanEmbedded(engine, query, visit));
    return Caveats();
  }
  ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
  ORRERY_RETURN_IF_ERROR(ReplicaOfRow(store, query.rows().begin).status());
  ORRERY_ASSIGN_OR_RETURN(Caveats caveats, ScanStore(engine, store, query, visit));
  NoteFences(store, query);
  caveats.has_gaps = false;  // A border may lie between the key and its successor.
  return caveats;
}

}  // namespace

Result<PairQuery> QueryOf(const StoppedDirectory& directory, EngineReader& engine, const InspectArguments& arguments) {
  if (directory.is_embedded() && (arguments.kind || arguments.keyspace || arguments.at)) {
    return Status(StatusCode::kInvalidArgument, "--kind, --keyspace and --at do not apply to an embedded database");
  }
  PairQuery query{.mode = arguments.kind == "txn" ? KeyMode::kTransactional : KeyMode::kRaw,
                  .column_family = arguments.column_family,
                  .start = arguments.start,
                  .end = arguments.end,
                  .reverse = arguments.reverse,
                  .with_expired = arguments.expired};
  if (!arguments.prefix.empty()) {
    query.start = arguments.prefix;
    query.end = cli::PrefixRange(arguments.prefix).end.value_or("");
  }
  if (query.mode != KeyMode::kRaw && !query.column_family.empty()) {
    return Status(StatusCode::kInvalidArgument, "--column-family does not apply to --kind txn");
  }
  if (arguments.at) {
    if (query.mode == KeyMode::kRaw) return Status(StatusCode::kInvalidArgument, "--at needs --kind txn");
    query.at = Timestamp(*arguments.at);
  }
  if (arguments.keyspace) {
    ORRERY_ASSIGN_OR_RETURN(query.keyspace, FindKeyspace(engine, *arguments.keyspace));
  }
  return query;
}

Status PrintValue(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(PairQuery query, QueryOf(directory, engine, arguments));
  query.start = arguments.key;
  std::optional<Bytes> value;
  nlohmann::json line = {{"value", nullptr}};
  cli::SetBytes(line, "key", arguments.key);
  const auto keep = [&](const StoredPair& pair) {
    value = pair.value;
    if (arguments.json) line = PairJson(pair, false);
    return false;
  };
  ORRERY_ASSIGN_OR_RETURN(const Caveats caveats, VisitOneKey(directory, engine, query, keep));
  if (value && !arguments.file.empty()) {
    const bool is_encrypted = directory.stored().keys != nullptr;
    ORRERY_RETURN_IF_ERROR(cli::WriteOutputFile(arguments.file, *value,
                                                is_encrypted ? cli::DataSource::kEncrypted : cli::DataSource::kPlain));
  }
  if (arguments.json) {
    line["found"] = value.has_value();
    if (caveats.locked_keys > 0) line["locked"] = true;
    PrintJsonLine(line);
  } else if (value && arguments.file.empty()) {
    cli::Print("{}\n", Printable(*value, SIZE_MAX));
  }
  PrintCaveats(caveats);
  return value ? Status::Ok() : Status(StatusCode::kNotFound, "key " + Printable(arguments.key) + " is absent");
}

Status PrintPairs(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(const PairQuery query, QueryOf(directory, engine, arguments));
  RowLimit limit(arguments);
  const auto print = [&](const StoredPair& pair) {
    if (!limit.Admit()) return false;
    if (arguments.json) {
      cli::Print("{}\n", PairJson(pair, arguments.keys_only).dump());
    } else if (arguments.keys_only) {
      cli::Print("{}\n", Printable(pair.key, SIZE_MAX));
    } else {
      cli::Print("{}\t{}\n", Printable(pair.key, SIZE_MAX), Printable(pair.value, kValueTextBytes));
    }
    return true;
  };
  if (directory.is_embedded()) {
    ORRERY_RETURN_IF_ERROR(ScanEmbedded(engine, query, print));
  } else {
    ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
    ORRERY_ASSIGN_OR_RETURN(const Caveats caveats, ScanStore(engine, store, query, print));
    PrintCaveats(caveats);
    NoteFences(store, query);
  }
  return limit.Finish();
}

Status PrintKeyspaces(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(const auto keyspaces, ListKeyspaces(engine));
  cli::Table table({"keyspace", "number", "raw rows", "txn rows"});
  nlohmann::json all = nlohmann::json::array();
  for (const auto& [number, use] : keyspaces) {
    table.Add({use.name.empty() ? "-" : use.name, std::to_string(number), use.has_raw_rows ? "yes" : "no",
               use.has_txn_rows ? "yes" : "no"});
    all.push_back({{"keyspace", use.name.empty() ? nlohmann::json() : nlohmann::json(use.name)},
                   {"number", number},
                   {"has_raw_rows", use.has_raw_rows},
                   {"has_txn_rows", use.has_txn_rows}});
  }
  cli::Print("{}", arguments.json ? cli::DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

}  // namespace orrery::inspect
