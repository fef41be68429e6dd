#include "workloads/txn/stepwise_workload.h"

#include <algorithm>
#include <utility>

#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kStepwiseMix[] = {OperationKind::kTransact};
constexpr uint64_t kStepwiseTtlMs = 1;
constexpr uint64_t kStepwiseStepsMax = 6;

kvrpcpb::PrewriteRequest PrewriteOfOneKey(const ProtocolTransaction& txn, const Bytes& key, bool pessimistic) {
  kvrpcpb::PrewriteRequest request;
  *request.add_mutations() = txn.mutations.at(key);
  request.set_primary_lock(txn.primary());
  request.set_start_version(txn.start.value());
  request.set_lock_ttl(kStepwiseTtlMs);
  request.set_use_async_commit(txn.async_commit);
  if (pessimistic) {
    request.set_for_update_ts(txn.start.value());
    request.add_pessimistic_actions(kvrpcpb::PrewriteRequest::DO_PESSIMISTIC_CHECK);
  }
  if (!txn.async_commit || key != txn.primary()) return request;
  for (const Bytes& other : txn.Keys()) {
    if (other != key) request.add_secondaries(other);
  }
  return request;
}

}  // namespace

Operation StepwiseWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kStepwiseMix, random);
}

Status StepwiseWorkload::Perform(Step& step) {
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
  std::vector<Bytes> keys = {PrivateKey(step, 0), PrivateKey(step, 1)};
  if (step.draw.Chance(0.3)) keys.push_back(PrivateKey(step, 2));
  ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, keys, milliseconds(kStepwiseTtlMs)));
  tracked.txn.async_commit = step.draw.Chance(0.8);
  Attempt attempt{.protocol = protocol, .txn = tracked.txn, .pessimistic = step.draw.Chance(0.5)};
  const Status outcome = Conclude(protocol, tracked, TakeSteps(attempt, step));
  if (tracked.txn.failure == TransactionFailure::kRolledBack) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.stepwise.rolled_back");
  }
  return outcome.ok() ? ReadAroundCommit(protocol, tracked.txn) : outcome;
}

Status StepwiseWorkload::TakeSteps(Attempt& attempt, Step& step) {
  ProtocolClient& protocol = attempt.protocol;
  ProtocolTransaction& txn = attempt.txn;
  const std::vector<Bytes> keys = txn.Keys();
  txn.locked = true;
  const ManualTransaction manual{.regions = step.client.transactions->regions(),
                                 .keyspace = protocol.keyspace(),
                                 .start = txn.start,
                                 .primary = txn.primary(),
                                 .ttl_ms = kStepwiseTtlMs};
  for (const Bytes& key : keys) {
    if (attempt.pessimistic) ORRERY_RETURN_IF_ERROR(manual.Lock(key, step.deadline));
  }
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, protocol.Now());
  attempt.min_commit = now.Next();
  for (uint64_t left = step.draw.Below(kStepwiseStepsMax + 1); left > 0; --left) {
    const Bytes& key = keys[step.draw.Below(keys.size())];
    const uint64_t dice = step.draw.Below(10);
    if (dice < 6) {
      ORRERY_RETURN_IF_ERROR(Prewrite(attempt, key));
    } else {
      // A read beside the keys only raises the timestamps that the store may still choose.
      ORRERY_RETURN_IF_ERROR(ReadNow(protocol, {dice < 8 ? key : PrivateKey(step, keys.size())}).status());
    }
  }
  for (const Bytes& key : keys) {
    if (!attempt.answers.contains(key)) ORRERY_RETURN_IF_ERROR(Prewrite(attempt, key));
  }
  if (txn.commit == Timestamp() || step.draw.Chance(0.5)) return Status::Ok();
  ORRERY_PROBE(step.client.runtime.probes, "workload.stepwise.left_to_recovery");
  return ReadNow(protocol, {keys[step.draw.Below(keys.size())]}).status();
}

Status StepwiseWorkload::Prewrite(Attempt& attempt, const Bytes& key) {
  ProtocolTransaction& txn = attempt.txn;
  const bool repeats = attempt.answers.contains(key);
  const bool decides = txn.async_commit && !repeats && attempt.answers.size() + 1 == txn.mutations.size();
  if (decides) txn.may_commit = true;
  kvrpcpb::PrewriteRequest request = PrewriteOfOneKey(txn, key, attempt.pessimistic);
  request.set_min_commit_ts(attempt.min_commit.value());
  request.mutable_context()->set_is_retry_request(repeats);
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          attempt.protocol.Send<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, key, request));
  const auto wrong = [&](const std::string& what) {
    return Violation("a repeated prewrite of " + Printable(key) + " by transaction " + ToString(txn.start) + " " +
                     what + ": " + response.ShortDebugString());
  };
  if (!response.errors().empty()) {
    if (txn.commit != Timestamp()) return wrong("was refused after its commit");
    const KeyFailure refusal = FailureOf(response.errors(0));
    txn.failure = refusal.failure;
    txn.may_commit = false;
    return refusal.status;
  }
  const uint64_t answer = response.min_commit_ts();
  // Before the commit the answer may change: a secondary is rolled back without a record, and can be locked again.
  const uint64_t earlier = std::exchange(attempt.answers[key], answer);
  if (txn.commit != Timestamp() && answer != earlier && answer != txn.commit.value()) {
    return wrong("was answered with " + std::to_string(earlier) + " before");
  }
  if (!decides) return Status::Ok();
  const auto by_answer = [](const auto& left, const auto& right) { return left.second < right.second; };
  const auto [least, greatest] = std::minmax_element(attempt.answers.begin(), attempt.answers.end(), by_answer);
  txn.may_commit = least->second != 0;
  if (txn.may_commit) txn.commit = Timestamp(greatest->second);
  return Status::Ok();
}

Status StepwiseWorkload::ReadAroundCommit(ProtocolClient& protocol, const ProtocolTransaction& txn) {
  for (const Timestamp at : {Timestamp(txn.commit.value() - 1), txn.commit}) {
    const auto choose = [at](Timestamp now) { return std::min(at, now); };
    ORRERY_RETURN_IF_ERROR(Read(protocol, txn.Keys(), {.shape = ProtocolRead::Shape::kBatchGet}, choose).status());
  }
  return Status::Ok();
}

}  // namespace orrery
