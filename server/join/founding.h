#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "server/store/addresses/dialer.h"

namespace orrery {
class AdminClient;
class PdClient;
}  // namespace orrery

/// The steps of `ctl init`. All functions suspend, and are safe to interrupt, to repeat and to run twice at once.
namespace orrery::joining {

/// Has the `founders` of a cluster file record that the cluster is to be finalized. Call it before
/// AdminClient::Initialise. Stores of earlier releases record nothing. Errors name a store that did not answer.
Status BeginFounding(const ClusterLine& line, ClusterId cluster, const std::vector<StoreId>& founders,
                     Deadline deadline);

/// Whether one of `stores` has recorded a founding that is not finished. Those that do not answer soon count as having
/// not.
bool IsFoundingUnfinished(const ClusterLine& line, const std::vector<StoreId>& stores, Deadline deadline);

/// Tells FinishFounding which cluster to finish, and whether to raise its version.
struct Completion {
  ClusterId cluster;
  std::vector<StoreId> stores;  ///< Those that may have recorded the founding.
  bool finalizes = true;        ///< False: the cluster keeps version 1.
};
/// Raises the cluster version of a new cluster, lets it adapt its raw regions, and ends the records of the founding.
/// `pd` is null in a cluster without a placement driver. kVersionMismatch: a store runs an older program, so the
/// cluster keeps its version and the founding is over all the same. After any other error it is still unfinished.
Status FinishFounding(const ClusterLine& line, AdminClient& admin, PdClient* pd, const Completion& completion,
                      Deadline deadline);

/// The result of FoundCluster.
struct FoundedCluster {
  ClusterId cluster;
  bool existed = false;       ///< It had been founded, to the end, before this call.
  Status not_finalized = {};  ///< Why a new cluster has kept version 1 although it was to be finalized.
  size_t endpoints = 0;       ///< The number of processes that the endpoints lead to.
};
/// Makes a cluster of the blank processes at the first three of `endpoints`, or completes a founding that was begun
/// there. It needs an answer from every endpoint, and adopts nobody if one of them holds data or has joined a cluster.
/// A name stands for all processes at its addresses, as in GreetAll.
///
/// kConflict, kWrongTarget and kInvalidArgument say what the operator must change. Other errors mean that `deadline`
/// passed, and say what was awaited. Requires: `endpoints` are distinct and not empty.
Result<FoundedCluster> FoundCluster(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& endpoints,
                                    bool finalizes, Deadline deadline);

/// Waits until every one of `endpoints` is a store of `cluster`, and the cluster serves. At `deadline`, kUnavailable
/// says what is missing.
Status AwaitEndpoints(Runtime& runtime, Dialer& dialer, ClusterId cluster, const std::vector<std::string>& endpoints,
                      Deadline deadline);

}  // namespace orrery::joining
