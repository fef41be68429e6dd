#include "workloads/redis/keyspace_client.h"

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/lua/sha1.h"
#include "workloads/redis/command_grammar.h"

namespace orrery {
namespace {

/// Every transaction that writes also sets a stamp key with this TTL, a century. The stamp's expiry then tells when the
/// transaction ran, even if its reply is lost.
constexpr int64_t kStampTtlMs = int64_t{100} * 365 * 24 * 3600 * 1000;
constexpr int kSinglesPerStep = 3;
constexpr int64_t kPipelinedMax = 8;
constexpr double kScriptedShare = 0.35;
constexpr double kOtherDatabaseShare = 0.1;

/// ARGV holds commands, each behind its number of words.
constexpr const char* kRelayScript = R"(
  local replies, at = {}, 1
  while at <= #ARGV do
    local count = tonumber(ARGV[at])
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + count))
    at = at + count + 1
  end
  return replies)";

Result<uint64_t> TimeIn(const RedisAnswer& reply) {
  ORRERY_RETURN_IF_ERROR(reply.Outcome());
  if (reply.parts.size() == 2) {
    const std::optional<int64_t> whole = ParseInteger(reply.parts[0].text);
    const std::optional<int64_t> micros = ParseInteger(reply.parts[1].text);
    if (whole && micros) return static_cast<uint64_t>(*whole * 1000 + *micros / 1000);
  }
  return Status(StatusCode::kCorruption, "TIME returned " + reply.ToString());
}

/// Empty for the type "none".
RedisWords ReadOfType(const Bytes& type, const Bytes& key) {
  if (type == "string") return {"GET", key};
  if (type == "hash") return {"HGETALL", key};
  if (type == "set") return {"SMEMBERS", key};
  if (type == "list") return {"LRANGE", key, "0", "-1"};
  if (type == "zset") return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  if (type == "stream") return {"XINFO", "STREAM", key, "FULL", "COUNT", "0"};
  return {};
}

}  // namespace

KeyspaceClient::KeyspaceClient(Bytes prefix, uint32_t client)
    : prefix_(std::move(prefix)), database_(1 + client % (CommandGrammar::kOtherDatabase - 1)), invariant_(database_) {}

Bytes KeyspaceClient::Prefix() const {
  return prefix_ + "/" + std::to_string(generation_) + "/";
}

Status KeyspaceClient::Step(const Context& context, Random random, bool may_flush) {
  if (!invariant_.settled()) ORRERY_RETURN_IF_ERROR(TakeInventory(context));
  CommandGrammar grammar(Prefix(), invariant_.now_ms(), random);
  if (!populated_) {
    ORRERY_RETURN_IF_ERROR(SendTransaction(context, grammar.DrawPopulation()).status());
    populated_ = true;
    return Status::Ok();
  }
  const uint64_t percent = random.Below(100);
  if (percent < 4) return TakeInventory(context);
  if (percent < 8 && may_flush) return SendTransaction(context, grammar.DrawFlush(database_)).status();
  if (percent < 16) return Iterate(context, grammar);
  if (percent < 68) {
    RedisCommands commands = grammar.DrawTransaction();
    if (random.Chance(kOtherDatabaseShare)) {
      commands.insert(commands.begin(), RedisWords{"SELECT", std::to_string(CommandGrammar::kOtherDatabase)});
      commands.push_back({"SELECT", std::to_string(database_)});
    }
    return SendTransaction(context, std::move(commands), random.Chance(kScriptedShare) ? &random : nullptr).status();
  }
  if (percent < 80) {
    RedisCommands commands;
    for (int64_t left = random.Between(2, kPipelinedMax); left > 0; --left) commands.push_back(grammar.DrawSingle());
    return SendPipeline(context, commands);
  }
  for (int i = 0; i < kSinglesPerStep && invariant_.settled(); ++i) {
    ORRERY_RETURN_IF_ERROR(SendSingle(context, grammar.DrawSingle()));
  }
  return Status::Ok();
}

