#include "workloads/admin/routing_workload.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "api/keys/keys.h"
#include "api/limits.h"
#include "api/proto/pdpb.pb.h"
#include "api/region_proto.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/admin/pd_gateway.h"
#include "workloads/admin/v1_routing.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr double kRegionChangeShare = 0.1;
constexpr OperationKind kRegionLookups[] = {OperationKind::kLocate, OperationKind::kLocate, OperationKind::kReadAll};
constexpr OperationKind kRegionChanges[] = {OperationKind::kSplit, OperationKind::kScatter};
/// No other workload has data there.
constexpr Keyspace kSplitKeyspace{kKeyspaceMax - 8};

/// What RegionAudit compares `region` with.
std::map<RegionId, Region> AppliedState(const ClusterObserver& cluster, const Region& region) {
  const Region* applied = cluster.LastBeforeMerge(region.id, region.epoch.version);
  if (applied == nullptr) return {};
  return {{region.id, *applied}};
}

/// A key at a region's border, right after it, or shortly before it. Some are boundary values instead.
Bytes DrawBorderKey(const ClusterObserver& cluster, Random& draw) {
  Bytes key = DrawRegion(cluster, draw).begin;
  if (Boundaries boundaries(draw); boundaries.IsDue()) return boundaries.Text(kKeyBytesMax);
  const uint64_t side = draw.Below(3);
  if (side == 1) key.push_back('\0');
  if (side == 2 && !key.empty()) key.pop_back();
  return key;
}

pdpb::KeyRange DrawKeyRange(const ClusterObserver& cluster, Random& draw) {
  const Bytes first = DrawBorderKey(cluster, draw);
  const Bytes second = DrawBorderKey(cluster, draw);
  pdpb::KeyRange range;
  range.set_start_key(std::min(first, second));
  if (first != second) range.set_end_key(std::max(first, second));
  return range;
}

Status CheckPosition(const Region& region, const Bytes& key, bool previous) {
  if (!previous) return Require(region.Contains(key), ToString(region) + " does not contain " + Printable(key));
  return Require(!region.end.empty() && region.end <= key, ToString(region) + " does not precede " + Printable(key));
}

/// Requires: `regions` have passed RegionAudit::CheckScan.
bool CoverRange(const std::vector<Region>& regions, const Bytes& begin, const Bytes& end) {
  const auto gap = [](const Region& left, const Region& right) { return left.end != right.begin; };
  if (regions.empty() || std::adjacent_find(regions.begin(), regions.end(), gap) != regions.end()) return false;
  const Bytes& last = regions.back().end;
  return regions.front().begin <= begin && (last.empty() || (!end.empty() && last >= end));
}

}  // namespace

Operation RoutingWorkload::Draw(uint32_t, Random random) const {
  return random.Chance(kRegionChangeShare) ? DrawFrom(kRegionChanges, random) : DrawFrom(kRegionLookups, random);
}

Status RoutingWorkload::Perform(Step& step) {
  if (step.client.pd_gateway == nullptr) return ReadOverview(step).status();
  Lookup lookup{.step = step, .sent = audit_.Now(), .elections = step.cluster.Elections()};
  if (step.operation.kind == OperationKind::kSplit) return Split(step);
  if (step.operation.kind == OperationKind::kScatter) return Scatter(step);
  if (step.operation.kind == OperationKind::kReadAll) return step.draw.Chance(0.5) ? Scan(lookup) : BatchScan(lookup);
  const uint64_t method = step.draw.Below(6);
  if (method >= 4) return GetByV1Key(step, method == 4 ? KeyMode::kRaw : KeyMode::kTransactional);
  if (method < 2) return GetByKey(lookup, method == 1);
  return method == 2 ? GetById(lookup) : Query(lookup);
}

std::optional<RegionAudit::Leadership> RoutingWorkload::Lookup::Source() const {
  if (step.cluster.Elections() != elections) return std::nullopt;
  return RegionAudit::Leadership(member, elections);
}

