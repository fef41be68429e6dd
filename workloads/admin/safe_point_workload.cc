#include "workloads/admin/safe_point_workload.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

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
constexpr size_t kServiceNameBytesMax = 256;

Timestamp TimestampBefore(Timestamp now, Duration age) {
  return MakeTimestamp(PhysicalMs(now) - static_cast<uint64_t>(age / milliseconds(1)), 0);
}

uint64_t EarliestExpiryMs(Timestamp before_request, seconds ttl) {
  return ExpiryBounds::EndOf(PhysicalMs(before_request), static_cast<uint64_t>(ttl.count()));
}

uint64_t LatestExpiryMs(Timestamp after_request, seconds ttl) {
  return ExpiryBounds::EndOf(PhysicalMs(after_request) + kHoldClockErrorMs, static_cast<uint64_t>(ttl.count()));
}

}  // namespace

Operation SafePointWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kSafePointMix, random);
}

Status SafePointWorkload::Perform(Step& step) {
  Hold* const hold = current_[step.client.index];
  GcClient gc(step.client, step.draw, step.deadline);
  switch (step.operation.kind) {
    case OperationKind::kPut: {
      ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
      return Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(3)));
    }
    case OperationKind::kHold:
      if (step.boundaries().IsDue()) return HoldFuture(step);
      if (hold == nullptr) return Acquire(step);
      return step.client.runtime.clock.Now() < hold->drop_at ? Renew(step, *hold) : Drop(step);
    case OperationKind::kRecall: return hold != nullptr ? ReadHeld(step, *hold) : Acquire(step);
    case OperationKind::kAdvance: return Advance(step);
    default: return Observe(step, [&gc] { return gc.Read(); });
  }
}

SafePointWorkload::Hold& SafePointWorkload::NewHold(Step& step, Timestamp at, seconds ttl) {
  std::string service = ServicePrefix() + std::to_string(step.number());
  if (step.boundaries().IsDue()) service += "-" + step.boundaries().Name(kServiceNameBytesMax - service.size() - 1);
  const Hold hold{.service = service, .at = at, .ttl = ttl, .copies = LateCopies(step.client)};
  return holds_.insert_or_assign(service, hold).first->second;
}

Result<bool> SafePointWorkload::Register(Step& step, Hold& hold, Timestamp before, bool may_be_late) {
  GcClient gc(step.client, step.draw, step.deadline);
  hold.expiry.latest_ms = ExpiryBounds::kNever;
  hold.copies.OnSending(step.client);
  ORRERY_ASSIGN_OR_RETURN(const bool held, gc.Hold(hold.service, hold.at, hold.ttl, may_be_late));
  hold.copies.OnAnswered(step.client);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp after, step.client.pd->GetTimestamp(step.deadline));
  hold.expiry.latest_ms = LatestExpiryMs(after, hold.ttl);
  // A hold that may have lapsed before its renewal keeps its old bound, which has passed.
  const bool is_renewal = hold.state == Hold::State::kHeld;
  if (is_renewal && PhysicalMs(after) >= hold.expiry.earliest_ms) return false;
  ORRERY_RETURN_IF_ERROR(Require(held || !is_renewal, "the unexpired hold " + hold.service + " could not be renewed"));
  ORRERY_RETURN_IF_ERROR(Require(held || hold.at < TimestampBefore(after, step.client.retention),
                                 "a hold at " + ToString(hold.at) + " was refused within the retention"));
  hold.state = held ? Hold::State::kHeld : Hold::State::kEnded;
  if (held) hold.expiry.earliest_ms = EarliestExpiryMs(before, hold.ttl);
  return held;
}

Status SafePointWorkload::Release(Step& step, Hold& hold) {
  hold.state = Hold::State::kInDoubt;
  ORRERY_RETURN_IF_ERROR(GcClient(step.client, step.draw, step.deadline).Release(hold.service));
  hold.state = Hold::State::kEnded;
  return Status::Ok();
}

Status SafePointWorkload::Acquire(Step& step) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  const bool late = step.draw.Chance(kLateHoldShare);
  const Duration age(step.draw.Between(0, 2 * step.client.retention.count()));
  const seconds ttl(step.boundaries().NumberOr<int64_t>(step.draw.Between(5, kHoldTtlMaxS), 1, kHoldTtlMaxS));
  Hold& hold = NewHold(step, late ? TimestampBefore(now, age) : now, ttl);
  hold.was_issued = !late;
  hold.drop_at = step.client.runtime.clock.Now() + Duration(step.draw.Between(0, kHoldDurationMax.count()));
  newest_hold_ = std::max(newest_hold_, hold.at);
  const Timestamp passed = safe_point_;
  ORRERY_ASSIGN_OR_RETURN(const bool held, Register(step, hold, now, late));
  if (!held) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_refused");
    return step.client.Explain(RefusalCause::kTooOld, {StatusCode::kConflict, "the safe point has passed the hold"});
  }
  ORRERY_RETURN_IF_ERROR(Require(
      hold.at >= passed, "a hold at " + ToString(hold.at) + " was accepted behind the safe point " + ToString(passed)));
  current_[step.client.index] = &hold;
  return Status::Ok();
}

