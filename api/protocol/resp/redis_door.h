#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/protocol/resp/redis_connection.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class StreamListener;

struct RedisDoorOptions {
  /// Served at a time. Further ones are told so and end.
  size_t connections_max = 10'000;
  RedisConnectionOptions connection;
};

/// Speaks Redis' protocol on one address, a fiber for each connection. Its memory is bounded whatever clients do. Owned
/// by the node.
class RedisDoor {
 public:
  /// A session for each connection.
  using MakeSession = std::function<std::unique_ptr<RedisSession>()>;

  /// Listens from now on. kAlreadyExists (somebody else listens there), kInvalidArgument and kIoError name the address.
  static Result<std::unique_ptr<RedisDoor>> Open(Runtime& runtime, std::string_view address, MakeSession make_session,
                                                 const RedisDoorOptions& options = {});
  ~RedisDoor();

  /// Takes in nobody new, and ends each connection behind its present command. False: some still had one by the
  /// deadline. Suspends.
  [[nodiscard]] bool Drain(Deadline deadline);

  /// The address actually bound, "host:port".
  std::string address() const;
  size_t connections() const { return connections_.count(); }

 private:
  RedisDoor(Runtime& runtime, std::unique_ptr<StreamListener> listener, MakeSession make_session,
            const RedisDoorOptions& options);
  void Accept();
  void Refuse(Stream& stream, std::string_view why) const;
  void Serve(uint64_t number, Stream& stream);

  Runtime& runtime_;
  MakeSession make_session_;
  RedisDoorOptions options_;
  std::unique_ptr<StreamListener> listener_;
  std::map<uint64_t, RedisConnection*> serving_;
  RedisLoad load_;
  TaskGroup connections_;
  Task accepting_;
};

}  // namespace orrery
