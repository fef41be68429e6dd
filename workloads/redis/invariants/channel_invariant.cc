#include "workloads/redis/invariants/channel_invariant.h"

namespace orrery {

void ChannelInvariant::Report(const Bytes& text, const std::string& problem) {
  if (violation_.empty()) violation_ = "message '" + Printable(text) + "' " + problem;
}

void ChannelInvariant::OnSent(const Bytes& text, uint64_t publisher) {
  messages_[text] = Message{.publisher = publisher, .order = ++sent_};
}

void ChannelInvariant::OnNotPublished(const Bytes& text) {
  if (!messages_.at(text).received.empty()) Report(text, "was received but not published");
  messages_.erase(text);
}

void ChannelInvariant::OnPublished(const Bytes& text, int64_t receivers, bool local) {
  unchecked_[text] = Count{.receivers = receivers, .local = local};
}

void ChannelInvariant::OnReceived(const Bytes& text, bool by_pattern) {
  const auto found = messages_.find(text);
  if (found == messages_.end()) return Report(text, "was received but not published");
  Message& message = found->second;
  if (!message.received.insert(by_pattern).second) return Report(text, "was received twice");
  uint64_t& latest = latest_[{message.publisher, by_pattern}];
  if (message.order < latest) return Report(text, "was received after a later one of the same publisher");
  latest = message.order;
}

void ChannelInvariant::OnDrained() {
  constexpr int64_t kSubscriptions = 2;
  for (const auto& [text, count] : unchecked_) {
    const auto received = static_cast<int64_t>(messages_.at(text).received.size());
    if (count.receivers <= received && (!count.local || count.receivers == kSubscriptions)) continue;
    Report(text, "was counted for " + std::to_string(count.receivers) + " subscriptions and reached " +
                     std::to_string(received) + (count.local ? " at the same store" : ""));
  }
  unchecked_.clear();
}

}  // namespace orrery