std::vector<Region> RoutingWorkload::Known(const Lookup& lookup) const {
  std::vector<Region> known = audit_.Known(lookup.step.cluster.regions(), lookup.Source(), lookup.sent);
  if (!known.empty()) ORRERY_PROBE(lookup.step.client.runtime.probes, "workload.routing.completeness_checked");
  return known;
}

Status RoutingWorkload::CheckByKey(const Lookup& lookup, std::span<const Region> returned, const Bytes& key,
                                   bool previous) const {
  for (const Region& region : returned) ORRERY_RETURN_IF_ERROR(CheckPosition(region, key, previous));
  const std::vector<Region> known = Known(lookup);
  auto wanted = std::ranges::find_if(known, [&key](const Region& region) { return region.Contains(key); });
  if (wanted == known.end()) return Status::Ok();
  if (previous) {
    if (wanted == known.begin() || std::prev(wanted)->end != wanted->begin) return Status::Ok();
    --wanted;
  }
  return RegionAudit::CheckNoneMissing(known, returned, wanted->begin, wanted->end);
}

Status RoutingWorkload::CheckUnknown(const Lookup& lookup, RegionId id) const {
  std::vector<Region> known = Known(lookup);
  std::erase_if(known, [id](const Region& region) { return region.id != id; });
  return RegionAudit::CheckNoneMissing(known, {}, "", "");
}

template <class Message>
Result<Region> RoutingWorkload::Audit(const Lookup& lookup, const Message& message) {
  const ClusterObserver& cluster = lookup.step.cluster;
  Region region = FromProto(message.region());
  const StoreId leader(message.leader().store_id());
  ORRERY_RETURN_IF_ERROR(audit_.Check(region, leader, AppliedState(cluster, region), lookup.Source(), lookup.sent));
  ORRERY_PROBE(lookup.step.client.runtime.probes, "workload.routing.region_checked");
  return region;
}

template <class Messages>
Result<std::vector<Region>> RoutingWorkload::AuditAll(const Lookup& lookup, const Messages& messages) {
  std::vector<Region> regions;
  for (const pdpb::Region& message : messages) {
    ORRERY_ASSIGN_OR_RETURN(Region region, Audit(lookup, message));
    regions.push_back(std::move(region));
  }
  return regions;
}

Result<std::vector<Region>> RoutingWorkload::ReadOverview(Step& step) {
  Lookup lookup{.step = step, .sent = audit_.Now(), .elections = step.cluster.Elections()};
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, step.client.pd->Overview(step.deadline));
  lookup.member = step.client.pd->believed_leader();
  std::vector<Region> regions;
  for (const RegionOverview& each : overview.regions) {
    ORRERY_RETURN_IF_ERROR(
        audit_.Check(each.region, each.leader, AppliedState(step.cluster, each.region), lookup.Source(), lookup.sent));
    regions.push_back(each.region);
  }
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckScan(regions, "", ""));
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckNoneMissing(Known(lookup), regions, "", ""));
  ORRERY_PROBE(step.client.runtime.probes, "workload.routing.overview_checked");
  return regions;
}

Status RoutingWorkload::GetByKey(Lookup& lookup, bool previous) {
  Step& step = lookup.step;
  pdpb::GetRegionRequest request;
  request.set_region_key(DrawBorderKey(step.cluster, step.draw));
  const char* path = previous ? "/pdpb.PD/GetPrevRegion" : "/pdpb.PD/GetRegion";
  ORRERY_ASSIGN_OR_RETURN(const auto response, CallPd<pdpb::GetRegionResponse>(*step.client.pd_gateway, path, request,
                                                                               step.deadline, &lookup.member));
  if (!response.has_region()) return CheckByKey(lookup, {}, request.region_key(), previous);
  ORRERY_ASSIGN_OR_RETURN(const Region region, Audit(lookup, response));
  return CheckByKey(lookup, {&region, 1}, request.region_key(), previous);
}

Status RoutingWorkload::GetByV1Key(Step& step, KeyMode mode) {
  PdGateway& gateway = mode == KeyMode::kRaw ? *step.client.pd_v1_raw_gateway : *step.client.pd_v1_gateway;
  ORRERY_RETURN_IF_ERROR(CheckV1Lookup(gateway, mode, step.cluster, step.draw, step.deadline));
  ORRERY_PROBE(step.client.runtime.probes, "workload.routing.v1_region_checked");
  return Status::Ok();
}

