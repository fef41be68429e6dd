#include "workloads/counter_workload.h"

#include "client/kv_client.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "workloads/check/laws.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "counter";
constexpr double kChainShare = 0.08;
constexpr uint64_t kChainSwaps = 10;
constexpr uint64_t kChainGapMaxUs = 600;

}  // namespace

Operation CounterWorkload::Draw(uint32_t, Random random) const {
  Operation operation{.kind = OperationKind::kIncrement, .key = random.Skewed(options().keys)};
  if (random.Chance(kChainShare)) operation.detail = 1 + random.Below(kChainGapMaxUs);
  return operation;
}

void CounterWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(operation.kind == OperationKind::kIncrement);
  const uint64_t key = operation.key;
  const Deadline deadline = OperationDeadline(client);
  const Result<std::optional<Bytes>> current = Read(client, key, deadline);
  if (!current.ok()) return;
  const std::optional<uint64_t> value = *current ? ParseValue(**current) : 0;
  if (!value) return;  // Damaged: nothing to build on.
  if (operation.detail == 0) return Increment(client, key, *current, *value + 1, deadline, false);
  // Two swaps try each of the next steps, and none waits for an answer: some are applied while others are in the log.
  TaskGroup chain(client.runtime.domain, "chain", kChainSwaps);
  for (uint64_t i = 0; i < kChainSwaps; ++i) {
    const uint64_t from = *value + i / 2;
    const std::optional<Bytes> expected = from == *value ? *current : MakeValue(from, options().value_bytes);
    chain.Spawn({"swap", i}, [=, this, &client] { Increment(client, key, expected, from + 1, deadline, true); });
    client.runtime.scheduler.SleepFor(microseconds(std::min(operation.detail, kChainGapMaxUs)));
  }
  chain.JoinAll();
  ORRERY_PROBE(client.runtime.probes, "workload.counter.chain_sent");
}

Result<std::optional<Bytes>> CounterWorkload::Read(WorkloadClient& client, uint64_t key, Deadline deadline) {
  Recorder::Pending pending(recorder(), client, check::Read(recorder().Int(key)));
  Result<std::optional<Bytes>> current = client.kv.Get(Key(kPrefix, key), deadline);
  if (current.ok()) {
    pending.Ok(check::Read(recorder().Int(key), recorder().Stored(*current)));
  } else {
    pending.Failed(current.status());
  }
  return current;
}

void CounterWorkload::Increment(WorkloadClient& client, uint64_t key, const std::optional<Bytes>& current,
                                uint64_t next, Deadline deadline, bool beside) {
  const check::MicroOp increment = check::Increment(recorder().Int(key), recorder().Int(1), recorder().Int(next));
  Recorder::Pending pending = beside ? Recorder::Pending(recorder(), client, increment, Recorder::Pending::Beside())
                                     : Recorder::Pending(recorder(), client, increment);
  Recorder::Comparison comparison(recorder(), increment.key);
  const Result<KvClient::SwapOutcome> outcome =
      client.kv.CompareAndSwap(Key(kPrefix, key), current, MakeValue(next, options().value_bytes), deadline);
  if (!outcome.ok()) return pending.Failed(outcome.status());
  if (outcome->swapped) return pending.Ok(increment);
  comparison.Found(outcome->current, current);
  pending.Refused(RefusalCause::kConflict);
}

Status CounterWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (uint64_t key = 0; key < options().keys; ++key) {
    ORRERY_RETURN_IF_ERROR(Read(client, key, deadline).status().Wrap("final read of " + Key(kPrefix, key)));
  }
  return Status::Ok();
}

LawReport CounterWorkload::JudgeOperations() {
  return ToLawReport(check::CheckCounterLaw(history()));
}

}  // namespace orrery
