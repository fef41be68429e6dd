#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "client/backoff.h"
#include "client/options.h"
#include "client/region_error.h"
#include "client/region_finder.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/random.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/rpc/rpc_types.h"
#include "runtime/rpc/send_windows.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// The result of a request that was sent until a store settled it or the deadline passed.
struct SendOutcome {
  /// When the deadline passed: kUnknownOutcome if may_have_effect(), else kTimeout.
  Status status;
  Bytes payload;
  size_t failures = 0;         ///< Attempts that did not settle the request.
  size_t rpc_failures = 0;     ///< Those of them that failed as RPCs, since a member last named a leader.
  size_t timeouts = 0;         ///< Attempts that ran out of time.
  bool maybe_applied = false;  ///< Some attempt may have taken effect unnoticed.
  /// A store refused some attempt, but the network may deliver that again, to a store that has become the leader.
  bool may_be_copied = false;
  /// The same, but it was refused because the region had changed. If the keys have come to lie in several regions
  /// since, no copy has an effect any more: it names a version that has passed.
  bool may_fit_again = false;
  StoreId busy_store;  ///< Valid if the last attempt was refused by this store as busy.

  bool may_have_effect() const { return maybe_applied || may_be_copied || may_fit_again; }
};

/// The retry loop of the raw and the transactional client: finds a region's leader, backs off, evicts stale routes and
/// tracks whether a failed request may have taken effect. Requests must be safe to deliver more than once. Many fibers
/// may share one sender. Functions that take a deadline suspend.
class RequestSender {
 public:
  using Route = std::shared_ptr<RegionCache::Route>;

  /// Where one attempt goes.
  struct Attempt {
    const Region& region;
    StoreId store;
    bool is_retry;
  };
  /// Borrows its functions. They must not suspend.
  struct Request {
    RpcMethod method;
    /// The bytes of one attempt; nullopt if the request does not fit that region.
    FunctionRef<std::optional<Bytes>(const Attempt&)> encode;
    /// Finds the refusal in a typed response. Without it, refusals come as errors of the RPC.
    std::optional<FunctionRef<std::optional<RegionRefusal>(const Bytes& payload)>> refusal_in = {};
    Duration patience = {};  ///< The least time for one attempt; 0: as the options say.
  };

  /// Requires: options.Validate().ok(). The references outlive the sender. Backoffs are drawn from `random`.
  RequestSender(Runtime& runtime, RpcClient& rpc, ClientOptions options, Random random);

  /// Sends to whichever region holds `place`, following splits and moves. kEpochNotMatch: the request does not fit it.
  SendOutcome SendToPlace(const KeyPlace& place, const Request& request, Deadline deadline);
  /// Sends a request that was cut for the region of `route`. kEpochNotMatch: the region has changed; cut it anew.
  SendOutcome SendToRegion(const Route& route, const Request& request, Deadline deadline);
  /// Sends to the leader of the first region, among the stores of the options and those that they name.
  SendOutcome SendToFirstRegion(RpcMethod method, const Bytes& request, Deadline deadline);
  /// The region that holds a place. kTimeout.
  Result<Route> Locate(const KeyPlace& place, Deadline deadline);

  Backoff NewBackoff();
  /// Sleeps for the next step of `backoff`, at most until the deadline.
  void Pause(Backoff& backoff, Deadline deadline);

  RegionFinder& regions() { return regions_; }
  const ClientOptions& options() const { return options_; }

 private:
  enum class Next : uint8_t { kDone, kRetryNow, kRetryLater };
  /// An attempt that did not settle its request.
  struct Failure {
    StoreId store;
    StatusCode code;
    std::optional<ErrorDetail> detail;
    bool in_response;  ///< The RPC succeeded, and its response holds a refusal.
    bool was_sent = true;
    bool unreachable = false;
  };

  SendOutcome Retry(RpcMethod method, FunctionRef<Next(SendOutcome&)> step, Deadline deadline);
  std::optional<Failure> Call(Router& router, StoreId store, const Request& request, const Bytes& bytes,
                              Deadline deadline, SendOutcome& outcome);
  bool AwaitWindow(StoreId store, size_t bytes, Deadline deadline, SendWindows::Slot& slot);
  Next Redirect(Router& router, const Failure& failure);
  Next TryPlace(const KeyPlace& place, const Request& request, Deadline deadline, SendOutcome& outcome);
  Next TryRegion(const Route& route, const Request& request, Deadline deadline, SendOutcome& outcome);
  Next LeaveRegion(const Route& route, SendOutcome& outcome);

  Runtime& runtime_;
  RpcClient& rpc_;
  ClientOptions options_;
  Random random_;
  RegionFinder regions_;
  uint64_t operations_ = 0;
  /// Requests that back off from a busy store, by store and method. Often this sender's own requests have filled it, so
  /// each of those that ends lets one retry at once.
  std::map<std::pair<StoreId, uint16_t>, WaitQueue> refused_;
  /// The timeouts of requests that left their region, by deadline and method. They come back with the same deadline
  /// once the region is looked up; if they began with the shortest attempt again, a slow one would never be answered.
  std::map<std::pair<Instant, uint16_t>, size_t> unanswered_;
};

/// kTimeout, naming the `last` error before the deadline, if there was one.
Status DeadlinePassed(const Status& last);

}  // namespace orrery
