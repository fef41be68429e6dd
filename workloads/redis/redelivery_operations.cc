#include "workloads/redis/redelivery_operations.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "server/redis/commands/arguments.h"

namespace orrery {
namespace {

/// No pop expires between two readings of TIME whose seconds differ by less.
constexpr int64_t kPopLifetimeSeconds = 10;

Result<int64_t> AskClusterSeconds(RedisVisit& visit, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer time, visit.Ask({"TIME"}, deadline));
  const std::optional<int64_t> whole = time.parts.empty() ? std::nullopt : ParseInteger(time.parts[0].text);
  if (!whole) return Status(StatusCode::kCorruption, "TIME returned " + Printable(time.ToString()));
  return *whole;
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

Result<std::optional<Bytes>> RedeliveryOperations::Pop(const Access& access, RedisVisit& visit) {
  const std::set<Bytes> confirmed_before = confirmed_;
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.Ask({"BRPOP", key_, "0.05"}, access.deadline));
  if (reply.kind == RedisAnswer::Kind::kNothing) return std::optional<Bytes>();
  const Bytes task = reply.parts.size() == 2 ? reply.parts[1].text : reply.ToString();
  Require(sent_.contains(task), task, "was delivered, but never pushed");
  Require(!confirmed_before.contains(task), task, "was delivered after it was confirmed");
  return std::optional(task);
}

Status RedeliveryOperations::Consume(const Access& access, RedisVisit& visit, Random& random) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t began, AskClusterSeconds(visit, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> task, Pop(access, visit));
  if (!task || random.Chance(0.2)) return Status::Ok();  // Hangs up without confirming.
  received_.insert(*task);
  // Only a pop confirms within its own transaction, so that its reply proves the confirmation.
  if (random.Chance(0.3)) return visit.Ask({"PING"}, access.deadline).status();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> next, Pop(access, visit));
  if (next) received_.insert(*next);
  ORRERY_ASSIGN_OR_RETURN(const int64_t ended, AskClusterSeconds(visit, access.deadline));
  if (ended - began >= kPopLifetimeSeconds) return Status::Ok();
  ORRERY_PROBE(access.client.runtime.probes, "redis.pop.confirmed");
  Require(confirmed_.insert(*task).second, *task, "was confirmed twice");
  return Status::Ok();
}

Status RedeliveryOperations::Audit(const Access& access) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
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
  return Status::Ok();
}

Status RedeliveryOperations::Finish(const Access& access) {
  if (sent_.empty()) return Status::Ok();
  Status read = Audit(access);
  if (missing_.empty() || read.code() == StatusCode::kCorruption) return read;
  return {StatusCode::kTimeout, "task " + missing_ + " was never confirmed, and is not back in its list"};
}

LawReport RedeliveryOperations::Judge() const {
  return violation_.empty() ? LawReport() : LawReport::Broken("redis-redelivery", violation_);
}

}  // namespace orrery
