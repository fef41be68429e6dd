#include "client/backup/keyspace_map.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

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

/// The numbers with rows that, as far as the backup knows, no keyspace has ever had. It reads at most the segments that
/// reach into several keyspaces or lie in such a number. Blocks.
Result<std::set<uint32_t>> UnnamedKeyspaces(Repository& repository, const Manifest& manifest) {
  std::set<uint32_t> unnamed;
  const uint32_t below = manifest.KeyspacesBelow();
  const auto is_known = [&](uint32_t id) {
    return id < below || manifest.keyspaces.contains(id) || unnamed.contains(id) ||
           (manifest.deleted_keyspaces && manifest.deleted_keyspaces->contains(id));
  };
  for (const Segment& segment : manifest.segments) {
    const uint32_t last = KeyspaceOfRow(segment.last_key).id;
    if (last < below || (KeyspaceOfRow(segment.range.begin).id == last && is_known(last))) continue;
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows, repository.ReadSegment(segment));
    BackupRowReader reader(rows);
    while (const std::optional<BackupRow> row = reader.Next()) {
      if (const uint32_t id = KeyspaceOfRow(row->key).id; !is_known(id)) unnamed.insert(id);
    }
  }
  return unnamed;
}

}  // namespace

Result<Keyspace> FindOrCreateKeyspace(Cluster& cluster, const std::string& name, uint32_t wanted_id) {
  if (cluster.pd() != nullptr && name != kDefaultKeyspaceName) {
    ORRERY_RETURN_IF_ERROR(EnsureKeyspace(*cluster.pd(), {.name = name, .id = wanted_id}, cluster.Soon()));
  }
  ORRERY_ASSIGN_OR_RETURN(const auto names, cluster.Keyspaces());
  if (const std::optional<Keyspace> keyspace = NumberOfName(names, name)) return *keyspace;
  return Status(StatusCode::kInvalidArgument, "keyspace " + Printable(name) + " could not be created");
}

Result<KeyspaceMap> KeyspaceMap::ByName(Cluster& cluster, Repository& repository, const Manifest& manifest) {
  KeyspaceMap map(Keyspace{}, Keyspace{});
  ORRERY_ASSIGN_OR_RETURN(const std::set<uint32_t> unnamed,
                          OffLoop(cluster.runtime(), [&] { return UnnamedKeyspaces(repository, manifest); }));
  std::map<uint32_t, std::string> names = manifest.keyspaces;
  for (const uint32_t id : unnamed) {
    ORRERY_PROBE(cluster.runtime().probes, "backup.unnamed_keyspace");
    map.ids_[id] = id;
    // No keyspace ever gets the largest number, and without a placement driver none gets any.
    if (cluster.pd() != nullptr && id < kKeyspaceMax) names[id] = "unnamed-" + std::to_string(id);
  }
  // A keyspace that cannot keep its number comes last, or it could take another one's.
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceLives present, cluster.KeyspaceLivesSince(Timestamp(UINT64_MAX)));
  std::vector<std::pair<uint32_t, std::string>> ordered(names.begin(), names.end());
  std::stable_partition(ordered.begin(), ordered.end(), [&](const auto& keyspace) {
    return keyspace.first >= present.numbers_below &&
           std::ranges::count(present.lives, keyspace.first, &KeyspaceLife::id) == 0;
  });
  for (const auto& [id, name] : ordered) {
    const auto known = std::ranges::find(present.lives, name, &KeyspaceLife::name);
    ORRERY_ASSIGN_OR_RETURN(const Keyspace into, known != present.lives.end()
                                                     ? Keyspace{known->id}
                                                     : FindOrCreateKeyspace(cluster, name, id));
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

Status KeyspaceMap::CheckTargets(Cluster& cluster) const {
  if (std::ranges::all_of(ids_, [](const auto& ids) { return ids.second == Keyspace().id; })) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const auto deleted, cluster.DeletedKeyspaces());
  for (const auto& [id, into] : ids_) {
    if (!deleted || !deleted->contains(into)) continue;
    return {StatusCode::kInvalidArgument,
            "the keyspace with number " + std::to_string(into) +
                " is being deleted: try again when `ctl keyspace list` no longer shows it"};
  }
  return Status::Ok();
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
