#include "api/protocol/grpc/grpc_door.h"

#include <doctest/doctest.h>

#include "api/proto/tikvpb.pb.h"
#include "api/protocol/grpc/grpc_test_client.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/stream.h"
#include "sim/recorder_node.h"

// The door in the simulated world: node 1 serves, the others ask.

namespace orrery {
namespace {

const NodeId kServer(1);
const NodeId kClient(2);
const NodeId kOther(3);

tikvpb::BatchCommandsEmptyRequest Numbered(uint64_t number) {
  tikvpb::BatchCommandsEmptyRequest message;
  message.set_test_id(number);
  return message;
}

/// Sends each message back; for 0, a large one.
class Echo final : public GrpcHandler {
 public:
  void OnMessage(GrpcServerCall& call, ByteView message) override {
    tikvpb::BatchCommandsEmptyRequest request;
    if (!request.ParseFromString(std::string(message))) return call.Finish(GrpcCode::kInvalidArgument);
    if (request.test_id() != 0) return call.Send(request);
    tikvpb::TextErrorResponse large;
    large.set_error(Bytes(size_t{8} << 20, 'x'));
    call.Send(large);
  }
  void OnHalfClose(GrpcServerCall& call) override { call.Finish(); }
  bool idle() const override { return true; }
};

/// Keeps each call until the test lets go of it.
class Slow final : public GrpcHandler {
 public:
  explicit Slow(std::vector<std::shared_ptr<GrpcServerCall>>& held) : held_(held) {}
  void OnMessage(GrpcServerCall& call, ByteView) override { held_.push_back(call.shared_from_this()); }

