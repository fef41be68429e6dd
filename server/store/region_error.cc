#include "server/store/region_error.h"

#include <algorithm>

#include "api/region_proto.h"
#include "raft/region/error_reply.h"
#include "raft/region/store/store.h"
#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

/// A region may have been split into more parts than an answer should carry; then it tells what holds the row.
constexpr TunableSize kRegionsMax("size.server.regions_in_error", 64);

std::string Named(const Store& store) {
  return "store " + ToString(store.parts().self.store);
}

const Peer* FindPeer(const Store& store, RegionId region) {
  const auto found = store.peers().find(region);
  return found == store.peers().end() ? nullptr : found->second.get();
}

void AddLeader(const Store& store, RegionId region, const LeaderHint& leader, errorpb::Error& error) {
  if (!leader.store.valid()) return;
  errorpb::KnownLeader& known = *error.add_known_leaders();
  known.set_region_id(region.value());
  known.set_store_id(leader.store.value());
  known.set_address(KnownAddressOf(store, leader.store));
}

void TellLeader(const Store& store, const Peer& peer, errorpb::Error& error) {
  errorpb::NotLeader& not_leader = *error.mutable_not_leader();
  not_leader.set_region_id(peer.region_id().value());
  const LeaderHint hint = peer.Leader();
  const RegionMember* leader = peer.region().MemberOn(hint.store);
  if (leader == nullptr || hint.store == store.parts().self.store) return;
  not_leader.mutable_leader()->set_id(leader->peer.value());
  not_leader.mutable_leader()->set_store_id(hint.store.value());
  AddLeader(store, peer.region_id(), hint, error);
}

/// The client knows one region where there are several now: it needs all of them.
void TellRegions(const Store& store, const Peer* peer, ByteView row_key, errorpb::Error& error) {
  errorpb::EpochNotMatch& present = *error.mutable_epoch_not_match();
  const Bytes behind_row = Bytes(row_key) + '\0';
  std::vector<Region> regions = store.RegionsIn(row_key, behind_row);
  if (peer != nullptr) {
    const Region& region = peer->region();
    const Bytes end = region.end.empty() ? Bytes() : std::max(region.end, behind_row);
    std::vector<Region> all = store.RegionsIn(std::min<ByteView>(row_key, region.begin), end);
    if (kRegionsMax.Cap(all.size()) == all.size()) regions = std::move(all);
  }
  for (const Region& region : regions) {
    *present.add_current_regions() = ToProto(region);
    AddLeader(store, region.id, store.peers().at(region.id)->Leader(), error);
  }
}

Status CheckStore(const Store& store, const kvrpcpb::Context& context) {
  const StoreParts& parts = store.parts();
  if (context.cluster_id() != 0 && ClusterId(context.cluster_id()) != parts.cluster) {
    return Status(StatusCode::kWrongTarget, "the request is for cluster " + ToString(ClusterId(context.cluster_id())) +
                                                ", this store belongs to cluster " + ToString(parts.cluster));
  }
  const StoreId meant(context.peer().store_id());
  if (!meant.valid() || meant == parts.self.store) return Status::Ok();
  return Status(StatusCode::kWrongTarget, "the request is for store " + ToString(meant) + ", this is " + Named(store));
}

}  // namespace

Status AwaitsSnapshot(const Store& store, RegionId region) {
  return {StatusCode::kUnavailable, Named(store) + " has not received the data of region " + ToString(region) + " yet"};
}