Status RoutingWorkload::GetById(Lookup& lookup) {
  Step& step = lookup.step;
  pdpb::GetRegionByIDRequest request;
  request.set_region_id(step.boundaries().NumberOr<uint64_t>(DrawRegion(step.cluster, step.draw).id.value()));
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::GetRegionResponse>(*step.client.pd_gateway, "/pdpb.PD/GetRegionByID", request,
                                                          step.deadline, &lookup.member));
  if (!response.has_region()) return CheckUnknown(lookup, RegionId(request.region_id()));
  ORRERY_ASSIGN_OR_RETURN(const Region region, Audit(lookup, response));
  return Require(region.id.value() == request.region_id(),
                 ToString(region) + " was returned for id " + std::to_string(request.region_id()));
}

Status RoutingWorkload::Query(Lookup& lookup) {
  Step& step = lookup.step;
  pdpb::QueryRegionRequest request;
  request.add_keys(DrawBorderKey(step.cluster, step.draw));
  request.add_prev_keys(DrawBorderKey(step.cluster, step.draw));
  request.add_ids(step.boundaries().NumberOr<uint64_t>(DrawRegion(step.cluster, step.draw).id.value()));
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::QueryRegionResponse>(*step.client.pd_gateway, "/pdpb.PD/QueryRegion", request,
                                                            step.deadline, &lookup.member));
  ORRERY_RETURN_IF_ERROR(Require(response.key_id_map_size() == 1 && response.prev_key_id_map_size() == 1,
                                 "QueryRegion did not return one id for each key"));
  for (const bool previous : {false, true}) {
    const uint64_t id = previous ? response.prev_key_id_map(0) : response.key_id_map(0);
    const Bytes& key = previous ? request.prev_keys(0) : request.keys(0);
    if (id == 0) {
      ORRERY_RETURN_IF_ERROR(CheckByKey(lookup, {}, key, previous));
      continue;
    }
    ORRERY_RETURN_IF_ERROR(Require(response.regions_by_id().contains(id), "QueryRegion left out a region it names"));
    ORRERY_ASSIGN_OR_RETURN(const Region region, Audit(lookup, response.regions_by_id().at(id)));
    ORRERY_RETURN_IF_ERROR(CheckByKey(lookup, {&region, 1}, key, previous));
  }
  if (!response.regions_by_id().contains(request.ids(0))) return CheckUnknown(lookup, RegionId(request.ids(0)));
  return Audit(lookup, response.regions_by_id().at(request.ids(0))).status();
}

Status RoutingWorkload::Scan(Lookup& lookup) {
  Step& step = lookup.step;
  const pdpb::KeyRange range = DrawKeyRange(step.cluster, step.draw);
  pdpb::ScanRegionsRequest request;
  request.set_start_key(range.start_key());
  request.set_end_key(range.end_key());
  request.set_limit(step.boundaries().NumberOr<int32_t>(static_cast<int32_t>(step.draw.Below(4)), 0));
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::ScanRegionsResponse>(*step.client.pd_gateway, "/pdpb.PD/ScanRegions", request,
                                                            step.deadline, &lookup.member));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Region> regions, AuditAll(lookup, response.regions()));
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckScan(regions, range.start_key(), range.end_key()));
  const bool is_full = request.limit() > 0 && response.regions_size() >= request.limit();
  const Bytes& end = is_full ? regions.back().end : range.end_key();
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckNoneMissing(Known(lookup), regions, range.start_key(), end));
  return Require(request.limit() == 0 || response.regions_size() <= request.limit(), "ScanRegions exceeded its limit");
}

