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

  /// The target of one attempt, for which the request is encoded.
  struct Attempt {
    const Region& region;
    StoreId store;
    bool is_retry;
  };
  /// A request that is encoded anew for each attempt. It borrows its functions, which must not suspend.
  struct Request {
    RpcMethod method;
    /// Returns the serialized request for one attempt, or nullopt if that region does not hold all of its keys.
    FunctionRef<std::optional<Bytes>(const Attempt&)> encode;
    /// Extracts a region error from a successful response. If unset, only RPC errors are refusals.
    std::optional<FunctionRef<std::optional<RegionRefusal>(const Bytes& payload)>> refusal_in = {};
    Duration patience = {};  ///< The minimum timeout of one attempt. With zero, the options decide alone.
  };

  /// Requires: options.Validate().ok(). The referenced objects must outlive the sender. `random` jitters the backoffs.
  RequestSender(Runtime& runtime, RpcClient& rpc, ClientOptions options, Random random);

  /// Sends to whichever region holds the key position `place`, following splits and moves. The outcome is
  /// kEpochNotMatch if that region does not hold all of the request's keys.
  SendOutcome SendToPlace(const KeyPlace& place, const Request& request, Deadline deadline);
  /// Sends a request whose keys all lie in the region of `route`. The outcome is kEpochNotMatch if the route is stale;
  /// the caller must then split the keys by region again.
  SendOutcome SendToRegion(const Route& route, const Request& request, Deadline deadline);
  /// Sends to the leader of the first region, searching the configured stores and the stores that they name.
  SendOutcome SendToFirstRegion(RpcMethod method, const Bytes& request, Deadline deadline);
  /// Returns the route to the region that holds a key position. Fails with kTimeout, or if access is denied.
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
  /// The number of timed-out attempts of requests whose route was evicted, by deadline and method. Such a request is
  /// resent with the same deadline. If it restarted at the shortest timeout, a slow one would never be answered.
  std::map<std::pair<Instant, uint16_t>, size_t> unanswered_;
};

}  // namespace orrery
