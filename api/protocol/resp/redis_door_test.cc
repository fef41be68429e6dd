#include "api/protocol/resp/redis_door.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/stream.h"
#include "sim/recorder_node.h"

// The door in the simulated world: node 1 serves, node 2 asks.

namespace orrery {
namespace {

const NodeId kServer(1);
const NodeId kClient(2);

/// Says back the first word. "wait" waits for an hour, "end" ends the connection. "slow" takes a second, at the start
/// of which an invalidation and another message come. "halves" does the same in the middle of its answer.
class Echo final : public RedisSession {
 public:
  Echo(Runtime& runtime, std::string& events) : runtime_(runtime), events_(events) {}
  bool Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) override {
    return std::all_of(commands.begin(), commands.end(),
                       [&](const RespCommand& command) { return AnswerOne(command, client, reply); });
  }
  bool AnswerOne(const RespCommand& command, RedisClient& client, RespWriter& reply) {
    if (!client.EndAnswer()) return false;
    if (command.front() == "halves") {
      reply.Array(1);
      if (!client.SendPart()) return false;
    }
    if (command.front() == "slow" || command.front() == "halves") {
      client.Tell({.invalidates = true}, [](RespWriter& told) { told.Simple("invalidation"); });
      client.Tell({}, [](RespWriter& told) { told.Simple("message"); });
      runtime_.scheduler.SleepFor(seconds(1));
    }
    if (command.front() == "wait") {
      Condition never;
      const bool there = client.WaitFor(
          never, [] { return false; }, Deadline::At(Instant::Max()));
      events_ += there ? "waited" : "gone";
      return there;
    }
    reply.Bulk(command.front());
    return command.front() != "end";
  }

 private:
  Runtime& runtime_;
  std::string& events_;
};

class DoorWorld : public sim::RecorderWorld {
 public:
  explicit DoorWorld(size_t connections_max = 2) : RecorderWorld(2) {
    world.RunInNode(kServer, [&](Runtime& runtime) {
      const RedisDoorOptions options{
          .connections_max = connections_max,
          .connection = {.patience = seconds(5), .ahead_bytes_max = 1 << 20, .overflow_timeout = seconds(2)}};
      door = std::move(RedisDoor::Open(
                           runtime, "0.0.0.0:6379", [&] { return std::make_unique<Echo>(runtime, events); }, options)
                           .value());
    });
  }
  ~DoorWorld() {
    tasks_.clear();
    door.reset();
  }

  /// Sends `text`, and returns what came back until the other side ended or was silent for `patience`.
  std::string Ask(const std::string& text, Duration patience = seconds(60)) {
    std::string answer;
    bool done = false;
    world.RunInNode(kClient, [&](Runtime& runtime) {
      tasks_.push_back(runtime.domain.Spawn({"client", tasks_.size()}, [&] {
        const Deadline deadline = Deadline::After(runtime.clock.Now(), patience);
        const auto stream = std::move(runtime.streams.Connect("node1:6379", deadline)).value();
        CHECK(stream->WriteAll(text, deadline).ok());
        char piece[1000];
        for (size_t got = 1; got > 0; answer.append(piece, got)) got = stream->Read(piece, deadline).value_or(0);
        done = true;
      }));
    });
    world.RunUntil([&] { return done; }, minutes(10));
    return answer;
  }

  std::string events;
  std::unique_ptr<RedisDoor> door;

