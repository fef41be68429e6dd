#pragma once

#include <vector>

#include "api/pd/pd_api.h"
#include "api/timestamp.h"
#include "client/caller.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/mutex.h"
#include "runtime/rpc/rpc_types.h"

namespace orrery {

/// Talks to the placement driver: finds who leads it among its members, and asks again until the deadline. Many fibers
/// may share one. All functions suspend. Errors besides those of the placement driver: kTimeout, and kUnknownOutcome
/// for what may have been done.
class PdClient {
 public:
  /// Requires: !members.empty(). The references outlive the client.
  PdClient(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> members);

  Status Register(const Registration& store, Deadline deadline);
  Result<StoreOrders> Report(const StoreReport& report, Deadline deadline);
  Result<std::optional<Instruction>> Report(const RegionReport& report, Deadline deadline);
  /// Larger than every timestamp that anybody received before this call. Callers of one moment share a request.
  Result<Timestamp> GetTimestamp(Deadline deadline);
  /// The first of `count` ids in a row, which nobody else gets.
  Result<uint64_t> GetIds(uint32_t count, Deadline deadline);
  Result<PdOverview> Overview(Deadline deadline);
  /// Asks for anything else, and decodes the answer: api/pd/pd_admin_api.h says what belongs together.
  template <class Answer>
  Result<Answer> Call(RpcMethod method, const Bytes& request, Deadline deadline) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes answer, Ask(method, request, deadline));
    return DecodePd<Answer>(answer);
  }
  /// The answer as it came.
  Result<Bytes> Ask(RpcMethod method, const Bytes& request, Deadline deadline) {
    return Ask({method, request}, deadline);
  }
  Result<Bytes> Ask(CallRequest request, Deadline deadline);

  /// While set, retries follow each other quickly: for a process that waits for its cluster to be initialised.
  void set_eager(bool eager);
  /// Further processes that hold the placement driver.
  void Learn(const std::vector<StoreId>& members);
  /// The same with their addresses.
  void LearnMembers(const std::vector<Member>& members) { router_.Learn(members); }
  /// Who leads, or may: the one that is asked next.
  StoreId believed_leader() const { return router_.Target(); }
  /// When a request last succeeded; Instant::Min() if none has. Does not suspend.
  Instant answered_at() const { return answered_at_; }

  /// kDrainStore, kKeepStore or kRemoveStore.
  Status ChangeStore(PdMethod method, StoreId store, Deadline deadline);
  /// Ok once the placement driver has an operator for it: Overview() tells how far it is.
  Status ChangeRegion(const RegionWish& wish, Deadline deadline);

 private:
  class Fetch;

  Runtime& runtime_;
  Caller caller_;
  Router router_;
  Instant answered_at_ = Instant::Min();
  std::vector<Promise<Timestamp>> waiting_;  ///< For timestamps of the next request.
  bool fetching_ = false;
  Condition fetched_{"timestamps"};
};

}  // namespace orrery
