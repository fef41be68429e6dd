#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "runtime/base/memory_account.h"
#include "runtime/base/metrics.h"
#include "runtime/fiber/task_group.h"
#include "runtime/rpc/rpc_frame.h"
#include "runtime/rpc/rpc_types.h"

namespace orrery {

class RpcTransport;

/// Stays with one request until it is answered.
class RpcAnswerCheck {
 public:
  virtual ~RpcAnswerCheck() = default;
  /// Called just before a successful answer is sent. An error is sent in its place. Does not suspend.
  virtual Status Check() = 0;
};

struct RpcServerOptions {
  /// Requests in fibers at a time. Above it: kBusy at once.
  size_t fiber_requests_max = 1024;
  /// Responders not yet completed. Above it: kBusy at once.
  size_t deferred_requests_max = 100000;
  /// More answer bytes than this queued for a caller: its new requests get kBusy.
  size_t queued_bytes_max = size_t{64} << 20;
  /// How many requests wait for a later request, and are bounded by their service. They do not count against
  /// `deferred_requests_max`, or they could keep out what they wait for. Does not suspend. May be empty.
  std::function<size_t()> parked_requests = nullptr;
  /// More bytes than this queued for all callers together: those that are far behind get kBusy.
  size_t total_queued_bytes_max = SIZE_MAX;
  /// Methods that only read. Beyond `total_queued_bytes_max` their large answers are replaced by kBusy: for callers
  /// with answers queued, and from twice that limit for all but one at a time.
  std::set<RpcMethod> reading_methods = {};
  /// Methods that only stores call. A caller that has authenticated as a user gets kInvalidArgument.
  std::set<RpcMethod> store_methods = {};
  /// Registering one of these methods does nothing, so its callers get kVersionMismatch, as from an earlier release.
  std::set<RpcMethod> absent_methods = {};
  /// Sees every admitted request before its handler does; an error is the answer. Does not suspend. May be empty.
  std::function<Status(const RpcContext& context, ByteView request)> authorize = nullptr;
  /// Called for every request that `authorize` has let through. Null: its answer needs no check. Does not suspend. May
  /// be empty.
  std::function<std::unique_ptr<RpcAnswerCheck>(const RpcContext& context)> make_answer_check = nullptr;
  /// Is charged for each request of a client until its answer; kBusy if it refuses. What another store asks is charged
  /// there. May be null; outlives all responders.
  MemoryAccount* memory = nullptr;
  /// Whether requests of stores get a MethodReserve beyond `fiber_requests_max` and `deferred_requests_max`. A server
  /// whose handlers call stores needs one.
  bool reserves_for_stores = false;
};

/// Never reset.
struct RpcServerCounts {
  uint64_t requests = 0;
  uint64_t busy = 0;             ///< Refused by a bound above.
  uint64_t expired = 0;          ///< Dropped unanswered: the caller had given up before work began.
  uint64_t unknown_methods = 0;  ///< Answered kVersionMismatch.
  uint64_t dropped_responders = 0;
};

/// What became of the requests for one method that were served. A bundle is one request, which ends with its last
/// answer.
struct RpcMethodStats {
  const char* name = nullptr;
  /// From the arrival of a request to its answer, in microseconds, as the loop's turns see it.
  Histogram micros{64, 20};
  uint64_t errors = 0;      ///< Answered with a status that is not ok.
  bool only_reads = false;  ///< One of RpcServerOptions::reading_methods.
};

/// The duty to answer one request. Move-only; may be kept anywhere on the loop and completed from a fiber or from
/// the main stack. Dropping it uncompleted answers kUnknownOutcome, for the request may have been half done; who
/// knows that it had no effect completes it with kCancelled or kBusy. After the server is gone it does nothing.
/// No function suspends.
class Responder {
 public:
  Responder() = default;
  ~Responder();
  Responder(Responder&& other) noexcept;
  Responder& operator=(Responder&& other) noexcept;

  /// Sends the answer. Requires: valid().
  void Complete(RpcReply reply);
  bool valid() const { return link_ != nullptr; }

