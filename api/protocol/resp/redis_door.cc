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
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<StreamListener> listener, runtime.streams.Listen(address));
  return std::unique_ptr<RedisDoor>(new RedisDoor(runtime, std::move(listener), std::move(make_session), options));
}

RedisDoor::RedisDoor(Runtime& runtime, std::unique_ptr<StreamListener> listener, MakeSession make_session,
                     const RedisDoorOptions& options)
    : runtime_(runtime),
      make_session_(std::move(make_session)),
      options_(options),
      listener_(std::move(listener)),
      connections_(runtime.domain, "redis", options.connections_max) {
  accepting_ = runtime_.domain.Spawn("redis door", [this] { Accept(); });
}

RedisDoor::~RedisDoor() {
  accepting_.Reset();
  connections_.KillAll();
}

std::string RedisDoor::address() const {
  return listener_->address();
}

void RedisDoor::Refuse(Stream& stream, std::string_view why) const {
  ORRERY_PROBE(runtime_.probes, "redis.full");
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kRefusalPatience);
  stream.WriteAll("-ERR " + Bytes(why) + "\r\n", deadline).IgnoreError();  // It ends in any case.
}

void RedisDoor::Accept() {
  for (uint64_t number = 1;; ++number) {
    std::unique_ptr<Stream> stream = AcceptNext(runtime_, *listener_, "redis");
    if (stream == nullptr) return;
    const Status room = runtime_.process.memory().CheckConnection(connections_.count());
    if (connections_.full() || !room.ok()) {
      Refuse(*stream, room.ok() ? "max number of clients reached" : room.message());
      continue;
    }
    connections_.Spawn({"connection", number}, [this, number, held = std::move(stream)] { Serve(number, *held); });
  }
}

void RedisDoor::Serve(uint64_t number, Stream& stream) {
  const std::unique_ptr<RedisSession> session = make_session_();
  RedisConnection connection(runtime_, options_.connection, *session, stream, load_);
  const Listed listed(serving_, number, &connection);
  connection.Serve();
}

bool RedisDoor::Drain(Deadline deadline) {
  listener_->Close();
  for (const auto& [number, connection] : serving_) connection->End();
  return connections_.JoinAllUntil(deadline);
}

}  // namespace orrery
