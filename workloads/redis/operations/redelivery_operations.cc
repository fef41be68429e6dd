#include "workloads/redis/operations/redelivery_operations.h"

#include <algorithm>
#include <utility>

#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/base/span_set.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/data/layout.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/admin/undisturbed.h"

namespace orrery {
namespace {

/// The documented time after which an unconfirmed task is put back.
constexpr uint64_t kPopLifetimeMs = 10'000;
/// Stores look for expired receipts every second, and may have to wait for a lock that a fault has left for its 3 s.
constexpr Duration kPopReturnsWithin = seconds(5);
constexpr Duration kReceiptPatience = milliseconds(300);
constexpr ByteView kPopRows = "redis/.pops/";

Deadline ReceiptDeadline(const RedeliveryOperations::Access& access) {
  return Deadline::After(access.client.runtime.clock.Now(), kReceiptPatience);
}

Result<uint64_t> AskClusterMs(RedisVisit& visit, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer time, visit.Ask({"TIME"}, deadline));
  const bool is_pair = time.parts.size() == 2;
  const std::optional<int64_t> whole = is_pair ? ParseInteger(time.parts[0].text) : std::nullopt;
  const std::optional<int64_t> micros = is_pair ? ParseInteger(time.parts[1].text) : std::nullopt;
  if (!whole || !micros) return Status(StatusCode::kCorruption, "TIME returned " + Printable(time.ToString()));
  return static_cast<uint64_t>(*whole * 1000 + *micros / 1000);
}

}  // namespace

void RedeliveryOperations::Require(bool holds, const Bytes& task, std::string_view otherwise) {
  if (!holds && violation_.empty()) violation_ = "task " + Printable(task) + " " + std::string(otherwise);
}

Status RedeliveryOperations::Run(const Access& access, const Operation& operation) {
  Random random = Random(operation.detail);
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  const Bytes task = std::to_string(ValueNumber(access.client.index, operation.ordinal));
  for (uint64_t left = random.Below(4); left > 0; --left) {
    ORRERY_RETURN_IF_ERROR(Push(access, visit, task + "/" + std::to_string(left)));
  }
  return Consume(access, visit, random);
}

Status RedeliveryOperations::Push(const Access& access, RedisVisit& visit, const Bytes& task) {
  sent_.insert(task);
  Status status = visit.Ask({"LPUSH", key_, task}, access.deadline).status();
  if (status.ok()) pushed_.insert(task);
  if (status.code() == StatusCode::kTimeout) sent_.erase(task);
  return status;
}

Result<std::optional<Bytes>> RedeliveryOperations::Pop(const Access& access, RedisVisit& visit, uint64_t began_ms) {
  const std::set<Bytes> confirmed_before = confirmed_;
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.Ask({"BRPOP", key_, "0.05"}, access.deadline));
  if (reply.kind == RedisAnswer::Kind::kNothing) return std::optional<Bytes>();
  const Bytes task = reply.parts.size() == 2 ? reply.parts[1].text : reply.ToString();
  Require(sent_.contains(task), task, "was delivered, but never pushed");
  Require(!confirmed_before.contains(task), task, "was delivered after it was confirmed");
  const auto [popped, is_first] = popped_ms_.try_emplace(task, began_ms);
  if (is_first) return std::optional(task);
  // Either answer may be that of the earlier pop.
  const uint64_t earlier_ms = std::min(std::exchange(popped->second, began_ms), began_ms);
  if (const Result<Timestamp> now = access.client.transactions->Now(ReceiptDeadline(access)); now.ok()) {
    ORRERY_PROBE(access.client.runtime.probes, "redis.pop.seen_again");
    Require(PhysicalMs(*now) >= earlier_ms + kPopLifetimeMs, task, "was delivered again within 10 s");
  }
  return std::optional(task);
}

std::optional<bool> RedeliveryOperations::HasReceipt(const Access& access, const Bytes& task, uint64_t began_ms) const {
  TransactionClient& transactions = *access.client.transactions;
  const Deadline soon = ReceiptDeadline(access);
  const Result<Timestamp> now = transactions.Now(soon);
  if (!now.ok() || PhysicalMs(*now) >= began_ms + kPopLifetimeMs) return std::nullopt;
  const KeySpan receipts = SpanOfPrefix(kPopRows);
  const Result<std::vector<KeyValue>> rows =
      transactions.At(*now).Scan({.begin = receipts.begin, .end = receipts.end, .limit = UINT32_MAX}, soon);
  if (!rows.ok()) return std::nullopt;
  ORRERY_PROBE(access.client.runtime.probes, "redis.pop.receipt_checked");
  // One row of a slot has the element, and the other names the list (docs/internals/redis-layout.md).
  std::map<Bytes, int> matches;
  for (const KeyValue& row : *rows) {
    const bool fits = row.key[kPopRows.size()] == 'e' ? row.value == task : row.value.ends_with(RedisPlace(0, key_));
    if (fits && ++matches[row.key.substr(kPopRows.size() + 1)] == 2) return true;
  }
  return false;
}

