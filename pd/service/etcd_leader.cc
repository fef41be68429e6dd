#include "pd/service/etcd_leader.h"

#include <google/protobuf/io/coded_stream.h>
#include <algorithm>
#include <utility>
#include <vector>

#include "api/cluster_api.h"
#include "api/etcd_version.h"
#include "pd/etcd/etcd_keys.h"
#include "pd/etcd/etcd_lessor.h"
#include "pd/etcd/etcd_limits.h"
#include "pd/etcd/etcd_validation.h"
#include "pd/state/pd_machine.h"
#include "pd/timeline.h"
#include "raft/region/await_confirmation.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"

namespace orrery {
namespace {

constexpr size_t kEtcdQueueMax = 4096;
constexpr size_t kEtcdQueueBytesMax = size_t{32} << 20;
constexpr TunableSize kEtcdBatchRequests("size.pd.etcd.batch_requests", 256);
/// A batch takes no further request once its changes or its replies have this size.
constexpr size_t kEtcdBatchBytes = size_t{256} << 10;
/// Or once it has looked at so many keys.
constexpr size_t kEtcdBatchKeys = 20'000;
constexpr TunableDuration kEtcdConfirmTimeout("timeout.pd.etcd_confirmation", seconds(2), milliseconds(1));
constexpr Duration kEtcdRetryPause = milliseconds(20);

Status NotLeadingEtcd() {
  return {StatusCode::kNotLeader, "this process does not lead the placement driver"};
}

/// Without parsing all of it: a renewal has no other field.
bool IsRenewal(ByteView call) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(call.data()),
                                            static_cast<int>(call.size()));
  return in.ReadTag() >> 3 == etcdcallpb::Call::kRenewFieldNumber;
}

}  // namespace

bool EtcdLeader::SeenWrites::Add(uint64_t number) {
  if (number > highest) below <<= number - std::exchange(highest, number);
  const uint64_t age = highest - number;
  if (age >= kWindow || below[age]) return false;
  below[age] = true;
  return true;
}

EtcdLeader::EtcdLeader(Runtime& runtime, StoreId self, MachineOf machine_of)
    : runtime_(runtime), self_(self), machine_of_(std::move(machine_of)), started_(runtime.clock.Now()) {}

void EtcdLeader::OnLeadershipBegins(Leadership& leadership) {
  leadership_ = &leadership;
  term_ = leadership.term();
  cold_start_ms_ = ColdStartMs(machine_of_().state(), WallMs(runtime_.clock), runtime_.clock.Now() - started_);
  loop_ = runtime_.domain.Spawn({"etcd leader", term_.value()}, [this] { Run(); });
}

void EtcdLeader::OnLeadershipEnds(RegionId /*region*/) {
  leadership_ = nullptr;
  loop_.Reset();
  seen_.clear();
  queued_bytes_ = 0;
  for (Request& request : std::exchange(renewals_, {})) request.done(NotLeadingEtcd());
  for (Request& request : std::exchange(queue_, {})) request.done(NotLeadingEtcd());
}

void EtcdLeader::Submit(Bytes call, Deadline deadline, Done done) {
  if (!leads()) return done(NotLeadingEtcd());
  const bool is_renewal = IsRenewal(call);
  std::deque<Request>& queue = is_renewal ? renewals_ : queue_;
  if (queue.size() >= kEtcdQueueMax || queued_bytes_ >= kEtcdQueueBytesMax * (is_renewal ? 2 : 1))
    return done(EtcdTooManyRequests());
  queued_bytes_ += call.size();
  queue.push_back({std::move(call), runtime_.clock.Now(), deadline, std::move(done)});
  submitted_.NotifyOne();
}

Instant EtcdLeader::OldestArrival() const {
  if (!renewals_.empty()) return renewals_.front().arrived;
  return queue_.empty() ? runtime_.clock.Now() : queue_.front().arrived;
}

void EtcdLeader::Run() {
  const Random ids = runtime_.random.Split("etcd leases").Split(term_.value()).Split(0);
  EtcdLessor& lessor = lessor_.emplace(machine_of_().etcd(), runtime_.clock.Now(), ids);
  while (true) {
    for (Result<bool> worked = RunBatch(lessor); worked.ok(); worked = RunBatch(lessor)) {
      lessor.OnCommitted();
      if (!*worked)
        (void)submitted_.AwaitUntil(Deadline::At(lessor.next_expiry()),
                                    [this] { return !queue_.empty() || !renewals_.empty(); });
    }
    runtime_.scheduler.SleepFor(kEtcdRetryPause);
    lessor.TakeBack(machine_of_().etcd(), runtime_.clock.Now());
  }
}

