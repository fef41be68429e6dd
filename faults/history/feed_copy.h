#pragma once

#include "faults/history/history_scene.h"

namespace orrery::faults {

/// A change feed consumer that keeps a copy of one keyspace in a HistoryDrill, and starts over when the feed requires
/// it. Its copy and its cursor outlive its process.
class FeedCopy {
 public:
  /// `scene` outlives it.
  FeedCopy(HistoryScene& scene, std::string keyspace) : scene_(scene), keyspace_(std::move(keyspace)) {}

  /// Follows the feed, with long breaks. Suspends, and never returns.
  void Run(ClientHost& host, Random random);
  /// Follows the feed until `until`, and judges the copy at every checkpoint. Suspends.
  Status Follow(ClientHost& host, Deadline until);
  /// Empty if the copy equals the keyspace. Requires: nobody writes. Suspends.
  Result<std::string> CatchUpAndCompare(ClientHost& host, Deadline deadline);

 private:
  HistoryScene& scene_;
  const std::string keyspace_;
  std::string cursor_;  ///< Empty: it needs a snapshot.
  Timestamp reached_;
  Lineage::Keys keys_;
};

}  // namespace orrery::faults
