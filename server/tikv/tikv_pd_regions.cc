// What clients ask about regions, and what they ask to be done with them.

#include <algorithm>

#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/tikv/tikv_pd_add.h"

namespace orrery {
namespace {

constexpr Duration kSplitPatience = seconds(20);
constexpr Duration kLookAgain = milliseconds(50);
constexpr size_t kSplitKeysAtOnce = 256;  ///< Of one region.

void FillPeer(const RegionMember& member, metapb::Peer& peer) {
  peer.set_id(member.peer.value());
  peer.set_store_id(member.life.store.value());
  if (member.learner) peer.set_role(metapb::PeerRole::Learner);
}

}  // namespace

void TikvPd::AddRegionMethods(GrpcMethods& methods) {
  Add(methods, "/pdpb.PD/GetRegion", &TikvPd::GetRegion);
  Add(methods, "/pdpb.PD/GetPrevRegion", &TikvPd::GetPrevRegion);
  Add(methods, "/pdpb.PD/GetRegionByID", &TikvPd::GetRegionById);
  Add(methods, "/pdpb.PD/QueryRegion", &TikvPd::QueryRegion);
  Add(methods, "/pdpb.PD/ScanRegions", &TikvPd::ScanRegions);
  Add(methods, "/pdpb.PD/BatchScanRegions", &TikvPd::BatchScanRegions);
  Add(methods, "/pdpb.PD/ScatterRegion", &TikvPd::ScatterRegion);
  Add(methods, "/pdpb.PD/SplitRegions", &TikvPd::SplitRegions);
  Add(methods, "/pdpb.PD/GetOperator", &TikvPd::GetOperator);
}

/// `out` is a pdpb::Region, or an answer about one.
template <class Out>
void TikvPd::Tell(const RegionReport& report, Out& out) const {
  *out.mutable_region() = keys_.ToProto(report.region);
  if (const RegionMember* leader = report.Leader()) FillPeer(*leader, *out.mutable_leader());
  for (const RegionMember& member : report.region.members) {
    if (report.IsPending(member.peer)) FillPeer(member, *out.add_pending_peers());
  }
}

/// Calls `visit` for the regions that hold rows of [begin, end), by key, until it says false. Requires: this process
/// leads.
template <class Visit>
void TikvPd::VisitRegions(const Bytes& begin, const Bytes& end, Visit visit) const {
  parts_.leader.coordinator()->view().regions().VisitFrom(
      begin, [&](const RegionReport& report) { return (end.empty() || report.region.begin < end) && visit(report); });
}

Status TikvPd::AwaitLeaders(const Bytes& begin, const Bytes& end) const {
  AwaitLeader([&] {
    if (!parts_.leader.leads()) return true;
    bool all = false;
    VisitRegions(begin, end, [&all](const RegionReport& report) { return all = report.Leader() != nullptr; });
    return all;
  });
  return parts_.leader.leads() ? Status::Ok() : Status(StatusCode::kNotLeader, "regions");
}

Status TikvPd::GetRegion(const pdpb::GetRegionRequest& request, pdpb::GetRegionResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes row, keys_.Row(request.region_key()));
  ORRERY_RETURN_IF_ERROR(AwaitLeaders(row, row + '\0'));
  const RegionReport* report = parts_.leader.coordinator()->view().regions().FindByKey(row);
  if (report != nullptr) Tell(*report, response);
  return Status::Ok();
}

Status TikvPd::GetPrevRegion(const pdpb::GetRegionRequest& request, pdpb::GetRegionResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "GetPrevRegion");
  ORRERY_ASSIGN_OR_RETURN(const Bytes row, keys_.Row(request.region_key()));
  const RegionReport* report = parts_.leader.coordinator()->view().regions().FindBefore(row);
  if (report != nullptr && keys_.Sees(report->region)) Tell(*report, response);
  return Status::Ok();
}

