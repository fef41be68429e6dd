#include "workloads/txn/isolation_workload.h"

#include <algorithm>

#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr uint64_t kMicrosMax = 4;
/// Reads of the final state that go into one transaction.
constexpr uint64_t kFinalReads = 16;

}  // namespace

Operation IsolationWorkload::Draw(uint32_t, Random random) const {
  Operation operation{.kind = OperationKind::kTransact};
  operation.key = random.Skewed(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

Bytes IsolationWorkload::RowKey(check::Value key) {
  return Key(variant_.name, static_cast<uint64_t>(key.small()));
}

check::MicroOp IsolationWorkload::ReadOf(uint64_t key) {
  const check::Value name = recorder().Int(key);
  return lists() ? recorder().history().ListRead(name, {}) : check::Read(name);
}

Status IsolationWorkload::Do(Transaction& txn, check::MicroOp& micro, Deadline deadline) {
  const Bytes key = RowKey(micro.key);
  if (micro.kind == check::MicroKind::kWrite) {
    const auto number = static_cast<uint64_t>(*recorder().history().values().AsInt(micro.value));
    return txn.Put(key, MakeValue(number, options().value_bytes), deadline);
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, txn.Get(key, deadline));
  if (micro.kind == check::MicroKind::kRead) {
    micro.value = recorder().Stored(row);
    return Status::Ok();
  }
  std::optional<std::vector<uint64_t>> list = row ? ParseList(*row) : std::vector<uint64_t>();
  if (micro.kind == check::MicroKind::kAppend) {
    if (!list) return Status(StatusCode::kCorruption, "damaged list at key " + key);
    list->push_back(static_cast<uint64_t>(*recorder().history().values().AsInt(micro.value)));
    return txn.Put(key, MakeList(*list, options().value_bytes), deadline);
  }
  std::vector<check::Value> elements;
  if (!list) elements.push_back(recorder().Text("damaged list"));  // Which nobody appended.
  for (const uint64_t element : list.value_or(std::vector<uint64_t>())) elements.push_back(recorder().Int(element));
  micro = recorder().history().ListRead(micro.key, elements);
  return Status::Ok();
}

void IsolationWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(operation.kind == OperationKind::kTransact);
  Random draw = Random(operation.detail).Split("micros");
  const check::Value written = recorder().Int(ValueNumber(client.index, operation.ordinal));
  const uint64_t count = std::min<uint64_t>(1 + draw.Below(kMicrosMax), options().keys);
  Micros micros;
  std::vector<Bytes> keys;
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t key = (operation.key + i) % options().keys;
    const check::Value name = recorder().Int(key);
    const bool writes = draw.Chance(0.5);
    micros.push_back(!writes ? ReadOf(key) : lists() ? check::Append(name, written) : check::Write(name, written));
    keys.push_back(RowKey(name));
  }
  Transact(client, operation.detail, micros, [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
    if (variant_.locks_reads) ORRERY_RETURN_IF_ERROR(txn.LockKeys(keys, deadline));
    for (check::MicroOp& micro : results) ORRERY_RETURN_IF_ERROR(Do(txn, micro, deadline));
    return Status::Ok();
  }).IgnoreError();  // Recorded either way.
}

Status IsolationWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  for (uint64_t first = 0; first < options().keys; first += kFinalReads) {
    Micros reads;
    for (uint64_t key = first; key < std::min<uint64_t>(first + kFinalReads, options().keys); ++key) {
      reads.push_back(ReadOf(key));
    }
    const auto read = [&](Transaction& txn, Micros& results, Deadline until) {
      for (check::MicroOp& micro : results) ORRERY_RETURN_IF_ERROR(Do(txn, micro, until));
      return Status::Ok();
    };
    ORRERY_RETURN_IF_ERROR(TransactSurely(client, reads, read, deadline).Wrap("final reads"));
  }
  return Status::Ok();
}

std::vector<Bytes> IsolationWorkload::Footprint(const Micros& micros) const {
  return variant_.locks_reads ? NamesOf(micros) : TransactionalWorkload::Footprint(micros);
}

LawReport IsolationWorkload::JudgeHistory() {
  return ToLawReport(
      check::CheckIsolation(history(), variant_.model, {.level = variant_.level, .linearizable_keys = !lists()}));
}

}  // namespace orrery
