// What people ask of the placement driver's leader.

#include <algorithm>

#include "api/keys/keys.h"
#include "pd/gc.h"
#include "pd/keyspaces.h"
#include "pd/requests.h"
#include "pd/service/pd_leader.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

Result<Operator> OperatorFor(const Coordinator& coordinator, const RegionWish& wish) {
  const ClusterView& view = coordinator.view();
  switch (wish.kind) {
    case RegionWish::Kind::kSplit: return RequestSplit(view, wish.region, wish.keys);
    case RegionWish::Kind::kTransfer: return RequestTransfer(view, wish.region, wish.to);
    case RegionWish::Kind::kMove: return RequestMove(view, wish.region, wish.from, wish.to);
    case RegionWish::Kind::kScatter: return RequestScatter(view, coordinator.operators().under_way(), wish.region);
    case RegionWish::Kind::kMerge: return RequestMerge(view, wish.region);
  }
  ORRERY_UNREACHABLE("a wish of no kind");
}

seconds Between(Instant from, Instant to) {
  return std::chrono::duration_cast<seconds>(std::max(to - from, Duration(0)));
}

OperatorOverview Describe(const Operators::Course& course, Instant now, Instant end) {
  return OperatorOverview{.id = course.what.id.value(),
                          .region = course.what.region,
                          .reason = course.what.reason,
                          .steps = ToString(course.what.steps),
                          .age = Between(course.began, now),
                          .took = Between(course.began, end)};
}

}  // namespace

Result<uint64_t> PdLeader::ChangeRegion(const RegionWish& wish) {
  if (!leads()) return NotLeading();
  ORRERY_ASSIGN_OR_RETURN(Operator what, OperatorFor(*coordinator_, wish));
  if (what.steps.empty()) return uint64_t{0};
  const auto& under_way = coordinator_->operators().under_way();
  const auto present = under_way.find(what.region);
  // Heard twice, or asked for twice.
  if (present != under_way.end() && present->second.what.steps == what.steps) return present->second.what.id.value();
  ORRERY_ASSIGN_OR_RETURN(const OperatorId id, coordinator_->Start(std::move(what), runtime_.clock.Now()));
  return id.value();
}

Status PdLeader::CancelOperator(RegionId region) {
  if (!leads()) return NotLeading();
  return coordinator_->Cancel(region, runtime_.clock.Now());
}

Result<OperatorList> PdLeader::ListOperators() const {
  if (!leads()) return NotLeading();
  const Instant now = runtime_.clock.Now();
  OperatorList list;
  for (const Operators::Ended& ended : coordinator_->operators().history()) {
    OperatorOverview overview = Describe(ended.course, now, ended.at);
    overview.state = ToString(ended.end);
    overview.words = ended.why;
    list.operators.push_back(std::move(overview));
  }
  for (const auto& [region, course] : coordinator_->operators().under_way()) {
    OperatorOverview overview = Describe(course, now, now);
    overview.state = OperatorProgressName(OperatorProgress::kRunning);
    overview.words = ToString(course.what.steps[course.step]);
    list.operators.push_back(std::move(overview));
  }
  return list;
}

Result<Sentences> PdLeader::WhyRegion(RegionId region) const {
  if (!leads()) return NotLeading();
  return Sentences{Why(coordinator_->view(), coordinator_->operators().under_way(), region)};
}

Result<StoreDetail> PdLeader::ShowStore(StoreId store) const {
  if (!leads()) return NotLeading();
  const auto found = coordinator_->view().stores().find(store);
  if (found == coordinator_->view().stores().end()) {
    return Status(StatusCode::kNotFound, "store " + ToString(store) + " is not known");
  }
  const StoreView& view = found->second;
  DrainProgress progress = DrainProgressOf(coordinator_->view(), coordinator_->operators().under_way(), store);
  StoreDetail detail{.store = store,
                     .address = view.record.address,
                     .state = StateName(view, coordinator_->view().config()),
                     .labels = view.record.labels,
                     .silent = std::chrono::duration_cast<seconds>(view.silent),
                     .replicas = progress.replicas,
                     .moving = progress.moving,
                     .blocked = {}};
  if (view.record.state != StoreState::kDraining) return detail;
  detail.blocked = std::move(progress.blocked);
  if (facts_.moves_members && leadership_->region().MemberOn(store) != nullptr) {
    ++detail.replicas;
    detail.blocked.emplace_back(
        "the placement driver moves its member once the others are caught up, and a healthy store on a host without a "
        "member can take it; `ctl member remove` does without one");
  }
  return detail;
}