Status TikvPd::GetRegionById(const pdpb::GetRegionByIDRequest& request, pdpb::GetRegionResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "GetRegionByID");
  const RegionReport* report = parts_.leader.coordinator()->view().regions().Find(RegionId(request.region_id()));
  if (report != nullptr && keys_.Sees(report->region)) Tell(*report, response);
  return Status::Ok();
}

Status TikvPd::QueryRegion(const pdpb::QueryRegionRequest& request, pdpb::QueryRegionResponse& response) {
  std::vector<Bytes> rows;
  for (const std::string& key : request.keys()) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes row, keys_.Row(key));
    ORRERY_RETURN_IF_ERROR(AwaitLeaders(row, row + '\0'));
    rows.push_back(row);
  }
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "QueryRegion");
  const RegionMap<RegionReport>& regions = parts_.leader.coordinator()->view().regions();
  // Says which region it is; 0 for none that the client may know.
  const auto tell = [&](const RegionReport* report) {
    if (report == nullptr || !keys_.Sees(report->region)) return uint64_t{0};
    const uint64_t id = report->region.id.value();
    if (response.regions_by_id().count(id) == 0) Tell(*report, (*response.mutable_regions_by_id())[id]);
    return id;
  };
  for (const Bytes& row : rows) response.add_key_id_map(tell(regions.FindByKey(row)));
  for (const std::string& key : request.prev_keys()) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes row, keys_.Row(key));
    response.add_prev_key_id_map(tell(regions.FindBefore(row)));
  }
  for (const uint64_t id : request.ids()) tell(regions.Find(RegionId(id)));
  return Status::Ok();
}

Status TikvPd::ScanRegions(const pdpb::ScanRegionsRequest& request, pdpb::ScanRegionsResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes begin, keys_.Row(request.start_key()));
  ORRERY_ASSIGN_OR_RETURN(const Bytes end, keys_.End(request.end_key()));
  ORRERY_RETURN_IF_ERROR(AwaitLeaders(begin, end));
  const int limit = request.limit() > 0 ? request.limit() : INT32_MAX;
  VisitRegions(begin, end, [&](const RegionReport& report) {
    pdpb::Region& region = *response.add_regions();
    Tell(report, region);
    *response.add_region_metas() = region.region();
    *response.add_leaders() = region.leader();
    return response.regions_size() < limit;
  });
  return Status::Ok();
}

Status TikvPd::BatchScanRegions(const pdpb::BatchScanRegionsRequest& request,
                                pdpb::BatchScanRegionsResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "BatchScanRegions");
  const int limit = request.limit() > 0 ? request.limit() : INT32_MAX;
  uint64_t last = 0;  // Neighbouring ranges may share a region.
  for (const pdpb::KeyRange& range : request.ranges()) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes begin, keys_.Row(range.start_key()));
    ORRERY_ASSIGN_OR_RETURN(const Bytes end, keys_.End(range.end_key()));
    Bytes covered = begin;
    bool whole = false;
    VisitRegions(begin, end, [&](const RegionReport& report) {
      if (report.region.begin > covered) return false;
      covered = report.region.end;
      whole = covered.empty() || (!end.empty() && covered >= end);
      if (report.region.id.value() != last) Tell(report, *response.add_regions());
      last = report.region.id.value();
      return response.regions_size() < limit;
    });
    if (response.regions_size() >= limit) break;
    if (whole || !request.contain_all_key_range()) continue;
    response.clear_regions();
    pdpb::Error& error = *response.mutable_header()->mutable_error();
    error.set_type(pdpb::ErrorType::REGIONS_NOT_CONTAIN_ALL_KEY_RANGE);
    error.set_message("not all regions of the range are known yet");
    break;
  }
  return Status::Ok();
}

