#include "workloads/redis/operations/script_operations.h"

#include <fmt/core.h>

#include <optional>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/redis/reference.h"

namespace orrery {
namespace {

constexpr uint64_t kScriptAccounts = 4;

// ARGV[1] is the prefix of the keys.
constexpr const char* kTransferScript = R"(
  local order = cmsgpack.unpack(cmsgpack.pack(cjson.decode(ARGV[2])))
  redis.call(ARGV[4], ARGV[3], 'transfer')
  redis.call('DECRBY', ARGV[1] .. order[1], order[3])
  redis.call('INCRBY', ARGV[1] .. order[2], order[3])
  return redis.call('INCR', ARGV[1] .. 'count'))";
constexpr const char* kAuditScript = R"(
  local total = 0
  for account = 0, ARGV[2] - 1 do total = total + (redis.call('GET', ARGV[1] .. account) or 0) end
  return {total, tonumber(redis.call('GET', ARGV[1] .. 'count') or 0)})";
constexpr const char* kGreedyScript = R"(
  redis.call('INCR', ARGV[1] .. 0)
  return #string.rep('x', 2^30))";

/// Lua would shift two billion positions.
constexpr const char* kLongScript = R"(
  redis.call('INCR', ARGV[1] .. 0)
  for i = 1, 400000 do end
  table.insert({}, -2^31, 0))";

/// The same as a function, which all clients load again and again.
Bytes TransferLibrary() {
  return Bytes("#!lua name=transfers\nredis.register_function('transfer', function(KEYS, ARGV)") + kTransferScript +
         " end)";
}

/// The kinds of the messages that arrive before the reply to a PING.
Result<RedisWords> TakeMessageKinds(RedisVisit& subscriber, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(subscriber.Send({{"PING"}}, deadline));
  for (RedisWords kinds;;) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, subscriber.TakeAnswer(deadline));
    if (reply.parts.size() != 3) return kinds;
    kinds.push_back(reply.parts[0].text);
  }
}

/// How many commands of scripts name `channel`, up to a mark that the monitor sends itself.
Result<int> CountMonitored(RedisVisit& monitor, const Bytes& channel, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(monitor.Send({{"ECHO", channel}}, deadline));
  for (int count = 0;;) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer line, monitor.TakeAnswer(deadline));
    if (line.text.ends_with("\"ECHO\" \"" + channel + '"')) return count;
    if (line.text.find(" lua] ") != Bytes::npos && line.text.find('"' + channel + '"') != Bytes::npos) ++count;
  }
}

}  // namespace

void ScriptOperations::Require(bool holds, const std::string& otherwise) {
  if (!holds && violation_.empty()) violation_ = otherwise;
}

Status ScriptOperations::Run(const Access& access, const Operation& operation) {
  Random random = Random(operation.detail);
  const Bytes token = std::to_string(ValueNumber(access.client.index, operation.ordinal));
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  const uint64_t percent = random.Below(100);
  if (percent < 5) return ExceedLimit(access, visit, percent < 3 ? kGreedyScript : kLongScript);
  if (percent < 12) return ReplaceAndCallElsewhere(access, visit, token);
  if (percent < 20) return LoadAndRunElsewhere(access, visit, token);
  return percent < 45 ? Audit(access, visit) : Transfer(access, visit, token, random);
}

Status ScriptOperations::Transfer(const Access& access, RedisVisit& visit, const Bytes& token, Random& random) {
  const Bytes channel = prefix_ + token;
  ORRERY_ASSIGN_OR_RETURN(RedisVisit subscriber, access.connect(random.Below(2)));
  ORRERY_RETURN_IF_ERROR(subscriber.Ask({"SUBSCRIBE", channel}, access.deadline).status());
  ORRERY_RETURN_IF_ERROR(subscriber.Ask({"SSUBSCRIBE", channel}, access.deadline).status());
  Bytes order = "[";
  for (int i = 0; i < 2; ++i) order += std::to_string(random.Below(kScriptAccounts)) + ",";
  order += std::to_string(1 + random.Below(100)) + "]";
  const bool is_sharded = random.Chance(0.3);
  RedisWords words = {"EVAL", kTransferScript, "0", prefix_, order, channel, is_sharded ? "SPUBLISH" : "PUBLISH"};
  if (random.Chance(0.2)) {
    ORRERY_RETURN_IF_ERROR(visit.Ask({"FUNCTION", "LOAD", "REPLACE", TransferLibrary()}, access.deadline).status());
    words[0] = "FCALL";
    words[1] = "transfer";
  }
  std::optional<RedisVisit> monitor;
  if (random.Chance(0.1)) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit opened, access.connect(0));
    ORRERY_RETURN_IF_ERROR(monitor.emplace(std::move(opened)).Ask({"MONITOR"}, access.deadline).status());
  }
  ++transfers_sent_;
  const int64_t drawn_before = numbers_.empty() ? 0 : *numbers_.rbegin();
  const Result<RedisAnswer> reply = visit.Ask(words, access.deadline);
  const bool no_effect = reply.code() == StatusCode::kTimeout;
  if (no_effect) --transfers_sent_;
  if (reply.ok()) {
    ORRERY_PROBE(access.client.runtime.probes, "redis.script.transferred");
    Require(numbers_.insert(reply->number).second, "two transfers got the number " + std::to_string(reply->number));
    Require(reply->number > drawn_before && reply->number <= transfers_sent_,
            fmt::format("a transfer got the number {} after {} to {} transfers", reply->number, drawn_before,
                        transfers_sent_));
  }
  const RedisWords kinds = TakeMessageKinds(subscriber, access.deadline).value_or(RedisWords());
  if (!kinds.empty()) ORRERY_PROBE(access.client.runtime.probes, "redis.script.message");
  if (!kinds.empty() && is_sharded) ORRERY_PROBE(access.client.runtime.probes, "redis.script.shard_message");
  Require(kinds.empty() || (!no_effect && kinds == RedisWords{is_sharded ? "smessage" : "message"}),
          "transfer " + token + " published these kinds of messages: " + DescribeRedisWords(kinds));
  if (!monitor || monitor->address() != visit.address()) return reply.status();
  if (const Result<int> seen = CountMonitored(*monitor, channel, access.deadline); seen.ok()) {
    ORRERY_PROBE(access.client.runtime.probes, "redis.script.monitored");
    Require(*seen >= (reply.ok() ? 1 : 0) && *seen <= (no_effect ? 0 : 1),
            "a monitor saw transfer " + token + " " + std::to_string(*seen) + " times");
  }
  return reply.status();
}

