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

/// A request that a Caller sends. It borrows `bytes` and `refusal_in` until the call that takes it returns.
struct CallRequest {
  RpcMethod method;
  ByteView bytes = {};
  /// Overrides the effect in kMethodTable, for methods that carry both reads and writes. nullopt keeps the table's.
  std::optional<MethodEffect> effect = {};
  /// The minimum timeout of one attempt. With zero, kMethodTable and the caller's options decide alone.
  Duration timeout_min = {};
  /// Extracts a region error from a successful response, and must not suspend. If unset, only RPC errors are refusals.
  std::optional<FunctionRef<std::optional<RegionRefusal>(const Bytes& payload)>> refusal_in = {};
  /// Adjusts each attempt's timeout, so that the simulator can vary it with a TunableDuration. Null leaves it as it is.
  Duration (*tune_timeout)(Duration usual) = nullptr;
};

/// The accumulated result of all attempts to send one request.
struct SendOutcome {
  MethodEffect effect = MethodEffect::kRead;
  /// The last attempt's status, which says nothing about earlier attempts. After the deadline it equals Verdict().
  Status status;
  Bytes payload;
  size_t failures = 0;         ///< The number of attempts that did not settle the request.
  size_t timeouts = 0;         ///< The number of attempts that ran out of time.
  bool maybe_applied = false;  ///< Some attempt may have taken effect without an answer that says so.
  /// True if a store refused an attempt. The network may still deliver a duplicate after that store has become leader.
  bool may_be_copied = false;
  /// True if an attempt was refused with kEpochNotMatch, so that a duplicate of it may still be accepted. It is cleared
  /// once the keys lie in several regions, because every duplicate then names an outdated region version.
  bool may_fit_again = false;
  StoreId busy_store;  ///< The store that refused the last attempt as busy; invalid after any other answer.

  bool may_have_effect() const { return maybe_applied || may_be_copied || may_fit_again; }
  /// Returns the result of the whole request. This is the one place that decides whether an outcome is unknown.
  Status Verdict() const;
};

/// A handle to a single attempt that is in flight. It is move-only, and destroying it discards the reply.
class PendingCall {
 public:
  PendingCall() = default;

  bool valid() const { return call_.valid(); }
  /// True once Get() would not suspend.
  bool ready() const { return call_.ready(); }
  /// Waits for the reply, at most until the call's deadline. Suspends. Requires: valid(), and no earlier call of Get.
  RpcReply Get() { return finish_(call_.Get()); }

 private:
  friend class Caller;
  /// Completes a single attempt: it logs the reply, keeps a read from reporting an unknown outcome, and notifies the
  /// ChangeScope of a write that may have taken effect.
  struct Finish {
    Runtime* runtime = nullptr;
    MethodEffect effect = MethodEffect::kRead;
    RpcMethod method;
    std::string traced_request;  ///< The request as the debug log shows it; empty if that log level is off.

    void Trace(const RpcReply& reply) const;
    RpcReply operator()(RpcReply reply) const;
  };

  RpcCall call_;
  Finish finish_;
};

