#include "workloads/backup/backup_workload.h"

#include <fmt/core.h>

#include <algorithm>

#include "client/kv_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "workloads/values.h"

// The clients that write and read while the operator is at work.

namespace orrery {
namespace {

constexpr std::array kBackupWriterMix = {OperationKind::kPut, OperationKind::kPut, OperationKind::kAdd,
                                         OperationKind::kAdd, OperationKind::kAdd};
constexpr std::array kBackupOperatorMix = {OperationKind::kBackUp};
constexpr double kLookShare = 0.2;
constexpr double kIntrudeShare = 0.02;
/// A closed keyspace answers nobody.
constexpr Duration kTargetPatience = milliseconds(150);
/// Ten years: no fault steps the clocks that far, so these keys never expire.
constexpr uint64_t kLongTtlSeconds = uint64_t{10} * 365 * 24 * 3600;
constexpr double kUnnamedShare = 0.3;
constexpr uint32_t kUnnamedValueBytes = 16;

template <class Request, class Response>
Status AskRaw(WorkloadClient& client, Keyspace keyspace, const Bytes& key, StoreMethod method, Request& request,
              Response& response, Deadline deadline) {
  request.mutable_context()->set_api_version(kvrpcpb::APIVersion::V2);
  request.set_key(PlainKey(KeyMode::kRaw, keyspace, key));
  RegionCaller& regions = client.transactions->regions();
  ORRERY_RETURN_IF_ERROR(regions.AtPlace(
      {.row_key = RowKey(KeyMode::kRaw, keyspace, key)}, deadline,
      [&](const RegionCaller::Route& route) { return regions.Ask(route, method, request, response, deadline); }));
  return response.error().empty() ? Status::Ok() : Status(StatusCode::kCorruption, response.error());
}

}  // namespace

Operation BackupWorkload::Draw(uint32_t client, Random random) const {
  return client == 0 ? DrawFrom(kBackupOperatorMix, random) : DrawFrom(kBackupWriterMix, random);
}

Status BackupWorkload::Perform(Step& step) {
  if (step.operation.kind == OperationKind::kBackUp) {
    return step.client.index == 0 ? Operate(step, true) : step.client.Skip("only client 0 is the operator");
  }
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
  const Status written = step.operation.kind == OperationKind::kPut
                             ? Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(4)))
                             : WriteRaw(step);
  if (!written.ok() || targets_.empty()) return written;
  Status visited;
  if (step.draw.Chance(kLookShare)) {
    visited = LookAtTarget(step);
  } else if (step.draw.Chance(kIntrudeShare)) {
    visited = Intrude(step);
  }
  if (visited.code() == StatusCode::kTimeout && visited.message().find("closed by") != std::string_view::npos) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.backup.kept_out");
  }
  return visited.code() == StatusCode::kCorruption ? visited : written;
}

Status BackupWorkload::WriteRaw(Step& step) {
  if (step.draw.Chance(kUnnamedShare)) return WriteUnnamed(step);
  WorkloadClient& client = step.client;
  const Bytes key = NumberedKey(Prefix() + NumberedKey("raw", step.operation.key), client.index);
  const bool deletes = step.draw.Chance(kDeleteShare);
  const bool expires = step.draw.Chance(0.4);
  // Some puts change nothing but the TTL.
  uint64_t& number = raw_keys_[key];
  if (number == 0 || step.draw.Chance(0.7)) number = step.number();
  ORRERY_ASSIGN_OR_RETURN(const Timestamp before, client.transactions->Now(step.deadline));
  RawHistory::Write& write = raw_history_.Begin(
      key, {.content = deletes ? RawHistory::Content() : RawHistory::ContentOf(number, expires), .before = before});
  const Status status = deletes ? client.kv.Delete(key, step.deadline)
                                : client.kv.Put(key, MakeValue(number, options().value_bytes), step.deadline,
                                                expires ? kLongTtlSeconds : 0);
  write.is_acknowledged = status.ok();
  write.has_failed = !status.ok() && status.code() != StatusCode::kUnknownOutcome;
  if (status.ok()) write.after = client.transactions->Now(step.deadline).value_or(Timestamp());
  return status;
}

