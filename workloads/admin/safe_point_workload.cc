#include "workloads/admin/safe_point_workload.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "client/pd_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/admin/admin_workload.h"

namespace orrery {
namespace {

constexpr OperationKind kSafePointMix[] = {OperationKind::kPut,     OperationKind::kPut,    OperationKind::kPut,
                                           OperationKind::kRecall,  OperationKind::kRecall, OperationKind::kInspect,
                                           OperationKind::kInspect, OperationKind::kHold,   OperationKind::kAdvance};
constexpr int64_t kHoldTtlMaxS = 12;
/// Outlasts any run.
constexpr int64_t kLastingHoldS = 1'000'000;
constexpr Duration kHoldDurationMax = seconds(12);
/// Holds that ask for the past, which the safe point may have passed.
constexpr double kLateHoldShare = 0.25;
constexpr size_t kEndedHoldsKept = 8;

Timestamp TimestampBefore(Timestamp now, Duration age) {
  return MakeTimestamp(PhysicalMs(now) - static_cast<uint64_t>(age / milliseconds(1)), 0);
}

uint64_t ValidUntilMs(Timestamp before_request, seconds ttl) {
  return PhysicalMs(before_request) + static_cast<uint64_t>(ttl / milliseconds(1));
}

}  // namespace

Operation SafePointWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kSafePointMix, random);
}

Status SafePointWorkload::Perform(Step& step) {
  std::optional<Hold>& hold = holds_[step.client.index];
  GcClient gc(step.client, step.draw, step.deadline);
  switch (step.operation.kind) {
    case OperationKind::kPut: {
      ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
      return Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(3)));
    }
    case OperationKind::kHold:
      if (step.boundaries().IsDue()) return HoldFuture(step);
      if (!hold) return Acquire(step);
      return step.client.runtime.clock.Now() < hold->drop_at ? Renew(step, *hold) : Drop(step);
    case OperationKind::kRecall: return hold ? ReadHeld(step, *hold) : Acquire(step);
    case OperationKind::kAdvance: return Advance(step);
    default: return Observe(step, [&gc] { return gc.Read(); });
  }
}

Status SafePointWorkload::Acquire(Step& step) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  const bool late = step.draw.Chance(kLateHoldShare);
  const Duration age(step.draw.Between(0, 2 * step.client.retention.count()));
  const seconds ttl(step.boundaries().NumberOr<int64_t>(step.draw.Between(5, kHoldTtlMaxS), 1, kHoldTtlMaxS));
  // Each hold has a name of its own, so a late copy of a request cannot affect the next one.
  Hold hold{.service = ServicePrefix() + std::to_string(step.number()),
            .at = late ? TimestampBefore(now, age) : now,
            .was_issued = !late,
            .ttl = ttl,
            .drop_at = step.client.runtime.clock.Now() + Duration(step.draw.Between(0, kHoldDurationMax.count())),
            .copies = LateCopies(step.client)};
  hold.valid_until_ms = ValidUntilMs(now, hold.ttl);
  newest_hold_ = std::max(newest_hold_, hold.at);
  const Timestamp passed = safe_point_;
  GcClient gc(step.client, step.draw, step.deadline);
  asked_[hold.service] = hold.at;
  hold.copies.OnSending(step.client);
  ORRERY_ASSIGN_OR_RETURN(const bool held, gc.Hold(hold.service, hold.at, hold.ttl, late));
  hold.copies.OnAnswered(step.client);
  if (!held) {
    OnEnded(hold);
    ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_refused");
    ORRERY_ASSIGN_OR_RETURN(const Timestamp later, step.client.pd->GetTimestamp(step.deadline));
    ORRERY_RETURN_IF_ERROR(Require(hold.at < TimestampBefore(later, step.client.retention),
                                   "a hold at " + ToString(hold.at) + " was refused within the retention"));
    return step.client.Explain(RefusalCause::kTooOld, {StatusCode::kConflict, "the safe point has passed the hold"});
  }
  ORRERY_RETURN_IF_ERROR(Require(
      hold.at >= passed, "a hold at " + ToString(hold.at) + " was accepted behind the safe point " + ToString(passed)));
  holds_[step.client.index] = std::move(hold);
  return Status::Ok();
}

