#include "api/protocol/grpc/grpc_door.h"

#include <array>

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

/// While all connections are busy.
constexpr Duration kFullPause = milliseconds(100);
/// HTTP/2 begins with a request that no HTTP/1 client makes; these bytes of it tell.
constexpr std::string_view kHttp2 = "PRI";
constexpr char kTlsHandshake = 0x16;
/// For calls that a client makes before it hears that it shall not.
constexpr Duration kNoticeTime = milliseconds(200);
/// A stream without requests for so long is not in use.
constexpr Duration kQuiet = milliseconds(200);
constexpr Duration kLookAgain = milliseconds(50);

HttpResponse WrongDoor(const HttpRequest&) {
  return {.status = 404, .body = "this address serves gRPC\n"};
}

}  // namespace

Result<std::unique_ptr<GrpcDoor>> GrpcDoor::Open(Runtime& runtime, std::string_view address, const GrpcMethods& methods,
                                                 GrpcDoorOptions options) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<StreamListener> listener, runtime.streams.Listen(address));
  return std::unique_ptr<GrpcDoor>(new GrpcDoor(runtime, std::move(listener), methods, std::move(options)));
}

GrpcDoor::GrpcDoor(Runtime& runtime, std::unique_ptr<StreamListener> listener, const GrpcMethods& methods,
                   GrpcDoorOptions options)
    : runtime_(runtime),
      methods_(methods),
      options_(std::move(options)),
      listener_(std::move(listener)),
      load_(runtime.domain),
      connections_(runtime.domain, "grpc", options_.connections_max) {
  accepting_ = runtime_.domain.Spawn("grpc door", [this] { Accept(); });
}

GrpcDoor::~GrpcDoor() {
  accepting_.Reset();
  connections_.KillAll();
}

std::string GrpcDoor::address() const {
  return listener_->address();
}

void GrpcDoor::Accept() {
  bool refuses = false;
  for (uint64_t number = 1;; ++number) {
    std::unique_ptr<Stream> stream = AcceptNext(runtime_, *listener_, "grpc", [this] { MakeRoom(); });
    if (stream == nullptr) return;
    if (const Status room = runtime_.process.memory().CheckConnection(connections()); !room.ok()) {
      if (!std::exchange(refuses, true)) {
        ORRERY_LOG(runtime_.log, LogLevel::kWarn, "grpc", "refusing connections: {}", room.message());
      }
      MakeRoom();
      continue;
    }
    refuses = false;
    while (connections_.full()) {
      MakeRoom();
      runtime_.scheduler.Yield();
      if (connections_.full()) runtime_.scheduler.SleepFor(kFullPause);
    }
    connections_.Spawn({"connection", number}, [this, number, held = std::move(stream)] {
      const Listed listed(guests_, number, Guest{.stream = held.get(), .since = runtime_.clock.Now()});
      Serve(listed.guest());
    });
  }
}

/// Whoever keeps connections for nothing must not keep others out.
void GrpcDoor::MakeRoom() {
  Guest* idlest = nullptr;
  const auto heard = [](const Guest& guest) { return guest.grpc == nullptr ? guest.since : guest.grpc->heard(); };
  for (auto& [number, guest] : guests_) {
    const bool idle = guest.grpc == nullptr || guest.grpc->idle();
    if (idle && (idlest == nullptr || heard(guest) < heard(*idlest))) idlest = &guest;
  }
  if (idlest == nullptr) return;
  ORRERY_PROBE(runtime_.probes, "grpc.made_room");
  idlest->stream->Close();
}

void GrpcDoor::Serve(Guest& guest) {
  Stream& stream = *guest.stream;
  const Bytes first = ReadFirst(stream);
  if (first.empty()) return;
  if (first.front() == kTlsHandshake) return RefuseTls(stream);
  if (first.starts_with(kHttp2)) {
    GrpcConnection connection(runtime_, methods_, options_.connection, load_, stream);
    guest.grpc = &connection;
    return connection.Serve(first);
  }
  if (!options_.http) {
    ORRERY_PROBE(runtime_.probes, "grpc.wrong_door");
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "grpc", "{} sent data that is not gRPC to {}: \"{}\"", stream.PeerName(),
               address(), Printable(first));
  }
  const HttpHandler handler = options_.http ? options_.http : HttpHandler(WrongDoor);
  HttpConnection connection(runtime_, handler, options_.http_connection, stream);
  guest.http = &connection;
  connection.Serve(first);
}

/// As many as it takes to tell what is spoken; fewer if the client has no more. Suspends.
Bytes GrpcDoor::ReadFirst(Stream& stream) const {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), options_.connection.patience);
  Bytes first;
  std::array<char, 1024> piece{};
  while (first.size() < kHttp2.size() && kHttp2.starts_with(first)) {
    const Result<size_t> got = stream.Read(piece, deadline);
    if (!got.ok()) return Bytes();
    if (*got == 0) break;
    first.append(piece.data(), *got);
  }
  return first;
}

/// Says so in TLS: an alert, "handshake failure", which ends it.
void GrpcDoor::RefuseTls(Stream& stream) const {
  ORRERY_PROBE(runtime_.probes, "grpc.tls_at_plain_door");
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "grpc", "{} attempted TLS at {}, where TLS is not enabled: see [tls]",
             stream.PeerName(), address());
  constexpr char kAlert[] = {21, 3, 1, 0, 2, 2, 40};
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), options_.connection.patience);
  stream.WriteAll(ByteView(kAlert, sizeof(kAlert)), deadline).IgnoreError();
  stream.FinishWriting().IgnoreError();
}

void GrpcDoor::Drain(Deadline deadline) {
  accepting_.Reset();
  listener_->Close();
  for (auto& [number, guest] : guests_) {
    if (guest.grpc != nullptr) {
      guest.grpc->AnnounceShutdown();
    } else if (guest.http != nullptr) {
      guest.http->Shutdown();
    } else {
      guest.stream->Close();
    }
  }
  const auto now = [this] { return runtime_.clock.Now(); };
  if (connections_.JoinAllUntil(Deadline::After(now(), kNoticeTime).Earlier(deadline))) return;
  for (auto& [number, guest] : guests_) {
    if (guest.grpc != nullptr) guest.grpc->Shutdown();
  }
  while (!deadline.PassedAt(now())) {
    for (auto& [number, guest] : guests_) {
      if (guest.grpc != nullptr) guest.grpc->EndQuietCalls(now() - kQuiet);
    }
    if (connections_.JoinAllUntil(Deadline::After(now(), kLookAgain).Earlier(deadline))) return;
  }
  ORRERY_PROBE(runtime_.probes, "grpc.drained_impatiently");
}

}  // namespace orrery
