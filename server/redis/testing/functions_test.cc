#include <doctest/doctest.h>

#include <string>

#include "server/redis/testing/service_fixture.h"

namespace orrery::testing {
namespace {

std::string LoadLibrary(const RedisRig& rig, const Bytes& name, const Bytes& code) {
  return rig.Ask({"FUNCTION", "LOAD", "REPLACE", "#!lua name=" + name + "\n" + code}).ToString();
}

Bytes Returning(const Bytes& function, const Bytes& value) {
  return "redis.register_function('" + function + "', function(keys, words) return " + value + " end) ";
}

TEST_CASE("Redis functions: a library that is refused changes nothing") {
  WithEachRedis([](const RedisRig& rig) {
    CHECK(LoadLibrary(rig, "a", Returning("f", "{keys[1], words[1]}")) == "a");
    CHECK(LoadLibrary(rig, "b", Returning("g", "2")) == "b");
    const std::pair<Bytes, std::string> refusals[] = {
        {"", "ERR No functions registered"},
        {"return (", "ERR Error compiling function: user_function:2:"},
        {Returning("new", "1") + Returning("G", "1"), "ERR Function G already exists"},
        {Returning("new", "1") + Returning("new", "1"), "ERR Function new already exists"},
        {Returning("two words", "1"), "Function names can only contain"},
        {"redis.call('set', 'k', 1)", "commands can only be called by a function"},
        {"redis.register_function('new', 1)", "second argument to redis.register_function must be a function"},
        {"redis.register_function(nil, type)", "first argument to redis.register_function must be a string"},
        {"redis.register_function('new')", "only applicable to Lua table"},
        {"redis.register_function{callback=type}", "must get a function name argument"},
        {"redis.register_function{function_name='new'}", "must get a callback argument"},
        {"redis.register_function{function_name='new', callback=type, flags={'x'}}", "unknown flag"},
        {"redis.register_function{function_name='new', callback=type, x=1}", "unknown argument"},
        {"for i = 1, 5000 do redis.register_function('f' .. i, type) end", "at most 4096 functions"},
        {"error({})", "ERR Error registering functions: unknown error"}};
    for (const auto& refusal : refusals) {
      const std::string reply = LoadLibrary(rig, "a", refusal.first);
      CHECK_MESSAGE(reply.find(refusal.second) != std::string::npos, reply);
    }
    CHECK(rig.Ask({"FCALL", "F", "1", "key", "word"}).ToString() == "[key word]");
    CHECK(rig.Ask({"FCALL", "new", "0"}).text == "ERR Function not found");
    CHECK(rig.Rows().size() == 4);
  });
}

TEST_CASE("Redis functions: the name of a library may stand in quotes") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    for (const Bytes name : {"\"a\"", "'a'"}) CHECK(LoadLibrary(rig, name, Returning("f", "1")) == "a");
    for (const Bytes name : {"\"a", "\"", "\"\"", "'a\""}) {
      CHECK(LoadLibrary(rig, name, Returning("f", "1")).find("Library names can only contain") != Bytes::npos);
    }
    CHECK(LoadLibrary(rig, "a name=b", "").find("given multiple times") != Bytes::npos);
    CHECK(rig.Ask({"FCALL", "f", "x"}).text == "ERR Bad number of keys provided");
  });
}

TEST_CASE("Redis functions: a replaced library loses its old functions, and no-writes is enforced") {
  WithEachRedis([](const RedisRig& rig) {
    LoadLibrary(rig, "a", Returning("old", "1"));
    LoadLibrary(rig, "a",
                Returning("set", "redis.call('set', 'k', 1)") +
                    Returning("late", "redis.register_function('x', type)") +
                    "redis.register_function{function_name='lies', flags={'no-writes'}, callback=function() "
                    "redis.call('del', 'k') end}");
    CHECK(rig.Ask({"FCALL", "old", "0"}).text == "ERR Function not found");
    CHECK(rig.Ask({"FCALL_RO", "set", "0"}).text.starts_with("ERR Can not execute a script with write flag"));
    CHECK(rig.Ask({"FCALL", "set", "0"}).Is("OK"));
    CHECK(rig.Ask({"FCALL", "lies", "0"}).text ==
          "ERR Write commands are not allowed from read-only scripts. script: lies, on @user_function:2.");
    CHECK(rig.Ask({"FCALL", "late", "0"}).text.find("only be called on FUNCTION LOAD") != Bytes::npos);
    CHECK(rig.Ask({"FLUSHALL"}).Is("OK"));
    CHECK(rig.Ask({"FUNCTION", "STATS"}).ToString() ==
          "[running_script nil engines [LUA [libraries_count 1 functions_count 3]]]");
  });
}

TEST_CASE("Redis functions: a restore takes all libraries or none, and a flush removes malformed rows") {
  WithEachRedis([](const RedisRig& rig) {
    LoadLibrary(rig, "a", Returning("f", "1"));
    LoadLibrary(rig, "b", Returning("g", "2"));
    const Bytes payload = rig.Ask({"FUNCTION", "DUMP"}).text;
    CHECK(rig.Ask({"FUNCTION", "DELETE", "a"}).Is("OK"));
    CHECK(rig.Ask({"FUNCTION", "RESTORE", payload}).text == "ERR Library 'b' already exists");
    CHECK(rig.Ask({"FCALL", "f", "0"}).text == "ERR Function not found");
    rig.PutRow("redis/.functions/lb", "\xff");
    CHECK(rig.Ask({"FUNCTION", "LIST"}).text.starts_with("ERR invalid record at 'redis/.functions/lb'"));
    CHECK(rig.Ask({"FUNCTION", "RESTORE", payload, "FLUSH"}).Is("OK"));
    CHECK(rig.Ask({"FUNCTION", "DUMP"}).text == payload);
  });
}

}  // namespace
}  // namespace orrery::testing