Status SafePointWorkload::HoldFuture(Step& step) {
  const std::string service = ServicePrefix() + std::to_string(step.number());
  const Timestamp at(step.boundaries().Number<uint64_t>(kUnissuedTimestamp));
  const seconds ttl(step.boundaries().Number<int64_t>(kLastingHoldS));
  GcClient gc(step.client, step.draw, step.deadline);
  asked_[service] = at;
  ORRERY_ASSIGN_OR_RETURN(const bool held, gc.Hold(service, at, ttl, false));
  ORRERY_ASSIGN_OR_RETURN(const GcClient::State state, gc.Read());
  ORRERY_RETURN_IF_ERROR(
      Require(held && (!state.holds || state.holds->contains(service)),
              fmt::format("a hold at {} for {} s was refused or is not listed", at.value(), ttl.count())));
  if (state.holds) ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.boundary_checked");
  return gc.Release(service);
}

Status SafePointWorkload::Renew(Step& step, Hold& hold) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  GcClient gc(step.client, step.draw, step.deadline);
  hold.copies.OnSending(step.client);
  ORRERY_ASSIGN_OR_RETURN(const bool held, gc.Hold(hold.service, hold.at, hold.ttl, true));
  hold.copies.OnAnswered(step.client);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp later, step.client.pd->GetTimestamp(step.deadline));
  if (PhysicalMs(later) >= hold.valid_until_ms) return Drop(step);  // It may have lapsed in between.
  ORRERY_RETURN_IF_ERROR(Require(held, "the unexpired hold " + hold.service + " could not be renewed"));
  hold.valid_until_ms = ValidUntilMs(now, hold.ttl);
  ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_renewed");
  return Status::Ok();
}

Status SafePointWorkload::Drop(Step& step) {
  const std::optional<Hold> hold = std::exchange(holds_[step.client.index], std::nullopt);
  ORRERY_ASSERT(hold.has_value());
  GcClient gc(step.client, step.draw, step.deadline);
  if (step.draw.Chance(0.7)) {
    ORRERY_RETURN_IF_ERROR(gc.Release(hold->service));
    OnEnded(*hold);
    return Status::Ok();
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_abandoned");
  return Observe(step, [&gc] { return gc.Read(); });
}

Status SafePointWorkload::ReadHeld(Step& step, const Hold& hold) {
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
  Timestamp began;
  const auto choose = [&](Timestamp now) {
    began = now;
    return hold.at;
  };
  Status read = Read(protocol, SharedKeys(step, 8), {.shape = DrawShape(step.draw)}, choose).status();
  if (read.ok() && hold.at < TimestampBefore(began, step.client.retention)) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.read_beyond_retention");
  }
  if (read.code() == StatusCode::kInvalidArgument) return ExcuseIfExpired(step, hold, "read", read);
  return read.ok() && hold.was_issued ? LockHeld(step, hold) : read;
}

Status SafePointWorkload::LockHeld(Step& step, const Hold& hold) {
  const ManualTransaction txn{
      .regions = step.client.transactions->regions(), .start = hold.at, .primary = PrivateKey(step, 0)};
  const Status locked = txn.Lock(txn.primary, step.deadline);
  if (locked.code() == StatusCode::kConflict || locked.code() == StatusCode::kUnknownOutcome) {
    const Status refusal = step.client.Explain(RefusalCause::kTooOld, {StatusCode::kConflict, locked.ToString()});
    return ExcuseIfExpired(step, hold, "lock", refusal);
  }
  ORRERY_RETURN_IF_ERROR(locked);
  if (hold.at == safe_point_) ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.locked_at_safe_point");
  kvrpcpb::PessimisticRollbackRequest unlock;
  unlock.add_keys(txn.primary);
  unlock.set_start_version(txn.start.value());
  unlock.set_for_update_ts(txn.start.value());
  return txn
      .Send<kvrpcpb::PessimisticRollbackResponse>(StoreMethod::kKvPessimisticRollback, txn.primary, unlock,
                                                  step.deadline)
      .status();
}

