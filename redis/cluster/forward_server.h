#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "redis/cluster/forward_message.h"
#include "runtime/base/function_ref.h"
#include "runtime/fiber/task_group.h"
#include "runtime/fiber/timer.h"
#include "runtime/rpc/rpc_server.h"

namespace orrery {

struct Runtime;

/// Runs the transactions that other stores forward (forwarder.h), each in a fiber. A write runs at most once, however
/// often it arrives, and its result is kept until the sender uses the slot again.
class RedisForwardServer {
 public:
  /// Returns the result of `work`, or nothing if it declines and has had no effect. It asks `is_wanted` before it
  /// commits. Suspends.
  using Handler = std::function<std::optional<Bytes>(StoreId origin, ByteView work, FunctionRef<bool()> is_wanted)>;

  /// Serves from now on. `runtime` and `running`, in which it counts its work, outlive it. `server` handles no request
  /// after its end.
  RedisForwardServer(Runtime& runtime, RpcServer& server, size_t& running, Handler handler);
  ~RedisForwardServer();

 private:
  struct Work {
    uint64_t sequence = 0;
    Instant asked_at = {};  ///< Last.
    RedisForwardReply::Verdict verdict = RedisForwardReply::Verdict::kRunning;
    Bytes result = {};
    Responder responder = {};
    MemoryAccount::Charge memory;
  };

  // Only Run suspends.
  void Receive(StoreId origin, Bytes bytes, Responder responder);
  void Repeat(Work& work, Responder responder);
  void Run(Work& work, StoreId origin, ByteView request);
  void Answer(Responder& responder, RedisForwardReply::Verdict verdict, ByteView result = {}) const;
  void ForgetIdleSlots();

  Runtime& runtime_;
  size_t& running_;
  const Handler handler_;
  const uint64_t boot_;
  const Instant started_;
  uint64_t spawned_ = 0;
  std::map<std::pair<uint64_t, uint64_t>, std::shared_ptr<Work>> slots_;  ///< By sender and slot.
  Timer forgetting_;
  TaskGroup fibers_;
};

}  // namespace orrery
