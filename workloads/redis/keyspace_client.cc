#include "workloads/redis/keyspace_client.h"

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "server/redis/lua/sha1.h"
#include "workloads/redis/command_grammar.h"

namespace orrery {
namespace {

/// Every transaction that writes also sets a stamp key with this TTL, a century. The stamp's expiry then tells when the
/// transaction ran, even if its reply is lost.
constexpr int64_t kStampTtlMs = int64_t{100} * 365 * 24 * 3600 * 1000;
constexpr size_t kSinglesPerSequence = 4;
constexpr double kOtherDatabaseShare = 0.1;
constexpr double kLongSequenceShare = 0.3;
constexpr double kNewFocusShare = 0.2;
constexpr double kRestrictedShare = 0.7;
/// Cursor iterations over larger collections take larger pages.
constexpr size_t kCursorPagesMax = 16;

/// ARGV holds commands, each behind its number of words.
constexpr const char* kRelayScript = R"(
  local replies, at = {}, 1
  while at <= #ARGV do
    local count = tonumber(ARGV[at])
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + count))
    at = at + count + 1
  end
  return replies)";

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

KeyspaceClient::KeyspaceClient(Bytes prefix, uint32_t client, std::vector<RedisUser> users)
    : prefix_(std::move(prefix)), database_(DatabaseOf(client)), users_(std::move(users)), invariant_(database_) {}

uint32_t KeyspaceClient::DatabaseOf(uint32_t client) {
  return 1 + client % (CommandGrammar::kOtherDatabase - 1);
}

Bytes KeyspaceClient::StampKey() const {
  return prefix_ + CommandGrammar::kStampName + Suffix();
}

RedisRequest KeyspaceClient::RequestOf(const Context& context, RedisCommands commands) const {
  return {.commands = std::move(commands),
          .protocol = context.link.protocol,
          .user = user_ == 0 ? nullptr : &users_[user_]};
}

void KeyspaceClient::Report(const std::string& violation) {
  if (violation_.empty()) violation_ = invariant_.violation();
  if (violation_.empty()) violation_ = violation;
}

void KeyspaceClient::MoveToFreshKeys() {
  Report(invariant_.violation());
  ++generation_;
  populated_ = false;
  invariant_ = KeyspaceInvariant(database_);
}

void KeyspaceClient::Focus(CommandGrammar& grammar) {
  const Bytes key = CommandGrammar::Keys(prefix_, Suffix()).at(focus_);
  grammar.Focus(key, invariant_.reference().TypeOf(key, invariant_.now_ms()));
}

Status KeyspaceClient::Prepare(const Context& context, size_t user) {
  user_ = user;
  RedisCommands commands;
  if (!users_.empty()) {
    commands = {{"AUTH", users_[user].name, users_[user].password()}, {"SELECT", std::to_string(database_)}};
  }
  if (watch_) commands.push_back({"UNWATCH"});
  if (commands.empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, context.link.Exchange(commands, context.deadline));
  for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(reply.Outcome());
  watch_.reset();
  return Status::Ok();
}

Status KeyspaceClient::Step(const Context& context, Random random, bool may_flush) {
  if (!invariant_.settled()) ORRERY_RETURN_IF_ERROR(TakeInventory(context));
  const uint64_t percent = random.Below(100);
  if (populated_ && percent < 4) return TakeInventory(context);
  const bool is_restricted = populated_ && !users_.empty() && random.Chance(kRestrictedShare);
  ORRERY_RETURN_IF_ERROR(Prepare(context, is_restricted ? 1 + random.Below(users_.size() - 1) : 0));
  CommandGrammar grammar(prefix_, invariant_.now_ms(), random, CommandGrammar::Scope::kPrivateKeys, Suffix());
  grammar.set_probes(context.probes);
  if (!populated_ || random.Chance(kNewFocusShare)) focus_ = random.Below(CommandGrammar::Keys(prefix_).size());
  if (!populated_) {
    ORRERY_RETURN_IF_ERROR(SendTransaction(context, grammar.DrawPopulation(), Wrapper::kMulti, random).status());
    populated_ = true;
  }
  if (percent >= 4 && percent < 8 && may_flush) {
    return SendTransaction(context, grammar.DrawFlush(database_), Wrapper::kMulti, random).status();
  }
  if (percent < 14) return Iterate(context, grammar, random);
  if (percent < 34) {
    const Status status = WatchAndTransact(context, grammar, random);
    // Other operations share the connection, and a watch that was left on it would abort their transactions.
    if (watch_ && !context.link.broken && !Prepare(context, user_).ok()) context.link.broken = true;
    return status;
  }
  using enum Wrapper;
  constexpr Wrapper kWrappers[] = {kNone,   kNone,  kPipeline, kPipeline, kScript,
                                   kScript, kMulti, kMulti,    kMulti,    kScriptInMulti};
  return SendSequence(context, grammar, kWrappers[random.Below(std::size(kWrappers))], random);
}