/// By text or digest, with or without declared keys, alone or within MULTI, and read-only if it can be.
Result<std::vector<RedisAnswer>> KeyspaceClient::RunScript(const Context& context, const RedisCommands& commands,
                                                           Random& random) {
  const Bytes suffix = !invariant_.reference().Writes(commands) && random.Chance(0.5) ? "_RO" : "";
  const std::set<Bytes> keys = random.Chance(0.7) ? invariant_.reference().KeysOf(commands) : std::set<Bytes>();
  RedisWords eval = {"EVALSHA" + suffix, lua::Sha1Hex(kRelayScript), std::to_string(keys.size())};
  eval.insert(eval.end(), keys.begin(), keys.end());
  for (const RedisWords& words : commands) {
    eval.push_back(std::to_string(words.size()));
    eval.insert(eval.end(), words.begin(), words.end());
  }
  const bool within_multi = random.Chance(0.2);
  for (bool by_text = random.Chance(0.5);; by_text = true) {
    if (by_text) eval[0] = "EVAL" + suffix;
    if (by_text) eval[1] = kRelayScript;
    ORRERY_ASSIGN_OR_RETURN(std::vector<RedisAnswer> replies, within_multi
                                                                  ? context.link.Transact({eval}, context.deadline)
                                                                  : context.link.Exchange({eval}, context.deadline));
    RedisAnswer& reply = replies.front();
    if (!by_text && reply.text.starts_with("NOSCRIPT ")) continue;
    ORRERY_RETURN_IF_ERROR(reply.Outcome());
    if (reply.parts.size() != commands.size()) {
      return Status(StatusCode::kCorruption, "a script returned " + Printable(reply.ToString()));
    }
    ORRERY_PROBE(context.probes, "redis.keyspace.script");
    return std::move(reply.parts);
  }
}

Result<RedisAnswer> KeyspaceClient::SendTransaction(const Context& context, RedisCommands commands, Random* script) {
  const bool scripted = script != nullptr;
  if (scripted) commands = invariant_.reference().Scriptable(std::move(commands));
  if (invariant_.reference().Writes(commands)) {
    commands.insert(commands.begin(), RedisWords{"SET", StampKey(), "", "PX", std::to_string(kStampTtlMs)});
  }
  commands.insert(commands.begin(), RedisWords{"TIME"});
  const RedisRequest request{
      .commands = std::move(commands), .protocol = scripted ? 2 : context.link.protocol, .scripted = scripted};
  const Result<std::vector<RedisAnswer>> replies = scripted ? RunScript(context, request.commands, *script)
                                                            : context.link.Transact(request.commands, context.deadline);
  if (replies.code() == StatusCode::kUnknownOutcome) invariant_.OnUnknown(request);
  if (replies.code() == StatusCode::kTimeout) ORRERY_PROBE(context.probes, "redis.keyspace.refused");
  ORRERY_RETURN_IF_ERROR(replies.status());
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, TimeIn(replies->front()));
  if (!invariant_.reference().ExpiriesIn(invariant_.now_ms(), now_ms).empty()) {
    ORRERY_PROBE(context.probes, "redis.keyspace.key_expired");
  }
  ORRERY_PROBE(context.probes, "redis.keyspace.transaction");
  invariant_.OnTransaction(request, *replies, now_ms);
  return replies->back();
}

Status KeyspaceClient::SendSingle(const Context& context, const RedisWords& words) {
  const RedisRequest request{.commands = {words}, .protocol = context.link.protocol};
  const Result<std::vector<RedisAnswer>> replies = context.link.Exchange({words, RedisWords{"TIME"}}, context.deadline);
  const Status outcome = replies.ok() ? ClusterErrorIn(replies->front()) : replies.status();
  if (outcome.code() == StatusCode::kUnknownOutcome) invariant_.OnUnknown(request);
  ORRERY_RETURN_IF_ERROR(outcome);
  const Result<uint64_t> until_ms = TimeIn(replies->back());
  ORRERY_PROBE(context.probes, "redis.keyspace.single_command");
  invariant_.OnCommand(request, replies->front(), until_ms.ok() ? std::optional(*until_ms) : std::nullopt);
  return until_ms.status();
}

/// Consecutive commands of a pipeline may share a transaction. A command that is refused has no effect.
Status KeyspaceClient::SendPipeline(const Context& context, const RedisCommands& commands) {
  RedisCommands timed = {RedisWords{"TIME"}};
  timed.insert(timed.end(), commands.begin(), commands.end());
  timed.push_back({"TIME"});
  const auto check = [&]() -> Result<bool> {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, context.link.Exchange(timed, context.deadline));
    RedisRequest executed{.commands = {}, .protocol = context.link.protocol};
    std::vector<RedisAnswer> results;
    for (size_t i = 0; i < commands.size(); ++i) {
      const Status outcome = ClusterErrorIn(replies[i + 1]);
      if (outcome.code() == StatusCode::kTimeout) continue;
      ORRERY_RETURN_IF_ERROR(outcome);
      executed.commands.push_back(commands[i]);
      results.push_back(replies[i + 1]);
    }
    ORRERY_ASSIGN_OR_RETURN(const uint64_t from_ms, TimeIn(replies.front()));
    ORRERY_ASSIGN_OR_RETURN(const uint64_t until_ms, TimeIn(replies.back()));
    return invariant_.OnPipeline(executed, results, from_ms, until_ms);
  };
  const Result<bool> checked = check();
  if (checked.ok() && *checked) {
    ORRERY_PROBE(context.probes, "redis.keyspace.pipeline");
  } else {
    MoveToFreshKeys();
  }
  return checked.status();
}

