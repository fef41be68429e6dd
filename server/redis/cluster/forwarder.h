#pragma once

#include <cstdint>
#include <map>

#include "runtime/base/function_ref.h"
#include "runtime/base/ids.h"
#include "server/redis/cluster/forward_message.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// Sends transactions to the stores that lead their keys (forward_server.h). Many fibers may share it.
class RedisForwarder {
 public:
  /// All outlive it.
  RedisForwarder(Runtime& runtime, RpcClient& rpc, RedisStorage& storage);

  /// False for a while after the store has failed to answer, or has said that it runs no such work. Does not suspend.
  bool MayTry(StoreId store) const;
  /// The result of `work` at `store`. kNotLeader: it has had no effect there, and never will. kUnknownOutcome. Suspends
  /// for as long as the store says that it is running and no other store leads `home`, and to look up an outcome that
  /// the store does not tell.
  /// `take_part` gets the parts of a long reply, which may begin anew. If it returns false before a commit was
  /// permitted, the work is withdrawn. It may yield.
  Result<Bytes> Run(StoreId store, const RedisHome& home, ByteView work,
                    FunctionRef<bool(uint64_t offset, ByteView part)> take_part);

 private:
  /// Whether a store other than `store` says that it leads `home`. Suspends.
  bool HasMoved(const RedisHome& home, StoreId store);
  Result<Bytes> LookUp(StoreId store, const RedisCommitId& commit, Bytes result);

  Runtime& runtime_;
  RpcClient& rpc_;
  RedisStorage& storage_;
  uint64_t last_id_;
  std::map<StoreId, Instant> avoided_until_;
};

}  // namespace orrery
