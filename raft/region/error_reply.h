#pragma once

#include <string>
#include <vector>

#include "api/kv_api.h"
#include "raft/region/store/store.h"
#include "runtime/rpc/rpc_types.h"

/// Routing information for the replies of a store's services. Nothing here suspends.
namespace orrery {

/// Where `store` reaches `other`; empty if it does not know. A group's membership is no source for that: with a
/// placement driver it has no addresses, or those from before a move.
std::string KnownAddressOf(const Store& store, StoreId other);
/// What the store knows of the regions that hold row keys of [begin, end).
std::vector<KnownRegion> KnownRegions(const Store& store, ByteView begin, ByteView end);
/// An error as clients get it: with a hint about the leader, or with the present regions, where that helps.
/// `row_key`: what the request was about; empty if nothing in particular.
RpcReply ErrorReply(Store& store, RegionId region, Status status, ByteView row_key = ByteView());

}  // namespace orrery
