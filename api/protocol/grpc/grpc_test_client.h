#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"

struct nghttp2_session;

namespace orrery {

/// A gRPC client for tests, without I/O: what Produce gives is for the server, what the server says goes to Feed.
class GrpcTestClient {
 public:
  struct Call {
    Bytes to_send;
    bool half_closed = false;  ///< Once `to_send` is sent.
    Bytes heard;               ///< Of a message that has not come whole.
    std::vector<Bytes> messages;
    std::map<std::string, std::string> headers;  ///< Trailers, too.
    bool over = false;
  };
  using Headers = std::vector<std::pair<std::string, std::string>>;

  static constexpr uint32_t kUsualWindow = 65'535;

  /// `window`: how much of one answer the server may send before it hears that it was taken.
  explicit GrpcTestClient(uint32_t window = kUsualWindow);
  ~GrpcTestClient();
  GrpcTestClient(const GrpcTestClient&) = delete;
  GrpcTestClient& operator=(const GrpcTestClient&) = delete;

  /// Opens a call; `more` are headers besides the usual ones.
  int32_t Open(const std::string& path, const Headers& more = {});
  /// As it is, or framed as a message.
  void SendBytes(int32_t call, ByteView bytes);
  void Send(int32_t call, ByteView message);
  void HalfClose(int32_t call);
  void Cancel(int32_t call);
  void Ping();
  /// False: the server takes no further calls on this connection.
  bool open() const;
  /// Those that have come since the last time.
  std::vector<Bytes> TakeMessages(int32_t call) { return std::exchange(calls_.at(call).messages, {}); }
  /// Requires: it is over.
  void Forget(int32_t call);

  /// A call with one message, half-closed.
  int32_t Ask(const std::string& path, ByteView message, const Headers& more = {});

  Bytes Produce();
  void Feed(ByteView bytes);
  const Call& operator[](int32_t call) const { return calls_.at(call); }

 private:
  struct Hooks;

  nghttp2_session* http2_ = nullptr;
  std::map<int32_t, Call> calls_;
};

}  // namespace orrery
