#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

namespace orrery {

/// Orders a transaction's published messages among those of its connection. The store that holds the connection assigns
/// it.
struct RedisPublisherStamp {
  uint64_t publisher = 0;    ///< Names the connection in the whole cluster. 0: its messages are in no order.
  uint64_t transaction = 0;  ///< Rises with each of its transactions.
};

/// Keeps one connection's published messages in order at a receiving store. They are sent by whichever store runs their
/// transaction, and the publisher's wait for each is bounded, so a later one can arrive first. Nothing suspends.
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
