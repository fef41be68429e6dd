#include "workloads/redis/link.h"

#include <optional>
#include <utility>

#include "server/redis/commands/arguments.h"

namespace orrery {

Result<std::vector<RedisAnswer>> RedisLink::Exchange(const RedisCommands& commands, Deadline deadline) {
  broken = true;
  ORRERY_RETURN_IF_ERROR(visit.Send(commands, deadline));
  std::vector<RedisAnswer> replies;
  while (replies.size() < commands.size()) {
    ORRERY_ASSIGN_OR_RETURN(RedisAnswer reply, visit.TakeAnswer(deadline));
    replies.push_back(std::move(reply));
  }
  broken = false;
  return replies;
}

Result<RedisAnswer> RedisLink::Execute(RedisCommands commands, Deadline deadline) {
  commands.insert(commands.begin(), RedisWords{"MULTI"});
  commands.push_back({"EXEC"});
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisAnswer> replies, Exchange(commands, deadline));
  for (size_t i = 0; i + 1 < replies.size(); ++i) {
    ORRERY_RETURN_IF_ERROR(replies[i].Outcome());
    if (i == 0 || replies[i].Is("QUEUED")) continue;
    return Status(StatusCode::kCorruption, "a command after MULTI returned " + replies[i].ToString());
  }
  ORRERY_RETURN_IF_ERROR(RedisRefusalIn(replies.back()));
  return std::move(replies.back());
}

Result<std::vector<RedisAnswer>> RedisLink::Transact(RedisCommands commands, Deadline deadline) {
  const size_t count = commands.size();
  ORRERY_ASSIGN_OR_RETURN(RedisAnswer reply, Execute(std::move(commands), deadline));
  ORRERY_RETURN_IF_ERROR(reply.Outcome());
  if (reply.parts.size() != count) return Status(StatusCode::kCorruption, "EXEC returned " + reply.ToString());
  return std::move(reply.parts);
}

Status RedisRefusalIn(const RedisAnswer& reply, RedisNeed need) {
  const Status outcome = reply.Outcome();
  const auto says = [&](ByteView kind, ByteView words = "") {
    return !outcome.ok() && reply.text.starts_with(kind) && reply.text.find(words) != Bytes::npos;
  };
  if (need == RedisNeed::kUpgrade && says("ERR ", "cluster version")) return {StatusCode::kVersionMismatch, reply.text};
  const bool is_refusal = says("OOM ", "limits.memory_bytes") || (need >= RedisNeed::kUsers && says("TRYAGAIN ")) ||
                          (need >= RedisNeed::kCluster && (says("OOM ") || says("UNKNOWN ")));
  return is_refusal ? outcome : Status::Ok();
}

Result<uint64_t> RedisTimeIn(const RedisAnswer& reply) {
  ORRERY_RETURN_IF_ERROR(reply.Outcome());
  if (reply.parts.size() == 2) {
    const std::optional<int64_t> whole = ParseInteger(reply.parts[0].text);
    const std::optional<int64_t> micros = ParseInteger(reply.parts[1].text);
    if (whole && micros) return static_cast<uint64_t>(*whole * 1000 + *micros / 1000);
  }
  return Status(StatusCode::kCorruption, "TIME returned " + reply.ToString());
}

Status AskUpgradedCluster(RedisVisit& visit, const RedisWords& words, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(visit.Send({words}, deadline));
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.TakeAnswer(deadline));
  ORRERY_RETURN_IF_ERROR(RedisRefusalIn(reply, RedisNeed::kUpgrade));
  return reply.Outcome();
}

}  // namespace orrery