Status KeyspaceClient::SendSequence(const Context& context, CommandGrammar& grammar, Wrapper wrapper, Random& random) {
  Focus(grammar);
  const bool timed = wrapper != Wrapper::kNone && wrapper != Wrapper::kPipeline;
  const bool is_long = wrapper != Wrapper::kNone && random.Chance(kLongSequenceShare);
  if (is_long) ORRERY_PROBE(context.probes, "redis.keyspace.long_sequence");
  RedisCommands commands = is_long ? grammar.DrawLongSequence(timed) : grammar.DrawSequence(timed);
  if (wrapper == Wrapper::kNone) {
    commands.resize(std::min(commands.size(), kSinglesPerSequence));
    for (size_t i = 0; i < commands.size() && populated_ && invariant_.settled(); ++i) {
      ORRERY_RETURN_IF_ERROR(SendPipeline(context, {commands[i]}));
    }
    return Status::Ok();
  }
  if (wrapper == Wrapper::kPipeline) return SendPipeline(context, commands);
  if (random.Chance(kOtherDatabaseShare)) {
    commands.insert(commands.begin(), RedisWords{"SELECT", std::to_string(CommandGrammar::kOtherDatabase)});
    commands.push_back({"SELECT", std::to_string(database_)});
  }
  return SendTransaction(context, std::move(commands), wrapper, random).status();
}

Status KeyspaceClient::WatchAndTransact(const Context& context, CommandGrammar& grammar, Random& random) {
  using enum Wrapper;
  watch_.emplace();
  for (int64_t left = random.Between(1, 3); left > 0; --left) {
    RedisWords keys;
    while (keys.empty() || random.Chance(0.3)) {
      Focus(grammar);
      keys.push_back(grammar.DrawKey());
    }
    ORRERY_RETURN_IF_ERROR(Watch(context, keys));
    constexpr Wrapper kKeepWatch[] = {kNone, kPipeline, kScript};
    if (random.Chance(0.4)) {
      ORRERY_RETURN_IF_ERROR(SendSequence(context, grammar, kKeepWatch[random.Below(std::size(kKeepWatch))], random));
    }
    if (!populated_ || !invariant_.settled()) return Status::Ok();
    if (!random.Chance(0.1)) continue;
    const RedisCommands ending =
        random.Chance(0.5) ? RedisCommands{{"UNWATCH"}} : RedisCommands{RedisWords{"MULTI"}, RedisWords{"DISCARD"}};
    ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, context.link.Exchange(ending, context.deadline));
    for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(reply.Outcome());
    watch_.emplace();
  }
  return SendSequence(context, grammar, random.Chance(0.8) ? kMulti : kScriptInMulti, random);
}

Status KeyspaceClient::Watch(const Context& context, const RedisWords& keys) {
  RedisWords words = {"WATCH"};
  words.insert(words.end(), keys.begin(), keys.end());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies,
                          context.link.Exchange({RedisWords{"TIME"}, words, RedisWords{"TIME"}}, context.deadline));
  const bool is_denied = IsRedisDenial(replies[1]);
  if (!is_denied) ORRERY_RETURN_IF_ERROR(replies[1].Outcome());
  const auto may_read = [&](const Bytes& key) {
    return user_ == 0 || users_[user_].May(accesspb::READ, database_, key);
  };
  if (is_denied == std::ranges::all_of(keys, may_read)) {
    Report(DescribeRedisWords(words) + " returned '" + replies[1].ToString() + "', against the user's grants");
  }
  ORRERY_ASSIGN_OR_RETURN(const uint64_t from_ms, RedisTimeIn(replies[0]));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t until_ms, RedisTimeIn(replies[2]));
  for (size_t i = 0; !is_denied && i < keys.size(); ++i)
    watch_->OnWatch(keys[i], invariant_.reference(), from_ms, until_ms);
  return Status::Ok();
}