uint64_t PdLeader::LatestMs(const PdState& state) {
  const Result<TimestampBatch> now = timestamps_.Take(1, PresentMs());
  return std::max(GivenMs(state), now.ok() ? PhysicalMs(now->last) : state.timestamps_below_ms());
}

Result<GcOverview> PdLeader::ShowGc() {
  if (!leads()) return NotLeading();
  const PdState& state = state_of_();
  // Not LatestMs, which may guess too late a time, and would hide holds that still count.
  const Result<TimestampBatch> now = timestamps_.Take(1, PresentMs());
  GcOverview overview{
      .now_ms = now.ok() ? PhysicalMs(now->last) : GivenMs(state), .safe_point = state.gc_safe_point(), .services = {}};
  for (const auto& [name, service] : state.services()) {
    if (service.expires_ms <= overview.now_ms) continue;
    overview.services.push_back({.service = name, .safe_point = service.safe_point, .expires_ms = service.expires_ms});
  }
  ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
  return overview;
}

Result<GcOverview> PdLeader::ShowNewestFollower() {
  ORRERY_ASSIGN_OR_RETURN(GcOverview overview, ShowGc());
  if (!leads()) return NotLeading();
  overview.services.clear();
  if (const ServiceSafePoint* const hold = NewestFollower(state_of_())) {
    overview.services.push_back({hold->service, hold->safe_point, hold->expires_ms});
  }
  return overview;
}

Result<GcOverview> PdLeader::OrderService(const ServiceOrder& order) {
  ORRERY_RETURN_IF_ERROR(Decide([&](const PdState& state) {
    if (order.lifetime_ms == 0) return DecideServiceDone(state, order.service);
    // Expiry is judged by GivenMs, which lags behind the timestamps that the caller may have seen.
    const uint64_t lag_ms = std::min(LatestMs(state) - GivenMs(state), ServiceSafePoint::kNever - order.lifetime_ms);
    return DecideServiceSafePoint(state, order.service, order.safe_point, order.lifetime_ms + lag_ms, GivenMs(state));
  }));
  return ShowGc();
}

Result<GcOverview> PdLeader::RaiseGcSafePoint(Timestamp wanted) {
  ORRERY_RETURN_IF_ERROR(Decide([&](const PdState& state) -> Result<PdCommand> {
    if (PhysicalMs(wanted) >= state.timestamps_below_ms()) {
      // Transactions that begin before it would all be refused.
      return Status(StatusCode::kInvalidArgument, "safe point " + ToString(wanted) + " lies in the future");
    }
    return DecideGcSafePoint(state, wanted, GivenMs(state));
  }));
  return ShowGc();
}

Status PdLeader::TryRaiseGcSafePoint(Timestamp wanted) {
  return Decide([&](const PdState& state) { return DecideGcSafePoint(state, wanted, GivenMs(state)); },
                Basis::kLocalState);
}

Result<KeyspaceList> PdLeader::ListKeyspaces() const {
  if (!leads()) return NotLeading();
  KeyspaceList list{.keyspaces = {{.name = kDefaultKeyspaceName, .id = Keyspace().id}}};
  for (const auto& [name, id] : LiveKeyspaces(state_of_())) list.keyspaces.push_back({.name = name, .id = id});
  std::sort(list.keyspaces.begin(), list.keyspaces.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
  return list;
}

Result<KeyspaceList> PdLeader::CreateKeyspace(const KeyspaceOverview& wanted, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, Timestamps(1, deadline));
  ORRERY_RETURN_IF_ERROR(
      Decide([&](const PdState& state) { return DecideKeyspace(state, wanted.name, wanted.id, now); }));
  return ListKeyspaces();
}

Result<KeyspaceList> PdLeader::DeleteKeyspace(const KeyspaceOverview& keyspace, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, Timestamps(1, deadline));
  ORRERY_RETURN_IF_ERROR(
      Decide([&](const PdState& state) { return DecideKeyspaceDeletion(state, keyspace.name, keyspace.id, now); }));
  return ListKeyspaces();
}

Status PdLeader::BeginKeyspaceDeletion(const KeyspaceOverview& keyspace) {
  return Decide([&](const PdState& state) { return DecideKeyspaceDeletionBegins(state, keyspace.name, keyspace.id); });
}

Result<KeyspaceDeletions> PdLeader::ListKeyspaceDeletions() const {
  if (!leads()) return NotLeading();
  KeyspaceDeletions list;
  for (const auto& [id, name] : KeyspacesBeingDeleted(state_of_())) {
    list.deletions.push_back({.keyspace = {.name = name, .id = id}});
  }
  ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
  return list;
}

}  // namespace orrery
