#pragma once

#include <google/protobuf/message.h>

#include <functional>
#include <string_view>
#include <utility>

#include "api/service.h"

namespace orrery {

/// Observes the raw and transactional requests of one store, in any protocol. It must not change anything or suspend,
/// and must outlive the node. Only a simulation has one.
class RequestObserver {
 public:
  using OnReply = std::function<void(const google::protobuf::Message& response)>;

  virtual ~RequestObserver() = default;
  /// Called for each request. The returned function is called with the response before that leaves the store, and is
  /// never called if the request is dropped.
  virtual OnReply OnRequest(std::string_view method, const google::protobuf::Message& request) = 0;
};

/// Wraps `reply` so that `observer` sees the request and its response. Returns `reply` itself if `observer` is null.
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
