#include "server/redis/data/prefix_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "runtime/fiber/long_work.h"
#include "server/redis/data/channels.h"

namespace orrery {
namespace {

TEST_CASE("RedisPrefixIndex: it finds the listeners to every prefix of a key, and no others") {
  std::vector<Bytes> words = {""};
  for (size_t i = 0; words[i].size() < 4; ++i) {
    for (const char letter : {'\0', 'a', '\xff'}) words.push_back(words[i] + letter);
  }
  for (const uint64_t gap : {1U, 2U, 5U, 7U}) {
    RedisPrefixIndex index;
    for (uint64_t i = 0; i < words.size(); ++i) index.Add(words[i], i);
    for (uint64_t i = 0; i < words.size(); ++i) {
      if (i % gap != 0) index.Remove(words[i], i);
    }
    for (const Bytes& key : words) {
      std::vector<uint64_t> expected;
      for (uint64_t i = 0; i < words.size(); i += gap) {
        if (key.starts_with(words[i])) expected.push_back(i);
      }
      std::vector<uint64_t> found = index.Find(key).clients;
      std::ranges::sort(found);
      CHECK(found == expected);
    }
  }
}

TEST_CASE("RedisPrefixIndex: 25,000 listeners to other keys cost a change nothing") {
  RedisPrefixIndex index;
  for (uint64_t client = 0; client < 25'000; ++client) index.Add("user:" + std::to_string(client / 2) + ":", client);
  CHECK(index.Find("zone").steps == 1);
  const RedisPrefixIndex::Found found = index.Find("user:7000:name");
  CHECK(found.clients == std::vector<uint64_t>{14'001, 14'000});
  CHECK(found.steps <= 2 + ByteView("user:7000:").size());
}

TEST_CASE("RedisChannels: 25,000 patterns that begin otherwise cost a message nothing") {
  struct Deaf final : RedisListener {
    void Hear(const RedisMessage&, const Bytes*) override {}
  } listener;
  RedisChannels channels;
  for (int i = 0; i < 25'000; ++i) channels.Join(RedisTopic::kPattern, "user:" + std::to_string(i) + ":*", 1, listener);
  for (const char* pattern :
       {"*", "user:?000:*", "user:7000:name", "user:[7]*", "\\user*", "user:7000:name2", "\xff*"}) {
    channels.Join(RedisTopic::kPattern, pattern, 1, listener);
  }
  const size_t before = CountedWork();
  CHECK(channels.CountReceivers({.channel = "user:7000:name"}) == 6);
  CHECK(CountedWork() > before);
  CHECK(CountedWork() - before < 250);
}

}  // namespace
}  // namespace orrery
