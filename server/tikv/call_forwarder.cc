#include "server/tikv/call_forwarder.h"

#include <memory>
#include <optional>
#include <utility>

#include "api/cluster_api.h"
#include "client/caller.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/links/link_table.h"

namespace orrery {
namespace {

/// For a request of a stream, which has no deadline of its own.
constexpr Duration kForwardedCallTimeout = seconds(60);
/// Every member forwards these by itself, and keeps their order.
constexpr std::string_view kTimestampsMethod = "/Tso";

/// The leader's end of a forwarded request: a call with one message, whose answers are collected.
class ForwardedCall final : public GrpcServerCall {
 public:
  ForwardedCall(const clusterpb::ForwardRequest& request, Deadline deadline, std::unique_ptr<GrpcHandler> handler)
      : deadline_(deadline), handler_(std::move(handler)) {
    if (request.caller_store() == 0 && request.caller_user().empty()) return;
    caller_ = PeerIdentity{.store = StoreId(request.caller_store()), .user = request.caller_user()};
  }

  /// Suspends until the handler has finished the call, or the deadline has passed.
  clusterpb::ForwardResponse Run(ByteView message) {
    Scheduler::CallOnMainStack([&] {
      handler_->OnMessage(*this, message);
      if (!is_over_) handler_->OnHalfClose(*this);
    });
    while (changed_.AwaitUntil(deadline_, [this] { return is_over_ || wants_write_ || wants_sent_; }) && !is_over_) {
      Scheduler::CallOnMainStack([this] {
        if (std::exchange(wants_write_, false)) handler_->BeforeWrite(*this);
        if (std::exchange(wants_sent_, false)) handler_->OnSent(*this);
      });
    }
    Finish(GrpcCode::kUnavailable, "the outcome is unknown: the forwarded request timed out");
    Scheduler::CallOnMainStack([this] { handler_->OnGone(); });
    return std::move(response_);
  }

  bool gone() const override { return is_over_; }
  Deadline deadline() const override { return deadline_; }
  const PeerIdentity* caller() const override { return caller_ && !is_over_ ? &*caller_ : nullptr; }
  void Send(const google::protobuf::MessageLite& message) override {
    if (is_over_ || !handler_->MaySend(*this)) return;
    bytes_ += message.ByteSizeLong();
    if (bytes_ <= kRpcPayloadBytesMax / 2) return response_.add_messages(message.SerializeAsString());
    response_.clear_messages();
    Finish(GrpcCode::kUnavailable, "the response is too large to be forwarded: request less data");
  }
  void Finish(GrpcCode code, std::string_view message) override {
    if (std::exchange(is_over_, true)) return;
    response_.set_code(static_cast<uint32_t>(code));
    response_.set_status_message(std::string(message));
    changed_.NotifyAll();
  }
  void AskBeforeWrite() override { Raise(wants_write_); }
  void AskWhenSent() override { Raise(wants_sent_); }

 private:
  void Raise(bool& flag) {
    flag = true;
    changed_.NotifyAll();
  }

  const Deadline deadline_;
  const std::unique_ptr<GrpcHandler> handler_;
  std::optional<PeerIdentity> caller_;
  clusterpb::ForwardResponse response_;
  size_t bytes_ = 0;
  bool is_over_ = false;
  bool wants_write_ = false;
  bool wants_sent_ = false;
  Condition changed_{"forwarded call"};
};

}  // namespace

/// The client's end. A call is either forwarded as a whole or served here, as its first request decides.
class CallForwarder::Handler final : public GrpcHandler {
 public:
  /// The strings outlive it.
  Handler(const CallForwarder& forwarder, const std::string& listener, const std::string& path,
          std::unique_ptr<GrpcHandler> local)
      : forwarder_(forwarder), listener_(listener), path_(path), local_(std::move(local)) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override {
    if (!std::exchange(has_request_, true) && !call.forwarded_host().empty()) {
      target_ = forwarder_.TargetOf(listener_, call.forwarded_host());
      forwards_ = target_ != forwarder_.parts_.config.store;
    }
    forwards_ ? Forward(call, message) : local_->OnMessage(call, message);
  }
  void OnHalfClose(GrpcServerCall& call) override {
    if (!forwards_) return local_->OnHalfClose(call);
    half_closed_ = true;
    if (open_ == 0) call.Finish();
  }
  void OnGone() override { local_->OnGone(); }
  void BeforeWrite(GrpcServerCall& call) override { local_->BeforeWrite(call); }
  void OnSent(GrpcServerCall& call) override { local_->OnSent(call); }
  bool idle() const override { return forwards_ ? open_ == 0 : local_->idle(); }
  bool counts_requests() const override { return local_->counts_requests(); }

