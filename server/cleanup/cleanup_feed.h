#pragma once

#include <vector>

#include "server/cleanup/cleanup_task.h"
#include "server/store/txn/version_counts.h"
#include "storage/row_observer.h"

namespace orrery {

/// Passes the rows that enter a store's engine to the cleanup tasks and the version counts, on leaders and followers
/// alike. It also keeps a summary of the tasks' key ranges across restarts (cleanup_summary.h). Nothing suspends.
class CleanupFeed final : private RowObserver {
 public:
  /// The arguments outlive it. Requires: nobody writes rows of regions after its destruction.
  CleanupFeed(Engine& engine, std::vector<CleanupTask*> tasks, VersionCounts& versions);
  ~CleanupFeed() { engine_.Observe(nullptr); }
  CleanupFeed(const CleanupFeed&) = delete;
  CleanupFeed& operator=(const CleanupFeed&) = delete;

 private:
  void OnWrite(const WriteBatch& batch) override;
  void OnImport(const KeyRange& range) override;
  std::optional<Bytes> TakeSummary() override;

  Engine& engine_;
  std::vector<CleanupTask*> tasks_;
  VersionCounts& versions_;
  std::vector<std::vector<WriteBatch::Change>> puts_;  ///< By task. Reused for their memory.
  bool has_summarized_ = false;
};

}  // namespace orrery
