#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "client/caller.h"
#include "client/region_finder.h"

namespace orrery {

/// Chooses the targets of a Caller for the raw and the transactional client: it finds a region's leader, and evicts
/// stale routes. Many fibers may share one sender. Functions that take a deadline suspend.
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

  Backoff NewBackoff() { return caller_.NewBackoff(); }

  RegionFinder& regions() { return regions_; }
  const ClientOptions& options() const { return caller_.options(); }

 private:
  using Next = Caller::Next;

  std::optional<Caller::Failure> Call(RegionCache::Route& route, const Request& request, const Bytes& bytes,
                                      Deadline deadline, SendOutcome& outcome);
  Next Redirect(Router& router, const Caller::Failure& failure);
  Next TryPlace(const KeyPlace& place, const Request& request, Deadline deadline, SendOutcome& outcome);
  Next TryRegion(const Route& route, const Request& request, Deadline deadline, SendOutcome& outcome);
  Next LeaveRegion(const Route& route, SendOutcome& outcome);

  Runtime& runtime_;
  Caller caller_;
  RegionFinder regions_;
  /// The timeouts of requests that left their region, by deadline and method. They come back with the same deadline
  /// once the region is looked up; if they began with the shortest attempt again, a slow one would never be answered.
  std::map<std::pair<Instant, uint16_t>, size_t> unanswered_;
};

}  // namespace orrery