/// Sends the requests of clients, stores and commands by the rules of kMethodTable (api/methods.h). It backs off,
/// follows leaders, lengthens attempts that time out, logs each one at the level `debug`, and decides whether a failed
/// request may have taken effect. It notifies the fiber's ChangeScope of requests that may have changed something.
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

  /// Only the timeouts and backoffs of `options` are used. `random` adds jitter to the backoffs, and defaults to the
  /// runtime's generator. The referenced objects must outlive the caller and its pending calls.
  Caller(Runtime& runtime, RpcClient& rpc, ClientOptions options = {}, std::optional<Random> random = std::nullopt);

  /// Sends the request to one store, and retries until it gets a final answer or the deadline passes. Suspends.
  Result<Bytes> Call(StoreId store, const CallRequest& request, Deadline deadline);
  /// Sends the request to the leader among `members`, and retries until a final answer or the deadline. Suspends.
  Result<Bytes> Call(Router& members, const CallRequest& request, Deadline deadline);

  /// Makes a single attempt, which may last until the deadline. Suspends.
  RpcReply CallOnce(Target to, const CallRequest& request, Deadline deadline) {
    return Start(to, request, deadline).Get();
  }
  /// As CallOnce, but repeats an attempt that is refused as busy, as a store does just after a pause. Suspends.
  RpcReply CallPastBusy(Target to, const CallRequest& request, Deadline deadline);
  /// Begins a single attempt. Does not suspend.
  PendingCall Start(Target to, const CallRequest& request, Deadline deadline);
  /// Begins a single attempt, and calls `done` as RpcClient::CallThen does. Does not suspend.
  void Start(Target to, const CallRequest& request, Deadline deadline, std::function<void(RpcReply)> done);
  /// As CallPastBusy, for all `stores` at once. Passes each answer to `decode`, which returns a Result. Suspends.
  template <class Stores, class Decode>
  auto CallAll(const Stores& stores, const CallRequest& request, Deadline deadline, Decode decode) {
    std::map<StoreId, decltype(decode(ByteView()))> answers;
    for (const auto& [store, reply] : CollectReplies({stores.begin(), stores.end()}, request, deadline)) {
      answers.emplace(store, reply.ok() ? decode(reply.payload) : reply.status);
    }
    return answers;
  }

  // ---- The steps of a retried request, for callers that choose the target of each attempt themselves. ----

  /// Whether another attempt follows, and why.
  enum class Next : uint8_t { kDone, kFollowHint, kUseNewRoute, kLookUpRoute, kAwaitLeader, kAwaitCapacity };
  /// An attempt that got no final answer, so that its request may be retried.
  struct Failure {
    StoreId store;
    StatusCode code;
    std::optional<ErrorDetail> detail;
    bool in_response;  ///< True if the RPC succeeded, but its response holds a region error.
    bool was_sent = true;
    bool unreachable = false;
  };

  /// Calls `step`, which makes at most one attempt, until it returns kDone or the deadline passes. Suspends.
  SendOutcome Send(const CallRequest& request, Deadline deadline, FunctionRef<Next(SendOutcome&)> step);
  /// Makes one attempt, and records in `outcome` what it may have done. Returns nullopt if the answer is final.
  /// Suspends.
  std::optional<Failure> Attempt(StoreId store, const CallRequest& request, Deadline deadline, SendOutcome& outcome);
  /// Makes one attempt at the store that `members` believes to lead, and updates `members` from the answer. Suspends.
  Next TryLeader(Router& members, const CallRequest& request, Deadline deadline, SendOutcome& outcome);
  /// Updates `router` from a failure, such as with its leader hint, and returns how to retry. Does not suspend.
  Next Redirect(Router& router, const Failure& failure);

  /// Returns the backoff schedule for a new operation, with jitter of its own. Does not suspend.
  Backoff NewBackoff() { return {options_.backoff_min, options_.backoff_max, random_.Split(++operations_)}; }
  /// Changes the longest pause of the operations that begin from now on.
  void set_backoff_max(Duration pause) { options_.backoff_max = pause; }
  const ClientOptions& options() const { return options_; }

 private:
  std::map<StoreId, RpcReply> CollectReplies(const std::vector<StoreId>& stores, const CallRequest& request,
                                             Deadline deadline);
  PendingCall::Finish Begin(Target to, const CallRequest& request);
  Deadline AttemptEnd(const CallRequest& request, size_t timeouts) const;
  bool AwaitWindow(StoreId store, size_t bytes, Deadline deadline, SendWindows::Slot& slot);

  Runtime& runtime_;
  RpcClient& rpc_;
  ClientOptions options_;
  Random random_;
  uint64_t operations_ = 0;
  /// The requests that back off from a busy store, by store and method number. Often this caller's own requests have
  /// filled the store, so each answer other than kBusy wakes one waiting request.
  std::map<std::pair<StoreId, uint16_t>, WaitQueue> refused_;
};

/// Returns a kTimeout status whose message includes `last`, the last error before the deadline, unless that is Ok.
Status DeadlinePassed(const Status& last);

}  // namespace orrery