/// The state stays as it is while this suspends: only this fiber changes it, and a successor's entries are applied
/// after OnLeadershipEnds has killed the fiber.
Result<bool> EtcdLeader::RunBatch(EtcdLessor& lessor) {
  // Legal: a slow commit also makes requests and expiries wait, and then share a batch.
  if (runtime_.probes.Buggify("pd.etcd.late_batch", 0.5)) runtime_.scheduler.SleepFor(milliseconds(150));
  const uint64_t floor_ms = std::max(machine_of_().state().timeline().revision_floor_ms, cold_start_ms_);
  EtcdDraft draft(machine_of_().etcd(), EtcdRevisionAt(floor_ms));
  const bool forgets_early = runtime_.probes.Buggify("pd.etcd.short_history", 0.02);  // Legal: no length is promised.
  draft.Tidy(forgets_early ? 0 : kEtcdHistoryBytesMax);
  std::vector<std::pair<Done, Result<Bytes>>> answers;
  size_t reply_bytes = 0;
  size_t renewals_left = renewals_.size();
  for (size_t steps = 0; draft.cost() + reply_bytes < kEtcdBatchBytes && draft.scanned() < kEtcdBatchKeys;) {
    if (renewals_left == 0 && kEtcdBatchRequests.ReachedBy(steps++)) break;
    if (lessor.next_expiry() <= OldestArrival()) {
      ORRERY_PROBE(runtime_.probes, "pd.etcd.lease_expired");
      lessor.ExpireNext(draft);
      continue;
    }
    std::deque<Request>& queue = renewals_left > 0 ? renewals_ : queue_;
    if (queue.empty()) break;
    renewals_left -= std::min<size_t>(renewals_left, 1);
    Request request = std::move(queue.front());
    queue.pop_front();
    queued_bytes_ -= request.call.size();
    Result<Bytes> reply = Evaluate(request, draft, lessor);
    if (reply.ok()) reply_bytes += reply->size();
    answers.emplace_back(std::move(request.done), std::move(reply));
  }
  if (answers.empty() && !draft.has_changes()) return false;
  const Status committed = Commit(draft);
  for (auto& [done, reply] : answers) done(committed.ok() ? std::move(reply) : Result<Bytes>(committed));
  if (!committed.ok()) return committed;
  return true;
}

Result<Bytes> EtcdLeader::Evaluate(const Request& request, EtcdDraft& draft, EtcdLessor& lessor) {
  constexpr size_t kUnitsPerRequest = 8;
  YieldAfterWork(kUnitsPerRequest + WorkOfBytes(request.call.size()));
  if (request.deadline.PassedAt(runtime_.clock.Now())) return Status(StatusCode::kTimeout, "it waited for too long");
  ORRERY_ASSIGN_OR_RETURN(const etcdcallpb::Call call, ParseClusterMessage<etcdcallpb::Call>(request.call));
  ORRERY_RETURN_IF_ERROR(ValidateEtcdCall(call));
  if (IsEtcdWrite(call)) {
    if (call.term() != term_.value()) return NotLeadingEtcd();
    if (!seen_[call.sender()].Add(call.number())) {
      ORRERY_PROBE(runtime_.probes, "pd.etcd.duplicate_refused");
      return Status(StatusCode::kUnknownOutcome, "the write has arrived before");
    }
  }
  etcdcallpb::Reply reply;
  if (const Status refused = Execute(call, draft, lessor, reply); !refused.ok()) {
    reply.Clear();
    reply.set_code(static_cast<uint32_t>(refused.code()));
    reply.set_refusal(Bytes(refused.message()));
  }
  reply.set_leader(self_.value());
  reply.set_term(term_.value());
  reply.set_revision(draft.revision());
  return reply.SerializeAsString();
}

Status EtcdLeader::Execute(const etcdcallpb::Call& call, EtcdDraft& draft, EtcdLessor& lessor,
                           etcdcallpb::Reply& reply) const {
  if (!Has(machine_of_().state().version(), Feature::kEtcd) && IsEtcdWrite(call)) return EtcdNeedsUpgrade();
  if (call.has_range() || call.has_put() || call.has_delete_range() || call.has_txn()) {
    return ExecuteOnEtcdKeys(call, draft, reply);
  }
  if (!call.has_compact()) return lessor.Execute(call, runtime_.clock.Now(), draft, reply);
  reply.mutable_compact();
  return draft.Compact(call.compact().revision());
}

Status EtcdLeader::Commit(const EtcdDraft& draft) {
  if (!leads()) return NotLeadingEtcd();
  if (!draft.has_changes()) {
    return AwaitConfirmation(*leadership_, Deadline::After(runtime_.clock.Now(), kEtcdConfirmTimeout.Get()));
  }
  ORRERY_PROBE(runtime_.probes, "pd.etcd.proposed");
  Promise<ApplyOutcome> promise;
  Future<ApplyOutcome> future = promise.GetFuture();
  leadership_->Propose(
      EncodeEtcdCommand(draft.ToCommand()),
      [promise = std::move(promise)](Result<ApplyOutcome> outcome) mutable { promise.Set(std::move(outcome)); });
  ORRERY_ASSIGN_OR_RETURN(const ApplyOutcome outcome, future.Get());
  return outcome.code == StatusCode::kOk ? Status::Ok() : NotLeadingEtcd();
}

}  // namespace orrery
