#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/base/random.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task_group.h"
#include "runtime/fiber/timer.h"
#include "runtime/rpc/rpc_server.h"
#include "server/redis/cluster/forward_message.h"

namespace orrery {

struct Runtime;

/// Runs the transactions that other stores forward (forwarder.h), each in a fiber.
class RedisForwardServer {
  /// What this store knows about another store that forwards transactions to it.
  struct Origin {
    Instant silent_at = Instant::Min();  ///< When it last failed to permit a commit in time.
    bool is_far = false;
  };

 public:
  /// One forwarded transaction that runs on this store. Only AwaitPermission and SendPart suspend.
  class Run {
   public:
    Run(RedisForwardServer& server, StoreId store, uint64_t number);

    StoreId origin() const { return store_; }
    /// Whether its store is so slow to permit commits that the clients of other stores should not share them.
    bool is_far() const { return origin_.is_far; }
    /// False: it will not be permitted to commit.
    bool IsWanted() const { return heard_at_ > origin_.silent_at; }
    /// Before each attempt to commit. `result`: as in RedisForwardReply. Requires: earlier attempts had no effect.
    void AskPermission(RedisCommitId commit, Bytes result);
    /// False: the attempt must not commit.
    bool AwaitPermission();
    /// Sends the bytes of the reply that begin at `offset`. False: its store has not confirmed them in time.
    bool SendPart(size_t offset, ByteView part);
    /// Whether there is room for a large reply of so many bytes, instead of those that it held before.
    bool HoldReply(size_t bytes);

   private:
    friend RedisForwardServer;

    void Take(const RedisForwardRequest& request, Responder responder);
    void Answer();
    void Ask(RedisForwardReply::Verdict verdict, RedisCommitId commit, Bytes result);

    RedisForwardServer& server_;
    Runtime& runtime_;
    const StoreId store_;
    Origin& origin_;
    RedisForwardReply state_;  ///< But for the result.
    Bytes result_;
    bool keeps_result_ = false;  ///< The sender cannot look it up.
    Instant heard_at_;
    Instant asked_at_;
    Responder responder_;
    Condition permitted_{"redis: permission to commit"};
    MemoryAccount::Charge memory_;
    MemoryAccount::Charge reply_memory_;
  };

  /// Returns the result of `work`, or nothing if it declines and has had no effect. Suspends.
  using Handler = std::function<std::optional<Bytes>(Run& run, ByteView work)>;

  /// Serves from now on. `runtime` and `running`, in which it counts its work, outlive it. `server` handles no request
  /// after its end.
  RedisForwardServer(Runtime& runtime, RpcServer& server, size_t& running, Handler handler);
  ~RedisForwardServer();

 private:
  using Runs = std::map<std::pair<StoreId, uint64_t>, Run>;

  // Only Execute suspends.
  void Receive(StoreId origin, Bytes bytes, Responder responder);
  void Execute(Runs::iterator entry, ByteView work);
  void Finish(Runs::iterator entry, std::optional<Bytes> result);
  void ForgetResults();

  Runtime& runtime_;
  size_t& running_;
  const Handler handler_;
  Random random_;
  std::map<StoreId, Origin> origins_;
  size_t reply_bytes_ = 0;  ///< What all runs hold by HoldReply.
  Runs runs_;
  Timer forgetting_;
  TaskGroup fibers_;
};

}  // namespace orrery
