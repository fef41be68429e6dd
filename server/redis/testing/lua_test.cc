#include <doctest/doctest.h>

#include <lua5.1/lua.hpp>

#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/lua/sha1.h"
#include "server/redis/testing/service_fixture.h"

namespace orrery::testing {
namespace {

std::string Eval(const RedisRig& rig, const Bytes& script) {
  return rig.Ask({"EVAL", script, "0"}).ToString();
}

Bytes ErrorOf(const RedisRig& rig, const Bytes& script) {
  const RedisAnswer answer = rig.Ask({"EVAL", script, "0"});
  return answer.kind == RedisAnswer::Kind::kError ? answer.text : "no error: " + answer.ToString();
}

RedisAnswer Answer(const RedisRig& rig, RedisVisit& visit) {
  return visit.TakeAnswer(rig.After()).value();
}

TEST_CASE("Lua: values are converted as in Redis") {
  WithEachRedis([](const RedisRig& rig) {
    CHECK(Eval(rig, "return {1, 2.9, 'a', true, false, {ok='fine'}, nil, 7}") == "[1 2 a 1 nil fine]");
    CHECK(rig.Ask({"EVAL", "return {KEYS[1], ARGV[1], #ARGV}", "1", "k", "v", "w"}).ToString() == "[k v 2]");
    CHECK(Eval(rig, "redis.call('set', 'k', 2^53) return {redis.call('get', 'k'), redis.call('get', 'none')}") ==
          "[9007199254740992 nil]");
    CHECK(Eval(rig, "redis.setresp(3) redis.call('hset', 'h', 'f', 1) return redis.call('hgetall', 'h').map.f") == "1");
    CHECK(Eval(rig, "return cjson.decode(cjson.encode({a={1,'x'}})).a") == "[1 x]");
    CHECK(Eval(rig, "return {cmsgpack.unpack(cmsgpack.pack(-129, 2^40, {'a', {}}, ('x'):rep(3)))}") ==
          "[-129 1099511627776 [a []] xxx]");
    CHECK(Eval(rig, "return {struct.unpack('>hBc0', struct.pack('>hBc0', -2, 2, 'ab'))}") == "[-2 ab 6]");
    CHECK(Eval(rig, "return {bit.tohex(bit.bxor(5, 3), -2^31), redis.sha1hex(''):sub(1, 6)}") == "[00000006 da39a3]");
    CHECK(Eval(rig, "math.randomseed(7) return math.random(1000000)") == "266445");
    CHECK(Eval(rig, "redis.call('select', 1) return redis.call('exists', 'k')") == "0");
    CHECK(rig.Ask({"EVAL", "return redis.call('blpop', KEYS[1], 0)", "1", "empty"}).ToString() == "nil");
  });
}

TEST_CASE("Lua: an error keeps earlier writes, and a limit undoes them") {
  WithEachRedis([](const RedisRig& rig) {
    const Bytes script = "redis.call('incr', 'n')\nredis.call('lpush', 'n', 1)";
    CHECK(ErrorOf(rig, script) == "WRONGTYPE Operation against a key holding the wrong kind of value script: " +
                                      lua::Sha1Hex(script) + ", on @user_script:2.");
    CHECK(ErrorOf(rig, "redis.call('incr', 'n') local s = 'x' while true do s = s .. s end").find("memory") !=
          Bytes::npos);
    CHECK(rig.Ask({"GET", "n"}).Is("1"));
    CHECK(rig.Ask({"EVAL_RO", "return redis.call('del', 'n')", "0"}).text.starts_with("ERR Write commands"));
  });
}

TEST_CASE("Lua: a long script runs alike whether it is loaded, was loaded before, or was evicted") {
  constexpr int kScripts = 40;  // More than an interpreter keeps.
  const auto script = [](int number) {
    return "local padding = '" + Bytes(static_cast<size_t>(number) * 4000, 'p') +
           "' local before = string.mark pcall(rawset, string, 'mark', 1)\n"
           "if ARGV[1] == 'fail' then error('failed') end return {#padding, ARGV[1], tostring(before)}";
  };
  WithEachRedis([&](const RedisRig& rig) {
    for (int round = 0; round < 2; ++round) {
      for (int i = 0; i < kScripts; ++i) {
        const std::string size = std::to_string(i * 4000);
        CHECK(rig.Ask({"EVAL", script(i), "0", "a"}).ToString() == "[" + size + " a nil]");
        CHECK(rig.Ask({"EVAL", script(i), "0", "fail"}).text.ends_with("on @user_script:2."));
        CHECK(rig.Ask({"EVAL", script(i), "0", "b"}).ToString() == "[" + size + " b nil]");
      }
    }
  });
}

TEST_CASE("Lua: reading ahead changes no reply") {
  const Bytes script = R"(
    math.randomseed(ARGV[1])
    local r, replies = math.random, {}
    local function value() return ARGV[1] + 0 > 130 and r(50) == 1 and ('v'):rep(5000) or r(5) end
    for step = 1, 60 do
      local commands = {
        {'hset', 'h', r(40), value()}, {'hdel', 'h', r(40)}, {'hincrby', 'h', r(40), 1}, {'hget', 'h', r(40)},
        {'hgetall', 'h'}, {'hmget', 'h', r(40), r(40)}, {'lpush', 'l', value(), value()}, {'rpush', 'l', value(), 1},
        {'rpop', 'l'}, {'lpop', 'l', r(2)}, {'lrem', 'l', -1, r(5)}, {'rpoplpush', 'l', 'm'}, {'lrange', 'm', 0, -1},
        {'lrem', 'm', 1, r(5)}, {'xadd', 'x', 'maxlen', 50, ARGV[1] .. '-' .. step, 'f', value()},
        {'xadd', 'x', ARGV[1] .. '-' .. step, 'f', 1}, {'xtrim', 'x', 'maxlen', r(20, 60)},
        {'xrange', 'x', '-', '+', 'count', r(50)}, {r(20) == 1 and 'del' or 'exists', ({'h', 'l', 'x'})[r(3)]}}
      replies[step] = redis.pcall(unpack(commands[r(#commands)]))
    end
    return replies)";
  std::vector<std::string> replies;
  constexpr size_t kRuns = 150;
  WithEachRedis([&](const RedisRig& rig) {
    for (size_t i = 1; i <= kRuns; ++i) replies.push_back(rig.Ask({"EVAL", script, "0", std::to_string(i)}).ToString());
  });
  for (size_t i = 0; i < kRuns; ++i) {
    REQUIRE(replies[i].starts_with("["));
    REQUIRE(replies[i] == replies[kRuns + i]);  // The embedded storage does not read ahead.
  }
}

TEST_CASE("Lua: a script reads its own writes, and not those of a command that was undone") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"HSET", "h", "f", "old"});
    CHECK(Eval(rig,
               "local r = {redis.call('hget', 'h', 'f')} redis.call('hset', 'h', 'f', 'new') r[2] = redis.call('hget', "
               "'h', "
               "'f') redis.call('hset', 'fresh', 'f', 1) r[3] = redis.call('hmget', 'fresh', 'f', 'g') return r") ==
          "[old new [1 nil]]");
    RedisVisit client = rig.Connect();
    const Bytes undone = "redis.call('hset', 'h', 'f', 'lost') redis.call('hget', 'h', 'f') return ('x'):rep(1e12)";
    REQUIRE(client.Send({{"MULTI"}, {"EVAL", undone, "0"}, {"HGET", "h", "f"}, {"EXEC"}}, rig.After()).ok());
    for (int i = 0; i < 3; ++i) Answer(rig, client);
    CHECK(Answer(rig, client).parts.at(1).Is("new"));
  });
}