Status SafePointWorkload::ExcuseIfExpired(Step& step, const Hold& hold, std::string_view what, Status refusal) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  ORRERY_RETURN_IF_ERROR(
      Require(PhysicalMs(now) >= hold.valid_until_ms,
              fmt::format("a {} under the unexpired hold {} was refused: {}", what, hold.service, refusal.ToString())));
  return refusal;
}

Status SafePointWorkload::Advance(Step& step) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  const Timestamp target = TimestampBefore(now, step.client.retention);
  GcClient gc(step.client, step.draw, step.deadline);
  ORRERY_RETURN_IF_ERROR(Observe(step, [&]() -> Result<GcClient::State> {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp reached, gc.Advance(target));
    if (reached < target) ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.advance_blocked");
    return GcClient::State{.safe_point = reached};
  }));
  return step.client.pd_gateway == nullptr ? Status::Ok() : gc.Release(GcClient::kCollectorService);
}

void SafePointWorkload::OnEnded(Hold hold) {
  ended_.push_back(std::move(hold));
  if (ended_.size() > kEndedHoldsKept) ended_.pop_front();
}

Status SafePointWorkload::CheckNoneExtra(const Step& step, const std::map<std::string, Timestamp>& listed,
                                         const std::deque<Hold>& ended) const {
  for (const auto& [service, at] : listed) {
    const auto asked = asked_.find(service);
    if (!service.starts_with(ServicePrefix()) || (asked != asked_.end() && asked->second == at)) continue;
    return {StatusCode::kCorruption, "nobody has asked for the hold " + service + " at " + ToString(at)};
  }
  for (const Hold& hold : ended) {
    if (!listed.contains(hold.service) || hold.copies.MayArrive(step.client)) continue;
    return {StatusCode::kCorruption, "the hold " + hold.service + " is listed, although it was released or refused"};
  }
  if (!ended.empty()) ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.release_checked");
  return Status::Ok();
}

Status SafePointWorkload::Observe(Step& step, FunctionRef<Result<GcClient::State>()> fetch) {
  const std::vector<std::optional<Hold>> before = holds_;
  const Timestamp passed = safe_point_;
  const std::deque<Hold> ended = ended_;
  ORRERY_ASSIGN_OR_RETURN(const GcClient::State state, fetch());
  if (state.holds) ORRERY_RETURN_IF_ERROR(CheckNoneExtra(step, *state.holds, ended));
  const std::string subject = "the safe point " + ToString(state.safe_point);
  ORRERY_RETURN_IF_ERROR(
      Require(!state.current || state.safe_point >= passed, subject + " was returned after " + ToString(passed)));
  safe_point_ = std::max(safe_point_, state.safe_point);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  ORRERY_RETURN_IF_ERROR(
      Require(state.safe_point <= TimestampBefore(now, step.client.retention), subject + " is within the retention"));
  for (size_t client = 0; client < holds_.size(); ++client) {
    const std::optional<Hold>& hold = before[client];
    const std::optional<Hold>& still = holds_[client];
    if (!hold || !still || still->service != hold->service || PhysicalMs(now) >= hold->valid_until_ms) continue;
    ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_checked");
    ORRERY_RETURN_IF_ERROR(Require(state.safe_point <= hold->at,
                                   subject + " has passed the hold " + hold->service + " at " + ToString(hold->at)));
    if (!state.holds) continue;
    const auto listed = state.holds->find(hold->service);
    ORRERY_RETURN_IF_ERROR(Require(listed != state.holds->end() && listed->second == hold->at,
                                   "the unexpired hold " + hold->service + " is not listed"));
  }
  return Status::Ok();
}

Status SafePointWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  Random draw = client.random;
  GcClient gc(client, draw, deadline);
  ORRERY_RETURN_IF_ERROR(gc.Release(GcClient::kCollectorService));
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const GcClient::State state, gc.Read());
    if (state.safe_point < safe_point_) return Violation("the safe point went back from " + ToString(safe_point_));
    if (state.safe_point > newest_hold_) return LedgerWorkload::Finish(client, deadline);
    client.runtime.scheduler.SleepFor(seconds(1));
    if (deadline.PassedAt(client.runtime.clock.Now())) {
      return Status(StatusCode::kTimeout, "the safe point does not pass the last hold at " + ToString(newest_hold_));
    }
  }
}

}  // namespace orrery
