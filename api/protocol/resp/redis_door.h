#pragma once

#include <functional>
#include <list>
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

/// Speaks Redis' protocol with a fiber for each connection. Its memory is bounded whatever clients do. Owned
/// by the node.
class RedisDoor {
 public:
  /// A session for each connection.
  using MakeSession = std::function<std::unique_ptr<RedisSession>()>;

  /// Listens from now on. kAlreadyExists (somebody else listens there), kInvalidArgument and kIoError name the address.
  static Result<std::unique_ptr<RedisDoor>> Open(Runtime& runtime, std::string_view address, MakeSession make_session,
                                                 const RedisDoorOptions& options = {});
  ~RedisDoor();

  /// Also listens at `address`, with other sessions. All addresses share the limits. Fails as Open does.
  Status Listen(std::string_view address, MakeSession make_session);

  /// Takes in nobody new, and ends each connection behind its present command. False: some still had one by the
  /// deadline. Suspends.
  [[nodiscard]] bool Drain(Deadline deadline);

  /// The first address actually bound, "host:port".
  std::string address() const;
  size_t connections() const { return connections_.count(); }

 private:
  struct Entrance {
    std::unique_ptr<StreamListener> listener;
    MakeSession make_session;
    Task accepting = {};
  };

  RedisDoor(Runtime& runtime, const RedisDoorOptions& options);
  void Accept(Entrance& entrance);
  void Refuse(Stream& stream, std::string_view why) const;
  void Serve(uint64_t number, Stream& stream, const MakeSession& make_session);

  Runtime& runtime_;
  RedisDoorOptions options_;
  std::list<Entrance> entrances_;
  uint64_t accepted_ = 0;
  std::map<uint64_t, RedisConnection*> serving_;
  RedisLoad load_;
  TaskGroup connections_;
};

}  // namespace orrery
