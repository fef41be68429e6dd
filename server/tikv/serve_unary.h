#pragma once

#include <google/protobuf/arena.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "api/protocol/grpc/grpc_methods.h"
#include "api/protocol/large_messages.h"
#include "api/service.h"

namespace orrery {

/// The answer to one call. Dropped unused, it tells the client that the outcome is unknown.
template <class Response>
class UnaryReply {
 public:
  explicit UnaryReply(GrpcServerCall& call) : call_(call.shared_from_this()) {}
  UnaryReply(UnaryReply&&) noexcept = default;
  UnaryReply& operator=(UnaryReply&&) noexcept = default;
  ~UnaryReply() {
    if (call_ != nullptr) call_->Finish(GrpcCode::kUnavailable, "the outcome is unknown: the store is stopping");
  }

  void operator()(Response response) {
    IsLargeResponse(response) ? call_->SendLarge(std::make_unique<Response>(std::move(response)))
                              : call_->Send(response);
    std::exchange(call_, nullptr)->Finish();
  }

 private:
  std::shared_ptr<GrpcServerCall> call_;
};

/// Adds a method with one request and one answer. `serve(const CallContext&, const Request&, Reply<Response>)` suspends
/// as a service does. Copied into `methods`.
template <class Request, class Response, class Serve>
void AddUnary(GrpcMethods& methods, std::string path, Serve serve) {
  class Handler final : public GrpcHandler {
   public:
    explicit Handler(const Serve& call_service) : serve_(call_service) {}
    void OnMessage(GrpcServerCall& call, ByteView message) override {
      if (std::exchange(asked_, true))
        return call.Finish(GrpcCode::kInvalidArgument, "more than one request in a call");
      // Usual requests need no memory beyond this.
      alignas(std::max_align_t) char block[1024];
      google::protobuf::Arena arena(block, sizeof(block));
      Request& request = *google::protobuf::Arena::CreateMessage<Request>(&arena);
      if (!ParseInSlices(message, request)) {
        return call.Finish(GrpcCode::kInvalidArgument, "malformed " + request.GetTypeName());
      }
      serve_(CallContext{.deadline = call.deadline(), .caller = call.caller()}, request, UnaryReply<Response>(call));
    }
    void OnHalfClose(GrpcServerCall& call) override {
      if (!asked_) call.Finish(GrpcCode::kInvalidArgument, "no request was received");
    }

   private:
    const Serve& serve_;
    bool asked_ = false;
  };
  methods.Add(std::move(path), [serve = std::move(serve)] { return std::make_unique<Handler>(serve); });
}

}  // namespace orrery
