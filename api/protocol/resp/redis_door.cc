#include "api/protocol/resp/redis_door.h"

#include "api/protocol/accept.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

constexpr Duration kRefusalPatience = milliseconds(100);

}  // namespace

Result<std::unique_ptr<RedisDoor>> RedisDoor::Open(Runtime& runtime, std::string_view address, MakeSession make_session,
                                                   const RedisDoorOptions& options) {
  std::unique_ptr<RedisDoor> door(new RedisDoor(runtime, options));
  ORRERY_RETURN_IF_ERROR(door->Listen(address, std::move(make_session)));
  return door;
}

RedisDoor::RedisDoor(Runtime& runtime, const RedisDoorOptions& options)
    : runtime_(runtime), options_(options), connections_(runtime.domain, "redis", options.connections_max) {}

Status RedisDoor::Listen(std::string_view address, MakeSession make_session) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<StreamListener> listener, runtime_.streams.Listen(address));
  Entrance& entrance = entrances_.emplace_back(Entrance{std::move(listener), std::move(make_session)});
  entrance.accepting = runtime_.domain.Spawn("redis door", [this, &entrance] { Accept(entrance); });
  return Status::Ok();
}

RedisDoor::~RedisDoor() {
  for (Entrance& entrance : entrances_) entrance.accepting.Reset();
  connections_.KillAll();
}

std::string RedisDoor::address() const {
  return entrances_.front().listener->address();
}

void RedisDoor::Refuse(Stream& stream, std::string_view why) const {
  ORRERY_PROBE(runtime_.probes, "redis.full");
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kRefusalPatience);
  stream.WriteAll("-ERR " + Bytes(why) + "\r\n", deadline).IgnoreError();  // It ends in any case.
}

void RedisDoor::Accept(Entrance& entrance) {
  while (true) {
    std::unique_ptr<Stream> stream = AcceptNext(runtime_, *entrance.listener, "redis");
    if (stream == nullptr) return;
    const uint64_t number = ++accepted_;
    const Status room = runtime_.process.memory().CheckConnection(connections_.count());
    if (connections_.full() || !room.ok()) {
      Refuse(*stream, room.ok() ? "max number of clients reached" : room.message());
      continue;
    }
    connections_.Spawn({"connection", number}, [this, number, &entrance, held = std::move(stream)] {
      Serve(number, *held, entrance.make_session);
    });
  }
}

void RedisDoor::Serve(uint64_t number, Stream& stream, const MakeSession& make_session) {
  const std::unique_ptr<RedisSession> session = make_session();
  RedisConnection connection(runtime_, options_.connection, *session, stream, load_);
  const Listed listed(serving_, number, &connection);
  connection.Serve();
}

bool RedisDoor::Drain(Deadline deadline) {
  for (const Entrance& entrance : entrances_) entrance.listener->Close();
  for (const auto& [number, connection] : serving_) connection->End();
  return connections_.JoinAllUntil(deadline);
}

}  // namespace orrery
