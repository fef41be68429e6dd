#include "workloads/redis/operations/group_operations.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr const char* kGroupName = "workers";
constexpr const char* kAllPending = "1000000";
constexpr size_t kEntriesPerRead = 2;

Bytes ConsumerOf(const GroupOperations::Access& access) {
  return "consumer" + std::to_string(access.client.index);
}

Status MalformedGroupReply(const RedisAnswer& reply) {
  return Status(StatusCode::kCorruption, "a command of a consumer group returned " + Printable(reply.ToString()));
}

/// The replies to `commands`, which run as one transaction.
Result<std::vector<RedisAnswer>> AskInOneTransaction(RedisVisit& visit, RedisCommands commands, Deadline deadline) {
  const size_t count = commands.size();
  commands.insert(commands.begin(), {"MULTI"});
  for (const RedisWords& command : commands) ORRERY_RETURN_IF_ERROR(visit.Ask(command, deadline).status());
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer replies, visit.Ask({"EXEC"}, deadline));
  if (replies.parts.size() != count) return MalformedGroupReply(replies);
  for (const RedisAnswer& reply : replies.parts) ORRERY_RETURN_IF_ERROR(reply.Outcome());
  return replies.parts;
}

/// Of a list of entries, or of pending ones.
std::vector<Bytes> EntryIdsIn(const RedisAnswer& list) {
  std::vector<Bytes> ids;
  for (const RedisAnswer& entry : list.parts) ids.push_back(entry.parts.empty() ? Bytes() : entry.parts[0].text);
  return ids;
}

}  // namespace

void GroupOperations::Require(bool holds, const Bytes& id, std::string_view otherwise) {
  if (!holds && violation_.empty()) violation_ = "entry " + id + " " + std::string(otherwise);
}

void GroupOperations::NoteDelivery(const Bytes& id, int64_t number) {
  Require(deliveries_.emplace(id, number).second, id, "had two deliveries with the count " + std::to_string(number));
}

Result<RedisVisit> GroupOperations::Connect(const Access& access) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  if (created_) return visit;
  ORRERY_RETURN_IF_ERROR(visit.Send({{"XGROUP", "CREATE", key_, kGroupName, "0", "MKSTREAM"}}, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.TakeAnswer(access.deadline));
  if (!reply.text.starts_with("BUSYGROUP ")) ORRERY_RETURN_IF_ERROR(reply.Outcome());
  created_ = true;
  return visit;
}

Status GroupOperations::Run(const Access& access, const Operation& operation) {
  Random random = Random(operation.detail);
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Connect(access));
  const uint64_t percent = random.Below(100);
  if (percent < 10) return Inspect(access, visit);
  if (percent < 35) return Claim(access, visit, random);
  for (uint64_t left = random.Below(3); left > 0; --left) {
    ++open_adds_;
    const Result<RedisAnswer> id = visit.Ask({"XADD", key_, "*", "job", "1"}, access.deadline);
    if (id.code() != StatusCode::kUnknownOutcome) --open_adds_;
    ORRERY_RETURN_IF_ERROR(id.status());
    Require(added_.insert(id->text).second, id->text, "was added twice");
  }
  return Read(access, visit, random);
}

Status GroupOperations::Read(const Access& access, RedisVisit& visit, Random& random) {
  const RedisWords read = {
      "XREADGROUP", "GROUP", kGroupName, ConsumerOf(access), "COUNT", std::to_string(kEntriesPerRead), "BLOCK", "100",
      "STREAMS",    key_,    ">"};
  const std::set<Bytes> added_before = added_;
  const std::set<Bytes> passed_before = passed_;
  ++open_reads_;
  const Result<RedisAnswer> reply = visit.Ask(read, access.deadline);
  if (reply.code() != StatusCode::kUnknownOutcome) --open_reads_;
  ORRERY_RETURN_IF_ERROR(reply.status());
  std::vector<Bytes> ids;
  if (reply->kind != RedisAnswer::Kind::kNothing) {
    if (reply->parts.size() != 1 || reply->parts[0].parts.size() != 2) return MalformedGroupReply(*reply);
    ORRERY_PROBE(access.client.runtime.probes, "redis.group.delivered");
    ids = EntryIdsIn(reply->parts[0].parts[1]);
  }
  for (const Bytes& id : ids) {
    NoteDelivery(id, 1);
    Require(!passed_before.contains(id), id, "was delivered after a read had left it out");
  }
  if (ids.size() < kEntriesPerRead) passed_.insert(added_before.begin(), added_before.end());
  return AcknowledgeMost(access, visit, ids, random);
}

