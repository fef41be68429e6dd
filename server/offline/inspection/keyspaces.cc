#include "server/offline/inspection/keyspaces.h"

#include <charconv>

#include "pd/keyspaces.h"
#include "server/offline/inspection/pairs.h"

namespace orrery::inspect {

Result<std::map<uint32_t, KeyspaceUse>> ListKeyspaces(EngineReader& engine) {
  std::map<uint32_t, KeyspaceUse> keyspaces = {{0, {.name = kDefaultKeyspaceName}}};
  ORRERY_ASSIGN_OR_RETURN(const PdState pd, ReadPdState(engine));
  for (const auto& [name, number] : LiveKeyspaces(pd)) keyspaces[number].name = name;
  for (const ColumnFamily family : kReplicatedFamilies) {
    const auto row = engine.NewIterator({family, {}, {}});
    for (row->SeekToFirst(); row->Valid();) {
      ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(row->key()));
      KeyspaceUse& use = keyspaces[key.keyspace.id];
      (key.mode == KeyMode::kRaw ? use.has_raw_rows : use.has_txn_rows) = true;
      row->Seek(PairQuery{.mode = key.mode, .keyspace = key.keyspace}.rows().end);
    }
    ORRERY_RETURN_IF_ERROR(row->status());
  }
  return keyspaces;
}

Result<Keyspace> FindKeyspace(EngineReader& engine, const std::string& word) {
  if (word == kDefaultKeyspaceName) return Keyspace();
  if (word.find_first_not_of("0123456789") == std::string::npos) {
    Keyspace keyspace;
    const bool parsed = std::from_chars(word.data(), word.data() + word.size(), keyspace.id).ec == std::errc();
    if (parsed && keyspace.id <= kKeyspaceMax) return keyspace;
    return Status(StatusCode::kInvalidArgument,
                  "keyspace \"" + word + "\" is no number from 0 to " + std::to_string(kKeyspaceMax));
  }
  ORRERY_ASSIGN_OR_RETURN(const PdState pd, ReadPdState(engine));
  const std::map<std::string, uint32_t> named = LiveKeyspaces(pd);
  if (const auto found = named.find(word); found != named.end()) return Keyspace{found->second};
  return Status(StatusCode::kNotFound, "this store knows no keyspace \"" + Printable(word) +
                                           "\". Only stores with the placement driver know names; numbers work on all");
}

}  // namespace orrery::inspect