Status ScriptOperations::LoadAndRunElsewhere(const Access& access, RedisVisit& visit, const Bytes& token) {
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer sha,
                          visit.Ask({"SCRIPT", "LOAD", "return '" + token + "'"}, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(RedisVisit other, access.connect(1));
  // Ask() reports NOSCRIPT as kCorruption.
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, other.Ask({"EVALSHA", sha.text, "0"}, access.deadline));
  if (other.address() != visit.address()) ORRERY_PROBE(access.client.runtime.probes, "redis.script.ran_elsewhere");
  Require(reply.Is(token), "the script that returns " + token + " returned " + reply.ToString());
  return Status::Ok();
}

/// The other store has the old code in its cache when the new one is loaded.
Status ScriptOperations::ReplaceAndCallElsewhere(const Access& access, RedisVisit& visit, const Bytes& token) {
  const Bytes name = "f" + token;
  ORRERY_ASSIGN_OR_RETURN(RedisVisit other, access.connect(1));
  for (const Bytes& wanted : RedisWords{"old", "new"}) {
    const Bytes code = fmt::format(
        "#!lua name={0}\nredis.register_function{{function_name='{0}', "
        "flags={{'no-writes'}}, callback=function() return '{1}' end}}",
        name, wanted);
    ORRERY_RETURN_IF_ERROR(visit.Ask({"FUNCTION", "LOAD", "REPLACE", code}, access.deadline).status());
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, other.Ask({"FCALL_RO", name, "0"}, access.deadline));
    Require(reply.Is(wanted),
            fmt::format("the function {} that returns {} returned {}", name, wanted, reply.ToString()));
  }
  if (other.address() != visit.address()) ORRERY_PROBE(access.client.runtime.probes, "redis.function.ran_elsewhere");
  ORRERY_RETURN_IF_ERROR(visit.Ask({"FUNCTION", "DELETE", name}, access.deadline).status());
  ORRERY_RETURN_IF_ERROR(other.Send({{"FCALL_RO", name, "0"}}, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, other.TakeAnswer(access.deadline));
  ORRERY_RETURN_IF_ERROR(RedisRefusalIn(reply));
  Require(reply.text.starts_with("ERR Function not found"),
          "the deleted function " + name + " returned " + reply.ToString());
  return Status::Ok();
}

Status ScriptOperations::ExceedLimit(const Access& access, RedisVisit& visit, const char* script) {
  ORRERY_RETURN_IF_ERROR(visit.Send({{"EVAL", script, "0", prefix_}}, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.TakeAnswer(access.deadline));
  Require(reply.kind == RedisAnswer::Kind::kError, "a script exceeded its limits");
  if (!reply.text.starts_with("ERR Script killed")) return reply.Outcome();
  ORRERY_PROBE(access.client.runtime.probes, "redis.script.stopped");
  return Audit(access, visit);
}

Status ScriptOperations::Audit(const Access& access, RedisVisit& visit) {
  const int64_t drawn = numbers_.empty() ? 0 : *numbers_.rbegin();
  const RedisWords audit = {"EVAL_RO", kAuditScript, "0", prefix_, std::to_string(kScriptAccounts)};
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.Ask(audit, access.deadline));
  const bool holds = reply.parts.size() == 2 && reply.parts[0].number == 0 && reply.parts[1].number >= drawn &&
                     reply.parts[1].number <= transfers_sent_;
  Require(holds, "total and count are " + reply.ToString() + " after " + std::to_string(drawn) + " to " +
                     std::to_string(transfers_sent_) + " transfers");
  return Status::Ok();
}

Status ScriptOperations::Finish(const Access& access) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  return Audit(access, visit);
}

LawReport ScriptOperations::Judge() const {
  return violation_.empty() ? LawReport() : LawReport::Broken("redis-script", violation_);
}

}  // namespace orrery