TEST_CASE("Lua: scripts cannot leave the sandbox, outrun their limits or affect the next script") {
  const std::pair<const char*, const char*> cases[] = {
      {"while true do pcall(function() while true do end end) end", "Script killed"},
      {"coroutine.wrap(function() while true do ('x'):rep(1e5) end end)()", "Script killed"},
      {"return ('a'):rep(40):find(('a*'):rep(40) .. 'b')", "Script killed"},
      {"return ('a'):rep(1e5):find(('a?'):rep(1e5))", "too complex"},
      {"return ('x'):rep(1e12)", "memory"},
      {"table.insert({}, -2^31, 1)", "Script killed"},
      {"return unpack({}, -2^31, 2^31 - 1)", "too many results"},
      {"local function f() return 1 + f() end return f()", "stack overflow"},
      {"local function f(s) return (s:gsub('.', f)) end return f('a')", "stack overflow"},
      {"local t = {} for i = 1, 50 do t = {t, t} end return cjson.encode(t)", "JSON is limited"},
      {"cjson.encode_sparse_array(false, 0) return cjson.encode({[2^30] = 1})", "JSON is limited"},
      {"cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(1e5))", "nested"},
      {"return cmsgpack.unpack(('\\145'):rep(1e6))", "stack overflow"},
      {"local s, t = ('x'):rep(1e6), {} for i = 1, 1000 do t[i] = s end return t", "Script killed"},
      {"return loadstring(string.dump(function() end))()", "attempt to call a nil value"},
      {"local _, globals = pairs(_G) globals.x = 1", "readonly table"},
      {"for name in pairs(_G) do if name == 'redis' then error(next(string) and 'listed') end end", "listed"},
      {"return io.open('f')", "nonexistent global variable 'io'"},
      {"return newproxy(true)", "nonexistent global variable"},
      {"a = 1", "readonly table"},
      {"getmetatable(_G).__index = {}", "readonly table"},
      {"redis.call = nil", "readonly table"},
      {"getmetatable('').__index.upper = nil error({})", "unknown error"},
      {"return redis.call('eval', 'return 1', 0)", "not allowed from script"},
      {"\x1bLua", "Error compiling"}};
  WithRedis(RedisBackend::kEmbedded, [&cases](const RedisRig& rig) {
    for (const auto& expected : cases) {
      const Bytes told = ErrorOf(rig, expected.first);
      INFO(Bytes(expected.first), ": ", told);
      CHECK(told.find(expected.second) != Bytes::npos);
      CHECK(Eval(rig, "return ('a'):upper() .. cjson.decode_max_depth()") == "A1000");
    }
  });
}

