#pragma once

#include <string_view>

#include "api/pd/pd_admin_api.h"
#include "client/options.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_span.h"

/// Functions that find, create and delete keyspaces by name. All of them suspend, and may return PdClient's errors.
namespace orrery {

class PdClient;
class RegionCaller;
class RpcClient;
struct Runtime;

/// Looks up a keyspace by name. Fails with kNotFound if there is none.
Result<KeyspaceOverview> FindKeyspace(PdClient& pd, std::string_view name, Deadline deadline);

/// Creates the keyspace `wanted.name`, unless it exists or is being deleted. It gets the number `wanted.id` if that is
/// not zero and is free. Below cluster version 5, only the numbers above all used ones are free.
Status EnsureKeyspace(PdClient& pd, const KeyspaceOverview& wanted, Deadline deadline);

/// Lists the unfinished deletions. There are none below cluster version 5.
Result<KeyspaceDeletions> ListKeyspaceDeletions(PdClient& pd, Deadline deadline);

/// Returns whether `rows`, which are of one mode and have an end, hold a value, a version or a lock. It also sees into
/// closed keys and deleted keyspaces. Stores of release 0.4.0 and earlier make it fail with kVersionMismatch.
Result<bool> HoldsRows(RegionCaller& regions, KeySpan rows, Deadline deadline);

/// Makes the regions refuse the reads and new data of `options.keyspace` permanently, and then drop its rows. It leaves
/// the name. Each step gets a new deadline from `next_deadline`. Needs cluster version 5. Requires: it is not the
/// default keyspace.
Status EraseKeyspace(Runtime& runtime, RpcClient& rpc, const ClientOptions& options,
                     FunctionRef<Deadline()> next_deadline);

/// Deletes a keyspace with all its data, and returns the remaining keyspaces. From cluster version 5 on, it has PD
/// record the deletion and then only waits, so the cluster finishes it even if the call fails. Below that version it
/// does the work itself: after an error part of the data may be gone, so call it again. Each step gets a new deadline
/// from `next_deadline`. Fails with kInvalidArgument for the default keyspace, and with kVersionMismatch, erasing
/// nothing, if PD's leader is too old.
Result<KeyspaceList> DeleteKeyspace(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options,
                                    const KeyspaceOverview& keyspace, FunctionRef<Deadline()> next_deadline);

}  // namespace orrery
