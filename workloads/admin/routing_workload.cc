#include "workloads/admin/routing_workload.h"

#include <algorithm>

#include "api/keys.h"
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

/// A key at a region's border, right after it, or shortly before it.
Bytes DrawBorderKey(const ClusterObserver& cluster, Random& draw) {
  Bytes key = DrawRegion(cluster, draw).begin;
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

template <class Message>
Result<Region> RoutingWorkload::Audit(const Lookup& lookup, const Message& message) {
  const ClusterObserver& cluster = lookup.step.cluster;
  std::optional<RegionAudit::Leadership> source;
  if (cluster.Elections() == lookup.elections) source.emplace(lookup.member, lookup.elections);
  Region region = FromProto(message.region());
  const StoreId leader(message.leader().store_id());
  ORRERY_RETURN_IF_ERROR(audit_.Check(region, leader, AppliedState(cluster, region), source, lookup.sent));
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
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, step.client.pd->Overview(step.deadline));
  std::vector<Region> regions;
  for (const RegionOverview& each : overview.regions) {
    ORRERY_RETURN_IF_ERROR(
        audit_.Check(each.region, each.leader, AppliedState(step.cluster, each.region), std::nullopt, 0));
    regions.push_back(each.region);
  }
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckScan(regions, "", ""));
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
  if (!response.has_region()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const Region region, Audit(lookup, response));
  return CheckPosition(region, request.region_key(), previous);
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
  request.set_region_id(DrawRegion(step.cluster, step.draw).id.value());
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::GetRegionResponse>(*step.client.pd_gateway, "/pdpb.PD/GetRegionByID", request,
                                                          step.deadline, &lookup.member));
  if (!response.has_region()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const Region region, Audit(lookup, response));
  return Require(region.id.value() == request.region_id(),
                 ToString(region) + " was returned for id " + std::to_string(request.region_id()));
}

Status RoutingWorkload::Query(Lookup& lookup) {
  Step& step = lookup.step;
  pdpb::QueryRegionRequest request;
  request.add_keys(DrawBorderKey(step.cluster, step.draw));
  request.add_prev_keys(DrawBorderKey(step.cluster, step.draw));
  request.add_ids(DrawRegion(step.cluster, step.draw).id.value());
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::QueryRegionResponse>(*step.client.pd_gateway, "/pdpb.PD/QueryRegion", request,
                                                            step.deadline, &lookup.member));
  ORRERY_RETURN_IF_ERROR(Require(response.key_id_map_size() == 1 && response.prev_key_id_map_size() == 1,
                                 "QueryRegion did not return one id for each key"));
  for (const bool previous : {false, true}) {
    const uint64_t id = previous ? response.prev_key_id_map(0) : response.key_id_map(0);
    if (id == 0) continue;
    ORRERY_RETURN_IF_ERROR(Require(response.regions_by_id().contains(id), "QueryRegion left out a region it names"));
    ORRERY_ASSIGN_OR_RETURN(const Region region, Audit(lookup, response.regions_by_id().at(id)));
    ORRERY_RETURN_IF_ERROR(CheckPosition(region, previous ? request.prev_keys(0) : request.keys(0), previous));
  }
  if (!response.regions_by_id().contains(request.ids(0))) return Status::Ok();
  return Audit(lookup, response.regions_by_id().at(request.ids(0))).status();
}

Status RoutingWorkload::Scan(Lookup& lookup) {
  Step& step = lookup.step;
  const pdpb::KeyRange range = DrawKeyRange(step.cluster, step.draw);
  pdpb::ScanRegionsRequest request;
  request.set_start_key(range.start_key());
  request.set_end_key(range.end_key());
  request.set_limit(static_cast<int32_t>(step.draw.Below(4)));
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<pdpb::ScanRegionsResponse>(*step.client.pd_gateway, "/pdpb.PD/ScanRegions", request,
                                                            step.deadline, &lookup.member));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Region> regions, AuditAll(lookup, response.regions()));
  ORRERY_RETURN_IF_ERROR(RegionAudit::CheckScan(regions, range.start_key(), range.end_key()));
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
  if (response.header().error().type() == pdpb::REGIONS_NOT_CONTAIN_ALL_KEY_RANGE) return Status::Ok();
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
  while (!step.deadline.PassedAt(step.client.runtime.clock.Now())) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Region> regions, ReadOverview(step));
    if (CoverRange(regions, "", "")) return Status::Ok();
    step.client.runtime.scheduler.SleepFor(seconds(1));
  }
  return Status(StatusCode::kTimeout, "the placement driver's regions do not cover all keys");
}

}  // namespace orrery