/// As TiKV's clients write. Copies of such a request take effect again, so each has a key of its own.
Status BackupWorkload::WriteUnnamed(Step& step) {
  WorkloadClient& client = step.client;
  const Bytes key = NumberedKey(Prefix() + "unnamed", step.number());
  raw_keys_[key] = step.number();
  ORRERY_ASSIGN_OR_RETURN(const Timestamp before, client.transactions->Now(step.deadline));
  RawHistory::Write& write =
      raw_history_.Begin(key, {.content = RawHistory::ContentOf(step.number(), false), .before = before});
  ORRERY_RETURN_IF_ERROR(PutRaw(client, Keyspace(), key, MakeValue(step.number(), kUnnamedValueBytes), step.deadline));
  write.is_acknowledged = true;
  write.after = client.transactions->Now(step.deadline).value_or(Timestamp());
  return Status::Ok();
}

std::vector<Bytes> BackupWorkload::TransactionalKeys() const {
  std::vector<Bytes> keys;
  keys.reserve(options().keys);
  for (uint64_t key = 0; key < options().keys; ++key) keys.push_back(options().key_prefix + NumberedKey(kName, key));
  return keys;
}

Status BackupWorkload::PutRaw(WorkloadClient& client, Keyspace keyspace, const Bytes& key, ByteView value,
                              Deadline deadline) {
  kvrpcpb::RawPutRequest request;
  request.set_value(Bytes(value));
  kvrpcpb::RawPutResponse response;
  return AskRaw(client, keyspace, key, StoreMethod::kRawPut, request, response, deadline);
}

Result<std::optional<Bytes>> BackupWorkload::GetRaw(WorkloadClient& client, Keyspace keyspace, const Bytes& key,
                                                    Deadline deadline) {
  kvrpcpb::RawGetRequest request;
  kvrpcpb::RawGetResponse response;
  ORRERY_RETURN_IF_ERROR(AskRaw(client, keyspace, key, StoreMethod::kRawGet, request, response, deadline));
  return response.not_found() ? std::optional<Bytes>() : response.value();
}

Result<std::map<Bytes, Bytes>> BackupWorkload::ReadTransactional(WorkloadClient& client, Keyspace keyspace,
                                                                 Deadline deadline) {
  ProtocolClient protocol(client, keyspace, deadline, nullptr);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, protocol.Now());
  Random draw(now.value());
  ProtocolRead how{.shape = DrawShape(draw)};
  if (draw.Chance(0.3)) how.replica = draw.NextU64();
  return protocol.Read(TransactionalKeys(), now, how);
}

Result<BackupWorkload::Contents> BackupWorkload::ReadContents(WorkloadClient& client, Keyspace keyspace,
                                                              Deadline deadline) {
  Contents contents;
  ORRERY_ASSIGN_OR_RETURN(contents.transactional, ReadTransactional(client, keyspace, deadline));
  std::vector<Bytes> keys;
  keys.reserve(raw_keys_.size());
  for (const auto& [key, number] : raw_keys_) keys.push_back(key);
  ORRERY_RETURN_IF_ERROR(backup::ForEachIndex(client.runtime, keys.size(), 8, [&](size_t index) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, GetRaw(client, keyspace, keys[index], deadline));
    if (value) contents.raw[keys[index]] = *value;
    return Status::Ok();
  }));
  return contents;
}

Status BackupWorkload::LookAtTarget(Step& step) {
  const TargetPtr target = targets_.back();
  const Deadline deadline = Deadline::After(step.client.runtime.clock.Now(), kTargetPatience);
  const std::string subject = "keyspace " + std::to_string(target->keyspace.id);
  const bool is_due = target->was_seen;
  if (step.draw.Chance(0.5)) {
    ORRERY_ASSIGN_OR_RETURN(const auto rows, ReadTransactional(step.client, target->keyspace, deadline));
    if (rows.empty() && (!is_due || target->expected.transactional.empty())) return Status::Ok();
    target->was_seen = true;
    return rows == target->expected.transactional ? Status::Ok() : Violation(subject + " shows a part of a restore");
  }
  // Once the first raw key is there, all are.
  if (target->expected.raw.empty()) return Status::Ok();
  const Bytes& first = target->expected.raw.begin()->first;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> found, GetRaw(step.client, target->keyspace, first, deadline));
  if (!found) return is_due ? Violation(subject + " lacks a raw key of a restore that was seen") : Status::Ok();
  if (*found != kLaterValue && *found != target->expected.raw.begin()->second) {
    return Violation(subject + " shows a raw value that its backup does not have");
  }
  target->was_seen = true;
  const Bytes& last = target->expected.raw.rbegin()->first;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> behind, GetRaw(step.client, target->keyspace, last, deadline));
  return behind ? Status::Ok() : Violation(subject + " shows a part of a restore's raw keys");
}

