#include "cli/common/output.h"
#include "cli/inspect/print_rows.h"
#include "server/offline/inspection/versions.h"

namespace orrery::inspect {
namespace {

void PrintLock(const RowKeyParts& key, const txn::LockRecord& lock, bool json) {
  const Bytes row_key = RowKey(key.mode, key.keyspace, key.user_key);
  if (!json) return cli::Print("{}\tlock: {}\n", PlaceText(ColumnFamily::kLock, row_key), LockText(lock));
  nlohmann::json line = LockJson(lock);
  line["record"] = "lock";
  SetRowKey(line, row_key);
  PrintJsonLine(line);
}

void PrintVersion(const txn::Version& version, bool json) {
  if (!json) {
    return cli::Print("{}\t{}\t{}\n", version.commit.value(), TimeText(PhysicalMs(version.commit)),
                      CommitText(version.record));
  }
  nlohmann::json line = CommitJson(version.record);
  line["record"] = "version";
  line["commit_ts"] = version.commit.value();
  PrintJsonLine(line);
}

}  // namespace

Status PrintVersions(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(const PairQuery query, QueryOf(directory, engine, arguments));
  ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
  const Bytes row_key = RowKey(KeyMode::kTransactional, query.keyspace, arguments.key);
  ORRERY_ASSIGN_OR_RETURN(const Replica* const replica, ReplicaOfRow(store, row_key));
  RowLimit limit(arguments);
  bool found = false;
  ORRERY_RETURN_IF_ERROR(
      ForEachLock(engine, store, {.begin = row_key, .end = row_key + '\0'}, [&](const auto& key, const auto& lock) {
        found = true;
        if (limit.Admit()) PrintLock(key, lock, arguments.json);
        return false;
      }));
  ORRERY_RETURN_IF_ERROR(ForEachVersion(SnapshotOf(engine, *replica), row_key, [&](const txn::Version& version) {
    found = true;
    if (!limit.Admit()) return false;
    PrintVersion(version, arguments.json);
    return true;
  }));
  if (found) return limit.Finish();
  return Status(StatusCode::kNotFound, "transactional key " + Printable(arguments.key) + " has no version and no lock");
}

Status PrintLocks(StoppedDirectory& directory, const InspectArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(offline::OfflineEngine engine, directory.OpenEngine());
  ORRERY_ASSIGN_OR_RETURN(PairQuery query, QueryOf(directory, engine, arguments));
  ORRERY_ASSIGN_OR_RETURN(const StoreReplicas store, ReadReplicas(engine));
  query.mode = KeyMode::kTransactional;
  const bool wants_all = !arguments.keyspace && query.start.empty() && query.end.empty();
  RowLimit limit(arguments);
  ORRERY_RETURN_IF_ERROR(
      ForEachLock(engine, store, wants_all ? KeyRange() : query.rows(), [&](const auto& key, const auto& lock) {
        if (!limit.Admit()) return false;
        PrintLock(key, lock, arguments.json);
        return true;
      }));
  return limit.Finish();
}

}  // namespace orrery::inspect
