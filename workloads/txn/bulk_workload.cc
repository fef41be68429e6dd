#include "workloads/txn/bulk_workload.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/check/isolation/isolation.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr uint64_t kLargeGroupRows = 1030;
constexpr uint64_t kSmallGroupRows = 260;
/// A sample has the first and the last row of a small group.
constexpr uint64_t kSampleStride = kSmallGroupRows - 1;
/// Whole groups cost as much as hundreds of other operations.
constexpr uint64_t kWritePercent = 8;
constexpr uint64_t kReadAllPercent = 10;

}  // namespace

Operation BulkWorkload::Draw(uint32_t, Random random) const {
  const uint64_t dice = random.Below(100);
  Operation operation{.kind = OperationKind::kGet};
  if (dice < kWritePercent + kReadAllPercent) {
    operation.kind = dice < kWritePercent ? OperationKind::kWriteGroup : OperationKind::kReadGroup;
  }
  operation.key = random.Below(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

std::vector<Bytes> BulkWorkload::RowsOf(uint64_t group, uint64_t stride) const {
  const Bytes prefix = Key(kName, group);
  std::vector<Bytes> rows;
  for (uint64_t row = 0; row < (group % 2 == 0 ? kLargeGroupRows : kSmallGroupRows); row += stride) {
    rows.push_back(NumberedKey(prefix, row));
  }
  return rows;
}

std::vector<Bytes> BulkWorkload::Rows() const {
  std::vector<Bytes> rows;
  for (uint64_t group = 0; group < options().keys; ++group) {
    for (Bytes& row : RowsOf(group, kSampleStride)) rows.push_back(std::move(row));
  }
  return rows;
}

std::vector<Bytes> BulkWorkload::Footprint(const Micros& micros) const {
  if (micros.front().kind != check::MicroKind::kWrite) return {};
  return RowsOf(static_cast<uint64_t>(micros.front().key.small()), kSampleStride);
}

void BulkWorkload::Run(WorkloadClient& client, const Operation& operation) {
  if (operation.kind == OperationKind::kWriteGroup) return WriteGroup(client, operation);
  const bool whole = operation.kind == OperationKind::kReadGroup;
  ORRERY_ASSERT(whole || operation.kind == OperationKind::kGet);
  Random draw = Random(operation.detail).Split("read");
  const std::optional<bool> scan = whole && draw.Chance(0.7) ? std::optional(draw.Chance(0.5)) : std::nullopt;
  const auto read = [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
    ORRERY_RETURN_IF_ERROR(
        ReadGroup(txn, RowsOf(operation.key, whole ? 1 : kSampleStride), scan, results[0], deadline));
    if (whole && !results[0].value.is_nil()) ORRERY_PROBE(client.runtime.probes, "workload.bulk.group_read");
    return Status::Ok();
  };
  Transact(client, operation.detail, {check::Read(recorder().Int(operation.key))}, read).IgnoreError();  // Recorded.
}

void BulkWorkload::WriteGroup(WorkloadClient& client, const Operation& operation) {
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  const std::vector<Bytes> rows = RowsOf(operation.key);
  const auto write = [&](Transaction& txn, Micros&, Deadline deadline) -> Status {
    ORRERY_RETURN_IF_ERROR(txn.LockKeys(rows, deadline));  // All at once, not one by one as they are written.
    const Bytes value = MakeValue(number, options().value_bytes);
    for (const Bytes& row : rows) ORRERY_RETURN_IF_ERROR(txn.Put(row, value, deadline));
    return Status::Ok();
  };
  const check::MicroOp micro = check::Write(recorder().Int(operation.key), recorder().Int(number));
  if (!Transact(client, operation.detail, {micro}, write).ok()) return;
  if (rows.size() == kLargeGroupRows) {
    ORRERY_PROBE(client.runtime.probes, "workload.bulk.large_group_written");
  } else {
    ORRERY_PROBE(client.runtime.probes, "workload.bulk.small_group_written");
  }
}

Status BulkWorkload::ReadGroup(Transaction& txn, const std::vector<Bytes>& rows, std::optional<bool> scan,
                               check::MicroOp& read, Deadline deadline) {
  std::vector<KeyValue> pairs;
  if (scan) {
    const bool forwards = *scan;
    const TxnRange range{.begin = rows.front(),
                         .end = rows.back() + '\0',
                         .limit = static_cast<uint32_t>(rows.size() + 1),
                         .reverse = !forwards};
    ORRERY_ASSIGN_OR_RETURN(pairs, txn.Scan(range, deadline));
    if (!forwards) std::reverse(pairs.begin(), pairs.end());
  } else {
    const auto found = txn.BatchGet(rows, deadline);
    ORRERY_RETURN_IF_ERROR(found.status());
    for (const auto& [key, value] : *found) pairs.push_back({.key = key, .value = value});
  }
  if (pairs.empty()) return Status::Ok();
  const auto fits = [&](const Bytes& row, const KeyValue& pair) {
    return pair.key == row && pair.value == pairs[0].value;
  };
  const auto [row, pair] = std::mismatch(rows.begin(), rows.end(), pairs.begin(), pairs.end(), fits);
  if (row == rows.end() && pair == pairs.end()) {
    read.value = recorder().Stored(pairs[0].value);
  } else {
    read.value = recorder().Text("torn at " + Printable(row == rows.end() ? pair->key : *row));
  }
  return Status::Ok();
}

Status BulkWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  for (uint64_t group = 0; group < options().keys; ++group) {
    const auto read = [&](Transaction& txn, Micros& results, Deadline until) {
      return ReadGroup(txn, RowsOf(group), true, results[0], until);
    };
    ORRERY_RETURN_IF_ERROR(
        TransactSurely(client, {check::Read(recorder().Int(group))}, read, deadline).Wrap("final read of a group"));
  }
  return Status::Ok();
}

LawReport BulkWorkload::JudgeHistory() {
  return ToLawReport(check::CheckIsolation(history(), check::TxnModel::kRwRegister,
                                           {.level = check::IsolationLevel::kStrongSnapshotIsolation}));
}

}  // namespace orrery