TEST_CASE("Lua: others are served beside an endless script, which SCRIPT KILL ends without effect") {
  WithEachRedis([](const RedisRig& rig) {
    RedisVisit endless = rig.Connect();
    const Bytes script = "redis.call('set', 'a', 1) while true do redis.call('exists', 'k' .. math.random()) end";
    REQUIRE(endless.Send({{"EVAL", script, "0"}}, rig.After()).ok());
    CHECK(Eval(rig, "return redis.call('incr', 'b')") == "1");
    for (int i = 0; i < 1000 && !rig.Ask({"SCRIPT", "KILL"}).Is("OK"); ++i) {
      rig.runtime.scheduler.SleepFor(milliseconds(10));
    }
    CHECK(Answer(rig, endless).text.starts_with("ERR Script killed"));
    CHECK(rig.Ask({"EXISTS", "a"}).number == 0);
    CHECK(rig.Ask({"SCRIPT", "KILL"}).text.starts_with("NOTBUSY"));
  });
}

TEST_CASE("Lua: scripts that come together each run and publish once, also if one needs its own transaction") {
  WithEachRedis([](const RedisRig& rig) {
    RedisVisit subscriber = rig.Connect();
    REQUIRE(subscriber.Ask({"SUBSCRIBE", "c"}, rig.After()).ok());
    const Bytes script =
        "local n = redis.call('incr', KEYS[1]) redis.call('publish', 'c', n) for i = 1, ARGV[1] do end return n";
    RedisVisit client = rig.Connect();
    int count = 0;
    for (const char* turns : {"1", "1000000"}) {
      REQUIRE(client.Send({{"EVAL", script, "1", "n", "1"}, {"EVAL", script, "1", "n", turns}}, rig.After()).ok());
      for (int i = 0; i < 2; ++i) {
        CHECK(Answer(rig, client).number == ++count);
        CHECK(Answer(rig, subscriber).ToString() == "[message c " + std::to_string(count) + "]");
      }
    }
  });
}

TEST_CASE("Lua: loaded scripts stay until SCRIPT FLUSH, and generated ones are bounded") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    const Bytes sha = rig.Ask({"SCRIPT", "LOAD", "return 'kept'"}).text;
    for (int i = 0, in_bucket = 0; in_bucket < 30; ++i) {
      const Bytes script = "return " + std::to_string(i);
      if (!lua::Sha1Hex(script).starts_with(sha.substr(0, 2))) continue;
      ++in_bucket;
      CHECK(Eval(rig, script) == std::to_string(i));
      CHECK(rig.Ask({"EVALSHA", lua::Sha1Hex(script), "0"}).number == i);
    }
    const auto is_script = [](const KeyValue& row) { return row.key.starts_with("redis/.scripts/"); };
    CHECK(std::ranges::count_if(rig.Rows(), is_script) == 17);
    rig.runtime.scheduler.SleepFor(seconds(2));
    CHECK(rig.Ask({"EVALSHA", sha, "0"}).Is("kept"));
    CHECK(rig.Ask({"SCRIPT", "FLUSH"}).Is("OK"));
    CHECK(rig.Ask({"EVALSHA", sha, "0"}).text.starts_with("NOSCRIPT"));
  });
}