Status RedeliveryOperations::Confirm(const Access& access, RedisVisit& visit, const Bytes& task, uint64_t began_ms) {
  received_.insert(task);
  const Undisturbed undisturbed(access.client);
  const Deadline prompt = ReceiptDeadline(access);
  ORRERY_RETURN_IF_ERROR(visit.Ask({"PING"}, access.deadline).status());
  // The command is answered even if the commit of its confirmation has failed.
  const bool is_due = undisturbed.holds() && !prompt.PassedAt(access.client.runtime.clock.Now());
  const std::optional<bool> is_kept = HasReceipt(access, task, began_ms);
  Require(!is_due || !is_kept.value_or(false), task, "keeps its receipt after the next command");
  if (!is_kept.value_or(true)) Require(confirmed_.insert(task).second, task, "was confirmed twice");
  return Status::Ok();
}

Status RedeliveryOperations::Consume(const Access& access, RedisVisit& visit, Random& random) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t began_ms, AskClusterMs(visit, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> task, Pop(access, visit, began_ms));
  if (!task) return Status::Ok();
  if (random.Chance(0.2)) {  // Hangs up without confirming.
    const std::optional<bool> is_kept = HasReceipt(access, *task, began_ms);
    Require(is_kept.value_or(true), *task, "was delivered without a receipt");
    if (is_kept) received_.erase(*task);  // An earlier confirmation has failed, so it has to come back once more.
    return Status::Ok();
  }
  if (random.Chance(0.3)) return Confirm(access, visit, *task, began_ms);
  // Only a pop confirms within its own transaction, so that its reply proves the confirmation.
  received_.insert(*task);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> next, Pop(access, visit, began_ms));
  if (next) ORRERY_RETURN_IF_ERROR(Confirm(access, visit, *next, began_ms));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t ended_ms, AskClusterMs(visit, access.deadline));
  if (ended_ms >= began_ms + kPopLifetimeMs) return Status::Ok();
  ORRERY_PROBE(access.client.runtime.probes, "redis.pop.confirmed");
  Require(confirmed_.insert(*task).second, *task, "was confirmed twice");
  return Status::Ok();
}

Status RedeliveryOperations::Audit(const Access& access) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, AskClusterMs(visit, access.deadline));
  const Instant now = access.client.runtime.clock.Now();
  if (quiet_ms_ == 0) quiet_ms_ = now_ms;
  if (!expired_ && now_ms >= quiet_ms_ + kPopLifetimeMs) expired_ = now;
  const bool is_overdue = expired_ && access.client.observer->LongestCalm(now - *expired_) > kPopReturnsWithin;
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer list, visit.Ask({"LRANGE", key_, "0", "-1"}, access.deadline));
  std::set<Bytes> listed;
  for (const RedisAnswer& task : list.parts) {
    Require(sent_.contains(task.text), task.text, "is in the list, but was never pushed");
    Require(!confirmed_.contains(task.text), task.text, "is in the list after it was confirmed");
    Require(listed.insert(task.text).second, task.text, "is in the list twice");
  }
  const auto missing = std::ranges::find_if(
      pushed_, [&](const Bytes& task) { return !received_.contains(task) && !listed.contains(task); });
  missing_ = missing == pushed_.end() ? Bytes() : *missing;
  Require(missing_.empty() || !is_overdue, missing_, "is not back in its list 10 s after its consumer has hung up");
  return Status::Ok();
}

Status RedeliveryOperations::Finish(const Access& access) {
  if (sent_.empty()) return Status::Ok();
  Status read = Audit(access);
  if (missing_.empty() || !violation_.empty() || read.code() == StatusCode::kCorruption) return read;
  return {StatusCode::kTimeout, "task " + missing_ + " was never confirmed, and is not back in its list"};
}

LawReport RedeliveryOperations::Judge() const {
  return violation_.empty() ? LawReport() : LawReport::Broken("redis-redelivery", violation_);
}

}  // namespace orrery