/// By text or digest, with or without declared keys, and read-only if it can be.
Result<RedisAnswer> KeyspaceClient::RunScript(const Context& context, const RedisCommands& commands, bool within_multi,
                                              Random& random) {
  const Bytes suffix = !invariant_.reference().Writes(commands) && random.Chance(0.5) ? "_RO" : "";
  const std::set<Bytes> keys = random.Chance(0.7) ? invariant_.reference().KeysOf(commands) : std::set<Bytes>();
  RedisWords eval = {"EVALSHA" + suffix, lua::Sha1Hex(kRelayScript), std::to_string(keys.size())};
  eval.insert(eval.end(), keys.begin(), keys.end());
  for (const RedisWords& words : commands) {
    eval.push_back(std::to_string(words.size()));
    eval.insert(eval.end(), words.begin(), words.end());
  }
  // An EXEC that fails with NOSCRIPT would end the watch.
  for (bool by_text = random.Chance(0.5) || (within_multi && watch_);; by_text = true) {
    if (by_text) eval[0] = "EVAL" + suffix;
    if (by_text) eval[1] = kRelayScript;
    RedisAnswer reply;
    if (within_multi) {
      ORRERY_ASSIGN_OR_RETURN(reply, context.link.Execute({eval}, context.deadline));
      if (reply.parts.size() == 1) reply = RedisAnswer(reply.parts.front());
    } else {
      ORRERY_ASSIGN_OR_RETURN(std::vector<RedisAnswer> replies, context.link.Exchange({eval}, context.deadline));
      reply = std::move(replies.front());
    }
    if (!by_text && reply.text.starts_with("NOSCRIPT ")) continue;
    ORRERY_RETURN_IF_ERROR(RedisRefusalIn(reply));
    ORRERY_PROBE(context.probes, "redis.keyspace.script");
    return reply;
  }
}

Result<RedisAnswer> KeyspaceClient::SendTransaction(const Context& context, RedisCommands commands, Wrapper wrapper,
                                                    Random& random) {
  RedisReference& reference = invariant_.reference();
  const bool scripted = wrapper != Wrapper::kMulti;
  const bool within_multi = wrapper != Wrapper::kScript;
  if (scripted) commands = reference.Scriptable(std::move(commands));
  if (reference.Writes(commands)) {
    commands.insert(commands.begin(), RedisWords{"SET", StampKey(), "", "PX", std::to_string(kStampTtlMs)});
  }
  commands.insert(commands.begin(), RedisWords{"TIME"});
  RedisRequest request = RequestOf(context, std::move(commands));
  request.scripted = scripted;
  if (scripted) request.protocol = 2;
  const Result<RedisAnswer> reply = scripted ? RunScript(context, request.commands, within_multi, random)
                                             : context.link.Execute(request.commands, context.deadline);
  if (reply.code() == StatusCode::kUnknownOutcome) {
    // Nobody knows which commands of a script were denied.
    scripted&& request.user != nullptr ? MoveToFreshKeys() : invariant_.OnUnknown(request);
  }
  if (reply.code() == StatusCode::kTimeout) ORRERY_PROBE(context.probes, "redis.keyspace.refused");
  ORRERY_RETURN_IF_ERROR(reply.status());
  const std::optional<WatchModel> watch = within_multi ? std::exchange(watch_, {}) : std::nullopt;
  if (IsRedisDenial(*reply)) {
    ORRERY_PROBE(context.probes, "redis.keyspace.denied");
    invariant_.OnDenied(request);
    return RedisAnswer();
  }
  if (watch && reply->kind == RedisAnswer::Kind::kNothing) {
    ORRERY_ASSIGN_OR_RETURN(const auto time, context.link.Exchange({RedisWords{"TIME"}}, context.deadline));
    ORRERY_ASSIGN_OR_RETURN(const uint64_t until_ms, RedisTimeIn(time.front()));
    ORRERY_PROBE(context.probes, "redis.keyspace.watch_fired");
    Report(watch->JudgeAbort(reference, until_ms));
    return RedisAnswer();
  }
  if (reply->parts.size() != request.commands.size()) {
    return Status(StatusCode::kCorruption, "a transaction returned " + Printable(reply->ToString()));
  }
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, RedisTimeIn(reply->parts.front()));
  if (!reference.ExpiriesIn(invariant_.now_ms(), now_ms).empty()) {
    ORRERY_PROBE(context.probes, "redis.keyspace.key_expired");
  }
  if (watch) {
    ORRERY_PROBE(context.probes, "redis.keyspace.watch_held");
    Report(watch->JudgeExecution(reference, now_ms));
  }
  ORRERY_PROBE(context.probes, "redis.keyspace.transaction");
  if (request.user != nullptr) ORRERY_PROBE(context.probes, "redis.keyspace.restricted_transaction");
  invariant_.OnTransaction(request, reply->parts, now_ms);
  if (watch_) watch_->OnCommands(request.commands, reference, now_ms);
  return reply->parts.back();
}

