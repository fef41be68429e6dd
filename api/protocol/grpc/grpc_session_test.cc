#include "api/protocol/grpc/grpc_session.h"

#include <doctest/doctest.h>

#include <cstring>

#include "api/protocol/grpc/grpc_test_client.h"
#include "api/protocol/grpc/gzip.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

/// A server that says every message twice, and ends when the client has no more to say; "/early" ends at once.
class EchoServer final : public GrpcSession::Acceptor {
 public:
  explicit EchoServer(const GrpcLimits& limits = {}) : session(*this, limits) {}

  std::shared_ptr<GrpcReceiver> OnCall(GrpcCall& call) override {
    events += "call " + call.path() + "\n";
    last_call = &call;
    return std::make_shared<Echo>(*this, call);
  }
  void Say(GrpcCall& call, ByteView message) {
    if (char* out = session.Reserve(call, message.size())) std::memcpy(out, message.data(), message.size());
  }

  GrpcSession session;
  std::string events;
  GrpcCall* last_call = nullptr;

 private:
  class Echo final : public GrpcReceiver {
   public:
    Echo(EchoServer& server, GrpcCall& call) : server_(server), call_(call) {}
    void OnMessage(ByteView message) override {
      server_.events += "message of " + std::to_string(message.size()) + "\n";
      server_.Say(call_, message);
      server_.Say(call_, message);
      if (call_.path() == "/early") server_.session.Finish(call_, GrpcCode::kOk);
    }
    void OnHalfClose() override { server_.session.Finish(call_, GrpcCode::kAborted, "100 % done\n"); }
    void OnGone() override { server_.events += "gone\n"; }

   private:
    EchoServer& server_;
    GrpcCall& call_;
  };
};

/// Lets both talk until neither has anything to say; the client's bytes arrive in pieces. The server's last word.
Status Talk(GrpcTestClient& client, EchoServer& server, size_t piece = SIZE_MAX) {
  while (true) {
    const Bytes asked = client.Produce();
    for (size_t at = 0; at < asked.size(); at += std::min(piece, asked.size() - at)) {
      const Status received = server.session.Receive(ByteView(asked).substr(at, piece));
      server.session.Dispatch();
      if (!received.ok()) return received;
    }
    Bytes answered;
    while (server.session.wants_write()) {
      const size_t before = answered.size();
      const Status produced = server.session.Produce(answered, answered.size() + 1000);
      if (!produced.ok()) return produced;
      if (answered.size() == before) break;  // The client's window is full.
    }
    client.Feed(answered);
    if (asked.empty() && answered.empty()) return Status::Ok();
  }
}

}  // namespace

