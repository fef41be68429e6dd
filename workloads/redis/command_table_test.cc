#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/event_names.h"
#include "server/redis/session/all_commands.h"
#include "workloads/redis/command_grammar.h"
#include "workloads/redis/connection_script.h"
#include "workloads/redis/reference.h"

namespace orrery {
namespace {

/// The commands that the workload does not compare with its reference, and why. property_test.cc sends them all.
const std::map<Bytes, std::string> kNotSent = {
    {"bgsave", "only `orrery redis` takes backups; tests/operations/embedded_backup_test.py sends it"},
    {"lastsave", "as bgsave"},
    {"eval", "the reference has no interpreter; KeyspaceClient sends drawn commands through it"},
    {"eval_ro", "as eval"},
    {"evalsha", "as eval"},
    {"evalsha_ro", "as eval"},
    {"script", "the reference has no interpreter; ScriptOperations sends it"},
    {"fcall", "as script"},
    {"fcall_ro", "as script"},
    {"function", "as script"},
    {"monitor", "it shows other clients' commands; ScriptOperations sends it"},
    {"flushall", "it would delete the keys of every other client; FLUSHDB runs the same function"},
};

/// The names of the commands that the workload draws and that succeed at least once.
std::set<Bytes> SuccessfulCommands() {
  constexpr uint32_t kDatabase = 1;
  std::set<Bytes> names;
  RedisReference reference(kDatabase);
  Random random(1);
  for (uint64_t now_ms = 1000; now_ms < 200'000; now_ms += 100) {
    CommandGrammar grammar("k/", now_ms, random);
    const RedisWords scan = grammar.DrawScan();
    for (const RedisCommands& commands :
         {now_ms % 5000 == 0 ? grammar.DrawPopulation() : grammar.DrawSequence(true), grammar.DrawFlush(kDatabase),
          RedisCommands{grammar.DrawSingle(), grammar.DrawChangeOf(scan), scan}}) {
      const std::vector<RedisAnswer> replies = reference.Run({.commands = commands}, now_ms);
      for (size_t i = 0; i < commands.size(); ++i) {
        if (replies[i].kind != RedisAnswer::Kind::kError) names.insert(ToLower(commands[i][0]));
      }
    }
  }
  for (const ScriptedCommand& command : DrawConnectionScript("name", "password", random)) {
    if (!command.reply.starts_with("NOAUTH")) names.insert(ToLower(command.words[0]));
  }
  return names;
}

TEST_CASE("Refusals: a Redis command may be refused only for lack of what it needs") {
  using enum RedisNeed;
  const auto code = [](RedisNeed need, const Bytes& error) {
    return RedisRefusalIn({.kind = RedisAnswer::Kind::kError, .text = error}, need).code();
  };
  CHECK(code(kConnection, "OOM above limits.memory_bytes") == StatusCode::kTimeout);
  CHECK(code(kConnection, "OOM the disks are full") == StatusCode::kOk);
  CHECK(code(kConnection, "TRYAGAIN later") == StatusCode::kOk);
  CHECK(code(kUsers, "TRYAGAIN later") == StatusCode::kTimeout);
  CHECK(code(kUsers, "UNKNOWN outcome") == StatusCode::kOk);
  CHECK(code(kCluster, "UNKNOWN outcome") == StatusCode::kUnknownOutcome);
  CHECK(code(kCluster, "ERR needs cluster version 3") == StatusCode::kOk);
  CHECK(code(kUpgrade, "ERR needs cluster version 3") == StatusCode::kVersionMismatch);
  CHECK(code(kUpgrade, "ERR other") == StatusCode::kOk);
  CHECK(RedisRefusalIn({.kind = RedisAnswer::Kind::kText, .text = "TRYAGAIN is this value"}).ok());
}

TEST_CASE("Redis commands: each one that writes has a rule for its keyspace events") {
  const RedisCommandTable server = AllRedisCommands();
  for (const auto& entry : server.by_name()) {
    const RedisCommand* const command = entry.second;
    CHECK_MESSAGE(HasRedisEventRule(*command) == ((command->flags & kRedisWrites) != 0), command->name);
  }
}

TEST_CASE("Redis workload: every command of the server is either sent or listed with a reason") {
  const RedisCommandTable server = AllRedisCommands();
  const std::set<Bytes> sent = SuccessfulCommands();
  for (const auto& entry : server.by_name()) {
    const Bytes name(entry.first);
    INFO(name);
    CHECK(sent.contains(name) != kNotSent.contains(name));
  }
  CHECK(sent.size() + kNotSent.size() == server.by_name().size());
}

TEST_CASE("Redis workload: drawn commands write no key that an inventory would miss") {
  RedisReference reference(1);
  Random random(2);
  CommandGrammar grammar("k[*/", 1000, random);
  const std::vector<Bytes> known = CommandGrammar::Keys("k[*/");
  for (int i = 0; i < 1000; ++i) {
    reference.Run({.commands = grammar.DrawSequence(true)}, 1000);
    const auto keys = reference.Run({.commands = {{"KEYS", "*"}, {"KEYS", GlobOfPrefix("k[*/")}}}, 1000);
    REQUIRE(keys[0] == keys[1]);
    for (const RedisAnswer& key : keys[0].parts) REQUIRE(std::count(known.begin(), known.end(), key.text) == 1);
  }
}

}  // namespace
}  // namespace orrery
