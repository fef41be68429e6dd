#include "workloads/register_workload.h"

#include <deque>

#include "client/kv_client.h"
#include "workloads/boundaries.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "register";
constexpr uint64_t kMoreKeysMax = 4;
constexpr uint64_t kTtlMaxS = 3;

/// Mostly 0: the plain operation.
uint64_t DrawDetail(OperationKind kind, Random random) {
  const bool several = random.Below(5) == 0;
  const uint64_t more = several ? 1 + random.Below(kMoreKeysMax) : 0;
  const bool expires = random.Below(5) == 0;
  const uint64_t ttl_s = expires ? 1 + random.Below(kTtlMaxS) : 0;
  if (kind == OperationKind::kSwap) return expires ? Boundaries(random).NumberOr<uint64_t>(ttl_s, 1, kRawTtlMaxS) : 0;
  return kind == OperationKind::kPut ? 10 * more + ttl_s : more;
}

}  // namespace

RegisterWorkload::RegisterWorkload(const WorkloadOptions& options)
    : RecordingWorkload(options), known_(options.clients) {}

Operation RegisterWorkload::Draw(uint32_t client, Random random) const {
  Operation operation;
  operation.key = random.Skewed(options().keys);
  const uint64_t dice = random.Below(100);
  // Every third client nearly only reads: it stays with a deposed leader as long as that one answers.
  const uint64_t reads = client % 3 == 2 ? 97 : 45;
  if (dice < reads) {
    operation.kind = OperationKind::kGet;
  } else if (dice < 75) {
    operation.kind = OperationKind::kPut;
  } else {
    operation.kind = dice < 96 ? OperationKind::kSwap : OperationKind::kDelete;
  }
  operation.detail = DrawDetail(operation.kind, random.Split("detail"));
  return operation;
}

void RegisterWorkload::Run(WorkloadClient& client, const Operation& operation) {
  switch (operation.kind) {
    case OperationKind::kGet:
      if (operation.detail > 0) return GetSome(client, operation);
      return Get(client, operation.key, OperationDeadline(client)).IgnoreError();  // Recorded either way.
    case OperationKind::kPut: return operation.detail >= 10 ? PutSome(client, operation) : Put(client, operation);
    case OperationKind::kSwap: return Swap(client, operation);
    case OperationKind::kDelete:
      return operation.detail > 0 ? DeleteSome(client, operation) : Delete(client, operation);
    default: ORRERY_UNREACHABLE(OperationKindName(operation.kind));
  }
}

Status RegisterWorkload::Get(WorkloadClient& client, uint64_t key, Deadline deadline) {
  Recorder::Pending pending(recorder(), client, check::Read(Register(key)));
  const ClusterTime::Mark began = expiries_.Begin(client.cluster_time);
  const Result<std::optional<Bytes>> value = client.kv.Get(Key(kPrefix, key), deadline);
  expiries_.Advance();
  if (!value.ok()) {
    pending.Failed(value.status());
    return value.status();
  }
  known_[client.index][key] = *value ? ParseValue(**value) : std::nullopt;
  expiries_.Saw(began, Register(key), recorder().Stored(*value));
  pending.Ok(check::Read(Register(key), recorder().Stored(*value)));
  return Status::Ok();
}

void RegisterWorkload::Put(WorkloadClient& client, const Operation& operation) {
  const uint64_t key = operation.key;
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  const check::MicroOp write = check::Write(Register(key), NumberValue(number));
  Recorder::Pending pending(recorder(), client, write);
  const RangeDeletions::Writing writing(range_deletions_, write.key, write.value);
  expiries_.Begin(client.cluster_time);
  expiries_.Write(write.key, write.value, operation.detail);
  const Status status = client.kv.Put(Key(kPrefix, key), MakeValue(number, options().value_bytes),
                                      OperationDeadline(client), operation.detail);
  expiries_.Advance();
  if (!status.ok()) return pending.Failed(status);
  expiries_.Written(write.key, write.value);
  known_[client.index][key] = number;
  pending.Ok(write);
}

void RegisterWorkload::Delete(WorkloadClient& client, const Operation& operation) {
  const uint64_t key = operation.key;
  const check::MicroOp write = check::Write(Register(key), check::kNil);
  Recorder::Pending pending(recorder(), client, write);
  const Status status = client.kv.Delete(Key(kPrefix, key), OperationDeadline(client));
  expiries_.Advance();
  if (!status.ok()) return pending.Failed(status);
  known_[client.index][key] = std::nullopt;
  pending.Ok(write);
}

void RegisterWorkload::Swap(WorkloadClient& client, const Operation& operation) {
  const uint64_t key = operation.key;
  const auto remembered = known_[client.index].find(key);
  const std::optional<uint64_t> expected = remembered == known_[client.index].end() ? std::nullopt : remembered->second;
  const uint64_t desired = ValueNumber(client.index, operation.ordinal);
  check::MicroOp swap = check::Cas(Register(key), NumberValue(expected), NumberValue(desired));
  Recorder::Pending pending(recorder(), client, swap);
  Recorder::Comparison comparison(recorder(), swap.key);
  const RangeDeletions::Writing writing(range_deletions_, swap.key, swap.value);
  const ClusterTime::Mark began = expiries_.Begin(client.cluster_time);
  expiries_.Write(swap.key, swap.value, operation.detail);
  const auto expected_bytes =
      expected ? std::optional(MakeValue(*expected, options().value_bytes)) : std::optional<Bytes>();
  const Result<KvClient::SwapOutcome> outcome =
      client.kv.CompareAndSwap(Key(kPrefix, key), expected_bytes, MakeValue(desired, options().value_bytes),
                               OperationDeadline(client), operation.detail);
  if (!outcome.ok()) return pending.Failed(outcome.status());
  swap.success = outcome->swapped;
  expiries_.Advance();
  expiries_.Saw(began, swap.key, outcome->swapped ? swap.expected : recorder().Stored(outcome->current));
  if (outcome->swapped) {
    expiries_.Written(swap.key, swap.value);
    known_[client.index][key] = desired;
  } else {
    comparison.Found(outcome->current, expected_bytes);
    known_[client.index][key] = outcome->current ? ParseValue(*outcome->current) : std::nullopt;
  }
  pending.Ok(swap);
}

