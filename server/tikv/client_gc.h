#pragma once

#include "api/pd/pd_admin_api.h"
#include "api/proto/tikvpb.pb.h"
#include "api/service.h"
#include "runtime/base/function_ref.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class PdClient;
struct Runtime;

/// Advances the safe point to `target` for a client, which manages it from then on: kGcWorker's service safe point
/// keeps the cluster from moving it further. `raise` and `order` reach the placement driver; their errors are the
/// result. Suspends as they do.
Result<GcOverview> AdvanceForClient(Timestamp target, FunctionRef<Result<GcOverview>(Timestamp)> raise,
                                    FunctionRef<Result<GcOverview>(const ServiceOrder&)> order);

/// Serves KvGC, with which older clients request garbage collection from each region. All regions share one safe point
/// and collect by themselves, so this only advances that safe point. Owned by the node.
class ClientGc {
 public:
  /// `pd` is null if there is no placement driver. Both outlive it.
  ClientGc(Runtime& runtime, PdClient* pd);

  /// Replies once the safe point has reached the request's, or a service safe point holds it. Does not suspend.
  void Collect(const CallContext& call, const tikvpb::GCRequest& request, Reply<tikvpb::KeyErrorResponse> reply);

 private:
  Status Advance(Timestamp target, Deadline deadline);

  Runtime& runtime_;
  PdClient* pd_;
  Timestamp reached_;  ///< The highest target that the safe point is known to have reached.
  uint64_t begun_ = 0;
  TaskGroup calls_;
};

}  // namespace orrery
