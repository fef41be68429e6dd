#pragma once

#include <string_view>

#include "api/pd/pd_admin_api.h"
#include "client/options.h"
#include "runtime/base/function_ref.h"

/// Functions that find, create and delete keyspaces by name. All of them suspend, and may return PdClient's errors.
namespace orrery {

class PdClient;
class RpcClient;
struct Runtime;

/// Looks up a keyspace by name. Fails with kNotFound if there is none.
Result<KeyspaceOverview> FindKeyspace(PdClient& pd, std::string_view name, Deadline deadline);

/// Creates the keyspace `wanted.name` with an id of at least `wanted.id`, unless it exists.
Status EnsureKeyspace(PdClient& pd, const KeyspaceOverview& wanted, Deadline deadline);

/// Erases the raw and the transactional data of a keyspace, then removes its name, and returns the remaining keyspaces.
/// From cluster version 4 on, it first makes the regions refuse new data of the keyspace permanently. After an error
/// part of the data may be gone, so call it again. Each step gets a new deadline from `next_deadline`. Fails with
/// kInvalidArgument for the default keyspace, and with kVersionMismatch, erasing nothing, if PD's leader is too old.
Result<KeyspaceList> DeleteKeyspace(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options,
                                    const KeyspaceOverview& keyspace, FunctionRef<Deadline()> next_deadline);

}  // namespace orrery
