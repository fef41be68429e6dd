#pragma once

#include <set>

#include "faults/history/history_scene.h"

namespace orrery::faults {

/// The application in a HistoryDrill: it writes the keys and administers the keyspaces. Functions suspend unless stated
/// otherwise.
class HistoryApplication {
 public:
  /// `scene` outlives it.
  explicit HistoryApplication(HistoryScene& scene) : scene_(scene) {}

  /// Never returns.
  void Run(ClientHost& host, Random random);
  /// The drill's keys in the keyspace of that name. Empty if there is no such keyspace.
  static Result<Lineage::Keys> Read(ClientHost& host, const std::string& keyspace, Deadline deadline);

  /// A cluster that is founded without a restore begins at etcd's first revision again. Does not suspend.
  void OnFounded();
  /// Revisions follow the clocks after a break, so they are judged only while those are right. Does not suspend.
  void StopJudgingRevisions() { judges_revisions_ = false; }

 private:
  Status Write(ClientHost& host, const std::string& name, Random& random);
  Status RenewTenant(ClientHost& host);
  Status WriteEtcdKey(ClientHost& host, const Bytes& value);

  HistoryScene& scene_;
  std::map<int64_t, Bytes> revisions_;  ///< The value of the one key of etcd's API.
  std::set<uint32_t> condemned_;        ///< The numbers of the keyspaces that it has tried to delete.
  bool judges_revisions_ = true;
};

}  // namespace orrery::faults