std::vector<uint64_t> RegisterWorkload::KeysOf(const Operation& operation, uint64_t more) const {
  std::vector<uint64_t> keys;
  for (uint64_t key = operation.key; key < options().keys && key <= operation.key + more; ++key) keys.push_back(key);
  return keys;
}

std::vector<std::unique_ptr<Recorder::Pending>> RegisterWorkload::BeginAll(WorkloadClient& client,
                                                                           const std::vector<check::MicroOp>& micros) {
  std::vector<std::unique_ptr<Recorder::Pending>> pending;
  for (const check::MicroOp& micro : micros) {
    pending.push_back(std::make_unique<Recorder::Pending>(recorder(), client, micro, Recorder::Pending::Beside()));
  }
  return pending;
}

void RegisterWorkload::GetSome(WorkloadClient& client, const Operation& operation) {
  const std::vector<uint64_t> keys = KeysOf(operation, operation.detail);
  std::vector<Bytes> names;
  std::vector<check::MicroOp> reads;
  for (const uint64_t key : keys) {
    names.push_back(Key(kPrefix, key));
    reads.push_back(check::Read(Register(key)));
  }
  const auto pending = BeginAll(client, reads);
  const ClusterTime::Mark began = expiries_.Begin(client.cluster_time);
  const Result<std::vector<std::optional<Bytes>>> values = client.kv.BatchGet(names, OperationDeadline(client));
  expiries_.Advance();
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!values.ok()) {
      pending[i]->Failed(values.status());
      continue;
    }
    const std::optional<Bytes>& value = values.value().at(i);
    known_[client.index][keys[i]] = value ? ParseValue(*value) : std::nullopt;
    expiries_.Saw(began, Register(keys[i]), recorder().Stored(value));
    pending[i]->Ok(check::Read(Register(keys[i]), recorder().Stored(value)));
  }
}

void RegisterWorkload::PutSome(WorkloadClient& client, const Operation& operation) {
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  const uint64_t ttl_s = operation.detail % 10;
  std::vector<KeyValue> pairs;
  std::vector<check::MicroOp> writes;
  for (const uint64_t key : KeysOf(operation, operation.detail / 10)) {
    pairs.push_back({.key = Key(kPrefix, key), .value = MakeValue(number, options().value_bytes)});
    writes.push_back(check::Write(Register(key), NumberValue(number)));
  }
  const auto pending = BeginAll(client, writes);
  std::deque<RangeDeletions::Writing> writing;
  expiries_.Begin(client.cluster_time);
  for (const check::MicroOp& write : writes) {
    writing.emplace_back(range_deletions_, write.key, write.value);
    expiries_.Write(write.key, write.value, ttl_s);
  }
  const Status status = client.kv.BatchPut(std::move(pairs), OperationDeadline(client), ttl_s);
  client.cannot_retry = client.LacksSpace(status);  // One region took its part, and another refused.
  expiries_.Advance();
  for (size_t i = 0; i < writes.size(); ++i) {
    if (status.ok()) {
      expiries_.Written(writes[i].key, writes[i].value);
      pending[i]->Ok(writes[i]);
    } else {
      pending[i]->Failed(status);
    }
  }
}

void RegisterWorkload::DeleteSome(WorkloadClient& client, const Operation& operation) {
  const std::vector<uint64_t> keys = KeysOf(operation, operation.detail);
  std::vector<check::MicroOp> writes;
  std::vector<check::Value> names;
  for (const uint64_t key : keys) {
    names.push_back(Register(key));
    writes.push_back(check::Write(names.back(), check::kNil));
  }
  const auto pending = BeginAll(client, writes);
  RangeDeletions::Deleting deleting(range_deletions_, names);
  const Status status = client.kv.DeleteRange(Key(kPrefix, keys.front()), Key(kPrefix, keys.back()) + Bytes(1, '\0'),
                                              OperationDeadline(client));
  expiries_.Advance();
  // Every key may have been deleted once already, and once more later.
  if (status.code() == StatusCode::kUnknownOutcome) {
    BeginAll(client, writes);
  } else {
    deleting.End(status.ok() ? check::Outcome::kOk : check::Outcome::kFail);
  }
  for (size_t i = 0; i < writes.size(); ++i) {
    if (status.ok()) {
      pending[i]->Ok(writes[i]);
    } else {
      pending[i]->Failed(status);
    }
  }
}

Status RegisterWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (uint64_t key = 0; key < options().keys; ++key) {
    ORRERY_RETURN_IF_ERROR(Get(client, key, deadline).Wrap("final read of " + Key(kPrefix, key)));
  }
  return Status::Ok();
}

LawReport RegisterWorkload::JudgeOperations() {
  if (!expiries_.overdue().empty()) return LawReport::Broken("outlived-ttl", expiries_.overdue());
  return JudgeRegisters(history());
}

}  // namespace orrery
