#include "raft/region/error_reply.h"

#include "runtime/address_book.h"
#include "runtime/runtime.h"

namespace orrery {

std::string KnownAddressOf(const Store& store, StoreId other) {
  return store.parts().runtime.addresses.Find(NodeIdOf(other)).value_or("");
}

std::vector<KnownRegion> KnownRegions(const Store& store, ByteView begin, ByteView end) {
  std::vector<KnownRegion> known;
  for (const Region& region : store.RegionsIn(begin, end)) {
    const StoreId leader = store.peers().at(region.id)->Leader().store;
    known.push_back(KnownRegion{.region = region, .leader = leader, .leader_address = KnownAddressOf(store, leader)});
  }
  return known;
}

RpcReply ErrorReply(Store& store, RegionId region, Status status, ByteView row_key) {
  const Peer* peer = store.Find(region);
  ErrorDetail detail;
  if (status.code() == StatusCode::kNotLeader && peer != nullptr) {
    // It leads, but does not know yet what earlier leaders acknowledged.
    if (peer->is_leader()) return Status(StatusCode::kBusy, "the leader was just elected");
    const LeaderHint hint = peer->Leader();
    detail =
        ErrorDetail{.leader_store = hint.store, .leader_address = KnownAddressOf(store, hint.store), .term = hint.term};
  } else if (status.code() == StatusCode::kEpochNotMatch) {
    detail.regions = KnownRegions(store, row_key, Bytes(row_key) + '\0');
  } else {
    return RpcReply(std::move(status));
  }
  return RpcReply(std::move(status), Encode(detail));
}

}  // namespace orrery
