#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/protocol/grpc/grpc_connection.h"
#include "api/protocol/http/http_connection.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class StreamListener;

struct GrpcDoorOptions {
  /// Connections served at a time. When there are as many, the one goes that has asked for nothing for the longest
  /// time; if all of them are busy, new ones wait.
  size_t connections_max = 4096;
  GrpcConnectionOptions connection;
  /// Who speaks HTTP/1 here is answered by this. Without it they are told that they are at the wrong door.
  HttpHandler http;
  HttpConnectionOptions http_connection;
};

/// Serves gRPC on one address, and HTTP/1 beside it: the first bytes of a connection tell which. Its memory is bounded
/// whatever clients do. Owned by the node.
class GrpcDoor {
 public:
  /// Listens from now on. `methods` outlive the door. kAlreadyExists (somebody else listens there), kInvalidArgument
  /// and kIoError name the address.
  static Result<std::unique_ptr<GrpcDoor>> Open(Runtime& runtime, std::string_view address, const GrpcMethods& methods,
                                                GrpcDoorOptions options = {});
  ~GrpcDoor();

  /// Takes in nobody new, asks clients to go elsewhere and waits until the calls under way have ended, or `deadline`
  /// has passed. Suspends.
  void Drain(Deadline deadline);

  /// The address actually bound, "host:port".
  std::string address() const;
  size_t connections() const { return connections_.count(); }

 private:
  /// One connection. Neither `grpc` nor `http`: it has not said yet what it speaks.
  struct Guest {
    Stream* stream = nullptr;
    Instant since;
    GrpcConnection* grpc = nullptr;
    HttpConnection* http = nullptr;
  };

  GrpcDoor(Runtime& runtime, std::unique_ptr<StreamListener> listener, const GrpcMethods& methods,
           GrpcDoorOptions options);
  void Accept();
  void MakeRoom();
  void Serve(Guest& guest);
  Bytes ReadFirst(Stream& stream) const;
  void RefuseTls(Stream& stream) const;

  Runtime& runtime_;
  const GrpcMethods& methods_;
  GrpcDoorOptions options_;
  std::unique_ptr<StreamListener> listener_;
  GrpcLoad load_;
  std::map<uint64_t, Guest> guests_;  ///< By number, the oldest first.
  TaskGroup connections_;
  Task accepting_;
};

}  // namespace orrery
