#pragma once

#include <string>

#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "server/page/cluster_survey.h"

namespace orrery {

/// Determines for /caught-up whether this process and its further shards have caught up since it started. Once it has,
/// the answer stays yes until the process ends; otherwise one failure in the cluster would take every store out of a
/// load balancer. It surveys the cluster only on demand, and at a bounded rate, because anybody may request the page.
/// Owned by the node.
class CatchUpWatch {
 public:
  /// Requires: `parts.store` is set. Does not suspend.
  explicit CatchUpWatch(const ClusterSurvey::Parts& parts);

  /// As WhyNotCaughtUp said of the last survey. Suspends for at most half a second; a slower survey goes on, and a
  /// later call has its result.
  std::string Problem();

 private:
  Runtime& runtime_;
  ClusterSurvey survey_;
  std::string problem_ = "the store has not compared its replicas with their leaders yet";
  bool is_surveying_ = false;
  Instant next_survey_ = Instant::Min();
  Condition surveyed_{"catch-up survey"};
  Task task_;
};

}  // namespace orrery