Status SafePointWorkload::HoldFuture(Step& step) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  const Timestamp at(step.boundaries().Number<uint64_t>(kUnissuedTimestamp));
  Hold& hold = NewHold(step, at, seconds(step.boundaries().Number<int64_t>(kLastingHoldS)));
  ORRERY_RETURN_IF_ERROR(Register(step, hold, now, false).status());
  GcClient gc(step.client, step.draw, step.deadline);
  ORRERY_RETURN_IF_ERROR(Observe(step, [&gc] { return gc.Read(); }));
  ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.boundary_checked");
  return Release(step, hold);
}

Status SafePointWorkload::Renew(Step& step, Hold& hold) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  ORRERY_ASSIGN_OR_RETURN(const bool held, Register(step, hold, now, true));
  if (!held) return Drop(step);
  ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_renewed");
  return Status::Ok();
}

Status SafePointWorkload::Drop(Step& step) {
  Hold* const hold = std::exchange(current_[step.client.index], nullptr);
  ORRERY_ASSERT(hold != nullptr);
  if (step.draw.Chance(0.7)) return Release(step, *hold);
  ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_abandoned");
  GcClient gc(step.client, step.draw, step.deadline);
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
      Require(PhysicalMs(now) >= hold.expiry.earliest_ms,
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

Status SafePointWorkload::CheckListed(const Step& step, const std::string& service, const GcClient::ListedHold& listed,
                                      const Holds& before, Timestamp now) const {
  const auto requested = holds_.find(service);
  ORRERY_RETURN_IF_ERROR(Require(requested != holds_.end() && requested->second.at == listed.at,
                                 "nobody has asked for the hold " + service + " at " + ToString(listed.at)));
  const Hold& hold = requested->second;
  const bool may_be_repeated = hold.copies.MayArrive(step.client);
  ExpiryBounds expected{.latest_ms = LatestExpiryMs(now, hold.ttl)};
  if (!may_be_repeated) expected.latest_ms = std::min(expected.latest_ms, hold.expiry.latest_ms);
  if (const auto earlier = before.find(service); earlier != before.end()) {
    ORRERY_RETURN_IF_ERROR(Require(earlier->second.state != Hold::State::kEnded || may_be_repeated,
                                   "the hold " + service + " is listed, although it was released or refused"));
    expected.earliest_ms = earlier->second.expiry.earliest_ms;
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.expiry_checked");
  return Require(expected.Overlaps(listed.expiry),
                 fmt::format("the hold {} has a TTL of {} s and must expire {}, but expires {}", service,
                             hold.ttl.count(), expected.ToString(), listed.expiry.ToString()));
}

Status SafePointWorkload::Observe(Step& step, FunctionRef<Result<GcClient::State>()> fetch) {
  const Holds before = holds_;
  const Timestamp passed = safe_point_;
  ORRERY_ASSIGN_OR_RETURN(const GcClient::State state, fetch());
  const std::string subject = "the safe point " + ToString(state.safe_point);
  ORRERY_RETURN_IF_ERROR(
      Require(!state.current || state.safe_point >= passed, subject + " was returned after " + ToString(passed)));
  safe_point_ = std::max(safe_point_, state.safe_point);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.pd->GetTimestamp(step.deadline));
  ORRERY_RETURN_IF_ERROR(
      Require(state.safe_point <= TimestampBefore(now, step.client.retention), subject + " is within the retention"));
  if (state.holds) {
    for (const auto& [service, listed] : *state.holds) {
      if (service.starts_with(ServicePrefix())) ORRERY_RETURN_IF_ERROR(CheckListed(step, service, listed, before, now));
    }
  }
  for (const auto& [service, hold] : before) {
    if (state.holds && hold.state == Hold::State::kEnded) {
      ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.release_checked");
    }
    const bool was_held_throughout = hold.state == Hold::State::kHeld && holds_.at(service).state == hold.state;
    if (!was_held_throughout || PhysicalMs(now) >= hold.expiry.earliest_ms) continue;
    ORRERY_PROBE(step.client.runtime.probes, "workload.safe_points.hold_checked");
    ORRERY_RETURN_IF_ERROR(Require(state.safe_point <= hold.at, fmt::format("{} has passed the hold {} at {}", subject,
                                                                            service, ToString(hold.at))));
    ORRERY_RETURN_IF_ERROR(
        Require(!state.holds || state.holds->contains(service), "the unexpired hold " + service + " is not listed"));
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
