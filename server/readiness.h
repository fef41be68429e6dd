#pragma once

#include <string>

#include "runtime/base/time.h"

namespace orrery {

class KnownTime;
class LinkTable;
class PdClient;
class Store;
class StoreAgent;
class StoreFitness;
struct Runtime;

/// Decides whether a process of a cluster can serve clients now, for /ready. Trouble that it shares with the other
/// stores, such as single regions without a majority, does not count. Wakes no data region. Owned by the node.
class Readiness {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    const Store& store;
    const KnownTime& time;
    const StoreFitness& fitness;
    const LinkTable& links;
    PdClient* pd;             ///< Null in a cluster without a placement driver.
    const StoreAgent* agent;  ///< Also null in a process that holds no data.
  };

  explicit Readiness(const Parts& parts) : parts_(parts) {}

  /// Why the process is not ready; empty if it is. Suspends for less than a second, so that a split or a leader
  /// transfer does not take the process out of a load balancer.
  std::string Problem();
  /// As StoreFitness::AddressProblem. It does not affect readiness. Does not suspend.
  std::string AddressProblem() const;

 private:
  std::string OwnProblem() const;
  std::string ProblemWithoutPd() const;
  std::string ProblemWithPd(Deadline deadline);

  Parts parts_;
  bool regions_exist_ = false;
};

}  // namespace orrery
