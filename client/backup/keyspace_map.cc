#include "client/backup/keyspace_map.h"

#include <algorithm>
#include <set>

#include "api/backup_rows.h"
#include "api/pd/pd_admin_api.h"
#include "client/keyspace_client.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"

namespace orrery::backup {
namespace {

std::optional<Keyspace> NumberOfName(const std::map<uint32_t, std::string>& names, const std::string& name) {
  const auto found = std::ranges::find_if(names, [&name](const auto& keyspace) { return keyspace.second == name; });
  return found == names.end() ? std::nullopt : std::optional(Keyspace{found->first});
}

/// The numbers with rows that are beyond all keyspaces that the backup knows of. It usually reads nothing. Blocks.
Result<std::set<uint32_t>> UnnamedKeyspaces(Repository& repository, const Manifest& manifest) {
  std::set<uint32_t> unnamed;
  const uint32_t below = manifest.KeyspacesBelow();
  for (const Segment& segment : manifest.segments) {
    if (KeyspaceOfRow(segment.last_key).id < below) continue;
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows, repository.ReadSegment(segment));
    BackupRowReader reader(rows);
    while (const std::optional<BackupRow> row = reader.Next()) {
      if (const uint32_t id = KeyspaceOfRow(row->key).id; id >= below) unnamed.insert(id);
    }
  }
  return unnamed;
}

}  // namespace

Result<Keyspace> FindOrCreateKeyspace(Cluster& cluster, const std::string& name, uint32_t least_id) {
  if (cluster.pd() != nullptr && name != kDefaultKeyspaceName) {
    ORRERY_RETURN_IF_ERROR(EnsureKeyspace(*cluster.pd(), {.name = name, .id = least_id}, cluster.Soon()));
  }
  ORRERY_ASSIGN_OR_RETURN(const auto names, cluster.Keyspaces());
  if (const std::optional<Keyspace> keyspace = NumberOfName(names, name)) return *keyspace;
  return Status(StatusCode::kInvalidArgument, "keyspace " + Printable(name) + " could not be created");
}

Result<KeyspaceMap> KeyspaceMap::ByName(Cluster& cluster, Repository& repository, const Manifest& manifest) {
  KeyspaceMap map(Keyspace{}, Keyspace{});
  ORRERY_ASSIGN_OR_RETURN(const auto present, cluster.Keyspaces());
  for (const auto& [id, name] : manifest.keyspaces) {
    const std::optional<Keyspace> known = NumberOfName(present, name);
    ORRERY_ASSIGN_OR_RETURN(const Keyspace into, known ? *known : FindOrCreateKeyspace(cluster, name));
    map.ids_[id] = into.id;
  }
  ORRERY_ASSIGN_OR_RETURN(const std::set<uint32_t> unnamed,
                          OffLoop(cluster.runtime(), [&] { return UnnamedKeyspaces(repository, manifest); }));
  for (const uint32_t id : unnamed) {
    ORRERY_PROBE(cluster.runtime().probes, "backup.unnamed_keyspace");
    Keyspace into{id};
    // No keyspace ever gets the largest number, and without a placement driver none gets any.
    if (cluster.pd() != nullptr && id < kKeyspaceMax) {
      ORRERY_ASSIGN_OR_RETURN(into, FindOrCreateKeyspace(cluster, "unnamed-" + std::to_string(id), id));
    }
    map.ids_[id] = into.id;
  }
  // A backup of a restored cluster may have both a keyspace "unnamed-5" and other rows in the number 5.
  std::set<uint32_t> targets;
  for (const auto& [id, into] : map.ids_) {
    if (targets.insert(into).second) continue;
    return Status(StatusCode::kInvalidArgument, "two keyspaces of the backup would both become keyspace " +
                                                    std::to_string(into) + ": restore them with --keyspace");
  }
  return map;
}

bool KeyspaceMap::Apply(Bytes& key) const {
  const auto into = ids_.find(KeyspaceOfRow(key).id);
  if (into == ids_.end()) return false;
  const Bytes prefix = PlainKey(static_cast<KeyMode>(key.front()), Keyspace{into->second}, "");
  ORRERY_ASSERT(key.size() >= prefix.size());
  key.replace(0, prefix.size(), prefix);
  return true;
}

}  // namespace orrery::backup
