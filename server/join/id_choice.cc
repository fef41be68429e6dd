#include "server/join/id_choice.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "api/kv_api.h"
#include "api/pd/store_origin.h"
#include "client/caller.h"
#include "client/inspect.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/health/damage_repair.h"
#include "server/health/rebuild_rules.h"
#include "server/store/settings/admission_request.h"

namespace orrery::joining {
namespace {

constexpr Duration kDriverPatience = seconds(4);

/// Also enters their addresses.
std::vector<StoreId> IntroduceStores(const ClusterLine& line, const std::vector<StoreAddress>& stores) {
  std::vector<StoreId> ids;
  for (const StoreAddress& each : stores) {
    if (!each.address.empty()) line.runtime.addresses.Set(NodeIdOf(each.store), each.address);
    ids.push_back(each.store);
  }
  return ids;
}

Status DriverIsSilent(ClusterId cluster, const Status& why) {
  if (why.code() == StatusCode::kVersionMismatch) {
    return {why.code(), fmt::format("cluster {} has no placement driver to give out ids: start this store from that "
                                    "cluster's file, and add it with `orrery ctl add`",
                                    cluster.value())};
  }
  // The details of a timeout change with every attempt, and would fill the log.
  const bool is_timeout = why.code() == StatusCode::kTimeout || why.code() == StatusCode::kUnknownOutcome;
  return {
      StatusCode::kUnavailable,
      fmt::format("the placement driver of cluster {} does not answer{}: start a majority of its members with their "
                  "data directories mounted, or repeat `orrery ctl init` if that was interrupted",
                  cluster.value(), is_timeout ? "" : fmt::format(" ({})", why.message()))};
}

}  // namespace

IdChoice::IdChoice(const ClusterLine& line, ClusterId cluster, const std::vector<StoreAddress>& stores,
                   std::string address)
    : line_(line),
      cluster_(cluster),
      address_(std::move(address)),
      pd_(line.runtime, line.rpc, IntroduceStores(line, stores)) {}

Deadline IdChoice::Soon() const {
  return Deadline::After(line_.runtime.clock.Now(), kDriverPatience);
}

Status IdChoice::Look() {
  // Any store says who leads if it is asked for this, but only members do if they are asked for the members.
  Result<PdOverview> overview = pd_.Overview(Soon());
  if (!overview.ok()) return DriverIsSilent(cluster_, overview.status());
  // Only a leader that has a majority answers this.
  const Result<Bytes> answer = pd_.Ask(KvMethod::kMembers, Encode(ChecksumRequest{.region = kPdRegion}), Soon());
  if (!answer.ok()) return DriverIsSilent(cluster_, answer.status());
  ORRERY_ASSIGN_OR_RETURN(MembersResponse members, Decode<MembersResponse>(*answer));
  // The first answer may have come from a deposed leader, which knows neither the latest stores nor the regions.
  overview = pd_.Overview(Soon());
  if (!overview.ok()) return DriverIsSilent(cluster_, overview.status());
  if (pd_.believed_leader() != members.leader_store) {
    return {StatusCode::kUnavailable, "the leader of the placement driver is changing"};
  }
  overview_ = *std::move(overview);
  members_ = std::move(members.members);
  return Status::Ok();
}

const StoreOverview* IdChoice::Find(StoreId store) const {
  const auto found = std::ranges::find(overview_.stores, store, &StoreOverview::store);
  return found == overview_.stores.end() ? nullptr : &*found;
}

bool IdChoice::IsRunning(StoreId store) {
  const StoreOverview* const known = Find(store);
  if (known == nullptr) return false;
  // A store that is being drained has that condition whether it runs or not. A refusal shows that it does.
  return known->condition() == StoreCondition::kUp ||
         Caller(line_.runtime, line_.rpc).CallOnce(store, {KvMethod::kIdentify}, Soon()).answered;
}

StoreId IdChoice::OwnerOfAddress() const {
  for (const StoreOverview& store : overview_.stores) {
    if (store.address == address_ && store.condition() != StoreCondition::kTombstone) return store.store;
  }
  // A founder may have lost its disk before it could register.
  for (const Member& member : members_) {
    if (member.address == address_ && Find(member.store) == nullptr) return member.store;
  }
  return {};
}

Status IdChoice::CheckSettings(const SettingMap& own) {
  const Result<AdmissionAnswer> answer = AskForAdmission(pd_, StoreLife(), own, Soon());
  if (!answer.ok()) return DriverIsSilent(cluster_, answer.status());
  if (!answer->verdict.ok()) ORRERY_PROBE(line_.runtime.probes, "server.join.requirement_unmet");
  return answer->verdict;
}

Status IdChoice::CheckVersion(uint32_t version_max) {
  const Result<clusterpb::ProcessInfo> leader = ProcessInfoOf(
      Caller(line_.runtime, line_.rpc).CallOnce(pd_.believed_leader(), {ClusterMethod::kInspect}, Soon()));
  // Release 0.1.0 does not know the question, and its clusters have the first version.
  if (leader.code() == StatusCode::kVersionMismatch) return Status::Ok();
  if (!leader.ok()) return DriverIsSilent(cluster_, leader.status());
  if (leader->prepared_version() <= version_max) return Status::Ok();
  ORRERY_PROBE(line_.runtime.probes, "server.join.program_too_old");
  return {StatusCode::kConflict,
          fmt::format("cluster {} needs version {}, but this program supports only version {}: start the store with a "
                      "newer program",
                      cluster_.value(), leader->prepared_version(), version_max)};
}

Status IdChoice::CheckMayReplace(StoreId store) {
  // Then it can only be a member of the placement driver, which has answered without it.
  if (Find(store) == nullptr || overview_.regions.empty()) return Status::Ok();
  std::string obstacle = "not every region has a leader";
  const auto is_dispensable = [&](const ClusterFindings& findings) {
    const StoreFindings* const found = findings.Find(store);
    if (found != nullptr && found->reached.ok()) {
      obstacle = "another process runs as that store";
      return false;
    }
    const std::vector<std::string> obstacles = ObstaclesToStopping(findings, store, Departure::kFailure);
    if (!obstacles.empty()) obstacle = obstacles.front();
    if (const StoreId old = findings.StoreWithoutActivity(); old.valid()) {
      obstacle = fmt::format("store {} runs a release that does not report its replicas", old.value());
    }
    return IsDispensable(findings, store, Departure::kFailure);
  };
  if (HoldsTwice({.runtime = line_.runtime, .store = nullptr, .rpc = line_.rpc, .pd = &pd_}, is_dispensable)) {
    return Status::Ok();
  }
  ORRERY_PROBE(line_.runtime.probes, "server.join.store_still_needed");
  return {StatusCode::kUnavailable,
          fmt::format("{0} is the address of store {1}, whose data is not in this directory and is still needed ({2}): "
                      "mount its disk, or, if that is lost for good, start once with --id {1} --new",
                      address_, store.value(), obstacle)};
}

bool IdChoice::IsRegistered(StoreLife life) {
  // No release lists incarnations, but each takes a heartbeat only from the registered one.
  return pd_.Report(StoreReport{.life = life}, Soon()).ok();
}

Result<StoreId> IdChoice::ChooseId() {
  if (const StoreId owner = OwnerOfAddress(); owner.valid()) {
    ORRERY_RETURN_IF_ERROR(CheckMayReplace(owner));
    ORRERY_PROBE(line_.runtime.probes, "server.join.id_taken_over");
    return owner;
  }
  while (true) {
    const Result<uint64_t> id = pd_.GetIds(1, Soon());
    if (!id.ok()) return DriverIsSilent(cluster_, id.status());
    // A cluster file may have given it to a store.
    const StoreId store(kJoinedIdsAbove + *id);
    if (Find(store) != nullptr || std::ranges::count(members_, store, &Member::store) > 0) continue;
    ORRERY_PROBE(line_.runtime.probes, "server.join.new_id");
    return store;
  }
}

Place IdChoice::PlaceOf(StoreId store) const {
  Place place{.cluster = cluster_, .store = store, .known = {}};
  for (const Member& member : members_) {
    if (member.role != MemberRole::kLearner) place.known.drivers.push_back(member.store);
    if (!member.address.empty()) place.SetAddress(member.store, member.address);
  }
  for (const StoreOverview& each : overview_.stores) {
    if (each.condition() != StoreCondition::kTombstone) place.SetAddress(each.store, each.address);
  }
  place.SetAddress(store, "");
  return place;
}

}  // namespace orrery::joining