 private:
  void Forward(GrpcServerCall& call, ByteView message) {
    if (!target_.valid()) {
      return call.Finish(GrpcCode::kUnavailable,
                         "cannot forward to " + Printable(call.forwarded_host()) + ": no such store is reachable");
    }
    clusterpb::ForwardRequest request;
    request.set_listener(listener_);
    request.set_path(path_);
    request.set_message(Bytes(message));
    if (const PeerIdentity* caller = call.caller()) {
      request.set_caller_user(caller->user);
      request.set_caller_store(caller->store.value());
    }
    const Parts& parts = forwarder_.parts_;
    ORRERY_PROBE(parts.runtime.probes, "server.tikv.call_forwarded");
    ++open_;
    Caller(parts.runtime, parts.rpc)
        .Start(target_, {ClusterMethod::kForward, request.SerializeAsString()},
               call.deadline().Earlier(Deadline::After(parts.runtime.clock.Now(), kForwardedCallTimeout)),
               [this, held = call.shared_from_this()](const RpcReply& reply) { OnReply(*held, reply); });
  }

  void OnReply(GrpcServerCall& call, const RpcReply& reply) {
    --open_;
    const auto response = reply.ok() ? ParseClusterMessage<clusterpb::ForwardResponse>(reply.payload) : reply.status;
    if (!response.ok())
      return call.Finish(GrpcCode::kUnavailable, "forwarding failed: " + response.status().ToString());
    for (const Bytes& message : response->messages()) {
      call.Send(ParseClusterMessage<clusterpb::Opaque>(message).value_or(clusterpb::Opaque()));
    }
    if (response->code() != 0) return call.Finish(static_cast<GrpcCode>(response->code()), response->status_message());
    if (half_closed_ && open_ == 0) call.Finish();
  }

  const CallForwarder& forwarder_;
  const std::string& listener_;
  const std::string& path_;
  const std::unique_ptr<GrpcHandler> local_;
  StoreId target_;
  size_t open_ = 0;
  bool has_request_ = false;
  bool forwards_ = false;
  bool half_closed_ = false;
};

CallForwarder::CallForwarder(const Parts& parts) : parts_(parts) {
  parts_.server.Register(ClusterMethod::kForward, MethodName(ClusterMethod::kForward),
                         std::bind_front(&CallForwarder::Serve, this));
}

void CallForwarder::Add(const std::string& name, GrpcMethods& methods) {
  const std::string& listener = listeners_.emplace(name, &methods).first->first;
  for (const std::string& path : methods.Paths()) {
    if (path.ends_with(kTimestampsMethod)) continue;
    methods.Add(path, [this, &listener, path, make = *methods.Find(path)] {
      return std::make_unique<Handler>(*this, listener, path, make());
    });
  }
}

/// A call for the placement driver goes to its present leader, whichever member the client names.
StoreId CallForwarder::TargetOf(const std::string& listener, std::string_view host) const {
  if (listener != kTikvDoor) {
    const Peer* member = parts_.store.Find(kPdRegion);
    return member == nullptr ? StoreId() : member->Leader().store;
  }
  if (host == parts_.config.doors.at(listener)) return parts_.config.store;
  for (const auto& [store, heartbeat] : parts_.links.Heartbeats()) {
    if (heartbeat->tikv_address() == host) return store;
  }
  return {};
}

/// Suspends.
RpcReply CallForwarder::Serve(const RpcContext& context, ByteView request) const {
  const auto forwarded = ParseClusterMessage<clusterpb::ForwardRequest>(request);
  if (!forwarded.ok()) return forwarded.status();
  const auto listener = listeners_.find(forwarded->listener());
  const GrpcMethods::MakeHandler* make =
      listener == listeners_.end() ? nullptr : listener->second->Find(forwarded->path());
  if (make == nullptr)
    return Status(StatusCode::kNotFound, "this store does not serve " + Printable(forwarded->path()));
  const Deadline deadline =
      context.deadline.Earlier(Deadline::After(parts_.runtime.clock.Now(), kForwardedCallTimeout));
  return std::make_shared<ForwardedCall>(*forwarded, deadline, (*make)())
      ->Run(forwarded->message())
      .SerializeAsString();
}

}  // namespace orrery