Status RoutingWorkload::BatchScan(Lookup& lookup) {
  Step& step = lookup.step;
  const pdpb::KeyRange range = DrawKeyRange(step.cluster, step.draw);
  pdpb::BatchScanRegionsRequest request;
  *request.add_ranges() = range;
  request.set_contain_all_key_range(true);
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::BatchScanRegionsResponse>(*step.client.pd_gateway, "/pdpb.PD/BatchScanRegions",
                                                                 request, step.deadline, &lookup.member));
  if (response.header().error().type() == pdpb::REGIONS_NOT_CONTAIN_ALL_KEY_RANGE) {
    std::vector<Region> known = Known(lookup);
    std::erase_if(known, [&range](const Region& region) {
      return !RangesOverlap(region.begin, region.end, range.start_key(), range.end_key());
    });
    return Require(!CoverRange(known, range.start_key(), range.end_key()),
                   "BatchScanRegions misses a region after " + Printable(range.start_key()) +
                       ", but the same leader had returned all of them");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Region> regions, AuditAll(lookup, response.regions()));
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckScan(regions, range.start_key(), range.end_key()));
  return Require(CoverRange(regions, range.start_key(), range.end_key()),
                 "BatchScanRegions left a gap after " + Printable(range.start_key()));
}

Status RoutingWorkload::Split(Step& step) const {
  const Bytes key =
      RowKey(KeyMode::kRaw, kSplitKeyspace, options().key_prefix + NumberedKey(kName, step.operation.key));
  pdpb::SplitRegionsRequest request;
  request.add_split_keys(key);
  ORRERY_ASSIGN_OR_RETURN(
      const auto response,
      CallPd<pdpb::SplitRegionsResponse>(*step.client.pd_gateway, "/pdpb.PD/SplitRegions", request, step.deadline));
  if (response.finished_percentage() < 100) return Status(StatusCode::kTimeout, "the split is not done");
  ORRERY_PROBE(step.client.runtime.probes, "workload.routing.split");
  const auto has_border = [&key](const auto& each) { return each.second.begin == key || each.second.end == key; };
  return Require(std::ranges::any_of(step.cluster.regions(), has_border) || step.cluster.WasMergedAt(key),
                 "the split at " + Printable(key) + " was acknowledged, but no region has that border");
}

Status RoutingWorkload::Scatter(Step& step) {
  PdGateway& gateway = *step.client.pd_gateway;
  const uint64_t region = DrawRegion(step.cluster, step.draw).id.value();
  pdpb::ScatterRegionRequest request;
  request.set_region_id(region);
  ORRERY_ASSIGN_OR_RETURN(const auto scattered, CallPd<pdpb::ScatterRegionResponse>(gateway, "/pdpb.PD/ScatterRegion",
                                                                                    request, step.deadline));
  ORRERY_RETURN_IF_ERROR(Require(scattered.finished_percentage() == (scattered.failed_regions_id().empty() ? 100 : 0),
                                 "the percentage of ScatterRegion contradicts its failed regions"));
  pdpb::GetOperatorRequest poll;
  poll.set_region_id(region);
  ORRERY_ASSIGN_OR_RETURN(const auto status,
                          CallPd<pdpb::GetOperatorResponse>(gateway, "/pdpb.PD/GetOperator", poll, step.deadline));
  if (status.desc() == "scatter-region") ORRERY_PROBE(step.client.runtime.probes, "workload.routing.scattered");
  return Require(status.region_id() == region && status.header().has_error() == status.kind().empty(),
                 "GetOperator returned neither an operator of region " + std::to_string(region) + " nor an error");
}

Status RoutingWorkload::CheckFinalState(Step& step) {
  // Regions may go on changing, so the placement driver must only reach the state of this moment.
  const std::map<RegionId, Region> applied = step.cluster.regions();
  const auto is_outdated = [&](const Region& region) {
    const auto found = applied.find(region.id);
    if (found == applied.end()) return !step.cluster.regions().contains(region.id);
    const RegionEpoch& epoch = found->second.epoch;
    return region.epoch.version < epoch.version || region.epoch.conf_version < epoch.conf_version;
  };
  while (!step.deadline.PassedAt(step.client.runtime.clock.Now())) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Region> regions, ReadOverview(step));
    if (CoverRange(regions, "", "") && std::ranges::none_of(regions, is_outdated)) return Status::Ok();
    step.client.runtime.scheduler.SleepFor(seconds(1));
  }
  return Status(StatusCode::kTimeout, "the placement driver's regions do not cover all keys, or stay outdated");
}

}  // namespace orrery
