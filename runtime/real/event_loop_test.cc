#include <doctest/doctest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <filesystem>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/network.h"
#include "runtime/real/test_process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

std::unique_ptr<RealProcess> NewLoopProcess() {
  return RealProcess::Create({.cluster = ClusterId(1), .node = NodeId(1), .listen_address = "127.0.0.1:0"}).value();
}

TEST_CASE("Event loop: fibers that keep waking each other do not hold up timers") {
  constexpr size_t kWakeupsMax = 20'000'000;
  size_t wakeups = 0;
  const Status ended = NewLoopProcess()->RunFiber([&](Runtime& runtime) {
    WaitQueue queue("ping-pong");
    const auto play = [&] {
      while (++wakeups < kWakeupsMax) {
        queue.NotifyOne();
        queue.Wait();
      }
    };
    const Task ping = runtime.domain.Spawn("ping", play);
    const Task pong = runtime.domain.Spawn("pong", play);
    runtime.scheduler.SleepFor(milliseconds(1));
    return Status::Ok();
  });
  CHECK(ended.ok());
  CHECK(wakeups < kWakeupsMax);
}

/// Takes at least a millisecond for each message.
struct SlowReceiver final : Receiver {
  void OnMessage(Endpoint /*from*/, Bytes message) override {
    std::this_thread::sleep_for(milliseconds(1));
    received += message;
  }
  void OnDisconnect(Endpoint /*peer*/) override {}
  Bytes received;
};

TEST_CASE("Event loop: a burst of messages is delivered over many turns, whole and in order") {
  const Bytes burst = "abcdefghijklmnopqrstuvwxyz";
  const auto send = [&](Runtime& runtime) {
    for (const char letter : burst) runtime.network.Send(Endpoint{NodeId(1)}, Channel::kRpc, Bytes(1, letter));
  };
  for (const NodeId from : {NodeId(1), NodeId(2), NodeId(kClientNodeBit | 1)}) {
    SlowReceiver receiver;
    const auto server = NewLoopProcess();
    const auto sender = RealProcess::Create({.cluster = ClusterId(1),
                                             .node = from,
                                             .addresses = {{NodeId(1), server->listen_address()}},
                                             .network = {.connect_timeout = seconds(20)}})
                            .value();
    std::thread sending([&] {
      sender
          ->RunFiber([&](Runtime& runtime) {
            if (from != NodeId(1)) send(runtime);
            runtime.scheduler.SleepFor(seconds(20));
            return Status::Ok();
          })
          .IgnoreError();  // It is killed.
    });
    size_t most_in_one_turn = 0;
    const Status ended = server->RunFiber([&](Runtime& runtime) {
      runtime.network.Listen(Channel::kRpc, &receiver);
      if (from == NodeId(1)) send(runtime);
      const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(20));
      while (receiver.received.size() < burst.size() && !deadline.PassedAt(runtime.clock.Now())) {
        const size_t before = receiver.received.size();
        runtime.scheduler.Yield();
        most_in_one_turn = std::max(most_in_one_turn, receiver.received.size() - before);
      }
      return Status::Ok();
    });
    sender->Kill();
    sending.join();
    CHECK(ended.ok());
    CHECK(receiver.received == burst);
    CHECK(most_in_one_turn < 10);
  }
}

/// The sockets of this process that probe a silent peer within a minute.
int CountKeepAliveSockets() {
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const auto option = [fd = std::stoi(entry.path().filename())](int level, int name) {
      int value = 0;
      socklen_t size = sizeof(value);
      return ::getsockopt(fd, level, name, &value, &size) == 0 ? value : 0;
    };
    if (option(SOL_SOCKET, SO_KEEPALIVE) != 0 && option(IPPROTO_TCP, TCP_KEEPIDLE) <= 60) ++count;
  }
  return count;
}

TEST_CASE("Event loop: both ends of a stream use TCP keep-alive") {
  const int before = CountKeepAliveSockets();
  const Status ended = NewLoopProcess()->RunFiber([&](Runtime& runtime) {
    ORRERY_ASSIGN_OR_RETURN(const auto listener, runtime.streams.Listen("127.0.0.1:0"));
    ORRERY_ASSIGN_OR_RETURN(const auto dialed, runtime.streams.Connect(listener->address(), Deadline::Never()));
    ORRERY_ASSIGN_OR_RETURN(const auto accepted, listener->Accept(Deadline::Never()));
    CHECK(CountKeepAliveSockets() == before + 2);
    return Status::Ok();
  });
  CHECK(ended.ok());
}

}  // namespace
}  // namespace orrery
