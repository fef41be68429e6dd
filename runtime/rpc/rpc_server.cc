#include "runtime/rpc/rpc_server.h"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/base/random.h"
#include "runtime/base/status_wire.h"
#include "runtime/base/tunable_size.h"
#include "runtime/base/work_observer.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/method_reserve.h"
#include "runtime/rpc/rpc_transport.h"

namespace orrery {
namespace {

/// As long as short-lived requests live, for simulations.
constexpr Duration kLateStart = milliseconds(150);
constexpr size_t kCallerBehindBytes = size_t{256} << 10;
constexpr TunableSize kLargeRequestBytes("size.rpc.large_request", size_t{256} << 10);
constexpr Duration kStarvedAfter = milliseconds(500);
constexpr size_t kLargeAnswerBytes = size_t{32} << 10;

}  // namespace

struct Responder::Link {
  explicit Link(const RpcServerOptions& options)
      : total_queued_bytes_max(options.total_queued_bytes_max),
        fiber_reserve(options.fiber_requests_max),
        deferred_reserve(options.deferred_requests_max) {}

  RpcTransport* transport = nullptr;  ///< nullptr once the server is gone.
  size_t deferred = 0;
  size_t total_queued_bytes_max;
  MethodReserve fiber_reserve;
  MethodReserve deferred_reserve;
  RpcServerCounts counts;
  std::map<RpcMethod, RpcMethodStats> methods;
  Condition idle{"rpc server: drain"};
  /// A caller and a method's name. By caller alone, the lookup that follows a refusal would use up the request's claim.
  using Claimant = std::pair<NodeId, std::string_view>;
  /// Since when each has had nothing but refusals for lack of room. Only overload adds to it.
  std::map<Claimant, Instant> refused_since;
  std::optional<Instant> jammed_since;    ///< Since when the queues have been beyond twice their limit.
  std::optional<Endpoint> served_in_jam;  ///< The last caller that got a large answer despite that.

  MethodReserve& ReserveOf(bool is_deferred) { return is_deferred ? deferred_reserve : fiber_reserve; }

  /// Whether a deferred request of `caller` is admitted. Callers back off further with every refusal, so the unlucky
  /// ones would starve: one that was refused for long may use a reserve of an eighth beyond `limit`.
  bool HasRoom(const Claimant& caller, size_t limit, Instant now) {
    constexpr size_t kCallersMax = 16384;
    if (deferred >= limit) {
      if (refused_since.size() == kCallersMax) refused_since.clear();
      const Instant since = refused_since.try_emplace(caller, now).first->second;
      if (now - since < kStarvedAfter || deferred > limit + limit / 8) return false;
    }
    refused_since.erase(caller);
    return true;
  }

  /// Admission cannot bound the queues by itself: all requests of a burst find them empty. Requires: a transport.
  bool HasRoomForLargeAnswer(Endpoint to) {
    const Network& network = transport->environment().network;
    const size_t total = network.TotalQueuedBytes();
    if (total / 2 <= total_queued_bytes_max) {
      jammed_since.reset();
      return total <= total_queued_bytes_max || network.QueuedBytes(to) == 0;
    }
    // Peers that receive nothing keep their queues for long. Callers that do read are then served one at a time.
    const Instant now = transport->environment().scheduler.now();
    if (!jammed_since) jammed_since = now;
    if (now - *jammed_since < kStarvedAfter || network.QueuedBytes(to) > 0) return false;
    if (served_in_jam && network.QueuedBytes(*served_in_jam) > 0) return false;
    served_in_jam = to;
    return true;
  }

  void Record(RpcMethodStats& stats, Instant came, bool has_error) const {
    if (transport == nullptr) return;
    const Duration took = transport->environment().scheduler.now() - came;
    stats.micros.Add(static_cast<uint64_t>(std::max<int64_t>(took / microseconds(1), 0)));
    stats.errors += has_error ? 1 : 0;
  }

