#include "workloads/redis/connection_script.h"

#include <algorithm>

#include "workloads/redis/command_grammar.h"

namespace orrery {
namespace {

using Script = std::vector<ScriptedCommand>;

Script AuthenticationScript(const Bytes& name, const Bytes& password, Random& random) {
  if (password.empty()) {
    return {{{"AUTH", "any"}, "ERR AUTH <password> called without any password*"},
            {{"AUTH", "nobody", "any"}, "WRONGPASS*", RedisNeed::kUsers},
            {{"AUTH", "default", "any"}, "OK"}};
  }
  const Bytes near_misses[] = {"", password.substr(0, password.size() - 1), password + password, password + '\0'};
  const Bytes& wrong = near_misses[random.Below(std::size(near_misses))];
  constexpr size_t kWordsBeforeAuthMax = 10;  // More are a protocol error.
  CommandGrammar grammar(name + "/", 0, random);
  RedisWords drawn = grammar.DrawSingle();
  while (drawn.size() > kWordsBeforeAuthMax) drawn = grammar.DrawSingle();
  const ScriptedCommand logins[] = {{{"AUTH", password}, "OK"},
                                    {{"AUTH", "default", password}, "OK"},
                                    {{"HELLO", "2", "AUTH", "default", password}, "[server redis *"}};
  return {{{"SET", name, "before AUTH"}, "NOAUTH*"},
          {{"AUTH", wrong}, "WRONGPASS*"},
          {{"AUTH", "nobody", password}, "WRONGPASS*", RedisNeed::kUsers},
          {{"HELLO", "3", "AUTH", "default", wrong}, "WRONGPASS*"},
          {{"HELLO", "2"}, "NOAUTH*"},
          {{"MULTI"}, "NOAUTH*"},
          {{"RPUSH", name, "after a wrong password"}, "NOAUTH*"},
          {drawn, "NOAUTH*"},
          logins[random.Below(std::size(logins))]};
}

Script SettingsScript() {
  return {{{"CLIENT", "GETNAME"}, "nil"},
          {{"CLIENT", "SETNAME", "scripted"}, "OK"},
          {{"CLIENT", "SETNAME", "two words"}, "ERR Client names cannot*"},
          {{"CLIENT", "GETNAME"}, "scripted"},
          {{"CLIENT", "INFO"}, "id=*"},
          {{"CLIENT", "LIST"}, "id=*"},
          {{"CLIENT", "REPLY", "OFF"}, ""},
          {{"CLIENT", "SETNAME", "silently"}, ""},
          {{"CLIENT", "REPLY", "ON"}, "OK"},
          {{"CLIENT", "REPLY", "SKIP"}, ""},
          {{"PING"}, ""},
          {{"CLIENT", "GETNAME"}, "silently"},
          {{"ACL", "WHOAMI"}, "default"},
          {{"WAIT", "0", "0"}, "*"},
          {{"HELLO", "4"}, "NOPROTO*"},
          {{"HELLO"}, "[server redis version 7.0.0 proto 2 *"},
          {{"SELECT", "16"}, "ERR DB index is out of range"},
          {{"ROLE"}, "[master 0 []]"},
          {{"ASKING"}, "OK"},
          {{"READONLY"}, "OK"},
          {{"READWRITE"}, "OK"},
          {{"CLUSTER", "KEYSLOT", "{123456789}"}, "12739"},
          {{"SENTINEL", "MYID"}, "0000*"},
          {{"LATENCY", "LATEST"}, "[]"},
          {{"SLOWLOG", "GET", "0"}, "[]"},
          {{"INFO", "cluster"}, "# Cluster\r\ncluster_enabled:0\r\n"}};
}

Script DiscardScript(const Bytes& name) {
  return {{{"WATCH", name}, "OK", RedisNeed::kCluster},
          {{"UNWATCH"}, "OK"},
          {{"MULTI"}, "OK"},
          {{"SET", name, "discarded"}, "QUEUED"},
          {{"DISCARD"}, "OK"},
          {{"EXEC"}, "ERR EXEC without MULTI"},
          {{"MULTI"}, "OK"},
          {{"SET", name, "aborted"}, "QUEUED"},
          {{"GET"}, "ERR wrong number of arguments*"},
          {{"EXEC"}, "EXECABORT*"}};
}

Script SubscriptionScript(const Bytes& name) {
  const Bytes pattern = GlobOfPrefix(name + "/");
  return {{{"SUBSCRIBE", name}, "[subscribe " + name + " 1]"},
          {{"PSUBSCRIBE", pattern}, "[psubscribe " + pattern + " 2]"},
          {{"SET", name, "while subscribed"}, "ERR Can't execute 'set'*"},
          {{"PING"}, "[pong ]"},
          {{"UNSUBSCRIBE"}, "[unsubscribe " + name + " 1]"},
          {{"PUNSUBSCRIBE"}, "[punsubscribe " + pattern + " 0]"},
          {{"SSUBSCRIBE", name}, "[ssubscribe " + name + " 1]"},
          {{"SUNSUBSCRIBE"}, "[sunsubscribe " + name + " 0]"},
          {{"SPUBLISH", name, "to nobody"}, "0"},
          {{"PUBSUB", "NUMSUB", name}, "[" + name + " 0]"},
          {{"PUBLISH", name, "to nobody"}, "0"}};
}

}  // namespace

bool ScriptedCommand::Accepts(const RedisAnswer& answer) const {
  const std::string text = answer.ToString();
  return reply.ends_with('*') ? text.starts_with(std::string_view(reply).substr(0, reply.size() - 1)) : text == reply;
}

Script DrawConnectionScript(const Bytes& name, const Bytes& password, Random& random) {
  Script script = AuthenticationScript(name, password, random);
  const Script ending = {{{"EXISTS", name}, "0", RedisNeed::kCluster},
                         {{"RESET"}, "RESET"},
                         {{"CLIENT", "GETNAME"}, password.empty() ? "nil" : "NOAUTH*"},
                         {{"QUIT"}, "OK"}};
  for (const Script& part : {SettingsScript(), DiscardScript(name), SubscriptionScript(name), ending}) {
    script.insert(script.end(), part.begin(), part.end());
  }
  return script;
}

}  // namespace orrery