void KeyspaceClient::MoveToFreshKeys() {
  if (violation_.empty()) violation_ = invariant_.violation();
  ++generation_;
  populated_ = false;
  invariant_ = KeyspaceInvariant(database_);
}

/// Each page shares a transaction with a change, which also tells exactly what was present at that page.
Status KeyspaceClient::Iterate(const Context& context, CommandGrammar& grammar) {
  RedisWords scan = grammar.DrawScan();
  Bytes& cursor = scan[CursorIndex(scan)];
  std::set<Bytes> missing;
  size_t pages = 0;
  do {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer page, SendTransaction(context, {grammar.DrawChangeOf(scan), scan}));
    if (page.parts.size() != 2) return Status::Ok();  // An error, which was compared with the reference's.
    const std::set<Bytes> present = invariant_.reference().Candidates(scan, invariant_.now_ms());
    if (++pages == 1) missing = present;
    std::erase_if(missing, [&](const Bytes& element) { return !present.contains(element); });
    for (const RedisWords& element : ChosenElements(scan, page)) missing.erase(element.front());
    cursor = page.parts[0].text;
  } while (cursor != "0");
  if (pages > 1) ORRERY_PROBE(context.probes, "redis.keyspace.cursor_finished");
  if (!missing.empty() && violation().empty()) {
    violation_ = "an iteration with " + DescribeRedisWords(scan) + " missed '" + Printable(*missing.begin()) + "'";
  }
  return Status::Ok();
}

RedisCommands KeyspaceClient::InventoryCommands(const std::vector<Bytes>& types,
                                                std::vector<size_t>& type_indexes) const {
  RedisCommands commands = {RedisWords{"TIME"}, {"PEXPIRETIME", StampKey()}};
  for (const uint32_t database : {CommandGrammar::kOtherDatabase, database_}) {
    commands.push_back({"SELECT", std::to_string(database)});
    for (const Bytes& key : CommandGrammar::Keys(Prefix())) {
      const RedisWords read = types.empty() ? RedisWords() : ReadOfType(types[type_indexes.size()], key);
      type_indexes.push_back(commands.size());
      commands.push_back({"TYPE", key});
      if (read.empty()) continue;
      commands.push_back(read);
      commands.push_back({"PEXPIRETIME", key});
      if (read.front() == "HGETALL") commands.push_back({"DUMP", key});  // With the expiries of its fields.
    }
  }
  return commands;
}

Status KeyspaceClient::TakeInventory(const Context& context) {
  RedisRequest request{.commands = {}, .protocol = context.link.protocol};
  std::vector<RedisAnswer> replies;
  // How to read a key depends on its type, so this repeats until the types were known beforehand.
  for (std::vector<Bytes> types, assumed; types.empty() || types != assumed;) {
    assumed = std::exchange(types, {});
    std::vector<size_t> type_indexes;
    request.commands = InventoryCommands(assumed, type_indexes);
    ORRERY_ASSIGN_OR_RETURN(replies, context.link.Transact(request.commands, context.deadline));
    for (const size_t index : type_indexes) types.push_back(replies[index].text);
  }
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, TimeIn(replies[0]));
  const auto written_ms = static_cast<uint64_t>(std::max(replies[1].number, kStampTtlMs) - kStampTtlMs);
  const bool in_doubt = invariant_.in_doubt();
  if (invariant_.OnInventory(request, replies, now_ms, written_ms)) {
    if (in_doubt) ORRERY_PROBE(context.probes, "redis.keyspace.unknown_applied");
    return Status::Ok();
  }
  ORRERY_PROBE(context.probes, "redis.keyspace.unknown_not_applied");
  MoveToFreshKeys();
  return Status::Ok();
}

}  // namespace orrery
