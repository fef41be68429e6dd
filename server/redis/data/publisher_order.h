#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

namespace orrery {

/// The place of a transaction's messages among those of its connection. The connected store assigns it.
struct RedisPublisherStamp {
  uint64_t publisher = 0;    ///< Names the connection in the whole cluster. 0: its messages are in no order.
  uint64_t transaction = 0;  ///< Rises with each of its transactions.
};

/// Keeps one connection's messages in order at one store. They leave from whichever store runs their transaction, and
/// the publisher waits only so long for each, so a later one can arrive first. Nothing suspends.
class RedisPublisherOrder {
 public:
  /// A publisher is remembered until at least so many others have published after it.
  static constexpr size_t kPublishersMin = 16'384;

  /// Whether a message of a later transaction has been recorded.
  bool IsOvertaken(const RedisPublisherStamp& stamp) const;
  /// Requires: !IsOvertaken(stamp).
  void Record(const RedisPublisherStamp& stamp);

 private:
  // The newest transaction of each publisher. No publisher is in both.
  std::map<uint64_t, uint64_t> recent_;
  std::map<uint64_t, uint64_t> older_;
};

}  // namespace orrery
