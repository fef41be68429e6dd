#pragma once

#include <utility>

#include "api/protocol/grpc/grpc_methods.h"
#include "api/protocol/large_messages.h"
#include "runtime/fiber/mutex.h"
#include "server/tikv/serve_in_order.h"

namespace orrery {

/// Handles a call with one request and a stream of responses, which a fiber produces as fast as the client reads.
template <class Request>
class FiberStream : public GrpcHandler {
 public:
  /// `fibers` outlives it.
  explicit FiberStream(CallFibers& fibers) : fibers_(fibers) {}

  void OnMessage(GrpcServerCall& call, ByteView message) final {
    if (std::exchange(is_asked_, true))
      return call.Finish(GrpcCode::kInvalidArgument, "more than one request in a call");
    if (!ParseInSlices(message, request_))
      return call.Finish(GrpcCode::kInvalidArgument, "malformed " + request_.GetTypeName());
    // The call keeps its handler alive.
    const auto serve = [this, held = call.shared_from_this()] {
      const Ending ending{*held};
      Serve(*held, request_);
    };
    if (fibers_.group.TrySpawn({"stream", ++fibers_.begun}, serve)) return;
    call.Finish(GrpcCode::kResourceExhausted, fibers_.refusal);
  }
  void OnHalfClose(GrpcServerCall& call) final {
    if (!is_asked_) call.Finish(GrpcCode::kInvalidArgument, "no request was received");
  }
  void OnSent(GrpcServerCall& /*call*/) final { StopWaiting(); }
  void OnGone() final { sent_.NotifyAll(); }

 protected:
  /// Runs in the fiber. A call that it does not finish ends with UNAVAILABLE.
  virtual void Serve(GrpcServerCall& call, Request& request) = 0;

  /// Suspends until the client has made room, or has gone.
  void SendAndWait(GrpcServerCall& call, const google::protobuf::MessageLite& response) {
    call.Send(response);
    is_sending_ = true;
    call.AskWhenSent();
    sent_.Await([&] { return !is_sending_ || call.gone(); });
  }
  /// Makes SendAndWait return. Does not suspend.
  void StopWaiting() {
    is_sending_ = false;
    sent_.NotifyAll();
  }

 private:
  /// Ends a call whose fiber is cancelled.
  struct Ending {
    GrpcServerCall& call;
    ~Ending() { call.Finish(GrpcCode::kUnavailable, "the store is stopping"); }
  };

  CallFibers& fibers_;
  Request request_;
  bool is_asked_ = false;
  bool is_sending_ = false;
  Condition sent_{"a stream's client"};
};

}  // namespace orrery