Result<Peer*> FindAddressed(Store& store, const kvrpcpb::Context& context) {
  ORRERY_RETURN_IF_ERROR(CheckStore(store, context));
  const RegionId region(context.region_id());
  if (region == kPdRegion) return Status(StatusCode::kNotMember, "region " + ToString(region) + " holds no keys");
  Peer* peer = store.Find(region);
  if (peer == nullptr && store.EverInitialised()) {
    return Status(StatusCode::kNotMember, Named(store) + " has no replica of region " + ToString(region));
  }
  if (peer == nullptr || !peer->initialised()) {
    if (store.EverInitialised()) return AwaitsSnapshot(store, region);
    return Status(StatusCode::kUnavailable, Named(store) + " is not initialised yet: see ctl init");
  }
  const PeerId meant(context.peer().id());
  if (meant.valid() && meant != peer->id()) {
    return Status(StatusCode::kNotMember, "the request is for peer " + ToString(meant) + ", here region " +
                                              ToString(region) + " has peer " + ToString(peer->id()));
  }
  const uint64_t version = context.region_epoch().version();
  if (version == 0 || version == peer->region().epoch.version) return peer;
  if (version > peer->region().epoch.version) {
    // It has to hear of a split yet, which has taken effect elsewhere.
    if (!peer->is_leader()) return peer->NotLeader();
    return Status(StatusCode::kUnavailable, Named(store) + " has not applied the region's last change yet");
  }
  return Status(StatusCode::kEpochNotMatch,
                "the request is for outdated version " + std::to_string(version) + " of " + ToString(peer->region()));
}

errorpb::Error KeyNotInRegion(const Region& region, ByteView row_key) {
  errorpb::Error error;
  error.set_message(ToString(region) + " does not hold the key");
  errorpb::KeyNotInRegion& detail = *error.mutable_key_not_in_region();
  detail.set_region_id(region.id.value());
  detail.set_key(Bytes(row_key));
  detail.set_start_key(region.begin);
  detail.set_end_key(region.end);
  return error;
}

bool IsRegionError(StatusCode code) {
  return IsRetryable(code) || code == StatusCode::kTooLarge || code == StatusCode::kNotFound ||
         code == StatusCode::kUnknownOutcome || code == StatusCode::kNoSpace;
}

errorpb::Error RegionErrorOf(const Store& store, RegionId region, const Status& status, ByteView row_key) {
  ORRERY_ASSERT_THAT(IsRegionError(status.code()), status.ToString());
  const Peer* peer = FindPeer(store, region);
  const bool leads = peer != nullptr && peer->is_leader();
  errorpb::Error error;
  error.set_message(status.ToString());
  switch (status.code()) {
    case StatusCode::kNotLeader:
      if (peer == nullptr) {
        error.mutable_region_not_found()->set_region_id(region.value());
      } else if (leads) {
        error.mutable_stale_command();
      } else {
        TellLeader(store, *peer, error);
      }
      break;
    case StatusCode::kEpochNotMatch: TellRegions(store, peer, row_key, error); break;
    case StatusCode::kNotMember:
      if (peer == nullptr) {
        error.mutable_region_not_found()->set_region_id(region.value());
      } else {
        error.mutable_mismatch_peer_id()->set_store_peer_id(peer->id().value());
      }
      break;
    case StatusCode::kWrongTarget:
      error.mutable_store_not_match()->set_actual_store_id(store.parts().self.store.value());
      break;
    case StatusCode::kBusy: error.mutable_server_is_busy()->set_reason(std::string(status.message())); break;
    case StatusCode::kNoSpace: error.mutable_disk_full()->set_reason(std::string(status.message())); break;
    case StatusCode::kTooLarge: error.mutable_raft_entry_too_large()->set_region_id(region.value()); break;
    case StatusCode::kNotFound: error.mutable_undetermined_result()->set_forgotten(true); [[fallthrough]];
    case StatusCode::kUnknownOutcome:
      error.mutable_undetermined_result()->set_message(std::string(status.message()));
      break;
    case StatusCode::kUnavailable:
      if (peer == nullptr) {  // Clients would wait here for a replica that may never come.
        error.mutable_region_not_found()->set_region_id(region.value());
      } else if (leads) {
        error.mutable_stale_command();
      } else {
        error.mutable_region_not_initialized()->set_region_id(region.value());
      }
      break;
    default: ORRERY_ASSERT(status.code() == StatusCode::kTimeout); error.set_message("Deadline is exceeded");
  }
  return error;
}

}  // namespace orrery
