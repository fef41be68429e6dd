#include "server/redis/commands/collections/sorted_set.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/random.h"
#include "server/redis/testing/memory_client.h"

// Sorted sets after many of their members were removed: nothing is lost, and nobody steps over what is gone.

namespace orrery {
namespace {

using Entry = RedisSortedSet::Entry;
using Client = testing::RedisMemoryClient;

Bytes Told(const std::vector<Entry>& entries) {
  RespWriter reply;
  TellEntries(reply, entries, true);
  return reply.out();
}

/// Random commands, and what should be there after them.
class Story {
 public:
  explicit Story(uint64_t seed) : random_(seed) {}

  /// Thousands of members, nearly all of which are removed at once.
  void Crowd() {
    const Bytes key = Key();
    RespCommand add = {"zadd", key};
    for (int i = 0; i < 6000; ++i) {
      const Bytes member = "m" + std::to_string(i);
      model_[key][member] = i % 10;
      add.insert(add.end(), {std::to_string(i % 10), member});
    }
    client_(add);
    const int64_t first = random_.Between(0, 20);
    const int64_t last = -random_.Between(1, 20);
    client_({"zremrangebyrank", key, std::to_string(first), std::to_string(last)});
    RemoveSlice(key, first, last);
  }

  void Step() {
    static constexpr void (Story::*kSteps[])() = {
        &Story::Add,        &Story::Add,        &Story::Increment,    &Story::Remove,        &Story::Remove,
        &Story::Pop,        &Story::Pop,        &Story::RemoveByRank, &Story::RemoveByScore, &Story::RemoveByMember,
        &Story::StoreUnion, &Story::StoreRange, &Story::Rename,       &Story::Copy,          &Story::Expire};
    (this->*kSteps[random_.Below(std::size(kSteps))])();
  }

  void Check() {
    for (const char* key : {"a", "b", "c"}) {
      const std::vector<Entry> all = Sorted(key);
      CHECK(client_({"zrange", key, "0", "-1", "WITHSCORES"}) == Told(all));
      CHECK(client_({"zcard", key}) == ":" + std::to_string(all.size()) + "\r\n");
      if (all.empty()) continue;
      CHECK(client_({"zrange", key, "0", "0", "WITHSCORES"}) == Told({all.front()}));
      CHECK(client_({"zrevrange", key, "0", "0", "WITHSCORES"}) == Told({all.back()}));
      const size_t rank = random_.Below(all.size());
      CHECK(client_({"zrank", key, all[rank].member}) == ":" + std::to_string(rank) + "\r\n");
      CheckMemberRange(key);
      const double low = Score();
      const double high = low + 2;
      std::vector<Entry> part = all;
      std::erase_if(part, [&](const Entry& entry) { return entry.score < low || entry.score > high; });
      CHECK(client_({"zrangebyscore", key, FormatDouble(low), FormatDouble(high), "WITHSCORES"}) == Told(part));
    }
  }

 private:
  void CheckMemberRange(const Bytes& key) {
    const Bytes low = OldMember(key);
    const Bytes high = Member();
    std::vector<Entry> part;
    for (const auto& [member, score] : model_[key]) {
      if (member > low && member <= high) part.push_back({.member = member});
    }
    CHECK(client_({"zlexcount", key, "(" + low, "[" + high}) == ":" + std::to_string(part.size()) + "\r\n");
    std::reverse(part.begin(), part.end());
    part.resize(std::min<size_t>(part.size(), 3));
    RespWriter last;
    TellEntries(last, part, false);
    CHECK(client_({"zrevrangebylex", key, "[" + high, "(" + low, "LIMIT", "0", "3"}) == last.out());
  }

