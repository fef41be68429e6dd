#include "workloads/admin/v1_routing.h"

#include <vector>

#include "api/limits.h"
#include "api/proto/pdpb.pb.h"
#include "api/region_proto.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/boundaries.h"

namespace orrery {
namespace {

/// The user key of a border; empty if the border lies outside what the client knows.
Bytes UserKeyOfBorder(const Bytes& border, KeyMode mode) {
  const Result<RowKeyParts> parts = ParseRowKey(border);
  return parts.ok() && parts->mode == mode && parts->keyspace == Keyspace() ? parts->user_key : Bytes();
}

/// Transactional clients encode the keys that they exchange with the placement driver.
Bytes OnWire(const Bytes& user_key, KeyMode mode) {
  return user_key.empty() || mode == KeyMode::kRaw ? user_key : Memcomparable(user_key);
}

/// At a border, right after it, or shortly before it. Some keys are boundary values instead.
Bytes DrawUserKey(const ClusterObserver& cluster, KeyMode mode, Random& draw) {
  if (Boundaries boundaries(draw); boundaries.IsDue()) return boundaries.Text(kKeyBytesMax);
  std::vector<Bytes> keys = {""};
  for (const auto& [id, region] : cluster.regions()) {
    if (Bytes key = UserKeyOfBorder(region.begin, mode); !key.empty()) keys.push_back(std::move(key));
  }
  Bytes key = keys[draw.Below(keys.size())];
  const uint64_t side = draw.Below(3);
  if (side == 1) key.push_back('\0');
  if (side == 2 && !key.empty()) key.pop_back();
  return key;
}

Status CheckV1Region(const Region& returned, const Bytes& key, KeyMode mode, const ClusterObserver& cluster) {
  const std::string answer = "API V1 returned " + ToString(returned) + " for " + Printable(key);
  ORRERY_RETURN_IF_ERROR(Require(returned.Contains(key), answer));
  const Region* applied = cluster.LastBeforeMerge(returned.id, returned.epoch.version);
  ORRERY_RETURN_IF_ERROR(Require(applied != nullptr, answer + ", which does not exist"));
  const Region& region = *applied;
  if (region.epoch.version > returned.epoch.version) return Status::Ok();  // The driver's map may lag.
  return Require(region.epoch.version == returned.epoch.version &&
                     returned.begin == OnWire(UserKeyOfBorder(region.begin, mode), mode) &&
                     returned.end == OnWire(UserKeyOfBorder(region.end, mode), mode),
                 answer + ", but the stores have " + ToString(region));
}

}  // namespace

Status CheckV1Lookup(PdGateway& gateway, KeyMode mode, const ClusterObserver& cluster, Random& draw,
                     Deadline deadline) {
  pdpb::GetRegionRequest request;
  request.set_region_key(OnWire(DrawUserKey(cluster, mode, draw), mode));
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::GetRegionResponse>(gateway, "/pdpb.PD/GetRegion", request, deadline));
  if (!response.has_region()) return Status(StatusCode::kTimeout, "the placement driver does not know the region yet");
  return CheckV1Region(FromProto(response.region()), request.region_key(), mode, cluster);
}

}  // namespace orrery
