#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/fiber/mutex.h"
#include "server/redis/data/publisher_order.h"

namespace orrery {

/// What a client subscribes to. Each kind has names of its own.
enum class RedisTopic : uint8_t {
  kChannel,
  kPattern,       ///< Of names of channels.
  kShardChannel,  ///< No pattern matches it.
  kMonitor,       ///< The commands of this process's clients. Its only name is the empty one.
};
inline constexpr RedisTopic kRedisTopics[] = {RedisTopic::kChannel, RedisTopic::kPattern, RedisTopic::kShardChannel,
                                              RedisTopic::kMonitor};

template <class T>
class ByRedisTopic {
 public:
  T& operator[](RedisTopic topic) { return values_[static_cast<size_t>(topic)]; }
  const T& operator[](RedisTopic topic) const { return values_[static_cast<size_t>(topic)]; }

 private:
  std::array<T, std::size(kRedisTopics)> values_;
};

/// What one client tells whoever listens (PUBLISH).
struct RedisMessage {
  Bytes channel;
  Bytes text;
  Bytes about = {};  ///< Of a keyspace notification: the place of its key, which listeners must be allowed to read.
  RedisTopic topic = RedisTopic::kChannel;  ///< Never kPattern.
  RedisPublisherStamp stamp = {};
  uint32_t slot = 0;  ///< Of a keyspace notification's key, if the store has a cluster address.
};

/// A client that listens.
class RedisListener {
 public:
  virtual ~RedisListener() = default;

  /// `pattern`: the one that the channel's name matches, if the client listens by it, or else nullptr. Does not
  /// suspend.
  virtual void Hear(const RedisMessage& message, const Bytes* pattern) = 0;
};

/// Who listens to which channels, among the clients of one process. Nothing of it is stored: who is not there misses
/// what is said, as in Redis.
class RedisChannels {
 public:
  /// By the number of the client's connection, so that the order is the same wherever it runs.
  using Listeners = std::map<uint64_t, RedisListener*>;

  /// The listener leaves before it dies. Neither suspends.
  void Join(RedisTopic topic, const Bytes& name, uint64_t client, RedisListener& listener);
  void Leave(RedisTopic topic, const Bytes& name, uint64_t client);
  /// Tells everybody here. Returns how many have heard it; who listens twice counts twice. A message that
  /// IsOvertaken is dropped. Suspends.
  uint64_t Tell(const RedisMessage& message) const;
  /// Whether a later message of its publisher was delivered here. Does not suspend.
  bool IsOvertaken(const RedisMessage& message) const { return order_.IsOvertaken(message.stamp); }
  /// Of those here who listen to this name. May yield.
  uint64_t CountListeners(RedisTopic topic, const Bytes& name) const;
  /// How many Tell would reach. May yield.
  uint64_t CountReceivers(const RedisMessage& message) const;

  /// Those with listeners, by name.
  const std::map<Bytes, Listeners>& names(RedisTopic topic) const { return names_[topic]; }
  bool is_monitored() const { return !names_[RedisTopic::kMonitor].empty(); }

  /// Suspends until a message has reached the other stores, and returns how many clients have got it. Call it once.
  using Receipt = std::function<uint64_t()>;
  /// Sends a message to the other stores, behind all earlier ones. Does not suspend. Empty: there are none.
  std::function<Receipt(const RedisMessage& message, StoreId origin)> elsewhere;
  /// Here and there. May yield, but waits for no other store. `origin`: the store of a publisher whose transaction was
  /// forwarded, where subscribers must not miss the message. Invalid: the publisher is here.
  Receipt Publish(const RedisMessage& message, StoreId origin = {}) const;

 private:
  /// May yield.
  std::vector<Bytes> PatternsMatching(const RedisMessage& message) const;
  /// To the listeners of the channel, or of `pattern` if it is not null. Returns how many. May yield.
  uint64_t Deliver(const RedisMessage& message, const Bytes* pattern) const;

  ByRedisTopic<std::map<Bytes, Listeners>> names_;
  mutable Mutex delivering_;  ///< So that all listeners get messages in the same order.
  mutable RedisPublisherOrder order_;
};

}  // namespace orrery
