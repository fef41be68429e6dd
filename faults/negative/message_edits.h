#pragma once

#include <functional>

#include "faults/negative/saboteur.h"
#include "runtime/base/assert.h"

/// Sabotage of the requests and replies that are protobuf messages.
namespace orrery::faults {

/// Requires: `payload` is a serialized Message.
template <class Message>
void EditMessage(Bytes& payload, const std::function<void(Message&)>& edit) {
  Message message;
  ORRERY_ASSERT(message.ParseFromString(payload));
  edit(message);
  payload = message.SerializeAsString();
}

/// Edits every request of the method `target`.
template <class Message>
Sabotage EditRequests(RpcMethod target, const std::function<void(Message&)>& edit) {
  return {.request = [=](RpcMethod& method, Bytes& payload) {
    if (method == target) EditMessage(payload, edit);
  }};
}

/// Edits every successful reply to the method `target`.
template <class Message>
Sabotage EditReplies(RpcMethod target, const std::function<void(Message&)>& edit) {
  return {.reply = [=](RpcMethod method, RpcReply& reply) {
    if (method == target && reply.ok()) EditMessage(reply.payload, edit);
  }};
}

}  // namespace orrery::faults
