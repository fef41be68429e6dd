#include "workloads/txn/hot_lock_workload.h"

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/check/isolation/isolation.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr uint64_t kBurstMin = 4;
constexpr uint64_t kBurstMax = 12;
constexpr double kTwoKeysShare = 0.3;

}  // namespace

Operation HotLockWorkload::Draw(uint32_t, Random random) const {
  Operation operation{.kind = OperationKind::kTransact};
  operation.key = random.Skewed(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

void HotLockWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(operation.kind == OperationKind::kTransact);
  Random draw = Random(operation.detail).Split("burst");
  const uint64_t size = kBurstMin + draw.Below(kBurstMax - kBurstMin + 1);
  uint64_t committed = 0;
  TaskGroup burst(client.runtime.domain, "burst", size);
  for (uint64_t i = 0; i < size; ++i) {
    std::vector<uint64_t> keys = {operation.key};
    if (options().keys > 1 && draw.Chance(kTwoKeysShare)) {
      keys.insert(draw.Chance(0.5) ? keys.begin() : keys.end(), (operation.key + 1) % options().keys);
    }
    const uint64_t number = ValueNumber(client.index, operation.ordinal * kBurstMax + i);
    burst.Spawn({"contender", number}, [this, &client, &committed, keys, number, detail = DrawDetail(draw)] {
      if (Overwrite(client, keys, number, detail).ok()) ++committed;
    });
  }
  burst.JoinAll();
  if (committed >= kBurstMin) ORRERY_PROBE(client.runtime.probes, "workload.hot_lock.queue_served");
}

Status HotLockWorkload::Overwrite(WorkloadClient& client, const std::vector<uint64_t>& keys, uint64_t number,
                                  uint64_t detail) {
  Micros micros;
  for (const uint64_t key : keys) {
    micros.push_back(check::Read(recorder().Int(key)));
    micros.push_back(check::Write(recorder().Int(key), recorder().Int(number)));
  }
  return Transact(client, detail, micros, [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
    for (size_t i = 0; i < keys.size(); ++i) {
      const Bytes key = Key(kName, keys[i]);
      const Status locked = txn.LockKeys({key}, deadline);
      if (txn.failure() == TransactionFailure::kDeadlock)
        ORRERY_PROBE(client.runtime.probes, "workload.hot_lock.deadlock");
      ORRERY_RETURN_IF_ERROR(locked);
      ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, txn.Get(key, deadline));
      results[2 * i].value = recorder().Stored(row);
      ORRERY_RETURN_IF_ERROR(txn.Put(key, MakeValue(number, options().value_bytes), deadline));
    }
    return Status::Ok();
  });
}

Status HotLockWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  Micros reads;
  for (uint64_t key = 0; key < options().keys; ++key) reads.push_back(check::Read(recorder().Int(key)));
  const auto read = [&](Transaction& txn, Micros& results, Deadline until) -> Status {
    for (uint64_t key = 0; key < options().keys; ++key) {
      ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, txn.Get(Key(kName, key), until));
      results[key].value = recorder().Stored(row);
    }
    return Status::Ok();
  };
  return TransactSurely(client, reads, read, deadline).Wrap("final reads");
}

LawReport HotLockWorkload::JudgeHistory() {
  return ToLawReport(check::CheckIsolation(history(), check::TxnModel::kRwRegister,
                                           {.level = check::IsolationLevel::kStrictSerializable}));
}

}  // namespace orrery
