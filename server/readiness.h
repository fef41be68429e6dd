#pragma once

#include <string>

#include "runtime/base/time.h"

namespace orrery {

class DiskWatch;
class KnownTime;
class PdClient;
class Store;
class StoreAgent;
struct Runtime;

/// Decides whether a process of a cluster can serve clients now, for /ready. Wakes no data region. Owned by the node.
class Readiness {
 public:
  /// All of them outlive it.
  struct Parts {
    Runtime& runtime;
    const Store& store;
    const KnownTime& time;
    const DiskWatch& disk;
    PdClient* pd;             ///< Null in a cluster without a placement driver.
    const StoreAgent* agent;  ///< Also null in a process that holds no data.
  };

  explicit Readiness(const Parts& parts) : parts_(parts) {}

  /// Why the process is not ready; empty if it is. Suspends for less than a second, so that a split or a leader
  /// transfer does not take the process out of a load balancer.
  std::string Problem();

 private:
  std::string ProblemWithoutDriver() const;
  std::string ProblemWithDriver(Deadline deadline);

  Parts parts_;
  bool regions_exist_ = false;
};

}  // namespace orrery
