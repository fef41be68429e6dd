#include "workloads/redis/invariants/broadcast_check.h"

#include <set>

namespace orrery {
namespace {

/// A store may shed a single request for lack of room, also without a fault.
constexpr int kMessagesPerPublisher = 4;

/// The reply to UNSUBSCRIBE follows every message that the store has accepted for this connection.
Result<std::set<Bytes>> DrainMessages(RedisVisit& subscriber, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(subscriber.Send({{"UNSUBSCRIBE"}}, deadline));
  std::set<Bytes> messages;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer push, subscriber.TakeAnswer(deadline));
    if (push.parts.size() != 3 || !push.parts[0].Is("message")) return messages;
    messages.insert(push.parts[2].text);
  }
}

}  // namespace

Status CheckBroadcast(std::span<RedisVisit> publishers, std::span<RedisVisit> subscribers, const Bytes& channel,
                      Deadline deadline) {
  for (RedisVisit& subscriber : subscribers) {
    ORRERY_RETURN_IF_ERROR(subscriber.Ask({"SUBSCRIBE", channel}, deadline).status());
  }
  for (RedisVisit& publisher : publishers) {
    for (int i = 0; i < kMessagesPerPublisher; ++i) {
      ORRERY_RETURN_IF_ERROR(publisher.Ask({"PUBLISH", channel, publisher.address()}, deadline).status());
    }
  }
  for (RedisVisit& subscriber : subscribers) {
    ORRERY_ASSIGN_OR_RETURN(const std::set<Bytes> received, DrainMessages(subscriber, deadline));
    for (const RedisVisit& publisher : publishers) {
      if (received.contains(publisher.address())) continue;
      return Status(StatusCode::kCorruption, "without faults, no message published at " + publisher.address() +
                                                 " reached the subscriber at " + subscriber.address());
    }
  }
  return Status::Ok();
}

}  // namespace orrery