  Bytes Key() { return Bytes(1, static_cast<char>('a' + random_.Below(3))); }
  double Score() {
    if (random_.Below(20) == 0) return random_.Below(2) == 0 ? -HUGE_VAL : HUGE_VAL;
    return static_cast<double>(random_.Between(-2, 22)) / 2;
  }
  Bytes Member() {
    switch (random_.Below(6)) {
      // Around the lengths at which rows are shortened, and far beyond.
      case 4: {
        const Bytes shared(4010 + random_.Below(80), 'm');
        return shared + std::to_string(random_.Below(4));
      }
      case 5: return Bytes(5000, 'm') + std::to_string(random_.Below(40));
      case 0: return Bytes(random_.Below(60), '\xff');
      case 1: return Bytes(45, 'm') + std::to_string(random_.Below(4));
      default: return "m" + std::to_string(random_.Below(6000));
    }
  }
  /// Of those that are there, if there are any.
  Bytes OldMember(const Bytes& key) {
    const auto& members = model_[key];
    return members.empty()
               ? Member()
               : std::next(members.begin(), static_cast<std::ptrdiff_t>(random_.Below(members.size())))->first;
  }

  std::vector<Entry> Sorted(const Bytes& key) {
    std::vector<Entry> entries;
    for (const auto& [member, score] : model_[key]) entries.push_back({.member = member, .score = score});
    std::stable_sort(entries.begin(), entries.end(), [](const Entry& a, const Entry& b) { return a.score < b.score; });
    return entries;
  }
  /// As Redis counts: negative from the end, both are in it.
  std::vector<Entry> RemoveSlice(const Bytes& key, int64_t first, int64_t last) {
    const std::vector<Entry> all = Sorted(key);
    const auto size = static_cast<int64_t>(all.size());
    if (first < 0) first = std::max<int64_t>(0, first + size);
    if (last < 0) last += size;
    std::vector<Entry> removed;
    for (int64_t i = first; i <= std::min(last, size - 1); ++i) removed.push_back(all[static_cast<size_t>(i)]);
    for (const Entry& entry : removed) model_[key].erase(entry.member);
    return removed;
  }

  void Add() {
    const Bytes key = Key();
    static const std::vector<RespCommand> kOptions = {{}, {}, {"NX"}, {"XX"}, {"GT"}, {"LT", "CH"}, {"XX", "GT"}};
    const RespCommand& options = kOptions[random_.Below(kOptions.size())];
    const auto has = [&](const char* option) { return std::count(options.begin(), options.end(), option) > 0; };
    RespCommand words = {"zadd", key};
    words.insert(words.end(), options.begin(), options.end());
    for (uint64_t i = 0; i <= random_.Below(3); ++i) {
      const Bytes member = random_.Below(2) == 0 ? Member() : OldMember(key);
      const double score = Score();
      words.insert(words.end(), {FormatDouble(score), member});
      auto& members = model_[key];
      const auto old = members.find(member);
      if (old == members.end() ? has("XX") : has("NX")) continue;
      if (old != members.end() && ((has("GT") && score <= old->second) || (has("LT") && score >= old->second)))
        continue;
      members[member] = score;
    }
    client_(words);
  }
  void Increment() {
    const Bytes key = Key();
    const Bytes member = OldMember(key);
    const auto by = static_cast<double>(random_.Between(-3, 3));
    client_({"zincrby", key, FormatDouble(by), member});
    model_[key][member] += by;
  }
  void Remove() {
    const Bytes key = Key();
    RespCommand words = {"zrem", key, Member()};
    for (uint64_t i = 0; i <= random_.Below(3); ++i) words.push_back(OldMember(key));
    client_(words);
    for (size_t i = 2; i < words.size(); ++i) model_[key].erase(words[i]);
  }
  void Pop() {
    const Bytes key = Key();
    const int64_t count = random_.Between(1, 4);
    const bool lowest = random_.Below(3) != 0;
    std::vector<Entry> popped = lowest ? RemoveSlice(key, 0, count - 1) : RemoveSlice(key, -count, -1);
    if (!lowest) std::reverse(popped.begin(), popped.end());
    CHECK(client_({lowest ? "zpopmin" : "zpopmax", key, std::to_string(count)}) == Told(popped));
  }
  void RemoveByRank() {
    const Bytes key = Key();
    const int64_t first = random_.Between(-4, 4);
    const int64_t last = first + random_.Between(0, 3);
    if (first < 0 && last >= 0) return;
    client_({"zremrangebyrank", key, std::to_string(first), std::to_string(last)});
    RemoveSlice(key, first, last);
  }
  void RemoveByScore() {
    const Bytes key = Key();
    const double low = random_.Below(2) == 0 ? -HUGE_VAL : Score();
    const double high = low == -HUGE_VAL ? Score() / 4 : random_.Below(2) == 0 ? HUGE_VAL : low + 1;
    const bool without = random_.Below(2) == 0;
    client_({"zremrangebyscore", key, (without ? "(" : "") + FormatDouble(low), FormatDouble(high)});
    std::erase_if(model_[key], [&](const auto& entry) {
      return (without ? entry.second > low : entry.second >= low) && entry.second <= high;
    });
  }
  void RemoveByMember() {
    const Bytes key = Key();
    const Bytes last = "m" + std::to_string(random_.Below(100));
    client_({"zremrangebylex", key, "-", "[" + last});
    std::erase_if(model_[key], [&](const auto& entry) { return entry.first <= last; });
  }
  void StoreUnion() {
    client_({"zunionstore", "c", "2", "a", "b", "AGGREGATE", "MAX"});
    auto united = model_["a"];
    for (const auto& [member, score] : model_["b"]) {
      const auto [at, is_new] = united.emplace(member, score);
      if (!is_new) at->second = std::max(at->second, score);
    }
    model_["c"] = united;
  }
  void StoreRange() {
    client_({"zrangestore", "b", "a", "0", "9"});
    const std::vector<Entry> all = Sorted("a");
    model_["b"].clear();
    for (size_t i = 0; i < std::min<size_t>(all.size(), 10); ++i) model_["b"][all[i].member] = all[i].score;
  }
  void Rename() {
    if (model_["b"].empty()) return;
    client_({"rename", "b", "c"});
    model_["c"] = std::exchange(model_["b"], {});
  }
  void Copy() {
    if (model_["c"].empty()) return;
    client_({"copy", "c", "a", "REPLACE"});
    model_["a"] = model_["c"];
  }
  void Expire() {
    const Bytes key = Key();
    client_({"expire", key, "1000000"});
    client_({"persist", key});
  }

