#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/protocol/grpc/grpc_methods.h"
#include "api/protocol/large_messages.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

/// The fibers of one service's calls.
struct CallFibers {
  TaskGroup group;
  const char* refusal;  ///< For a call that finds the group full.
  uint64_t begun = 0;
};

/// Adds a method whose requests are answered in their order, whether a call has one or a stream of them.
/// `serve(GrpcServerCall&, std::vector<Request>&)` gets all that have come, in a fiber, and may suspend. It returns
/// false if it has finished the call. `fibers` outlives the calls.
template <class Request, class Serve>
void AddInOrder(GrpcMethods& methods, std::string path, CallFibers& fibers, Serve serve) {
  static constexpr size_t kWaitingBytesMax = size_t{16} << 20;
  class Handler final : public GrpcHandler {
   public:
    Handler(CallFibers& own_fibers, Serve own_serve) : fibers_(own_fibers), serve_(std::move(own_serve)) {}

    void OnMessage(GrpcServerCall& call, ByteView message) override {
      Request request;
      if (!ParseInSlices(message, request)) {
        return call.Finish(GrpcCode::kInvalidArgument, "malformed " + request.GetTypeName());
      }
      if (waiting_bytes_ > kWaitingBytesMax) return call.Finish(GrpcCode::kResourceExhausted, fibers_.refusal);
      waiting_bytes_ += message.size() + sizeof(Request);
      waiting_.push_back(std::move(request));
      if (std::exchange(answering_, true)) return;
      // The call keeps its handler alive.
      const auto answer = [this, held = call.shared_from_this()] { Answer(*held); };
      if (fibers_.group.TrySpawn({"requests", ++fibers_.begun}, answer)) return;
      call.Finish(GrpcCode::kResourceExhausted, fibers_.refusal);
    }
    void OnHalfClose(GrpcServerCall& call) override {
      half_closed_ = true;
      if (!answering_) call.Finish();
    }
    bool idle() const override { return !answering_; }

   private:
    void Answer(GrpcServerCall& call) {
      while (!waiting_.empty() && !call.gone()) {
        std::vector<Request> requests = std::exchange(waiting_, {});
        waiting_bytes_ = 0;
        if (!serve_(call, requests)) return;
      }
      answering_ = false;
      if (half_closed_) call.Finish();
    }

    CallFibers& fibers_;
    Serve serve_;
    std::vector<Request> waiting_;
    size_t waiting_bytes_ = 0;
    bool answering_ = false;
    bool half_closed_ = false;
  };
  methods.Add(std::move(path),
              [&fibers, serve = std::move(serve)] { return std::make_unique<Handler>(fibers, serve); });
}

}  // namespace orrery