TEST_CASE("GrpcSession: messages and the end of a call reach both sides, however the bytes are cut") {
  for (const size_t piece : {size_t{1}, size_t{7}, size_t{1000}, SIZE_MAX}) {
    CAPTURE(piece);
    GrpcTestClient client;
    EchoServer server;
    const Bytes large(100'000, 'x');
    const int32_t call = client.Open("/a/B");
    client.Send(call, "hello");
    client.Send(call, "");
    client.Send(call, large);
    client.HalfClose(call);
    REQUIRE(Talk(client, server, piece).ok());
    CHECK(server.events == "call /a/B\nmessage of 5\nmessage of 0\nmessage of 100000\ngone\n");
    CHECK(client[call].messages == std::vector<Bytes>{"hello", "hello", "", "", large, large});
    CHECK(client[call].headers.at(":status") == "200");
    CHECK(client[call].headers.at("grpc-status") == "10");
    CHECK(client[call].headers.at("grpc-message") == "100 %25 done%0A");
    CHECK(server.session.calls() == 0);
    CHECK(server.session.unsent_bytes() == 0);
  }
}

TEST_CASE("GrpcSession: a backlog of answers is never copied as a whole, and arrives in order") {
  constexpr size_t kBytes = 10'000;
  GrpcTestClient client;
  EchoServer server;
  const int32_t call = client.Open("/a");
  REQUIRE(Talk(client, server).ok());
  std::vector<Bytes> sent;
  const char* previous = nullptr;
  size_t in_one_buffer = 0;
  size_t most_in_one_buffer = 0;
  while (sent.size() < 2000) {
    char* const out = server.session.Reserve(*server.last_call, kBytes);
    sent.emplace_back(kBytes, static_cast<char>(sent.size())).copy(out, kBytes);
    in_one_buffer = previous != nullptr && out == previous + kBytes + 5 ? in_one_buffer + kBytes : 0;
    most_in_one_buffer = std::max(most_in_one_buffer, in_one_buffer);
    previous = out;
  }
  CHECK(most_in_one_buffer <= size_t{1} << 20);
  CHECK_FALSE(server.last_call->all_sent());
  REQUIRE(Talk(client, server).ok());
  CHECK(server.last_call->all_sent());
  CHECK((client[call].messages == sent));
}

TEST_CASE("GrpcSession: an answer may end before its client has said everything") {
  GrpcTestClient client;
  EchoServer server;
  const int32_t call = client.Open("/early");
  client.Send(call, "a");
  REQUIRE(Talk(client, server).ok());
  CHECK(client[call].over);
  CHECK(client[call].headers.at("grpc-status") == "0");
  CHECK(server.session.calls() == 0);
}

TEST_CASE("GrpcSession: a client gives up, and nobody answers it any more") {
  GrpcTestClient client;
  EchoServer server;
  const int32_t call = client.Open("/a");
  client.Send(call, "a");
  REQUIRE(Talk(client, server).ok());
  client.Cancel(call);
  REQUIRE(Talk(client, server).ok());
  CHECK(server.events == "call /a\nmessage of 1\ngone\n");
  // Whoever lives on gets answers.
  const int32_t next = client.Ask("/b", "b");
  REQUIRE(Talk(client, server).ok());
  CHECK(client[next].messages.size() == 2);
}

TEST_CASE("GrpcSession: bad calls are refused in the words of the protocol") {
  GrpcTestClient client;
  EchoServer server({.message_bytes_max = 1000, .partial_bytes_max = 1500});
  const int32_t large = client.Ask("/large", Bytes(1001, 'x'));
  const int32_t compressed = client.Open("/compressed");
  client.SendBytes(compressed, Bytes("\1\0\0\0\1x", 6));
  const int32_t unknown = client.Open("/snappy", {{"grpc-encoding", "snappy"}});
  client.SendBytes(unknown, Bytes("\1\0\0\0\1x", 6));
  const int32_t browser = client.Ask("/browser", "", {{"content-type", "text/html"}});
  REQUIRE(Talk(client, server).ok());
  CHECK(client[large].headers.at("grpc-status") == "8");
  CHECK(client[large].headers.at("grpc-message").find("1000") != std::string::npos);
  CHECK(client[compressed].headers.at("grpc-status") == "13");
  CHECK(client[unknown].headers.at("grpc-status") == "12");
  CHECK(client[unknown].headers.at("grpc-accept-encoding") == "identity,gzip");
  CHECK(client[browser].headers.at(":status") == "415");
  // Messages that never come whole.
  const int32_t first = client.Open("/first");
  const int32_t second = client.Open("/second");
  client.SendBytes(first, Bytes("\0\0\0\3\xe8", 5) + Bytes(900, 'x'));
  client.SendBytes(second, Bytes("\0\0\0\3\xe8", 5) + Bytes(900, 'x'));
  REQUIRE(Talk(client, server).ok());
  CHECK_FALSE(client[first].over);
  CHECK(client[second].headers.at("grpc-status") == "8");
}

TEST_CASE("GrpcSession: any authority is accepted, and a control character in another header resets only its call") {
  for (const char* authority : {"http://a:1", "#initially=[a:1;b:2]", "", "a\nb"}) {
    CAPTURE(authority);
    GrpcTestClient client;
    EchoServer server;
    const int32_t bad = client.Ask("/a\nb", "no");
    const int32_t good = client.Ask("/a/B", "yes", {{":authority", authority}});
    REQUIRE(Talk(client, server).ok());
    CHECK(client[bad].over);
    CHECK(client[good].messages == std::vector<Bytes>{"yes", "yes"});
    CHECK(server.events == "call /a/B\nmessage of 3\ngone\n");
    CHECK(server.session.calls() == 0);
  }
}

TEST_CASE("GrpcSession: messages may be compressed; what one of them becomes is bounded") {
  const Bytes text = "a message" + Bytes(50'000, 'x');
  const auto framed = [](const Bytes& packed) {
    Bytes bytes(1, '\1');
    for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(packed.size() >> shift);
    return bytes + packed;
  };
  const GrpcTestClient::Headers gzip = {{"grpc-encoding", "gzip"}};
  GrpcTestClient client;
  EchoServer server({.message_bytes_max = text.size()});
  const int32_t call = client.Open("/a", gzip);
  client.SendBytes(call, framed(Gzip(text)));
  client.Send(call, "plain");
  const int32_t bomb = client.Open("/bomb", gzip);
  client.SendBytes(bomb, framed(Gzip(text + "x")));
  const int32_t broken = client.Open("/broken", gzip);
  client.SendBytes(broken, framed("no gzip at all"));
  const int32_t cut = client.Open("/cut", gzip);
  client.SendBytes(cut, framed(Gzip(text).substr(0, 50)));
  REQUIRE(Talk(client, server, 100).ok());
  CHECK(client[call].messages == std::vector<Bytes>{text, text, "plain", "plain"});
  CHECK(client[bomb].headers.at("grpc-status") == "8");
  CHECK(client[broken].headers.at("grpc-status") == "13");
  CHECK(client[cut].headers.at("grpc-status") == "13");
}

TEST_CASE("Gzip: what was packed comes back, whatever it is") {
  Random random(5);
  for (const size_t size : {size_t{0}, size_t{1}, size_t{100}, size_t{65536}, size_t{3'000'000}}) {
    Bytes noise;
    random.Fill(noise, size);
    CHECK((*Gunzip(Gzip(noise), size) == noise));
    const Bytes dull(size, 'd');
    CHECK((*Gunzip(Gzip(dull), size) == dull));
    if (size > 0) CHECK(Gunzip(Gzip(dull), size - 1).code() == StatusCode::kTooLarge);
  }
}

TEST_CASE("Gzip: the output does not depend on where its memory lies") {
  Random random(6);
  std::vector<Bytes> texts(100);
  for (Bytes& text : texts) {
    const bool is_short = random.Chance(0.8);
    text.resize(8 + random.Below(is_short ? 60 : 4000));
    for (char& letter : text) letter = random.Chance(0.5) ? 'a' : 'b';
  }
  std::vector<Bytes> first;
  for (const Bytes& text : texts) first.push_back(Gzip(text));
  std::vector<Bytes> ballast;
  size_t differences = 0;
  for (int round = 0; round < 40; ++round) {
    ballast.emplace_back(70'000, 'x');  // Takes the place of the compressor's freed state.
    for (size_t i = 0; i < texts.size(); ++i) differences += Gzip(texts[i]) == first[i] ? 0 : 1;
  }
  CHECK(differences == 0);
  CHECK(Gzip("short").size() < 30);
}

TEST_CASE("GrpcSession: who is asked to go ends its calls first") {
  GrpcTestClient client;
  EchoServer server;
  const int32_t before = client.Open("/before");
  client.Send(before, "a");
  REQUIRE(Talk(client, server).ok());
  server.session.AnnounceShutdown();
  const int32_t meanwhile = client.Ask("/meanwhile", "b");  // It has not heard yet.
  REQUIRE(Talk(client, server).ok());
  CHECK(client[meanwhile].messages.size() == 2);
  server.session.Shutdown();
  REQUIRE(Talk(client, server).ok());
  CHECK_FALSE(server.session.done());
  client.HalfClose(before);
  REQUIRE(Talk(client, server).ok());
  CHECK(client[before].headers.at("grpc-status") == "10");
  CHECK(server.session.done());
}

TEST_CASE("GrpcSession: a few bytes that stand for many headers end the connection") {
  GrpcTestClient client;
  EchoServer server;
  GrpcTestClient::Headers headers;
  for (int i = 0; i < 20; ++i) headers.emplace_back("h" + std::to_string(i), std::string(1000, 'x'));
  client.Ask("/a", "", headers);
  CHECK(Talk(client, server).code() == StatusCode::kInvalidArgument);
  CHECK(server.events.empty());
}

TEST_CASE("GrpcSession: pings are answered, however many there are") {
  GrpcTestClient client;
  EchoServer server;
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 500; ++i) client.Ping();
    REQUIRE(Talk(client, server).ok());
  }
  CHECK_FALSE(server.session.done());
}

TEST_CASE("GrpcSession: bytes of something else are an error, or end it") {
  EchoServer server;
  const Status received = server.session.Receive("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(received.code() == StatusCode::kInvalidArgument);
}

TEST_CASE("gRPC timeouts: eight digits and a unit") {
  CHECK(ParseGrpcTimeout("250m") == Duration(milliseconds(250)));
  CHECK(ParseGrpcTimeout("1H") == Duration(hours(1)));
  CHECK(ParseGrpcTimeout("99999999H") == Duration(hours(24 * 365)));
  CHECK(ParseGrpcTimeout("99999999n") == Duration(99999999));
  for (const char* bad : {"", "m", "5", "5x", "-5m", "123456789m", "1.5S"}) CHECK_FALSE(ParseGrpcTimeout(bad));
}

}  // namespace orrery
