// libFuzzer target: whatever a client sends, and however the network cuts it, a session goes on or ends, and holds no
// more than its limits allow. The first byte says how large the pieces are.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "api/protocol/grpc/grpc_session.h"
#include "runtime/base/assert.h"

namespace {

using namespace orrery;

constexpr GrpcLimits kLimits{
    .calls_max = 10, .header_bytes_max = 1000, .message_bytes_max = 500, .partial_bytes_max = 1000};

/// Says back what it hears, and then ends the call.
class Server final : public GrpcSession::Acceptor {
 public:
  Server() : session(*this, kLimits) {}

  std::shared_ptr<GrpcReceiver> OnCall(GrpcCall& call) override { return std::make_shared<Receiver>(session, call); }

  GrpcSession session;

 private:
  class Receiver final : public GrpcReceiver {
   public:
    Receiver(GrpcSession& session, GrpcCall& call) : session_(session), call_(&call) {}
    ~Receiver() override { ORRERY_ASSERT(call_ == nullptr); }
    void OnMessage(ByteView message) override {
      ORRERY_ASSERT(message.size() <= kLimits.message_bytes_max);
      char* out = session_.Reserve(*call_, message.size());
      if (out != nullptr) std::memcpy(out, message.data(), message.size());
    }
    void OnHalfClose() override { session_.Finish(*call_, GrpcCode::kOk, call_->path()); }
    void OnGone() override { call_ = nullptr; }

   private:
    GrpcSession& session_;
    GrpcCall* call_;
  };
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const size_t piece = data[0] == 0 ? size : data[0];
  ByteView bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  Server server;
  while (!bytes.empty()) {
    const ByteView now = bytes.substr(0, piece);
    bytes.remove_prefix(now.size());
    const bool goes_on = server.session.Receive(now).ok();
    server.session.Dispatch();
    Bytes out;
    if (!server.session.Produce(out, size_t{1} << 20).ok() || !goes_on || server.session.done()) break;
    ORRERY_ASSERT(server.session.calls() <= kLimits.calls_max + now.size() / 9);
  }
  return 0;
}