 private:
  friend class RpcServer;
  struct Link;    // What responders share with the server; says when it is gone.
  struct Bundle;  // What the responders of one bundle share.
  Responder(std::shared_ptr<Link> link, Endpoint to, RpcCallId id, RpcMethodStats* stats, bool deferred);
  void Drop();
  /// Ends the duty; the answer is not sent.
  void Forget();

  std::shared_ptr<Link> link_;
  std::shared_ptr<Bundle> bundle_;  ///< Null if the request came alone.
  Endpoint to_;
  RpcCallId id_;
  RpcMethodStats* stats_ = nullptr;  ///< Lives with the link.
  Instant came_;
  bool deferred_ = false;
  bool reserved_ = false;  ///< It has a place of a MethodReserve.
  MemoryAccount::Charge charge_;
  std::unique_ptr<RpcAnswerCheck> check_;  ///< May be null.
};

/// Answers other nodes. A request may arrive more than once (the Network may duplicate across connection epochs),
/// so handlers with effects need idempotence.
///
/// Two ways to serve a method:
///  - a fiber per request, bounded: the handler may suspend and returns its answer. Once it has called
///    ChangeScope::NoteChange, a timeout, a lost leadership or any other retryable error becomes kUnknownOutcome;
///  - deferred: the handler runs on the main stack as the request arrives, must not suspend, and hands its Responder
///    to whoever will answer later. For methods with thousands under way at a time. A large request is passed in a
///    fiber if one is free, so that the handler's YieldAfterWork takes effect.
class RpcServer {
 public:
  /// Does not see requests until methods are registered: they get kVersionMismatch.
  explicit RpcServer(RpcTransport& transport, const RpcServerOptions& options = {});
  /// Kills the fibers that still serve; their callers get kUnknownOutcome.
  ~RpcServer();
  RpcServer(const RpcServer&) = delete;
  RpcServer& operator=(const RpcServer&) = delete;

  /// `request` lives until the handler returns.
  using Handler = std::function<RpcReply(const RpcContext& context, ByteView request)>;
  using DeferredHandler = std::function<void(const RpcContext& context, Bytes request, Responder responder)>;

  /// `name` is a literal: the role of the fibers, and the name in logs. Requires: `method` is not registered.
  void Register(RpcMethod method, const char* name, Handler handler);
  void RegisterDeferred(RpcMethod method, const char* name, DeferredHandler handler);

  /// From now on requests get kUnavailable; what is under way goes on. Does not suspend.
  void Stop() { stopped_ = true; }
  /// Waits until nothing is under way. Suspends. False if `deadline` passed first.
  [[nodiscard]] bool Drain(Deadline deadline);

  const RpcServerCounts& counts() const;
  const std::map<RpcMethod, RpcMethodStats>& methods() const;
  size_t fiber_requests() const { return group_.count(); }
  size_t deferred_requests() const;

 private:
  friend class RpcTransport;
  struct Service {
    const char* name;
    Handler handler;
    DeferredHandler deferred;  ///< Exactly one of the two is set.
    RpcMethodStats* stats = nullptr;
    bool for_stores = false;  ///< One of RpcServerOptions::store_methods.
  };

  void Add(RpcMethod method, Service service);
  bool TakesBundles() const { return !options_.absent_methods.contains(RpcOwnMethod::kBundle); }
  void OnBundle(Endpoint from, const std::vector<RpcRequestFrame>& frames);
  /// `message` ends with the frame's payload. `bundle` is null if the request came alone.
  void OnRequest(Endpoint from, const RpcRequestFrame& frame, Bytes message, std::shared_ptr<Responder::Bundle> bundle);
  void StartFiber(const Service& service, const RpcCallId& id, const RpcContext& context, Bytes request,
                  Responder responder);
  /// Ok, or why the request is not served. Sets `reserved` if only a place of a reserve can serve it.
  Status Admit(const Service* service, Endpoint from, bool& reserved) const;
  bool HasFreeFiber() const { return group_.count() < options_.fiber_requests_max; }

  RpcTransport& transport_;
  RpcServerOptions options_;
  bool stopped_ = false;
  std::map<RpcMethod, Service> services_;
  std::shared_ptr<Responder::Link> link_;
  TaskGroup group_;
};

}  // namespace orrery
