#include "api/protocol/http/http_door.h"

#include "api/protocol/accept.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

/// A client gets so long to send its request before it has to make room.
constexpr Duration kHttpIdleMin = milliseconds(250);
constexpr Duration kHttpRoomPoll = milliseconds(10);

}  // namespace

Result<std::unique_ptr<HttpDoor>> HttpDoor::Open(Runtime& runtime, std::string_view address, HttpHandler handler,
                                                 const HttpDoorOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<StreamListener> listener, runtime.streams.Listen(address));
  return std::unique_ptr<HttpDoor>(new HttpDoor(runtime, std::move(listener), std::move(handler), options));
}

HttpDoor::HttpDoor(Runtime& runtime, std::unique_ptr<StreamListener> listener, HttpHandler handler,
                   const HttpDoorOptions& options)
    : runtime_(runtime),
      options_(options),
      handler_(std::move(handler)),
      listener_(std::move(listener)),
      connections_(runtime.domain, "http", options.connections_max) {
  accepting_ = runtime_.domain.Spawn("http door", [this] { Accept(); });
}

HttpDoor::~HttpDoor() {
  accepting_.Reset();
  connections_.KillAll();
}

std::string HttpDoor::address() const {
  return listener_->address();
}

void HttpDoor::Accept() {
  for (uint64_t number = 1;; ++number) {
    std::unique_ptr<Stream> stream = AcceptNext(runtime_, *listener_, "http");
    if (stream == nullptr) return;
    // Whoever comes meanwhile queues in the operating system.
    while (connections_.full()) MakeRoom();
    connections_.Spawn({"connection", number}, [this, number, held = std::move(stream)] {
      HttpConnection connection(runtime_, handler_, options_.connection, *held);
      const Listed listed(serving_, number, &connection);
      connection.Serve();
    });
  }
}

/// Suspends for a moment.
void HttpDoor::MakeRoom() {
  HttpConnection* idlest = nullptr;
  Instant since = runtime_.clock.Now() - kHttpIdleMin;
  for (const auto& [number, connection] : serving_) {
    const Instant idle_since = connection->idle_since().value_or(Instant::Max());
    if (idle_since > since) continue;
    idlest = connection;
    since = idle_since;
  }
  if (idlest != nullptr) idlest->Shutdown();
  runtime_.scheduler.SleepFor(kHttpRoomPoll);
}

}  // namespace orrery
