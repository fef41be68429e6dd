#pragma once

#include <string_view>

#include "api/pd/pd_admin_api.h"
#include "client/options.h"
#include "runtime/base/function_ref.h"

/// Keyspaces by name. All functions suspend, and return the errors of PdClient too.
namespace orrery {

class PdClient;
class RpcClient;
struct Runtime;

/// kNotFound names the keyspace.
Result<KeyspaceOverview> FindKeyspace(PdClient& pd, std::string_view name, Deadline deadline);

/// Creates the keyspace, with a number of at least `wanted.id`, unless it exists.
Status EnsureKeyspace(PdClient& pd, const KeyspaceOverview& wanted, Deadline deadline);

/// Erases the raw and the transactional data of a keyspace, then removes its name, and returns the remaining keyspaces.
/// From cluster version 4 on it first makes the regions refuse new data of the keyspace, for good.
/// After an error part of the data may be gone: call it again. Each step gets a new deadline from `next_deadline`.
/// kInvalidArgument: the default keyspace. kVersionMismatch, with nothing erased: PD's leader runs an earlier release.
Result<KeyspaceList> DeleteKeyspace(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options,
                                    const KeyspaceOverview& keyspace, FunctionRef<Deadline()> next_deadline);

}  // namespace orrery
