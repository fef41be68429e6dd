#include "server/redis/data/channels.h"

#include <algorithm>

#include "runtime/base/span_set.h"
#include "server/redis/data/glob.h"
#include "server/redis/data/large_containers.h"

namespace orrery {

void RedisChannels::Join(RedisTopic topic, const Bytes& name, uint64_t client, RedisListener& listener) {
  names_[topic][name].emplace(client, &listener);
}

void RedisChannels::Leave(RedisTopic topic, const Bytes& name, uint64_t client) {
  std::map<Bytes, Listeners>& all = names_[topic];
  const auto found = all.find(name);
  if (found == all.end()) return;
  found->second.erase(client);
  if (found->second.empty()) all.erase(found);
}

// Listeners come and go while these yield, so no iterator is kept.
uint64_t RedisChannels::Deliver(const RedisMessage& message, const Bytes* pattern) const {
  const std::map<Bytes, Listeners>& all = names_[pattern == nullptr ? message.topic : RedisTopic::kPattern];
  uint64_t next_client = 0;
  for (uint64_t heard = 0;; ++heard) {
    YieldAfterWork();
    const auto listeners = all.find(pattern == nullptr ? message.channel : *pattern);
    if (listeners == all.end()) return heard;
    const auto listener = listeners->second.lower_bound(next_client);
    if (listener == listeners->second.end()) return heard;
    next_client = listener->first + 1;
    listener->second->Hear(message, pattern);
  }
}

std::vector<Bytes> RedisChannels::PatternsMatching(const RedisMessage& message) const {
  const std::map<Bytes, Listeners>& patterns = names_[RedisTopic::kPattern];
  std::vector<Bytes> matching;
  for (auto next = patterns.begin(); message.topic == RedisTopic::kChannel && next != patterns.end();) {
    const Bytes pattern = next->first;
    YieldAfterWork(WorkOfBytes(pattern.size()));
    const ByteView literal = ByteView(pattern).substr(0, pattern.find_first_of("*?[\\"));
    if (const auto differs = std::ranges::mismatch(literal, message.channel).in1; differs != literal.end()) {
      // No other pattern that begins with these bytes matches either.
      const Bytes behind = SpanOfPrefix(ByteView(literal.begin(), differs + 1)).end;
      next = behind.empty() ? patterns.end() : patterns.lower_bound(behind);
      continue;
    }
    if (MatchesGlob(pattern, message.channel)) PushInSlices(matching, pattern);
    next = patterns.upper_bound(pattern);
  }
  return matching;
}

uint64_t RedisChannels::CountListeners(RedisTopic topic, const Bytes& name) const {
  YieldAfterWork(1 + WorkOfBytes(name.size()));
  const std::map<Bytes, Listeners>& all = names_[topic];
  const auto found = all.find(name);
  return found == all.end() ? 0 : found->second.size();
}

uint64_t RedisChannels::CountReceivers(const RedisMessage& message) const {
  uint64_t count = CountListeners(message.topic, message.channel);
  for (const Bytes& pattern : PatternsMatching(message)) count += CountListeners(RedisTopic::kPattern, pattern);
  return count;
}

uint64_t RedisChannels::Tell(const RedisMessage& message) const {
  const std::vector<Bytes> matching = PatternsMatching(message);
  const MutexLock lock(delivering_);
  if (IsOvertaken(message)) return 0;
  order_.Record(message.stamp);
  uint64_t heard = Deliver(message, nullptr);
  for (const Bytes& pattern : matching) heard += Deliver(message, &pattern);
  return heard;
}

RedisChannels::Receipt RedisChannels::Publish(const RedisMessage& message, StoreId origin) const {
  const uint64_t here = Tell(message);
  const bool travels = elsewhere && message.topic != RedisTopic::kMonitor;
  return [here, there = travels ? elsewhere(message, origin) : Receipt()] { return here + (there ? there() : 0); };
}

}  // namespace orrery
