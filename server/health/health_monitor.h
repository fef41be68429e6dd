#pragma once

#include <optional>
#include <vector>

#include "runtime/fiber/task.h"
#include "server/health/diagnosis.h"

namespace orrery {

class MetricsText;

/// Diagnoses the cluster for the metrics, while this process leads the placement driver or, in a cluster without one,
/// the first region. Owned by the node.
class HealthMonitor {
 public:
  static constexpr Duration kInterval = seconds(5);

  /// Begins to watch. Requires: `parts.store` is set. Does not suspend.
  explicit HealthMonitor(const ClusterSurvey::Parts& parts);

  /// Writes nothing on other processes. Does not suspend.
  void WriteMetrics(MetricsText& text) const;

 private:
  bool IsResponsible() const;

  const ClusterSurvey::Parts parts_;
  ClusterSurvey survey_;
  std::optional<std::vector<Problem>> problems_;
  Timestamp restorable_;  ///< Zero if no `backup follow` has reported.
  Task loop_;
};

}  // namespace orrery