Status BackupWorkload::Intrude(Step& step) {
  const TargetPtr target = targets_.back();
  target->may_be_intruded = true;
  const Deadline deadline = Deadline::After(step.client.runtime.clock.Now(), kTargetPatience);
  ORRERY_RETURN_IF_ERROR(PutRaw(step.client, target->keyspace, IntruderKey(), kLaterValue, deadline));
  target->is_intruded = true;
  return Status::Ok();
}

Status BackupWorkload::CheckFinalContents(WorkloadClient& client, const Target& target, Deadline deadline) {
  KvClient kv(client.runtime, *client.rpc, {.stores = client.kv.router().stores(), .keyspace = target.keyspace});
  Contents found;
  for (ScanRequest request{.start = Bytes()};;) {
    ORRERY_ASSIGN_OR_RETURN(const ScanResponse page, kv.Scan(request, deadline));
    for (const KeyValue& pair : page.pairs) found.raw[pair.key] = pair.value;
    if (!page.more || page.pairs.empty()) break;
    request.start = page.pairs.back().key + '\0';
  }
  ORRERY_ASSIGN_OR_RETURN(found.transactional, ReadTransactional(client, target.keyspace, deadline));
  Contents wanted = target.was_seen ? target.expected : Contents();
  const auto allow_later_write = [&](const Bytes& key, bool is_acknowledged) {
    const auto row = found.raw.find(key);
    if (is_acknowledged || (row != found.raw.end() && row->second == kLaterValue)) wanted.raw[key] = kLaterValue;
  };
  if (!wanted.raw.empty()) allow_later_write(target.expected.raw.begin()->first, target.is_marked);
  if (target.may_be_intruded) allow_later_write(IntruderKey(), target.is_intruded);
  if (found == wanted) return target.was_seen ? CheckFinalTtls(kv, target, deadline) : Status::Ok();
  return Violation(
      fmt::format("keyspace {} ends with {} raw and {} transactional keys, which differ from the {} and {} "
                  "that its restore and later writes have left",
                  target.keyspace.id, found.raw.size(), found.transactional.size(), wanted.raw.size(),
                  wanted.transactional.size()));
}

/// Asks for one key with a TTL and for one without. The first key may have been overwritten.
Status BackupWorkload::CheckFinalTtls(KvClient& kv, const Target& target, Deadline deadline) {
  std::set<bool> asked;
  for (const auto& [key, value] : target.expected.raw) {
    const bool expires = target.expiring.contains(key);
    if (key == target.expected.raw.begin()->first || !asked.insert(expires).second) continue;
    ORRERY_ASSIGN_OR_RETURN(const TimeToLive ttl, kv.GetTtl(key, deadline));
    if ((ttl.seconds != 0) != expires) return Violation("a restore has changed whether " + key + " expires");
  }
  return Status::Ok();
}

Status BackupWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  const Operation operation{.kind = OperationKind::kBackUp};
  Step step{.client = client, .operation = operation, .draw = client.random, .deadline = deadline};
  const size_t targets_before = targets_.size();
  while (restoring_ != nullptr || targets_.size() == targets_before) {
    const Status status = Operate(step, false);
    if (status.code() == StatusCode::kVersionMismatch) {
      outcomes().Count(client, status);  // Only an unfinalized cluster may refuse, and then nothing was closed.
      return LedgerWorkload::Finish(client, deadline);
    }
    if (status.code() == StatusCode::kCorruption) return Violation(std::string(status.message()));
    if (status.ok() || status.code() == StatusCode::kAlreadyExists) continue;
    if (deadline.PassedAt(client.runtime.clock.Now())) return status.Wrap("the last backup and restore");
    client.runtime.scheduler.SleepFor(seconds(1));
  }
  for (const TargetPtr& target : targets_) {
    ORRERY_RETURN_IF_ERROR(CheckFinalContents(client, *target, deadline));
  }
  return LedgerWorkload::Finish(client, deadline);
}

}  // namespace orrery
