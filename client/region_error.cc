#include "client/region_error.h"

#include "api/region_proto.h"

namespace orrery {
namespace {

StatusCode CodeOf(const errorpb::Error& error) {
  if (error.has_not_leader()) return StatusCode::kNotLeader;
  if (error.has_epoch_not_match() || error.has_key_not_in_region()) return StatusCode::kEpochNotMatch;
  if (error.has_region_not_found() || error.has_mismatch_peer_id()) return StatusCode::kNotMember;
  if (error.has_store_not_match()) return StatusCode::kWrongTarget;
  if (error.has_disk_full()) return StatusCode::kNoSpace;
  if (error.has_raft_entry_too_large()) return StatusCode::kTooLarge;
  if (error.has_undetermined_result()) {
    return error.undetermined_result().forgotten() ? StatusCode::kNotFound : StatusCode::kUnknownOutcome;
  }
  const bool soon = error.has_server_is_busy() || error.has_stale_command() || error.has_read_index_not_ready() ||
                    error.has_max_timestamp_not_synced();
  return soon ? StatusCode::kBusy : StatusCode::kUnavailable;
}

const errorpb::KnownLeader* LeaderOf(const errorpb::Error& error, uint64_t region) {
  for (const errorpb::KnownLeader& leader : error.known_leaders()) {
    if (leader.region_id() == region) return &leader;
  }
  return nullptr;
}

}  // namespace

RegionRefusal RefusalOf(const errorpb::Error& error) {
  const std::string code = std::string(StatusCodeName(CodeOf(error))) + ": ";  // Stores put it in front.
  const std::string words = error.message().substr(error.message().starts_with(code) ? code.size() : 0);
  RegionRefusal refusal{.status = Status(CodeOf(error), words), .detail = {}};
  if (error.has_not_leader()) {
    refusal.detail.leader_store = StoreId(error.not_leader().leader().store_id());
    const errorpb::KnownLeader* leader = LeaderOf(error, error.not_leader().region_id());
    if (leader != nullptr) refusal.detail.leader_address = leader->address();
  }
  for (const metapb::Region& region : error.epoch_not_match().current_regions()) {
    KnownRegion known{.region = FromProto(region), .leader = {}, .leader_address = {}};
    if (const errorpb::KnownLeader* leader = LeaderOf(error, region.id())) {
      known.leader = StoreId(leader->store_id());
      known.leader_address = leader->address();
    }
    refusal.detail.regions.push_back(std::move(known));
  }
  return refusal;
}

}  // namespace orrery
