#pragma once

#include "client/backup/follow.h"
#include "faults/history/history_scene.h"

namespace orrery::faults {

/// The backup service of a HistoryDrill. It follows whichever cluster answers, takes backups and prunes them, all at
/// one location, and checks what that location would restore. Every function suspends.
class Archivist {
 public:
  /// `scene` outlives it.
  explicit Archivist(HistoryScene& scene) : scene_(scene) {}

  /// Never returns.
  void Run(ClientHost& host, Random random);
  /// Restores a random backup, if there is one, into an empty cluster, and compares the two.
  Status RestoreAny(ClientHost& host, Random random, Deadline deadline);
  /// Follows up to the present, compares the latest moment with the cluster, and prunes. Requires: nobody writes.
  Status CatchUpAndCompare(ClientHost& host, Random random, Deadline deadline);

 private:
  /// The drill's keys, by the name of their keyspace. Those of deleted keyspaces have none.
  using Contents = std::map<std::string, Lineage::Keys>;

  /// The latest moment that it has stored; zero if none.
  Timestamp Follow(backup::Cluster& cluster, Deadline until);
  /// Judges what it returns.
  Result<Contents> ContentsOf(backup::Repository& repository, const backup::Manifest& manifest);
  /// The default keyspace of each finished backup, by id.
  Result<std::map<std::string, Lineage::Keys>> JudgeBackups();
  Status JudgeMoments(Runtime& runtime, Random& random);
  Result<Contents> ContentsAt(Runtime& runtime, size_t history, Timestamp to);
  Status Prune(Runtime& runtime);

  HistoryScene& scene_;
};

}  // namespace orrery::faults
