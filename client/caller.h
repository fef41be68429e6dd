#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/methods.h"
#include "client/options.h"
#include "client/region_error.h"
#include "client/router.h"
#include "runtime/base/backoff.h"
#include "runtime/base/function_ref.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/rpc/rpc_client.h"

namespace orrery {

struct Runtime;

/// A request for Caller. It borrows its bytes and its function until the call that takes it returns.
struct CallRequest {
  RpcMethod method;
  ByteView bytes = {};
  /// Replaces the effect in the method's row, for the methods that carry both reads and writes.
  std::optional<MethodEffect> effect = {};
  /// The least time for one attempt. With zero, the method's row and the caller's options decide.
  Duration timeout_min = {};
  /// Finds a refusal in a successful response. It must not suspend. Without it, only errors of the RPC are refusals.
  std::optional<FunctionRef<std::optional<RegionRefusal>(const Bytes& payload)>> refusal_in = {};
  /// Passes the time for each attempt through a TunableDuration. May be null.
  Duration (*tune_timeout)(Duration usual) = nullptr;
};

/// What the attempts at one request have found out.
struct SendOutcome {
  MethodEffect effect = MethodEffect::kRead;
  /// The last answer, which says nothing about earlier attempts. After the deadline it is the same as Verdict().
  Status status;
  Bytes payload;
  size_t failures = 0;         ///< The number of attempts that did not settle the request.
  size_t timeouts = 0;         ///< The number of attempts that ran out of time.
  bool maybe_applied = false;  ///< Some attempt may have taken effect without an answer that says so.
  /// A store refused some attempt, but the network may deliver that again, to a store that has become the leader.
  bool may_be_copied = false;
  /// As `may_be_copied`, for an attempt that was refused because its region had changed. If the keys have come to lie
  /// in several regions since, no copy has an effect any more, because it names a version that has passed.
  bool may_fit_again = false;
  StoreId busy_store;  ///< The store that refused the last attempt as busy; invalid after any other answer.

  bool may_have_effect() const { return maybe_applied || may_be_copied || may_fit_again; }
  /// The result of the request as a whole. This is the one place that decides whether an outcome is unknown.
  Status Verdict() const;
};

/// A single attempt that is under way. It is move-only, and dropping it gives the answer up.
class PendingCall {
 public:
  PendingCall() = default;

  bool valid() const { return call_.valid(); }
  /// True once Get() would not suspend.
  bool ready() const { return call_.ready(); }
  /// The reply, at the latest at the call's deadline. Suspends. Requires: valid(); called once.
  RpcReply Get() { return finish_(call_.Get()); }

 private:
  friend class Caller;
  /// Traces the reply to a single attempt, and replaces its status by the verdict.
  struct Finish {
    Runtime* runtime = nullptr;
    MethodEffect effect = MethodEffect::kRead;
    RpcMethod method;
    std::string traced_request;  ///< Empty unless the log shows attempts.

    void Trace(const RpcReply& reply) const;
    RpcReply operator()(RpcReply reply) const;
  };

  RpcCall call_;
  Finish finish_;
};

/// Sends the requests of clients, stores and commands by the rules in their methods' rows (api/methods.h). It backs
/// off, follows leaders, lengthens attempts that time out, traces each one at the log level `debug`, and decides
/// whether a failed request may have taken effect. It tells the fiber's ChangeScope of every request that may have.
///
/// Many fibers may share one, and a temporary one is cheap. Errors besides those of the method: kTimeout if the request
/// certainly had no effect, and kUnknownOutcome, which no read ever gets. A single attempt also has RpcClient's errors.
class Caller {
 public:
  /// The process that a request goes to.
  struct Target {
    // NOLINTBEGIN(google-explicit-constructor): either id names a process.
    Target(NodeId id) : node(id) {}
    Target(StoreId id) : node(NodeIdOf(id)) {}
    // NOLINTEND(google-explicit-constructor)
    NodeId node;
  };

  /// Of `options`, only the timeouts and backoffs count. `random` spreads the pauses; by default the runtime's does.
  /// The references outlive the caller and its pending calls.
  Caller(Runtime& runtime, RpcClient& rpc, ClientOptions options = {}, std::optional<Random> random = std::nullopt);