 private:
  std::vector<std::shared_ptr<GrpcServerCall>>& held_;
};

class DoorWorld : public sim::RecorderWorld {
 public:
  explicit DoorWorld(uint64_t seed) : RecorderWorld(3, Seeded(seed)) {
    methods.Add("/test/Echo", [] { return std::make_unique<Echo>(); });
    methods.Add("/test/Slow", [this] { return std::make_unique<Slow>(held); });
    world.RunInNode(kServer, [&](Runtime& runtime) {
      GrpcDoorOptions options;
      options.connections_max = 2;
      options.http = [](const HttpRequest& request) { return HttpResponse{.body = "page " + request.path}; };
      options.connection.unsent_bytes_max = size_t{20} << 20;
      door = std::move(GrpcDoor::Open(runtime, "0.0.0.0:80", methods, options)).value();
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

  GrpcMethods methods;
  std::vector<std::shared_ptr<GrpcServerCall>> held;
  std::unique_ptr<GrpcDoor> door;

 private:
  static sim::WorldOptions Seeded(uint64_t seed) {
    sim::WorldOptions options;
    options.choices.seed = seed;
    return options;
  }
  std::vector<Task> tasks_;
};

/// Talks until `call` is over; false if the server ended the connection first, or nothing came for a minute.
bool Finish(Runtime& runtime, Stream& stream, GrpcTestClient& client, int32_t call) {
  Bytes buffer(1 << 16, '\0');
  while (!client[call].over) {
    const Deadline deadline = Deadline::After(runtime.clock.Now(), minutes(1));
    const Bytes out = client.Produce();
    if (!out.empty() && !stream.WriteAll(out, deadline).ok()) return false;
    const Result<size_t> got = stream.Read(buffer, deadline);
    if (!got.ok() || *got == 0) return false;
    client.Feed(ByteView(buffer).substr(0, *got));
  }
  return true;
}

std::unique_ptr<Stream> Connect(Runtime& runtime) {
  return std::move(runtime.streams.Connect("node1:80", Deadline::After(runtime.clock.Now(), seconds(10)))).value();
}

}  // namespace

TEST_CASE("GrpcDoor: many calls at a time, each with its own answers; unknown methods are named") {
  DoorWorld test(1);
  bool checked = false;
  test.Spawn(kClient, [&](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    std::vector<int32_t> calls;
    for (uint64_t i = 1; i <= 100; ++i) calls.push_back(client.Ask("/test/Echo", Numbered(i).SerializeAsString()));
    const int32_t unknown = client.Ask("/test/Nothing", "");
    REQUIRE(Finish(runtime, *stream, client, unknown));
    for (uint64_t i = 1; i <= 100; ++i) {
      REQUIRE(Finish(runtime, *stream, client, calls[i - 1]));
      CHECK(client[calls[i - 1]].messages == std::vector<Bytes>{Numbered(i).SerializeAsString()});
    }
    CHECK(client[unknown].headers.at("grpc-status") == "12");
    CHECK(client[unknown].headers.at("grpc-message") == "unknown method /test/Nothing");
    checked = true;
  });
  test.world.RunFor(minutes(5));
  CHECK(checked);
  CHECK(test.door->connections() == 0);
}

TEST_CASE("GrpcDoor: a flood of messages is served over many turns, in order") {
  DoorWorld test(1);
  std::map<Instant, size_t> served_by_turn;
  struct Counting final : GrpcHandler {
    explicit Counting(std::function<void()> on_message) : count(std::move(on_message)) {}
    void OnMessage(GrpcServerCall& call, ByteView message) override {
      count();
      Echo().OnMessage(call, message);
    }
    void OnHalfClose(GrpcServerCall& call) override { call.Finish(); }
    std::function<void()> count;
  };
  test.methods.Add("/test/Count", [&] {
    return std::make_unique<Counting>([&] { ++served_by_turn[test.world.RuntimeOf(kServer).clock.Now()]; });
  });
  std::vector<Bytes> sent;
  std::vector<Bytes> received;
  for (uint64_t i = 1; i <= 7000; ++i) sent.push_back(Numbered(i).SerializeAsString());
  test.Spawn(kClient, [&](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    const int32_t call = client.Open("/test/Count");
    for (const Bytes& message : sent) client.Send(call, message);
    client.HalfClose(call);
    REQUIRE(Finish(runtime, *stream, client, call));
    received = client.TakeMessages(call);
  });
  test.world.RunFor(minutes(5));
  CHECK(received == sent);
  for (const auto& [turn, served] : served_by_turn) CHECK(served <= 500);
}

TEST_CASE("GrpcDoor: a client that asks for much and takes nothing loses its connection, others do not notice") {
  DoorWorld test(2);
  bool refused = false;
  bool served = false;
  test.Spawn(kOther, [&](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    for (int i = 0; i < 10; ++i) client.Ask("/test/Echo", "");
    REQUIRE(stream->WriteAll(client.Produce(), Deadline::After(runtime.clock.Now(), seconds(10))).ok());
    runtime.scheduler.SleepFor(minutes(2));
    char byte = 0;
    while (stream->Read({&byte, 1}, Deadline::After(runtime.clock.Now(), seconds(1))).value_or(0) == 1) continue;
    refused = test.door->connections() == 0;
  });
  test.Spawn(kClient, [&](Runtime& runtime) {
    runtime.scheduler.SleepFor(seconds(5));
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    served = Finish(runtime, *stream, client, client.Ask("/test/Echo", Numbered(7).SerializeAsString()));
  });
  test.world.RunFor(minutes(5));
  CHECK(served);
  CHECK(refused);
}

TEST_CASE("GrpcDoor: a client that asks for more than may be queued, and takes it, gets all of it") {
  DoorWorld test(2);
  size_t answers = 0;
  test.Spawn(kClient, [&](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    std::array<int32_t, 4> calls{};
    for (int32_t& call : calls) call = client.Ask("/test/Echo", "");
    for (const int32_t call : calls)
      answers += Finish(runtime, *stream, client, call) ? client[call].messages.size() : 0;
  });
  test.world.RunFor(minutes(5));
  CHECK(answers == 4);
}

TEST_CASE("GrpcDoor: large answers are encoded away from the loop, and all come before the end of their call") {
  static constexpr size_t kAnswers = 5;
  struct Large final : GrpcHandler {
    void OnMessage(GrpcServerCall& call, ByteView) override {
      for (size_t i = 0; i < kAnswers; ++i) {
        auto answer = std::make_unique<tikvpb::TextErrorResponse>();
        answer->set_error(Bytes(100'000, static_cast<char>('a' + i)));
        call.SendLarge(std::move(answer));
      }
      call.Finish();
    }
  };
  DoorWorld test(3);
  test.methods.Add("/test/Large", [] { return std::make_unique<Large>(); });
  std::set<Bytes> answers;
  test.Spawn(kClient, [&](Runtime& runtime) {
    GrpcTestClient client;
    const int32_t call = client.Ask("/test/Large", "");
    Finish(runtime, *Connect(runtime), client, call);
    tikvpb::TextErrorResponse answer;
    for (const Bytes& message : client[call].messages)
      answers.insert(answer.ParseFromString(message) ? answer.error() : "");
  });
  test.world.RunFor(minutes(1));
  REQUIRE(answers.size() == kAnswers);
  for (const Bytes& answer : answers) CHECK(answer == Bytes(100'000, answer[0]));
  CHECK(test.world.SightingOf("grpc.encoded_aside").count == 2);
}

TEST_CASE("GrpcDoor: the first bytes tell HTTP/1 from gRPC, and from TLS") {
  DoorWorld test(4);
  const auto ask = [&test](const Bytes& text, Bytes& answer) {
    test.Spawn(kClient, [&answer, text](Runtime& runtime) {
      const std::unique_ptr<Stream> stream = Connect(runtime);
      const Deadline deadline = Deadline::After(runtime.clock.Now(), minutes(1));
      for (const char byte : text) REQUIRE(stream->WriteAll(ByteView(&byte, 1), deadline).ok());
      char piece[1000];
      while (const size_t got = stream->Read(piece, deadline).value_or(0)) answer.append(piece, got);
    });
    test.world.RunFor(seconds(10));
  };
  Bytes page;
  ask("GET /a HTTP/1.1\r\nConnection: close\r\n\r\n", page);
  CHECK(page.ends_with("\r\n\r\npage /a"));
  Bytes http2;
  ask("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", http2);
  CHECK(http2.substr(3, 1) == "\4");  // A SETTINGS frame.
  Bytes alert;
  ask("\x16\x03\x01", alert);
  CHECK(alert == Bytes("\x15\x03\x01\0\2\2\x28", 7));
}

TEST_CASE(
    "GrpcDoor: at the end calls under way are answered, streams that ask for nothing end, and nobody new comes in") {
  DoorWorld test(5);
  bool answered = false;
  bool sent_away = false;
  bool refused = false;
  Duration drained{};
  test.Spawn(kClient, [&](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    const int32_t slow = client.Ask("/test/Slow", "question");
    const int32_t open = client.Open("/test/Echo");
    client.Send(open, Numbered(1).SerializeAsString());
    answered = Finish(runtime, *stream, client, slow) && client[slow].headers.at("grpc-status") == "0";
    sent_away =
        client[open].over && client[open].headers.at("grpc-status") == "14" && client[open].messages.size() == 1;
    char byte = 0;
    while (stream->Read({&byte, 1}, Deadline::After(runtime.clock.Now(), minutes(1))).value_or(0) == 1) continue;
  });
  test.Spawn(kServer, [&](Runtime& runtime) {
    runtime.scheduler.SleepFor(seconds(2));
    const Instant began = runtime.clock.Now();
    test.door->Drain(Deadline::After(began, seconds(30)));
    drained = runtime.clock.Now() - began;
  });
  test.Spawn(kServer, [&](Runtime& runtime) {
    runtime.scheduler.SleepFor(seconds(5));
    for (const auto& call : std::exchange(test.held, {})) call->Finish();
  });
  test.Spawn(kOther, [&](Runtime& runtime) {
    runtime.scheduler.SleepFor(seconds(3));
    refused = !runtime.streams.Connect("node1:80", Deadline::After(runtime.clock.Now(), seconds(10))).ok();
  });
  test.world.RunFor(minutes(2));
  CHECK(answered);
  CHECK(sent_away);
  CHECK(refused);
  CHECK(drained > seconds(2));
  CHECK(drained < seconds(10));
  CHECK(test.door->connections() == 0);
}

TEST_CASE("GrpcDoor: connections that are kept for nothing keep nobody out") {
  DoorWorld test(6);
  for (int i = 0; i < 4; ++i) {
    test.Spawn(kOther, [](Runtime& runtime) {
      const std::unique_ptr<Stream> stream = Connect(runtime);
      GrpcTestClient client;
      client.Open("/test/Slow");  // And no question.
      static_cast<void>(stream->WriteAll(client.Produce(), Deadline::Never()).ok());
      runtime.scheduler.SleepFor(hours(1));
    });
  }
  bool served = false;
  test.Spawn(kClient, [&](Runtime& runtime) {
    runtime.scheduler.SleepFor(seconds(5));
    const std::unique_ptr<Stream> stream = Connect(runtime);
    GrpcTestClient client;
    served = Finish(runtime, *stream, client, client.Ask("/test/Echo", Numbered(7).SerializeAsString()));
  });
  test.world.RunFor(seconds(10));
  CHECK(served);
}

TEST_CASE("GrpcDoor: whoever speaks something else, or nothing, is not served for long") {
  DoorWorld test(3);
  test.Spawn(kClient, [](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    runtime.scheduler.SleepFor(minutes(2));
  });
  test.Spawn(kOther, [](Runtime& runtime) {
    const std::unique_ptr<Stream> stream = Connect(runtime);
    static_cast<void>(stream->WriteAll("GET / HTTP/1.1\r\n\r\n", Deadline::Never()).ok());
    runtime.scheduler.SleepFor(minutes(2));
  });
  test.world.RunFor(minutes(1));
  CHECK(test.door->connections() == 0);
}

}  // namespace orrery