TEST_CASE("Lua: addresses, and the order that follows from them, are the same in every interpreter") {
  // The two scripts overlap, so their heaps lie at different addresses.
  const Bytes script =
      "local t, r = {}, {} for i = 1, 20 do t[{}] = i end for k, v in pairs(t) do r[#r + 1] = v .. tostring(k) end "
      "redis.call('incr', KEYS[1]) for i = 1, 1e6 do end return r";
  WithRedis(RedisBackend::kCluster, [&](const RedisRig& rig) {
    RedisVisit first = rig.Connect();
    RedisVisit second = rig.Connect();
    REQUIRE(first.Send({{"EVAL", script, "1", "a"}}, rig.After()).ok());
    REQUIRE(second.Send({{"EVAL", script, "1", "b"}}, rig.After()).ok());
    const RedisAnswer answer = Answer(rig, first);
    CHECK(answer.parts.size() == 20);
    CHECK(Answer(rig, second) == answer);
  });
}

/// Everything that the four pattern functions make of one text and pattern.
constexpr const char* kPatternScript = R"lua(
  local out = {}
  local function note(ok, ...)
    for _, value in ipairs({...}) do out[#out + 1] = ok and tostring(value) or 'error' end
    out[#out + 1] = '|'
  end
  local text, pattern = ARGV[1], ARGV[2]
  note(pcall(string.find, text, pattern))
  note(pcall(string.match, text, pattern, -3))
  note(pcall(string.gsub, text, pattern, '<%1%%%0>'))
  note(pcall(string.gsub, text, pattern, {a = 'A', b = false}, 2))
  note(pcall(function() for a, b in string.gmatch(text, pattern) do note(true, a, b) end end))
  return table.concat(out, ' '))lua";

TEST_CASE("Lua: every byte of a string counts for its hash") {
  lua_State* state = luaL_newstate();
  luaL_openlibs(state);
  // A table lists its keys by hash. With equal hashes, the order would only depend on that of the insertions.
  const char* script = R"(
      local function order(at)
        local keys, numbers = {}, {}
        for i = 1, 64 do keys[('a'):rep(at) .. string.char(i) .. ('a'):rep(300 - at)] = i end
        for _, i in pairs(keys) do numbers[#numbers + 1] = i end
        collectgarbage('step')
        return table.concat(numbers, ' ')
      end
      local orders, count = {}, 0
      for at = 0, 300 do
        assert(order(at) == order(at))
        if not orders[order(at)] then count = count + 1 end
        orders[order(at)] = true
      end
      return count)";
  REQUIRE(luaL_dostring(state, script) == 0);
  CHECK(lua_tonumber(state, -1) == 301);
  lua_close(state);
}

TEST_CASE("Lua: patterns match as those of Lua's own library") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    const std::unique_ptr<lua_State, void (*)(lua_State*)> plain(luaL_newstate(), lua_close);
    luaL_openlibs(plain.get());
    const Bytes function = Bytes("local ARGV = {...}") + kPatternScript;
    const std::vector<Bytes> items = {"a",    "b",     ".", "%a", "%d",   "%W",     "[ab]", "[^a]", "[a-c]",
                                      "[]]",  "[%d-]", "*", "+",  "-",    "?",      "(",    ")",    "()",
                                      "(a*)", "^",     "$", "%1", "%b()", "%f[%w]", "%",    "["};
    Random random(1);
    RedisVisit client = rig.Connect();
    for (int i = 0; i < 5000; ++i) {
      Bytes text;
      Bytes pattern;
      for (uint64_t left = random.Below(9); left > 0; --left) text += "aab1 ()-]"[random.Below(9)];
      for (uint64_t left = random.Below(6); left > 0; --left) pattern += items[random.Below(items.size())];
      REQUIRE(luaL_loadstring(plain.get(), function.c_str()) == 0);
      lua_pushstring(plain.get(), text.c_str());
      lua_pushstring(plain.get(), pattern.c_str());
      REQUIRE(lua_pcall(plain.get(), 2, 1, 0) == 0);
      INFO(text, " / ", pattern);
      REQUIRE(client.Ask({"EVAL", kPatternScript, "0", text, pattern}, rig.After()).value().text ==
              Bytes(lua_tostring(plain.get(), -1)));
      lua_pop(plain.get(), 1);
    }
  });
}

}  // namespace
}  // namespace orrery::testing
