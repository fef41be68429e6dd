#pragma once

#include <google/protobuf/message.h>

#include <functional>
#include <string_view>
#include <utility>

#include "api/service.h"

namespace orrery {

/// Sees the raw and transactional requests of one store, whichever protocol they came by. Must not change anything,
/// nor suspend. Outlives the node. Only a simulation has one.
class RequestObserver {
 public:
  using OnReply = std::function<void(const google::protobuf::Message& response)>;

  virtual ~RequestObserver() = default;
  /// The result is called with the response before that leaves the store; never, if the request is dropped.
  virtual OnReply OnRequest(std::string_view method, const google::protobuf::Message& request) = 0;
};

/// `reply`, shown to `observer` unless that is null.
template <class Response>
Reply<Response> Observed(RequestObserver* observer, std::string_view method, const google::protobuf::Message& request,
                         Reply<Response> reply) {
  if (observer == nullptr) return reply;
  return [on_reply = observer->OnRequest(method, request), reply = std::move(reply)](Response response) mutable {
    on_reply(response);
    reply(std::move(response));
  };
}

}  // namespace orrery
