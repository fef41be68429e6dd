#pragma once

#include <optional>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "runtime/rpc/rpc_types.h"

namespace errorpb {
class Error;
}

/// The refusals that the manual allows whatever the arguments of a request are, with one function for each protocol.
/// That for Redis is in redis/link.h. A workload asks here before it shows a reply to its model. Ok means that the
/// reply is the model's to judge, so any other error still fails the run. A refusal is returned as the status that
/// WorkloadClient::OutcomeOf counts, which demands its cause. Nothing here suspends.
namespace orrery {

struct WorkloadClient;

/// For the native and TiKV protocols (docs/reference/errors.md). kTimeout: the cluster has not answered in time, and
/// the request may have had an effect. kNoSpace and kVersionMismatch: it has had none. If `status` answers a single
/// `method` that every release has, it must not ask for an upgrade.
Status NativeRefusalIn(const WorkloadClient& client, const Status& status,
                       std::optional<RpcMethod> method = std::nullopt);
/// Whether `status` refuses a read that does not fit into a store's memory, and the cluster may have reason for that.
bool LacksMemory(const WorkloadClient& client, const Status& status);
/// Whether this region error promises that the attempt had no effect, apart from portions of a range, which a retry
/// completes.
bool IsWithoutEffect(const errorpb::Error& error);

/// For a call of etcd's API (docs/use/etcd.md). kVersionMismatch, or as NativeRefusalIn.
Status EtcdRefusalIn(const WorkloadClient& client, const Status& status);

/// For a store's answer to a SELECT (docs/use/sql.md). kTooLarge: the store was short of memory.
Status SqlRefusalIn(WorkloadClient& client, const Bytes& answer);

}  // namespace orrery
