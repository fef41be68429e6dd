#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/keys/keys.h"
#include "api/service.h"
#include "runtime/base/bytes.h"
#include "runtime/rpc/rpc_types.h"

namespace orrery {

/// How TiKV's protocol has a method of a store.
struct TikvMethod {
  StoreMethod method;
  const char* batched;  ///< Its field in requests and responses of BatchCommands; null: there is none.

  /// Its name in tikvpb.Tikv.
  const char* name() const;
  std::string path() const { return std::string("/tikvpb.Tikv/") + name(); }
};

/// nullptr: it has none.
const TikvMethod* FindTikvMethod(RpcMethod method);

/// A request as one of BatchCommands, and the response in one of its answers. Requires: method.batched.
Bytes ToBatched(const TikvMethod& method, ByteView request);
Bytes FromBatched(const TikvMethod& method, const Bytes& response);

/// The keyspace that the context of a transactional request names; nullopt unless it names API V2.
std::optional<Keyspace> KeyspaceOf(const TikvMethod& method, ByteView request);

/// A request of a transactional method as clients of API V2 send it, and the answer to it as one of V1 gets it.
Bytes ToApiV2(const TikvMethod& method, Keyspace keyspace, ByteView request);
Bytes FromApiV2(const TikvMethod& method, Keyspace keyspace, const Bytes& response);

/// Clients of API V1 are told of regions by their own keys: gives epoch_not_match the rows' borders,
/// as our client expects them. Asserts that no two of the regions that it names hold the same keys.
Bytes WithRowBorders(const TikvMethod& method, const Bytes& response);

/// The messages of CoprocessorStream as the one answer of Coprocessor. Asserts that nothing follows a lock or an error,
/// and that no two pages cover the same keys.
Bytes JoinCoprocessorStream(const std::vector<Bytes>& messages);
/// A coprocessor.Request as one of BatchCoprocessor, and the pages of that as one coprocessor.Response.
Bytes ToBatchCoprocessor(const Bytes& request);
Bytes JoinBatchCoprocessor(const std::vector<Bytes>& messages);

}  // namespace orrery