  void Send(Endpoint to, const RpcCallId& id, const RpcReply& reply, bool came_in_bundle) {
    if (transport == nullptr) return;
    RpcEnvironment& environment = transport->environment();
    const std::string message = MessageForWire(reply.status);
    RpcResponseFrame frame{id, static_cast<uint8_t>(reply.status.code()), message, reply.payload};
    std::string too_large;
    if (frame.payload.size() > kRpcPayloadBytesMax) {
      too_large = "the answer of " + std::to_string(frame.payload.size()) + " bytes fits into no frame";
      frame = {id, static_cast<uint8_t>(StatusCode::kUnknownOutcome), too_large, {}};
    }
    ORRERY_OBSERVE(OnCall(WorkObserver::CallStep::kAnswered, id.nonce, id.sequence));
    // Only a caller that sends bundles is known to understand them.
    if (!came_in_bundle) return environment.network.Send(to, Channel::kRpc, EncodeRpcResponse(frame));
    transport->bundles_.Add({to, RpcFrameKind::kResponse, id.nonce}, EncodeRpcResponse(frame));
  }
};

/// Counts as one request once all its calls have ended.
struct Responder::Bundle {
  ~Bundle() {
    if (stats != nullptr) link->Record(*stats, came, has_error);
  }

  std::shared_ptr<Link> link;
  Instant came;
  RpcMethodStats* stats = nullptr;  ///< Null until a call is answered.
  bool has_error = false;
};

// ---- Responder ----

Responder::Responder(std::shared_ptr<Link> link, Endpoint to, RpcCallId id, RpcMethodStats* stats, bool deferred)
    : link_(std::move(link)),
      to_(to),
      id_(id),
      stats_(stats),
      came_(link_->transport->environment().scheduler.now()),
      deferred_(deferred) {
  if (deferred_) ++link_->deferred;
}

Responder::Responder(Responder&& other) noexcept
    : link_(std::move(other.link_)),
      bundle_(std::move(other.bundle_)),
      to_(other.to_),
      id_(other.id_),
      stats_(other.stats_),
      came_(other.came_),
      deferred_(other.deferred_),
      reserved_(other.reserved_),
      charge_(std::move(other.charge_)),
      check_(std::move(other.check_)) {
  other.link_ = nullptr;
}

Responder& Responder::operator=(Responder&& other) noexcept {
  if (this == &other) return *this;
  Drop();
  link_ = std::exchange(other.link_, nullptr);
  bundle_ = std::move(other.bundle_);
  to_ = other.to_;
  id_ = other.id_;
  stats_ = other.stats_;
  came_ = other.came_;
  deferred_ = other.deferred_;
  reserved_ = other.reserved_;
  charge_ = std::move(other.charge_);
  check_ = std::move(other.check_);
  return *this;
}

Responder::~Responder() {
  Drop();
}

void Responder::Complete(RpcReply reply) {
  ORRERY_ASSERT(valid());
  const std::shared_ptr<Link> link = link_;
  const std::shared_ptr<Bundle> bundle = bundle_;
  Forget();
  if (link->transport != nullptr) {
    if (check_ != nullptr && reply.ok()) {
      if (Status withheld = check_->Check(); !withheld.ok()) reply = RpcReply(std::move(withheld));
    }
    if (stats_->only_reads && reply.payload.size() >= kLargeAnswerBytes && !link->HasRoomForLargeAnswer(to_)) {
      ++link->counts.busy;
      reply = RpcReply(Status(StatusCode::kBusy, "too many answers are queued: see limits.reply_bytes_max"));
    }
  }
  if (bundle == nullptr) {
    link->Record(*stats_, came_, !reply.ok());
  } else {
    bundle->stats = stats_;
    bundle->has_error |= !reply.ok();
  }
  link->Send(to_, id_, reply, bundle != nullptr);
}

void Responder::Forget() {
  const std::shared_ptr<Link> link = std::exchange(link_, nullptr);
  charge_.Clear();
  bundle_.reset();
  if (reserved_) link->ReserveOf(deferred_).GiveBack(Hash64(stats_->name));
  if (!deferred_) return;
  if (--link->deferred == 0) link->idle.NotifyAll();
}

void Responder::Drop() {
  if (!valid()) return;
  ++link_->counts.dropped_responders;
  if (link_->transport != nullptr) ORRERY_PROBE(link_->transport->environment().probes, "rpc.server.responder_dropped");
  Complete(Status(StatusCode::kUnknownOutcome, "the server gave the request up midway"));
}

// ---- RpcServer ----

RpcServer::RpcServer(RpcTransport& transport, const RpcServerOptions& options)
    : transport_(transport),
      options_(options),
      link_(std::make_shared<Responder::Link>(options)),
      group_(transport.environment().domain, "rpc server", SIZE_MAX) {
  ORRERY_ASSERT(transport_.server_ == nullptr);
  transport_.server_ = this;
  link_->transport = &transport_;
  RegisterDeferred(RpcOwnMethod::kEcho, "echo", [](const RpcContext&, Bytes request, Responder responder) {
    responder.Complete(std::move(request));
  });
}

RpcServer::~RpcServer() {
  stopped_ = true;
  group_.KillAll();
  link_->transport = nullptr;
  transport_.server_ = nullptr;
}

void RpcServer::Register(RpcMethod method, const char* name, Handler handler) {
  ORRERY_ASSERT(handler != nullptr);
  Add(method, Service{.name = name, .handler = std::move(handler), .deferred = nullptr});
}

void RpcServer::RegisterDeferred(RpcMethod method, const char* name, DeferredHandler handler) {
  ORRERY_ASSERT(handler != nullptr);
  Add(method, Service{.name = name, .handler = nullptr, .deferred = std::move(handler)});
}

void RpcServer::Add(RpcMethod method, Service service) {
  if (options_.absent_methods.contains(method)) return;
  service.stats = &link_->methods[method];
  service.stats->name = service.name;
  service.stats->only_reads = options_.reading_methods.contains(method);
  service.for_stores = options_.store_methods.contains(method);
  const char* const name = service.name;
  const bool inserted = services_.emplace(method, std::move(service)).second;
  ORRERY_ASSERT_THAT(inserted, std::string("two handlers for rpc method ") + name);
}

const std::map<RpcMethod, RpcMethodStats>& RpcServer::methods() const {
  return link_->methods;
}

const RpcServerCounts& RpcServer::counts() const {
  return link_->counts;
}

size_t RpcServer::deferred_requests() const {
  return link_->deferred;
}

bool RpcServer::Drain(Deadline deadline) {
  const std::shared_ptr<Responder::Link> link = link_;
  if (!group_.JoinAllUntil(deadline)) return false;
  if (!link->idle.AwaitUntil(deadline, [&] { return link->deferred == 0; })) return false;
  if (link->transport != nullptr) link->transport->bundles_.Flush();
  return true;
}

Status RpcServer::Admit(const Service* service, Endpoint from, bool& reserved) const {
  RpcEnvironment& environment = transport_.environment();
  if (stopped_) return Status(StatusCode::kUnavailable, "the server is stopping");
  if (service == nullptr) return Status(StatusCode::kVersionMismatch, "no such rpc method");
  const PeerIdentity* const caller = service->for_stores ? environment.network.IdentityOf(from) : nullptr;
  if (caller != nullptr && caller->is_user()) {
    return Status(StatusCode::kInvalidArgument,
                  std::string(service->name) + " needs a store's certificate, not that of user " + caller->user);
  }
  const bool deferred = service->deferred != nullptr;
  const size_t parked = options_.parked_requests ? options_.parked_requests() : 0;
  const size_t limit = options_.deferred_requests_max + parked + link_->deferred_reserve.taken();
  const bool is_full = deferred ? link_->deferred >= limit : !HasFreeFiber();
  reserved = is_full && options_.reserves_for_stores && !IsClientNode(from.node) &&
             link_->ReserveOf(deferred).HasRoom(Hash64(service->name));
  if (!reserved &&
      (deferred ? !link_->HasRoom({from.node, service->name}, limit, environment.scheduler.now()) : is_full)) {
    ORRERY_PROBE(environment.probes, "rpc.server.too_many_requests");
    return Status(StatusCode::kBusy, std::string("too many requests under way for ") + service->name);
  }
  // Legal: a request may find any amount of answers queued.
  const size_t queued = environment.network.QueuedBytes(from);
  if (queued > options_.queued_bytes_max ||
      (queued > kCallerBehindBytes && environment.network.TotalQueuedBytes() > options_.total_queued_bytes_max) ||
      environment.probes.Buggify("rpc.server.queue_full", 0.005)) {
    ORRERY_PROBE(environment.probes, "rpc.server.send_queue_full");
    return Status(StatusCode::kBusy, "earlier answers are still queued");
  }
  return Status::Ok();
}

void RpcServer::OnBundle(Endpoint from, const std::vector<RpcRequestFrame>& frames) {
  ++link_->counts.requests;
  const auto bundle = std::make_shared<Responder::Bundle>();
  bundle->link = link_;
  bundle->came = transport_.environment().scheduler.now();
  for (const RpcRequestFrame& frame : frames) OnRequest(from, frame, Bytes(frame.payload), bundle);
}

void RpcServer::OnRequest(Endpoint from, const RpcRequestFrame& frame, Bytes message,
                          std::shared_ptr<Responder::Bundle> bundle) {
  if (bundle == nullptr) ++link_->counts.requests;
  const auto refuse = [&](Status why) { link_->Send(from, frame.id, RpcReply(std::move(why)), bundle != nullptr); };
  ORRERY_OBSERVE(OnCall(WorkObserver::CallStep::kArrived, frame.id.nonce, frame.id.sequence));
  const auto found = services_.find(frame.method);
  const Service* service = found == services_.end() ? nullptr : &found->second;
  bool reserved = false;
  if (Status refused = Admit(service, from, reserved); !refused.ok()) {
    if (refused.code() == StatusCode::kBusy) ++link_->counts.busy;
    if (refused.code() == StatusCode::kVersionMismatch) {
      ++link_->counts.unknown_methods;
      refused = Status(refused.code(), "no rpc method " + std::to_string(frame.method.number()));
    }
    return refuse(std::move(refused));
  }
  ORRERY_ASSERT(service != nullptr);  // Admitted.
  const Instant now = transport_.environment().scheduler.now();
  RpcContext context{from, frame.method,
                     frame.budget.has_value() ? Deadline::After(now, *frame.budget) : Deadline::Never()};
  if (options_.authorize) {
    if (const PeerIdentity* caller = transport_.environment().network.IdentityOf(from)) context.caller = *caller;
    if (Status refused = options_.authorize(context, frame.payload); !refused.ok()) {
      return refuse(std::move(refused));
    }
  }
  MemoryAccount::Charge charge(IsClientNode(from.node) ? options_.memory : nullptr);
  if (Status refused = charge.Set(message.size()); !refused.ok()) {
    ++link_->counts.busy;
    ORRERY_PROBE(transport_.environment().probes, "rpc.server.no_memory");
    return refuse(std::move(refused));
  }
  const bool deferred = service->deferred != nullptr;
  Responder responder(link_, from, frame.id, service->stats, deferred);
  responder.bundle_ = std::move(bundle);
  responder.reserved_ = reserved;
  if (reserved) link_->ReserveOf(deferred).Take(Hash64(service->name));
  responder.charge_ = std::move(charge);
  if (options_.make_answer_check) responder.check_ = options_.make_answer_check(context);
  const RpcCallId id = frame.id;
  const size_t payload_size = frame.payload.size();
  message.erase(0, message.size() - payload_size);  // `frame` has lost its views.
  if (deferred && (!kLargeRequestBytes.ReachedBy(payload_size) || !HasFreeFiber())) {
    return service->deferred(context, std::move(message), std::move(responder));
  }
  StartFiber(*service, id, context, std::move(message), std::move(responder));
}

void RpcServer::StartFiber(const Service& service, const RpcCallId& id, const RpcContext& context, Bytes request,
                           Responder responder) {
  // A name that does not depend on what else is under way.
  const uint64_t key = HashCombine(HashCombine(context.from.node.value(), id.nonce), id.sequence);
  const bool spawned = group_.TrySpawn({service.name, key}, [this, &service, context, request = std::move(request),
                                                             responder = std::move(responder)]() mutable {
    if (service.deferred) return service.deferred(context, std::move(request), std::move(responder));
    RpcEnvironment& environment = transport_.environment();
    // Legal: nobody promises a fiber when it begins.
    if (environment.probes.Buggify("rpc.server.late_start", 0.05)) environment.scheduler.SleepFor(kLateStart);
    if (context.deadline.PassedAt(environment.scheduler.now())) {
      ++link_->counts.expired;
      ORRERY_PROBE(environment.probes, "rpc.server.expired_request_dropped");
      return responder.Forget();
    }
    ChangeScope changes;
    RpcReply reply = service.handler(context, request);
    reply.status = changes.ConcludeIfRetryable(reply.status);  // The detail, such as a hint at the leader, stays.
    responder.Complete(std::move(reply));
  });
  if (spawned) return;
  // Only a killed domain refuses here: the node is going down, and its network is fenced.
  ORRERY_ASSERT(transport_.environment().domain.killed());
}

}  // namespace orrery