Status GroupOperations::Claim(const Access& access, RedisVisit& visit, Random& random) {
  const Bytes consumer = ConsumerOf(access);
  const std::set<Bytes> acknowledged_before = acknowledged_;
  const RedisCommands commands = {{"XAUTOCLAIM", key_, kGroupName, consumer, "20", "-", "COUNT", "2"},
                                  {"XPENDING", key_, kGroupName, "-", "+", kAllPending, consumer}};
  ORRERY_ASSIGN_OR_RETURN(const auto replies, AskInOneTransaction(visit, commands, access.deadline));
  if (replies[0].parts.size() != 3) return MalformedGroupReply(replies[0]);
  std::map<Bytes, int64_t> owned;
  for (const RedisAnswer& pending : replies[1].parts) {
    if (pending.parts.size() != 4 || pending.parts[1].text != consumer) return MalformedGroupReply(replies[1]);
    owned[pending.parts[0].text] = pending.parts[3].number;
  }
  const std::vector<Bytes> ids = EntryIdsIn(replies[0].parts[1]);
  for (const Bytes& id : ids) {
    ORRERY_PROBE(access.client.runtime.probes, "redis.group.claimed");
    Require(!acknowledged_before.contains(id), id, "was claimed after it was acknowledged");
    Require(owned[id] > 1, id, "was claimed, but not delivered again to its new consumer");
    NoteDelivery(id, owned[id]);
  }
  return AcknowledgeMost(access, visit, ids, random);
}

Status GroupOperations::AcknowledgeMost(const Access& access, RedisVisit& visit, const std::vector<Bytes>& ids,
                                        Random& random) {
  for (const Bytes& id : ids) {
    if (random.Chance(0.3)) continue;
    ++acks_sent_[id];
    const Result<RedisAnswer> reply = visit.Ask({"XACK", key_, kGroupName, id}, access.deadline);
    if (reply.code() == StatusCode::kTimeout) --acks_sent_[id];
    if (!reply.ok()) return reply.status();
    ORRERY_PROBE(access.client.runtime.probes, "redis.group.acknowledged");
    if (reply->number == 0) {
      Require(acks_sent_[id] > 1, id, "was not pending, although no client had acknowledged it");
    } else {
      Require(acknowledged_.insert(id).second, id, "was acknowledged twice");
    }
  }
  return Status::Ok();
}

Status GroupOperations::Inspect(const Access& access, RedisVisit& visit) {
  std::set<Bytes> missing = added_;
  const auto delivered_before = deliveries_;
  const std::set<Bytes> passed_before = passed_;
  const std::set<Bytes> acknowledged_before = acknowledged_;
  const RedisCommands commands = {
      {"XINFO", "GROUPS", key_}, {"XPENDING", key_, kGroupName, "-", "+", kAllPending}, {"XRANGE", key_, "-", "+"}};
  ORRERY_ASSIGN_OR_RETURN(const auto replies, AskInOneTransaction(visit, commands, access.deadline));
  if (replies[0].parts.size() != 1 || replies[0].parts[0].parts.size() != 12) return MalformedGroupReply(replies[0]);
  const std::vector<RedisAnswer>& info = replies[0].parts[0].parts;
  const Bytes& last_delivered = info[7].text;
  const std::vector<Bytes> pending = EntryIdsIn(replies[1]);
  bool delivered = last_delivered != "0-0";
  int64_t lag = 0;
  size_t unacknowledged_adds = 0;
  size_t unseen_deliveries = 0;
  for (const Bytes& id : EntryIdsIn(replies[2])) {
    missing.erase(id);
    if (std::ranges::find(pending, id) != pending.end()) {
      Require(delivered && !acknowledged_before.contains(id), id,
              "is pending, although it is undelivered or acknowledged");
    } else if (delivered) {
      Require(acks_sent_[id] > 0, id, "is not pending, although no client has acknowledged it");
    }
    Require(delivered || !delivered_before.contains({id, 1}), id, "counts as undelivered, although it was delivered");
    Require(delivered || !passed_before.contains(id), id, "is undelivered, although a read has found nothing more");
    if (!added_.contains(id)) Require(++unacknowledged_adds <= open_adds_, id, "was added by no client");
    if (delivered && !deliveries_.contains({id, 1})) {
      Require(++unseen_deliveries <= kEntriesPerRead * open_reads_, id,
              "counts as delivered, although no client read it");
    }
    if (!delivered) ++lag;
    if (id == last_delivered) delivered = false;
  }
  for (const Bytes& id : missing) Require(false, id, "is lost");
  Require(info[5].number == std::ssize(pending) && info[11].number == lag, last_delivered,
          "was delivered last, but XINFO miscounts the pending entries or the lag");
  return Status::Ok();
}

Status GroupOperations::Finish(const Access& access) {
  if (!created_) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Connect(access));
  return Inspect(access, visit);
}

LawReport GroupOperations::Judge() const {
  return violation_.empty() ? LawReport() : LawReport::Broken("redis-group", violation_);
}

}  // namespace orrery