/// Consecutive commands of a pipeline may share a transaction. A command that is refused has no effect. One with an
/// unknown outcome may take effect after later ones, so only the replies before it are judged.
Status KeyspaceClient::SendPipeline(const Context& context, const RedisCommands& commands) {
  const bool is_single = commands.size() == 1;
  RedisCommands timed = commands;
  if (!is_single) timed.insert(timed.begin(), RedisWords{"TIME"});
  timed.push_back({"TIME"});
  const Result<std::vector<RedisAnswer>> replies = context.link.Exchange(timed, context.deadline);
  Status outcome = replies.status();
  RedisRequest executed = RequestOf(context, {});
  std::vector<RedisAnswer> results;
  for (size_t i = 0; replies.ok() && i < commands.size() && outcome.code() != StatusCode::kUnknownOutcome; ++i) {
    const RedisAnswer& reply = (*replies)[is_single ? i : i + 1];
    if (Status error = RedisRefusalIn(reply); !error.ok()) {
      outcome = std::move(error);
      continue;
    }
    executed.commands.push_back(commands[i]);
    results.push_back(reply);
  }
  bool is_lost = outcome.code() == StatusCode::kUnknownOutcome && !is_single;
  if (outcome.code() == StatusCode::kUnknownOutcome && is_single) invariant_.OnUnknown(RequestOf(context, commands));
  if (!results.empty()) {
    const uint64_t from_ms =
        is_single ? invariant_.now_ms() : RedisTimeIn(replies->front()).value_or(invariant_.now_ms());
    const Result<uint64_t> until_ms = RedisTimeIn(replies->back());
    is_lost |=
        !invariant_.OnCommands(executed, results, from_ms, until_ms.ok() ? std::optional(*until_ms) : std::nullopt);
    if (outcome.ok()) outcome = until_ms.status();
    if (is_single) ORRERY_PROBE(context.probes, "redis.keyspace.single_command");
    if (!is_single && !is_lost) ORRERY_PROBE(context.probes, "redis.keyspace.pipeline");
  }
  if (is_lost) {
    MoveToFreshKeys();
  } else if (watch_ && invariant_.settled()) {
    watch_->OnCommands(executed.commands, invariant_.reference(), invariant_.now_ms());
  }
  return outcome;
}

/// Each page shares a transaction with a change, which also tells exactly what was present at that page.
Status KeyspaceClient::Iterate(const Context& context, CommandGrammar& grammar, Random& random) {
  Focus(grammar);
  RedisWords scan = grammar.DrawScan();
  Bytes& cursor = scan[CursorIndex(scan)];
  const RedisWords unfiltered(scan.begin(), scan.begin() + static_cast<ptrdiff_t>(CursorIndex(scan)) + 3);
  const size_t elements = invariant_.reference().Candidates(unfiltered, invariant_.now_ms()).size();
  Bytes& count = scan[CursorIndex(scan) + 2];
  count = std::to_string(std::stoull(count) + (scan[0] == "SCAN" ? 0 : elements / kCursorPagesMax));
  std::set<Bytes> missing;
  size_t pages = 0;
  do {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer page,
                            SendTransaction(context, {grammar.DrawChangeOf(scan), scan}, Wrapper::kMulti, random));
    if (page.parts.size() != 2) return Status::Ok();  // An error, which was compared with the reference's.
    const std::set<Bytes> present = invariant_.reference().Candidates(scan, invariant_.now_ms());
    if (++pages == 1) missing = present;
    std::erase_if(missing, [&](const Bytes& element) { return !present.contains(element); });
    for (const RedisWords& element : ChosenElements(scan, page)) missing.erase(element.front());
    cursor = page.parts[0].text;
  } while (cursor != "0");
  if (pages > 1) ORRERY_PROBE(context.probes, "redis.keyspace.cursor_finished");
  if (!missing.empty()) {
    Report("an iteration with " + DescribeRedisWords(scan) + " missed '" + Printable(*missing.begin()) + "'");
  }
  return Status::Ok();
}

RedisCommands KeyspaceClient::InventoryCommands(const std::vector<Bytes>& types,
                                                std::vector<size_t>& type_indexes) const {
  RedisCommands commands = {RedisWords{"TIME"}, {"PEXPIRETIME", StampKey()}};
  for (const uint32_t database : {CommandGrammar::kOtherDatabase, database_}) {
    commands.push_back({"SELECT", std::to_string(database)});
    for (const Bytes& key : CommandGrammar::Keys(prefix_, Suffix())) {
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
  ORRERY_RETURN_IF_ERROR(Prepare(context, 0));
  RedisRequest request = RequestOf(context, {});
  std::vector<RedisAnswer> replies;
  // How to read a key depends on its type, so this repeats until the types were known beforehand.
  for (std::vector<Bytes> types, assumed; types.empty() || types != assumed;) {
    assumed = std::exchange(types, {});
    std::vector<size_t> type_indexes;
    request.commands = InventoryCommands(assumed, type_indexes);
    ORRERY_ASSIGN_OR_RETURN(replies, context.link.Transact(request.commands, context.deadline));
    for (const size_t index : type_indexes) types.push_back(replies[index].text);
  }
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, RedisTimeIn(replies[0]));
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