 private:
  std::vector<Task> tasks_;
};

TEST_CASE("RedisDoor: answers a pipeline in order, and ends where the session says so") {
  DoorWorld test;
  CHECK(test.Ask("a b\r\n*1\r\n$1\r\nc\r\nend\r\nd\r\n") == "$1\r\na\r\n$1\r\nc\r\n$3\r\nend\r\n");
  CHECK(test.door->connections() == 0);
}

TEST_CASE("RedisDoor: an invalidation passes a running command, and is repeated behind its answer") {
  DoorWorld test;
  CHECK(test.Ask("a\r\nslow\r\nend\r\n") ==
        "$1\r\na\r\n+invalidation\r\n$4\r\nslow\r\n+invalidation\r\n+message\r\n$3\r\nend\r\n");
  CHECK(test.Ask("slow\r\n", milliseconds(800)) == "+invalidation\r\n");
}

TEST_CASE("RedisDoor: nothing comes between the parts of an answer") {
  DoorWorld test;
  CHECK(test.Ask("halves\r\nslow\r\n", milliseconds(1800)) ==
        "*1\r\n$6\r\nhalves\r\n+invalidation\r\n+message\r\n+invalidation\r\n");
}

std::string Repeated(const std::string& text, size_t times) {
  std::string all;
  while (times-- > 0) all += text;
  return all;
}

TEST_CASE("RedisDoor: a pipeline that is written whole before it is read gets all its replies") {
  DoorWorld test;
  const std::string line = std::string(1000, 'x') + "\r\n";
  CHECK((test.Ask(Repeated(line, 900) + "end\r\n") == Repeated("$1000\r\n" + line, 900) + "$3\r\nend\r\n"));
}

TEST_CASE("RedisDoor: a pipeline past the limit gets whole replies, then an error") {
  DoorWorld test;
  const std::string line = std::string(1000, 'x') + "\r\n";
  const std::string reply = "$1000\r\n" + line;
  const std::string answer = test.Ask(Repeated(line, 3000));
  const size_t error = answer.find("-ERR pipeline too long");
  REQUIRE(error != std::string::npos);
  CHECK(error > 0);
  CHECK((answer.substr(0, error) == Repeated(reply, error / reply.size())));
  CHECK(answer.find('\n', error) == answer.size() - 1);
  test.world.RunFor(seconds(5));
  CHECK(test.door->connections() == 0);
}

TEST_CASE("RedisDoor: no line of an HTTP request is executed") {
  DoorWorld test;
  for (const std::string start : {"POST / HTTP/1.1", "PUT /a HTTP/1.0", "GET http://a/ HTTP/1.1", "post", "hOST:a"}) {
    CHECK(test.Ask(start + "\r\nAccept: a\r\n\r\nbody\r\n").empty());
  }
  CHECK(test.Ask("a\r\nHost: a\r\nbody\r\n") == "$1\r\na\r\n");
  CHECK(test.Ask("a POST HTTP/1.1\r\nend\r\n") == "$1\r\na\r\n$3\r\nend\r\n");
}

TEST_CASE("RedisDoor: nonsense is answered with an error, then the connection ends") {
  DoorWorld test;
  CHECK(test.Ask("a\r\n*1\r\nb\r\nc\r\n") == "$1\r\na\r\n-ERR Protocol error: expected '$', got 'b'\r\n");
}

TEST_CASE("RedisDoor: a command that finds no memory for its rest is refused like any other that lacks it") {
  DoorWorld test;
  test.world.RuntimeOf(kServer).process.memory().set_limit(size_t{256} << 20);
  test.world.SetResidentBytes(kServer, size_t{300} << 20);
  CHECK(test.Ask("a\r\n*1\r\n$5000\r\n" + std::string(2000, 'x')) ==
        "$1\r\na\r\n-OOM The command had no effect: not enough memory: the store uses 300 MiB, and "
        "limits.memory_bytes is 256 MiB\r\n");
  // Also if the client is still sending when it is refused.
  CHECK(test.Ask("*1\r\n$3000000\r\n" + std::string(3'000'000, 'x') + "\r\n").starts_with("-OOM"));
}

TEST_CASE("RedisDoor: a client takes a connection that is refused for lack of memory as one without effect") {
  DoorWorld test(100);
  test.world.RuntimeOf(kServer).process.memory().set_limit(size_t{256} << 20);
  test.world.SetResidentBytes(kServer, size_t{300} << 20);
  Status refusal;
  Task client;
  test.world.RunInNode(kClient, [&](Runtime& runtime) {
    client = runtime.domain.Spawn("crowd", [&] {
      const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(4));
      std::vector<RedisVisit> visits;
      while (refusal.ok()) {
        RedisVisit& visit = visits.emplace_back(RedisVisit::Open(runtime, "node1:6379", deadline).value());
        refusal = visit.Ask({"a"}, deadline).status();
      }
    });
  });
  test.world.RunUntil([&] { return !refusal.ok(); }, seconds(10));
  CHECK(refusal.code() == StatusCode::kTimeout);
  CHECK(refusal.message().starts_with("OOM The connection was refused"));
}

TEST_CASE("RedisDoor: half a command does not keep its connection for ever") {
  DoorWorld test;
  CHECK(test.Ask("*2\r\n$1\r\na\r\n", minutes(5)).empty());
  CHECK(test.door->connections() == 0);
}

TEST_CASE("RedisDoor: an orderly end answers what was asked, and keeps nobody") {
  DoorWorld test;
  bool drained = false;
  Task draining;
  test.world.RunInNode(kServer, [&](Runtime& runtime) {
    draining = runtime.domain.Spawn("drain", [&] {
      runtime.scheduler.SleepFor(seconds(2));
      drained = test.door->Drain(Deadline::After(runtime.clock.Now(), seconds(5)));
    });
  });
  CHECK(test.Ask("a\r\n") == "$1\r\na\r\n");  // It waits for more, and is sent away.
  test.world.RunUntil([&] { return drained; }, seconds(10));
  CHECK(drained);
}

TEST_CASE("RedisDoor: a client that hangs up is missed, also while its command waits") {
  DoorWorld test;
  CHECK(test.Ask("a\r\nwait\r\nb\r\n", seconds(10)) == "$1\r\na\r\n");
  test.world.RunFor(seconds(5));
  CHECK(test.events == "gone");
  CHECK(test.door->connections() == 0);
}

}  // namespace
}  // namespace orrery
