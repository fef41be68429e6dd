#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/protocol/http/http_connection.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class StreamListener;

struct HttpDoorOptions {
  /// Connections served at a time; a further one takes the place of the one that has been idle longest.
  size_t connections_max = 16;
  HttpConnectionOptions connection;
};

/// Answers HTTP requests on one address, a fiber for each connection. Its memory is bounded whatever clients do. Owned
/// by the node.
class HttpDoor {
 public:
  /// Listens from now on. kAlreadyExists (somebody else does), kInvalidArgument and kIoError name the address.
  static Result<std::unique_ptr<HttpDoor>> Open(Runtime& runtime, std::string_view address, HttpHandler handler,
                                                const HttpDoorOptions& options = {});
  ~HttpDoor();

  /// The address actually bound, "host:port".
  std::string address() const;
  /// Those that are served now.
  size_t connections() const { return connections_.count(); }

 private:
  HttpDoor(Runtime& runtime, std::unique_ptr<StreamListener> listener, HttpHandler handler,
           const HttpDoorOptions& options);

  void Accept();
  void MakeRoom();

  Runtime& runtime_;
  HttpDoorOptions options_;
  HttpHandler handler_;
  std::unique_ptr<StreamListener> listener_;
  std::map<uint64_t, HttpConnection*> serving_;
  TaskGroup connections_;
  Task accepting_;
};

}  // namespace orrery