  Random random_;
  Client client_;
  std::map<Bytes, std::map<Bytes, double>> model_;
};

TEST_CASE("Redis' sorted sets: whatever is removed and added, all others are found") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    INFO(seed);
    Story story(seed);
    for (int step = 0; step < 400; ++step) {
      if (step % 100 == 0) story.Crowd();
      story.Step();
      story.Check();
    }
  }
}

TEST_CASE("Redis' sets: an intersection walks only the smallest set") {
  Client client;
  RespCommand add = {"sadd", "large"};
  for (int i = 0; i < 10'000; ++i) add.push_back(std::to_string(i));
  client(add);
  client({"sadd", "small", "7", "none"});
  client.cost.steps = 0;
  CHECK(client({"sinter", "large", "small"}) == "*1\r\n$1\r\n7\r\n");
  CHECK(client({"sinter", "small", "large"}) == "*1\r\n$1\r\n7\r\n");
  CHECK(client.cost.steps == 4);
}

TEST_CASE("Redis' sets and hashes: a small one costs the same after many members came and went") {
  for (const bool hash : {false, true}) {
    Client client;
    const auto add = [&](const Bytes& member) {
      client(hash ? RespCommand{"hset", "k", member, "1"} : RespCommand{"sadd", "k", member});
    };
    add("stays");
    for (int i = 0; i < 30'000; ++i) {
      add(std::to_string(i));
      client({hash ? "hdel" : "srem", "k", std::to_string(i)});
    }
    client.cost.steps = 0;
    CHECK(client({hash ? "hkeys" : "smembers", "k"}) == "*1\r\n$5\r\nstays\r\n");
    CHECK(client.cost.steps < 5000);
  }
}

TEST_CASE("Redis' sets: random members of a large set follow its skew, at a fraction of a scan") {
  constexpr int kDraws = 1000;
  Client client;
  RespCommand add = {"sadd", "k", "", "\xff"};
  for (int i = 0; i < 10'000; ++i) add.push_back("admin:" + std::to_string(i));
  for (int i = 0; i < 90'000; ++i) add.push_back("user:" + std::to_string(10'000 + i));
  for (size_t i = 1; i < 20; ++i) add.push_back(Bytes(i, 'u'));
  client(add);
  client.cost.steps = 0;
  std::map<Bytes, int> drawn;  // By kind and first digit.
  for (int i = 0; i < kDraws; ++i) {
    const Bytes reply = client({"srandmember", "k"});
    const size_t user = reply.find("user:");
    ++drawn[user != Bytes::npos ? reply.substr(user, 6) : reply.find("admin:") != Bytes::npos ? "admin" : "other"];
  }
  CHECK(client.cost.steps / kDraws < 4000);
  CHECK(drawn["other"] < 5);
  drawn.erase("other");
  CHECK(drawn.size() == 10);
  for (const auto& tenth : drawn)
    CHECK_MESSAGE((tenth.second > 50 && tenth.second < 250), tenth.first, " ", tenth.second);
}

TEST_CASE("Redis' sorted sets: a queue costs the same after many jobs were taken, whichever way") {
  constexpr int kJobs = 10'000;
  constexpr uint64_t kFewSteps = 500;
  struct Way {
    std::string name;
    double sign;  ///< Of scores, which grow.
    std::function<RespCommand(const Bytes& job, const Bytes& score)> take;
  };
  const std::vector<Way> ways = {
      {"popmin", 1,
       [](const Bytes&, const Bytes&) {
         return RespCommand{"zpopmin", "q"};
       }},
      {"popmax", -1,
       [](const Bytes&, const Bytes&) {
         return RespCommand{"zpopmax", "q", "1"};
       }},
      {"rem", 1,
       [](const Bytes& job, const Bytes&) {
         return RespCommand{"zrem", "q", job};
       }},
      {"later", 1,
       [](const Bytes& job, const Bytes&) {
         return RespCommand{"zadd", "q", "2e9", job};
       }},
      {"score", 1,
       [](const Bytes&, const Bytes& to) {
         return RespCommand{"zremrangebyscore", "q", "-inf", to};
       }},
      {"rank", 1,
       [](const Bytes&, const Bytes&) {
         return RespCommand{"zremrangebyrank", "q", "0", "0"};
       }},
  };
  for (const Way& way : ways) {
    INFO(way.name);
    Client client;
    const char* first = way.sign > 0 ? "zrange" : "zrevrange";
    client({"zadd", "q", FormatDouble(1e9 * way.sign), "sentinel"});
    for (int i = 0; i < kJobs; ++i) {
      const Bytes job = "job" + std::to_string(i);
      const Bytes score = FormatDouble(way.sign * (i + 100));
      client({"zadd", "q", score, job});
      client(way.take(job, score));
    }
    const auto steps = [&](const RespCommand& words, const Bytes& answer) {
      client.cost.steps = 0;
      CHECK(client(words) == answer);
      return client.cost.steps;
    };
    CHECK(steps({first, "q", "0", "0"}, "*1\r\n$8\r\nsentinel\r\n") < kFewSteps);
    // Not even if one comes that is more urgent than all before.
    client({"zadd", "q", FormatDouble(way.sign), "urgent"});
    CHECK(steps({first, "q", "0", "1"}, "*2\r\n$6\r\nurgent\r\n$8\r\nsentinel\r\n") < kFewSteps);
    client({"zrem", "q", "urgent"});
    CHECK(steps({first, "q", "0", "0"}, "*1\r\n$8\r\nsentinel\r\n") < kFewSteps);
  }
}

}  // namespace
TEST_CASE("Sorted sets: a score that another client has spoiled ends no process") {
  Client redis;
  redis({"zadd", "k", "5", "member"});
  RedisTransaction spoiling(redis.storage, Deadline::Never());
  for (const auto& [key, value] : std::map(redis.storage.rows())) {
    if (value == OrderedScore(5)) REQUIRE(spoiling.PutRow(key, "5").ok());
  }
  REQUIRE(spoiling.Commit().ok());
  CHECK(redis({"zscore", "k", "member"}) == "$1\r\n0\r\n");
}

}  // namespace orrery
