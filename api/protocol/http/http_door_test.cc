#include "api/protocol/http/http_door.h"

#include <doctest/doctest.h>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/stream.h"
#include "sim/recorder_node.h"

// The door in the simulated world: node 1 serves, node 2 asks, and node 3 does not mean well.

namespace orrery {
namespace {

const NodeId kServer(1);
const NodeId kClient(2);
const NodeId kHostile(3);
constexpr size_t kConnectionsMax = 4;

class DoorWorld : public sim::RecorderWorld {
 public:
  explicit DoorWorld(uint64_t seed) : RecorderWorld(3, Seeded(seed)) {
    world.RunInNode(kServer, [&](Runtime& runtime) {
      HttpDoorOptions options;
      options.connections_max = kConnectionsMax;
      door = std::move(HttpDoor::Open(
                           runtime, "0.0.0.0:80",
                           [](const HttpRequest& request) {
                             const size_t size = request.path == "/large" ? size_t{4} << 20 : 2;
                             return HttpResponse{.body = Bytes(size, 'o')};
                           },
                           options))
                 .value();
    });
  }
  ~DoorWorld() {
    tasks_.clear();
    door.reset();
  }

  template <class F>
  void Spawn(NodeId node, F body) {
    world.RunInNode(node, [&](Runtime& runtime) {
      tasks_.push_back(runtime.domain.Spawn({"test", tasks_.size()}, [&runtime, body] { body(runtime); }));
    });
  }

  std::unique_ptr<HttpDoor> door;

 private:
  static sim::WorldOptions Seeded(uint64_t seed) {
    sim::WorldOptions options;
    options.choices.seed = seed;
    return options;
  }
  std::vector<Task> tasks_;
};

/// Sends `text` and reads until the other side ends.
std::string Ask(Runtime& runtime, ByteView text, Duration patience = seconds(60)) {
  const Deadline deadline = Deadline::After(runtime.clock.Now(), patience);
  const Result<std::unique_ptr<Stream>> stream = runtime.streams.Connect("node1:80", deadline);
  if (!stream.ok()) return stream.status().ToString();
  if (const Status sent = (*stream)->WriteAll(text, deadline); !sent.ok()) return sent.ToString();
  std::string answer;
  char piece[1000];
  while (true) {
    const Result<size_t> got = (*stream)->Read(piece, deadline);
    if (!got.ok()) return answer + got.status().ToString();
    if (*got == 0) return answer;
    answer.append(piece, *got);
  }
}

TEST_CASE("HttpDoor: answers, also several on one connection") {
  DoorWorld test(1);
  std::string answers;
  test.Spawn(kClient, [&](Runtime& runtime) {
    answers = Ask(runtime, "GET /a HTTP/1.1\r\n\r\nGET /b HTTP/1.1\r\nConnection: close\r\n\r\n");
  });
  test.world.RunFor(seconds(2));
  const std::string answer = "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: 2\r\n";
  CHECK(answers == answer + "\r\noo" + answer + "Connection: close\r\n\r\noo");
  CHECK(test.door->connections() == 0);
}

TEST_CASE("HttpDoor: a client that posts too much learns the limit") {
  DoorWorld test(1);
  std::string answer;
  test.Spawn(kClient, [&](Runtime& runtime) {
    answer = Ask(runtime, "POST / HTTP/1.1\r\nContent-Length: 2000000\r\n\r\n" + Bytes(2'000'000, 'x'));
  });
  test.world.RunFor(seconds(10));
  CHECK(answer.starts_with("HTTP/1.1 413"));
  CHECK(answer.ends_with("a body may have at most 65536 bytes\n"));
}

TEST_CASE("HttpDoor: hostile clients cost bounded memory, and keep others waiting for a bounded time") {
  using Attack = void (*)(Runtime&, Stream&);
  const Attack attacks[] = {
      // Half open: it connects and says nothing, or half a request.
      [](Runtime& runtime, Stream&) { runtime.scheduler.SleepFor(hours(1)); },
      [](Runtime& runtime, Stream& stream) {
        stream.WriteAll("GET / HTT", Deadline::Never()).IgnoreError();
        runtime.scheduler.SleepFor(hours(1));
      },
      // A header that never ends, slowly.
      [](Runtime& runtime, Stream& stream) {
        Status sent = stream.WriteAll("GET / HTTP/1.1\r\n", Deadline::Never());
        while (sent.ok()) {
          sent = stream.WriteAll("X: y\r\n", Deadline::Never());
          runtime.scheduler.SleepFor(milliseconds(200));
        }
      },
      // And as fast as it can.
      [](Runtime&, Stream& stream) {
        const Bytes line = "X: " + Bytes(10'000, 'y');
        while (stream.WriteAll(line, Deadline::Never()).ok()) continue;
      },
      // Asks for much and reads nothing.
      [](Runtime& runtime, Stream& stream) {
        stream.WriteAll("GET /large HTTP/1.1\r\n\r\n", Deadline::Never()).IgnoreError();
        runtime.scheduler.SleepFor(hours(1));
      },
  };
  for (uint64_t seed = 1; seed <= std::size(attacks); ++seed) {
    const Attack attack = attacks[seed - 1];
    DoorWorld test(seed);
    for (size_t i = 0; i < 3 * kConnectionsMax; ++i) {
      test.Spawn(kHostile, [attack](Runtime& runtime) {
        const auto stream = runtime.streams.Connect("node1:80", Deadline::Never());
        if (stream.ok()) attack(runtime, **stream);
      });
    }
    test.world.RunFor(milliseconds(500));
    std::string answer;
    test.Spawn(kClient,
               [&](Runtime& runtime) { answer = Ask(runtime, "GET / HTTP/1.1\r\nConnection: close\r\n\r\n"); });
    size_t most = 0;
    const auto answered = [&] {
      most = std::max(most, test.door->connections());
      return !answer.empty();
    };
    // Three rounds of the patience that each connection is given, and a little.
    CHECK(test.world.RunUntil(answered, seconds(20)) == sim::RunOutcome::kConditionMet);
    CHECK_MESSAGE(answer.substr(0, 15) == "HTTP/1.1 200 OK", seed, ": ", answer);
    CHECK(most <= kConnectionsMax);
    CHECK(most > 0);
  }
}

TEST_CASE("HttpDoor: idle connections make room for a new one") {
  for (const ByteView sent : {"", "GET / HTT", "GET / HTTP/1.1\r\n\r\n"}) {
    CAPTURE(sent);
    DoorWorld test(3);
    for (size_t i = 0; i < 2 * kConnectionsMax; ++i) {
      test.Spawn(kHostile, [sent](Runtime& runtime) { Ask(runtime, sent); });
    }
    test.world.RunFor(milliseconds(100));
    std::string answer;
    test.Spawn(kClient,
               [&](Runtime& runtime) { answer = Ask(runtime, "GET / HTTP/1.1\r\nConnection: close\r\n\r\n"); });
    test.world.RunFor(seconds(1));
    CHECK(answer.substr(0, 15) == "HTTP/1.1 200 OK");
  }
}

TEST_CASE("HttpDoor: what is no HTTP is told so") {
  DoorWorld test(2);
  std::string answer;
  test.Spawn(kClient, [&](Runtime& runtime) { answer = Ask(runtime, "EHLO there\r\n\r\n" + Bytes(20'000, 'x')); });
  test.world.RunFor(seconds(8));
  CHECK(answer.substr(0, 24) == "HTTP/1.1 400 Bad Request");
}

}  // namespace
}  // namespace orrery
