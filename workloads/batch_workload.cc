#include "workloads/batch_workload.h"

#include <algorithm>

#include "api/keys/keys.h"
#include "client/kv_client.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr uint64_t kGroupSize = 5;

constexpr std::string_view kPrefix = "batch";

Bytes RowOfGroup(const Bytes& group, uint64_t index) {
  return RowKey(KeyMode::kRaw, Keyspace(), NumberedKey(group, index));
}

/// A client may still believe in a border that a merge has removed.
bool MayBeDivided(const WorkloadClient& client, const Bytes& group) {
  return client.observer == nullptr ||
         client.observer->HadBorderIn(RowOfGroup(group, 0), RowOfGroup(group, kGroupSize - 1));
}

/// A scan has one snapshot for each region, and between two of them the regions may merge and take a batch. So a scan
/// of several regions counts once the next one confirms it; values are unique. Suspends.
Result<ScanResponse> ScanAtOneMoment(KvClient& kv, const Bytes& group, bool reverse, Deadline deadline) {
  std::optional<std::vector<KeyValue>> previous;
  while (true) {
    const uint64_t continuations = kv.scan_continuations();
    // '0' follows '/'.
    ORRERY_ASSIGN_OR_RETURN(ScanResponse page,
                            kv.Scan({.start = group + "/", .end = group + "0", .reverse = reverse}, deadline));
    if (kv.scan_continuations() == continuations || previous == page.pairs) return page;
    previous = std::move(page.pairs);
  }
}

}  // namespace

Operation BatchWorkload::Draw(uint32_t, Random random) const {
  Operation operation;
  operation.key = random.Skewed(options().keys);
  const uint64_t dice = random.Below(4);
  operation.kind = dice < 2 ? OperationKind::kWriteGroup : OperationKind::kReadGroup;
  operation.detail = dice == 3 ? 1 : 0;
  return operation;
}

void BatchWorkload::Run(WorkloadClient& client, const Operation& operation) {
  if (operation.kind == OperationKind::kWriteGroup) return Write(client, operation);
  ORRERY_ASSERT(operation.kind == OperationKind::kReadGroup);
  const bool reverse = operation.detail != 0;
  Read(client, operation.key, reverse, OperationDeadline(client)).IgnoreError();  // Recorded either way.
}

void BatchWorkload::Write(WorkloadClient& client, const Operation& operation) {
  const uint64_t group = operation.key;
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  std::vector<check::MicroOp> writes;
  std::vector<KeyValue> batch;
  for (uint64_t i = 0; i < kGroupSize; ++i) {
    const Bytes key = NumberedKey(Key(kPrefix, group), i);
    writes.push_back(check::Write(recorder().Text(key), recorder().Int(number)));
    batch.push_back(KeyValue{.key = key, .value = MakeValue(number, options().value_bytes)});
  }
  Recorder::Pending pending(recorder(), client, writes);
  const Status status = client.kv.PutTogether(std::move(batch), OperationDeadline(client));
  // No region takes the batch of a group that a split has divided.
  client.cannot_retry = status.code() == StatusCode::kUnknownOutcome && MayBeDivided(client, Key(kPrefix, group));
  if (status.code() == StatusCode::kInvalidArgument && MayBeDivided(client, Key(kPrefix, group))) {
    return pending.Refused(RefusalCause::kRegionBorder);
  }
  if (!status.ok()) return pending.Failed(status);
  pending.Ok(writes);
}

Status BatchWorkload::Read(WorkloadClient& client, uint64_t group, bool reverse, Deadline deadline) {
  Recorder::Pending pending(recorder(), client, GroupReads(group, {}));
  const Result<ScanResponse> page = ScanAtOneMoment(client.kv, Key(kPrefix, group), reverse, deadline);
  if (!page.ok()) {
    pending.Failed(page.status());
    return page.status();
  }
  pending.Ok(GroupReads(group, page->pairs));
  return Status::Ok();
}

std::vector<check::MicroOp> BatchWorkload::GroupReads(uint64_t group, std::span<const KeyValue> pairs) {
  std::vector<Bytes> keys;
  std::vector<check::MicroOp> reads;
  for (uint64_t i = 0; i < kGroupSize; ++i) {
    keys.push_back(NumberedKey(Key(kPrefix, group), i));
    reads.push_back(check::Read(recorder().Text(keys.back())));
  }
  for (const KeyValue& pair : pairs) {
    const size_t i = static_cast<size_t>(std::find(keys.begin(), keys.end(), pair.key) - keys.begin());
    if (i < keys.size() && reads[i].value.is_nil()) {
      reads[i].value = recorder().Stored(pair.value);
    } else {  // A text, which nobody wrote.
      reads.front().value = recorder().Text("beside stray key " + Printable(pair.key));
    }
  }
  return reads;
}

Status BatchWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (uint64_t group = 0; group < options().keys; ++group) {
    const bool reverse = client.random.Below(2) == 0;
    ORRERY_RETURN_IF_ERROR(Read(client, group, reverse, deadline).Wrap("final read of " + Key(kPrefix, group)));
  }
  return Status::Ok();
}

LawReport BatchWorkload::JudgeOperations() {
  return JudgeRegisters(history());
}

}  // namespace orrery
