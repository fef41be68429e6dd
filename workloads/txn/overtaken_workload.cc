#include "workloads/txn/overtaken_workload.h"

#include <algorithm>
#include <iterator>

#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kOvertakenMix[] = {OperationKind::kPut,    OperationKind::kPut,     OperationKind::kPut,
                                           OperationKind::kRecall, OperationKind::kRecall,  OperationKind::kResend,
                                           OperationKind::kResend, OperationKind::kSuspend, OperationKind::kResume};
constexpr uint64_t kReadAgesMaxMs[] = {3'000, 10'000, 25'000};
constexpr double kEraseShare = 0.3;
constexpr Duration kSuspensionMax = seconds(20);
/// Suspended locks lie here, where they block no other workload.
constexpr Keyspace kSuspendedKeyspace{kKeyspaceMax - 3};

}  // namespace

Operation OvertakenWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kOvertakenMix, random);
}

Status OvertakenWorkload::Perform(Step& step) {
  if (step.operation.kind == OperationKind::kSuspend) return Suspend(step);
  if (step.operation.kind == OperationKind::kResend && !copies_.empty()) return Resend(step);
  std::vector<Suspended>& open = suspended_[step.client.index];
  const Instant now = step.client.runtime.clock.Now();
  const auto due = std::find_if(open.begin(), open.end(), [now](const Suspended& one) { return one.until <= now; });
  if (step.operation.kind == OperationKind::kResume && due != open.end()) {
    Suspended suspended = std::move(*due);
    open.erase(due);
    return Resume(step, std::move(suspended));
  }
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, &copies_);
  if (step.operation.kind != OperationKind::kPut) return ReadOld(protocol, step);
  if (step.draw.Chance(kEraseShare)) return WriteAndErase(step);
  return Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(3)));
}

Status OvertakenWorkload::WriteAndErase(Step& step) {
  const std::vector<Bytes> keys = {PrivateKey(step, 0)};
  Erased erased;
  ProtocolClient writer(step.client, Keyspace(), step.deadline, &erased.copies);
  ORRERY_RETURN_IF_ERROR(Write(writer, step, keys, 0));
  ProtocolClient eraser(step.client, Keyspace(), step.deadline, nullptr);
  ORRERY_RETURN_IF_ERROR(Write(eraser, step, keys, 1));
  // Collectors need up to three rounds, of half the retention each.
  erased.collected = step.client.runtime.clock.Now() + step.client.retention * 5 / 2;
  erased_[step.client.index].push_back(std::move(erased));
  return Status::Ok();
}

Status OvertakenWorkload::ReadOld(ProtocolClient& protocol, Step& step) {
  const std::vector<Bytes> keys = SharedKeys(step, 8);
  const uint64_t age_max_ms = kReadAgesMaxMs[step.draw.Below(std::size(kReadAgesMaxMs))];
  const uint64_t age_ms = step.draw.Below(age_max_ms);
  const bool at_commit = step.draw.Chance(0.3);
  ProtocolRead how{.shape = DrawShape(step.draw)};
  if (step.draw.Chance(0.3)) how.replica = step.draw.NextU64();
  const auto choose = [&](Timestamp now) {
    const Timestamp past = MakeTimestamp(PhysicalMs(now) - std::min(age_ms, PhysicalMs(now) - 1), 0);
    const Timestamp commit = ledger().NewestCommit(LedgerKey(Keyspace(), keys.front()), past);
    return at_commit && commit != Timestamp() ? commit : past;
  };
  const Status read = Read(protocol, keys, how, choose).status();
  if (read.code() == StatusCode::kInvalidArgument) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.overtaken.read_refused");
  }
  return read;
}

Status OvertakenWorkload::Resend(Step& step) {
  std::vector<RequestCopy> copies = {copies_[step.draw.Below(copies_.size())]};
  std::deque<Erased>& erased = erased_[step.client.index];
  if (!erased.empty() && erased.front().collected <= step.client.runtime.clock.Now()) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.overtaken.erased_write_resent");
    copies = std::move(erased.front().copies);
    erased.pop_front();
  }
  Status answered;
  for (const RequestCopy& copy : copies) {
    answered = copy(step.client.transactions->regions(), step.deadline);
    if (answered.code() == StatusCode::kCorruption) break;
  }
  ORRERY_RETURN_IF_ERROR(answered);
  ORRERY_PROBE(step.client.runtime.probes, "workload.overtaken.request_resent");
  return Status::Ok();
}

Status OvertakenWorkload::Suspend(Step& step) {
  const bool prewrites = step.draw.Chance(0.5);
  std::vector<Bytes> keys = {PrivateKey(step, 0), PrivateKey(step, 1)};
  if (!prewrites && step.draw.Chance(0.5)) keys = SharedKeys(step, 2);
  ProtocolClient protocol(step.client, prewrites ? kSuspendedKeyspace : Keyspace(), step.deadline, &copies_);
  ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, keys, prewrites ? kSuspensionMax : seconds(1)));
  if (prewrites) {
    const Status prewritten = protocol.Prewrite(tracked.txn);
    if (!prewritten.ok()) return Conclude(protocol, tracked, prewritten);
  }
  const uint64_t halvings = step.draw.Below(3);
  const Duration pause(step.draw.Between(0, kSuspensionMax.count() >> halvings));
  suspended_[step.client.index].push_back({.tracked = std::move(tracked),
                                           .keyspace = protocol.keyspace(),
                                           .until = step.client.runtime.clock.Now() + pause});
  return Status::Ok();
}

Status OvertakenWorkload::Resume(Step& step, Suspended suspended) {
  ProtocolClient protocol(step.client, suspended.keyspace, step.deadline, &copies_);
  ProtocolTransaction& txn = suspended.tracked.txn;
  Status prewritten;
  if (!txn.locked) {
    txn.async_commit = step.draw.Chance(0.5);
    txn.one_phase = step.draw.Chance(0.5);
    prewritten = protocol.Prewrite(txn);
  }
  const Status outcome = Conclude(protocol, suspended.tracked, prewritten);
  if (outcome.ok()) ORRERY_PROBE(step.client.runtime.probes, "workload.overtaken.long_transaction_committed");
  if (txn.failure == TransactionFailure::kRolledBack) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.overtaken.long_transaction_aborted");
  }
  return outcome;
}

Status OvertakenWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (std::vector<Suspended>& open : suspended_) {
    for (Suspended& suspended : open) {
      ProtocolClient protocol(client, suspended.keyspace, deadline, nullptr);
      const Status ended = Conclude(protocol, suspended.tracked, Status(StatusCode::kCancelled, "the run is over"));
      if (ended.code() == StatusCode::kCorruption) return Violation(std::string(ended.message()));
    }
    open.clear();
  }
  return LedgerWorkload::Finish(client, deadline);
}

}  // namespace orrery
