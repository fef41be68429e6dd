#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "redis/cluster/forward_message.h"
#include "runtime/base/ids.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// Sends transactions to the stores that lead their keys (forward_server.h). Many fibers may share it.
class RedisForwarder {
 public:
  /// Both outlive it.
  RedisForwarder(Runtime& runtime, RpcClient& rpc);

  /// False for a while after the store has failed to answer, or has said that it runs no such work. Does not suspend.
  bool MayTry(StoreId store, bool writes) const;
  /// The result of `work` at `store`. kNotLeader: it has had no effect there, and never will. kUnknownOutcome, only if
  /// it `writes`. Suspends for as long as the store says that it is running.
  Result<Bytes> Run(StoreId store, ByteView work, bool writes);

 private:
  struct Peer {
    RedisProcessTime time;  ///< In its last reply.
    Instant heard_at = Instant::Min();
    Instant avoided_until = Instant::Min();
    /// Only reads have gone unanswered. They may be waiting for a lock, and writes that ran here would lose their
    /// order.
    bool takes_writes = true;
  };

  Result<Bytes> Read(StoreId store, ByteView work);
  /// kWrongTarget: it has had no effect, and may be sent anew with the time that the store has told.
  Result<Bytes> Write(StoreId store, RedisForwardRequest request);
  /// Keeps the peer's time, or forgets it if there is no reply. The result points into `payload`.
  Result<RedisForwardReply> NoteReply(Peer& peer, const Status& status, ByteView payload, bool writes);

  Runtime& runtime_;
  RpcClient& rpc_;
  const uint64_t sender_;
  uint64_t sequence_ = 0;
  uint64_t slots_ = 0;
  std::vector<uint64_t> free_slots_;
  std::map<StoreId, Peer> peers_;
};

}  // namespace orrery
