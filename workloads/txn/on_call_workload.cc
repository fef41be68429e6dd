#include "workloads/txn/on_call_workload.h"

#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "on-call";
constexpr uint64_t kAway = 0;
constexpr uint64_t kThere = 1;

}  // namespace

Operation OnCallWorkload::Draw(uint32_t, Random random) const {
  Operation operation{.kind = OperationKind::kSwitch};
  operation.key = random.Skewed(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

std::vector<Bytes> OnCallWorkload::KeysOf(uint64_t pair) const {
  // Far from each other, so that they come to lie in different regions.
  return {Key(kPrefix, pair), Key(kPrefix, pair + options().keys)};
}

OnCallWorkload::Micros OnCallWorkload::ReadsOf(uint64_t pair) {
  const std::vector<Bytes> keys = KeysOf(pair);
  return {check::Read(recorder().Text(keys[0])), check::Read(recorder().Text(keys[1]))};
}

Status OnCallWorkload::ReadPair(Transaction& txn, const std::vector<Bytes>& keys, Micros& results, Deadline deadline) {
  std::map<Bytes, Bytes> rows;
  for (size_t i = 0; i < keys.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, txn.Get(keys[i], deadline));
    results[i].value = row ? recorder().Stored(row) : recorder().Int(kThere);
    if (row) rows[keys[i]] = *row;
  }
  if (IsOptimistic(txn)) NoteRows(txn.start(), keys, rows);
  return Status::Ok();
}

void OnCallWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(operation.kind == OperationKind::kSwitch);
  const std::vector<Bytes> keys = KeysOf(operation.key);
  const size_t self = client.index % 2;
  Transact(client, operation.detail, ReadsOf(operation.key),
           [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
             ORRERY_RETURN_IF_ERROR(txn.LockKeys(keys, deadline));
             ORRERY_RETURN_IF_ERROR(ReadPair(txn, keys, results, deadline));
             const check::Value there = recorder().Int(kThere);
             const bool leaves = results[self].value == there && results[1 - self].value == there;
             const uint64_t next = leaves ? kAway : kThere;
             NoteWrite(txn, keys[self], next);
             return txn.Put(keys[self], MakeValue(next, options().value_bytes), deadline);
           })
      .IgnoreError();  // Recorded either way.
}

std::vector<Bytes> OnCallWorkload::Rows() const {
  std::vector<Bytes> rows;
  for (uint64_t pair = 0; pair < options().keys; ++pair) {
    for (Bytes& row : KeysOf(pair)) rows.push_back(std::move(row));
  }
  return rows;
}

Status OnCallWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  for (uint64_t pair = 0; pair < options().keys; ++pair) {
    const auto read = [&](Transaction& txn, Micros& results, Deadline until) {
      return ReadPair(txn, KeysOf(pair), results, until);
    };
    ORRERY_RETURN_IF_ERROR(TransactSurely(client, ReadsOf(pair), read, deadline).Wrap("final read of a pair"));
  }
  return Status::Ok();
}

std::vector<Bytes> OnCallWorkload::Footprint(const Micros& micros) const {
  return NamesOf(micros);
}

LawReport OnCallWorkload::JudgeHistory() {
  const check::Value there = recorder().Int(kThere);
  const auto is_there = [&](const check::MicroOp& read) { return read.value == there; };
  for (check::OpIndex op = 0; op < history().size(); ++op) {
    const auto reads = history().micros(op);
    if (history().operation(op).outcome != check::Outcome::kOk || is_there(reads[0]) || is_there(reads[1])) continue;
    return LawReport::Broken("write-skew", "nobody is on call: " + history().Describe(op));
  }
  return LawReport::Holds();
}

}  // namespace orrery
