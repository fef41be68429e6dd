#include "redis/data/channels.h"

#include "redis/data/glob.h"
#include "redis/data/large_containers.h"

namespace orrery {

void RedisChannels::Join(bool patterns, const Bytes& name, uint64_t client, RedisListener& listener) {
  (patterns ? patterns_ : channels_)[name].emplace(client, &listener);
}

void RedisChannels::Leave(bool patterns, const Bytes& name, uint64_t client) {
  std::map<Bytes, Listeners>& all = patterns ? patterns_ : channels_;
  const auto found = all.find(name);
  if (found == all.end()) return;
  found->second.erase(client);
  if (found->second.empty()) all.erase(found);
}

// Listeners come and go while these yield, so no iterator is kept.
uint64_t RedisChannels::Deliver(const RedisMessage& message, const Bytes* pattern) const {
  const std::map<Bytes, Listeners>& all = pattern == nullptr ? channels_ : patterns_;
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

std::vector<Bytes> RedisChannels::PatternsMatching(const Bytes& channel) const {
  std::vector<Bytes> matching;
  for (auto next = patterns_.begin(); next != patterns_.end();) {
    const Bytes pattern = next->first;
    YieldAfterWork(WorkOfBytes(pattern.size()));
    if (MatchesGlob(pattern, channel)) PushInSlices(matching, pattern);
    next = patterns_.upper_bound(pattern);
  }
  return matching;
}

uint64_t RedisChannels::CountListeners(bool patterns, const Bytes& name) const {
  YieldAfterWork(1 + WorkOfBytes(name.size()));
  const std::map<Bytes, Listeners>& all = patterns ? patterns_ : channels_;
  const auto found = all.find(name);
  return found == all.end() ? 0 : found->second.size();
}

uint64_t RedisChannels::CountReceivers(const Bytes& channel) const {
  uint64_t count = CountListeners(false, channel);
  for (const Bytes& pattern : PatternsMatching(channel)) count += CountListeners(true, pattern);
  return count;
}

uint64_t RedisChannels::Tell(const RedisMessage& message) const {
  const std::vector<Bytes> matching = PatternsMatching(message.channel);
  const MutexLock lock(delivering_);
  uint64_t heard = Deliver(message, nullptr);
  for (const Bytes& pattern : matching) heard += Deliver(message, &pattern);
  return heard;
}

RedisChannels::Receipt RedisChannels::Publish(const RedisMessage& message, Origin* origin) const {
  const uint64_t here = Tell(message);
  return [here, there = elsewhere ? elsewhere(message, origin) : Receipt()] { return here + (there ? there() : 0); };
}

}  // namespace orrery