Status TikvPd::ScatterRegion(const pdpb::ScatterRegionRequest& request, pdpb::ScatterRegionResponse& response) {
  std::vector<uint64_t> regions(request.regions_id().begin(), request.regions_id().end());
  if (regions.empty()) regions.push_back(request.region_id());
  for (const uint64_t region : regions) {
    const Result<uint64_t> begun =
        parts_.leader.ChangeRegion({.kind = RegionWish::Kind::kScatter, .region = RegionId(region)});
    if (begun.code() == StatusCode::kNotLeader) return begun.status();
    // Something as urgent is being done about it: it moves already.
    if (!begun.ok() && begun.code() != StatusCode::kAlreadyExists) response.add_failed_regions_id(region);
  }
  const size_t failed = static_cast<size_t>(response.failed_regions_id_size());
  response.set_finished_percentage((regions.size() - failed) * 100 / regions.size());
  return Status::Ok();
}

Status TikvPd::SplitRegions(const pdpb::SplitRegionsRequest& request, pdpb::SplitRegionsResponse& response) {
  std::vector<Bytes> rows;
  for (const std::string& key : request.split_keys()) {
    ORRERY_ASSIGN_OR_RETURN(Bytes row, keys_.Row(key));
    if (!row.empty()) ORRERY_RETURN_IF_ERROR(CheckSplitRow(row));
    rows.push_back(std::move(row));
  }
  std::sort(rows.begin(), rows.end());
  rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
  const size_t wanted = std::max<size_t>(rows.size(), 1);
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kSplitPatience);
  PollUntil(parts_.runtime, kLookAgain, deadline, [&] {
    if (!parts_.leader.leads()) return true;
    std::map<RegionId, std::vector<Bytes>> left;
    for (const Bytes& row : rows) {
      const RegionReport* report = parts_.leader.coordinator()->view().regions().FindByKey(row);
      if (report != nullptr && report->region.begin == row) {
        response.add_regions_id(report->region.id.value());
      } else {
        left[report == nullptr ? RegionId() : report->region.id].push_back(row);
      }
    }
    rows.clear();
    for (auto& [region, keys] : left) {
      rows.insert(rows.end(), keys.begin(), keys.end());
      if (!region.valid()) continue;
      keys.resize(std::min(keys.size(), kSplitKeysAtOnce));
      // Refused, it is asked for again: something else may be under way.
      static_cast<void>(
          parts_.leader.ChangeRegion({.kind = RegionWish::Kind::kSplit, .region = region, .keys = std::move(keys)})
              .ok());
    }
    return rows.empty();
  });
  if (!rows.empty() && !parts_.leader.leads()) return Status(StatusCode::kNotLeader, "SplitRegions");
  response.set_finished_percentage((wanted - rows.size()) * 100 / wanted);
  return Status::Ok();
}

Status TikvPd::GetOperator(const pdpb::GetOperatorRequest& request, pdpb::GetOperatorResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "operators");
  const RegionId region(request.region_id());
  response.set_region_id(request.region_id());
  const auto describe = [&response](const Operator& what, pdpb::OperatorStatus status) {
    // Clients that wait for the end of scattering look for this name.
    response.set_desc(what.scatters ? "scatter-region" : what.reason);
    response.set_kind(ToString(what.steps));
    response.set_status(status);
  };
  // The latest operator of the region counts.
  const Operators& operators = parts_.leader.coordinator()->operators();
  for (const Operators::Ended& ended : operators.history()) {
    if (ended.course.what.region != region) continue;
    describe(ended.course.what, ended.end == Operators::End::kFinished   ? pdpb::OperatorStatus::SUCCESS
                                : ended.end == Operators::End::kTimedOut ? pdpb::OperatorStatus::TIMEOUT
                                                                         : pdpb::OperatorStatus::CANCEL);
  }
  if (const auto running = operators.under_way().find(region); running != operators.under_way().end()) {
    describe(running->second.what, pdpb::OperatorStatus::RUNNING);
  }
  if (response.kind().empty()) {
    response.mutable_header()->mutable_error()->set_type(pdpb::ErrorType::REGION_NOT_FOUND);
    response.mutable_header()->mutable_error()->set_message("no operator is known for the region");
  }
  return Status::Ok();
}

}  // namespace orrery
