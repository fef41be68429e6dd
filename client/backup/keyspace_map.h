#pragma once

#include <map>
#include <optional>

#include "client/backup/cluster.h"

namespace orrery::backup {

/// Maps each keyspace of a backup to the keyspace of a cluster into which it is restored. No row goes into a keyspace
/// that has another name, or into a number that a later keyspace may get.
class KeyspaceMap {
 public:
  /// Restores only the rows of the keyspace `only`, into the keyspace `into`.
  KeyspaceMap(Keyspace only, Keyspace into) : ids_{{only.id, into.id}} {}

  /// Maps each keyspace to the one with the same name, and creates that if it is missing, with the same number if that
  /// is free. The rows of deleted keyspaces are left out. Rows under a number for which the backup knows no name go to
  /// the keyspace "unnamed-NUMBER". Returns the errors of the repository and of Cluster. Suspends.
  static Result<KeyspaceMap> ByName(Cluster& cluster, Repository& repository, const Manifest& manifest);

  /// Fails with kInvalidArgument if rows would go into a keyspace whose deletion is recorded. Returns the errors of
  /// Cluster. Suspends.
  Status CheckTargets(Cluster& cluster) const;

  /// Turns a row key of the backup into that of the cluster. Returns false, with the key unchanged, if the row is not
  /// restored. Requires: the key has a mode and a keyspace.
  bool Apply(Bytes& key) const;

 private:
  std::map<uint32_t, uint32_t> ids_;
};

/// Returns the keyspace called `name`. If it is missing, creates it with the number `wanted_id` if that is free.
/// Returns the errors of Cluster, or kInvalidArgument if it cannot be created. Suspends.
Result<Keyspace> FindOrCreateKeyspace(Cluster& cluster, const std::string& name, uint32_t wanted_id = 0);

}  // namespace orrery::backup
