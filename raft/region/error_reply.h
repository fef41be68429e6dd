#pragma once

#include <string>
#include <vector>

#include "api/kv_api.h"
#include "raft/region/store/store.h"
#include "runtime/rpc/rpc_types.h"

/// Routing information for the replies of a store's services. Nothing here suspends.
namespace orrery {

/// Returns the address at which `store` reaches `other`, or an empty string if it knows none. A group's membership is
/// no source for addresses: with PD it has none, or outdated ones.
std::string KnownAddressOf(const Store& store, StoreId other);
/// Returns the store's regions that overlap the row keys [begin, end), each with its leader as far as that is known.
std::vector<KnownRegion> KnownRegions(const Store& store, ByteView begin, ByteView end);
/// Builds the error reply for a client. kNotLeader gets a leader hint, and kEpochNotMatch gets the region that now
/// holds `row_key`. `row_key` is the key of the request, or empty if it has none.
RpcReply ErrorReply(Store& store, RegionId region, Status status, ByteView row_key = ByteView());

}  // namespace orrery
