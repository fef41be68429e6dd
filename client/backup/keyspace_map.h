#pragma once

#include <map>
#include <optional>

#include "client/backup/cluster.h"

namespace orrery::backup {

/// Says into which keyspace of a cluster the rows of each keyspace of a backup go. No row goes into a keyspace that has
/// another name, or into a number that a later keyspace may get.
class KeyspaceMap {
 public:
  /// Only the rows of `only`, into `into`.
  KeyspaceMap(Keyspace only, Keyspace into) : ids_{{only.id, into.id}} {}

  /// Each keyspace into that of the same name, which is created if it is missing. The rows of deleted keyspaces are
  /// left out. Rows in a number that never had a name, as far as the backup tells, get the keyspace "unnamed-NUMBER",
  /// with the same number if that is free. Errors of the repository and of Cluster. Suspends.
  static Result<KeyspaceMap> ByName(Cluster& cluster, Repository& repository, const Manifest& manifest);

  /// Turns a row key of the backup into that of the cluster. False, with the key unchanged: the row is left out.
  /// Requires: the key has a mode and a keyspace.
  bool Apply(Bytes& key) const;

 private:
  std::map<uint32_t, uint32_t> ids_;
};

/// The keyspace of that name, which is created if it is missing, with a number of at least `least_id`. Errors of
/// Cluster; kInvalidArgument if it cannot be created. Suspends.
Result<Keyspace> FindOrCreateKeyspace(Cluster& cluster, const std::string& name, uint32_t least_id = 0);

}  // namespace orrery::backup
