#pragma once

#include <google/protobuf/arena.h>

#include <cstddef>
#include <string>

#include "api/protocol/large_messages.h"
#include "api/protocol/request_observer.h"
#include "api/service.h"
#include "runtime/rpc/rpc_frame.h"
#include "runtime/rpc/rpc_server.h"

namespace orrery {

/// Serves one method of a service (api/service.h) over Orrery's own RPC: protobuf bytes come in and go out.
///
///   ServeOverRpc(server, StoreMethod::kRawGet, service, &RawService::RawGet);
///
/// Answers kInvalidArgument to what is no such message, and kTooLarge where the answer is.
/// `service` outlives the server, and so does `observer`, which may be null.
template <class Service, class Request, class Response>
void ServeOverRpc(RpcServer& server, StoreMethod method, Service& service,
                  void (Service::*call)(const CallContext&, const Request&, Reply<Response>),
                  RequestObserver* observer = nullptr) {
  const char* const name = MethodName(method);
  server.RegisterDeferred(
      method, name,
      [&service, call, name, observer](const RpcContext& context, const Bytes& bytes, Responder responder) {
        // Usual requests need no memory beyond this.
        alignas(std::max_align_t) char block[1024];
        google::protobuf::Arena arena(block, sizeof(block));
        Request& request = *google::protobuf::Arena::CreateMessage<Request>(&arena);
        if (!ParseInSlices(bytes, request)) {
          return responder.Complete(Status(StatusCode::kInvalidArgument, std::string(name) + ": malformed request"));
        }
        (service.*call)(
            CallContext{.deadline = context.deadline,
                        .caller = context.caller ? &*context.caller : nullptr,
                        .answer_bytes_max = kRpcPayloadBytesMax},
            request,
            Observed<Response>(
                observer, name, request, [responder = std::move(responder), name](const Response& response) mutable {
                  Bytes answer = response.SerializeAsString();
                  if (answer.size() <= kRpcPayloadBytesMax) return responder.Complete(std::move(answer));
                  responder.Complete(Status(StatusCode::kTooLarge,
                                            std::string(name) + ": the response of " + std::to_string(answer.size()) +
                                                " bytes exceeds the message size limit: request less data"));
                }));
      });
}

}  // namespace orrery
