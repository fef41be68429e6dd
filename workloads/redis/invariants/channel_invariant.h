#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "runtime/base/bytes.h"

namespace orrery {

/// Checks delivery on a channel with one subscriber, who subscribes both by name and by pattern. Each of the two
/// subscriptions gets only messages that were published, none twice, and those of one publisher's connection in order.
/// It gets as many copies as PUBLISH counted, and both if it is at the publisher's store. Nothing suspends.
class ChannelInvariant {
 public:
  /// `text`, which is unique, is about to be published over the connection `publisher`.
  void OnSent(const Bytes& text, uint64_t publisher);
  /// Its transaction was discarded or refused.
  void OnNotPublished(const Bytes& text);
  /// PUBLISH returned `receivers`. `local`: the subscriber is at the same store.
  void OnPublished(const Bytes& text, int64_t receivers, bool local);
  void OnReceived(const Bytes& text, bool by_pattern);
  /// The subscriber is still connected, and has read all that its store had for it.
  void OnDrained();

  /// The first violation; empty if there is none.
  const std::string& violation() const { return violation_; }

 private:
  struct Message {
    uint64_t publisher = 0;
    uint64_t order = 0;
    std::set<bool> received = {};  ///< The values of `by_pattern`.
  };
  struct Count {
    int64_t receivers = 0;
    bool local = false;
  };

  void Report(const Bytes& text, const std::string& problem);

  uint64_t sent_ = 0;
  std::map<Bytes, Message> messages_;
  std::map<Bytes, Count> unchecked_;
  std::map<std::pair<uint64_t, bool>, uint64_t> latest_;  ///< The order last received, by publisher and subscription.
  std::string violation_;
};

}  // namespace orrery