  /// Repeats the request at one store until that settles it or the deadline passes. Suspends.
  Result<Bytes> Call(StoreId store, const CallRequest& request, Deadline deadline);
  /// Repeats the request at whichever of the router's stores leads. Suspends.
  Result<Bytes> Call(Router& members, const CallRequest& request, Deadline deadline);

  /// Makes a single attempt, which may last until the deadline. Suspends.
  RpcReply CallOnce(Target to, const CallRequest& request, Deadline deadline) {
    return Start(to, request, deadline).Get();
  }
  /// Begins a single attempt. Does not suspend.
  PendingCall Start(Target to, const CallRequest& request, Deadline deadline);
  /// Begins a single attempt, and calls `done` as RpcClient::CallThen does. Does not suspend.
  void Start(Target to, const CallRequest& request, Deadline deadline, std::function<void(RpcReply)> done);
  /// Makes a single attempt at all `stores` at once, and passes each answer to `decode`, which returns a Result.
  /// Suspends.
  template <class Stores, class Decode>
  auto CallAll(const Stores& stores, const CallRequest& request, Deadline deadline, Decode decode) {
    std::map<StoreId, PendingCall> calls;
    for (const StoreId store : stores) {
      if (!calls.contains(store)) calls[store] = Start(store, request, deadline);
    }
    std::map<StoreId, decltype(decode(ByteView()))> answers;
    for (auto& [store, call] : calls) {
      const RpcReply reply = call.Get();
      answers.emplace(store, reply.ok() ? decode(reply.payload) : reply.status);
    }
    return answers;
  }

  // ---- The steps of a repeated request, for callers that choose the target of each attempt themselves. ----

  /// Whether another attempt follows, and why.
  enum class Next : uint8_t { kDone, kFollowHint, kUseNewRoute, kLookUpRoute, kAwaitLeader, kAwaitCapacity };
  /// An attempt that did not settle its request.
  struct Failure {
    StoreId store;
    StatusCode code;
    std::optional<ErrorDetail> detail;
    bool in_response;  ///< The RPC succeeded, and its response holds a refusal.
    bool was_sent = true;
    bool unreachable = false;
  };

  /// Calls `step`, which makes at most one attempt, until it is done or the deadline passes. Suspends.
  SendOutcome Send(const CallRequest& request, Deadline deadline, FunctionRef<Next(SendOutcome&)> step);
  /// Makes one attempt, and records in `outcome` what it may have done. Returns nullopt if no other attempt may follow.
  /// Suspends.
  std::optional<Failure> Attempt(StoreId store, const CallRequest& request, Deadline deadline, SendOutcome& outcome);
  /// Makes one attempt at the store that `members` believes to lead, and tells it what the answer shows. Suspends.
  Next TryLeader(Router& members, const CallRequest& request, Deadline deadline, SendOutcome& outcome);
  /// Tells `router` what a failure says about where to send next. Does not suspend.
  Next Redirect(Router& router, const Failure& failure);

  /// The pauses for one more operation. Does not suspend.
  Backoff NewBackoff() { return {options_.backoff_min, options_.backoff_max, random_.Split(++operations_)}; }
  /// Changes the longest pause of the operations that begin from now on.
  void set_backoff_max(Duration pause) { options_.backoff_max = pause; }
  const ClientOptions& options() const { return options_; }

 private:
  PendingCall::Finish Begin(Target to, const CallRequest& request);
  Deadline AttemptEnd(const CallRequest& request, size_t timeouts) const;
  bool AwaitWindow(StoreId store, size_t bytes, Deadline deadline, SendWindows::Slot& slot);

  Runtime& runtime_;
  RpcClient& rpc_;
  ClientOptions options_;
  Random random_;
  uint64_t operations_ = 0;
  /// Requests that back off from a busy store, by store and method. Often this caller's own requests have filled it, so
  /// each of those that ends lets one retry at once.
  std::map<std::pair<StoreId, uint16_t>, WaitQueue> refused_;
};

/// kTimeout, naming the `last` error before the deadline, if there was one.
Status DeadlinePassed(const Status& last);

}  // namespace orrery
