#pragma once

#include <memory>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

/// One streaming gRPC call to one member of PD. It is never retried, and destroying it ends the call.
class PdStream {
 public:
  virtual ~PdStream() = default;

  /// The message leaves with the next Receive. Does not suspend.
  virtual void Send(ByteView message) = 0;
  /// Suspends. kConflict, with the server's words: it has refused the call. kTimeout. kUnavailable: the call has ended
  /// in another way.
  virtual Result<Bytes> Receive(Deadline deadline) = 0;
};

/// A client process's access to PD's gRPC and HTTP endpoints for one API version. Fibers may share one.
class PdGateway {
 public:
  struct Reply {
    StoreId member;  ///< Who answered.
    Bytes body;
  };

  virtual ~PdGateway() = default;

  /// Sends one message to `path` ("/pdpb.PD/GetRegion"), trying the members in turn until one answers without a gRPC
  /// error, or with ABORTED, which is kConflict. Suspends. After kTimeout, the request may have taken effect
  /// repeatedly.
  virtual Result<Reply> Call(const std::string& path, const Bytes& request, Deadline deadline) = 0;
  /// The same for an HTTP GET of `target` ("/pd/api/v1/stores"), until the status is 200.
  virtual Result<Reply> Get(const std::string& target, Deadline deadline) = 0;
  /// Connects to one member; `member` counts through them, and wraps around. Suspends. Errors of the network.
  virtual Result<std::unique_ptr<PdStream>> Open(const std::string& path, size_t member, Deadline deadline) = 0;
};

/// PdGateway::Call with protobuf messages. `member`, if not null, receives who answered. Suspends. kCorruption: the
/// answer is malformed.
template <class Response, class Request>
Result<Response> CallPd(PdGateway& gateway, const std::string& path, const Request& request, Deadline deadline,
                        StoreId* member = nullptr) {
  ORRERY_ASSIGN_OR_RETURN(const PdGateway::Reply reply, gateway.Call(path, request.SerializeAsString(), deadline));
  Response response;
  if (!response.ParseFromString(reply.body)) return Status(StatusCode::kCorruption, path + ": malformed answer");
  if (member != nullptr) *member = reply.member;
  return response;
}

}  // namespace orrery
