#include "runtime/real/tls/cluster_tls.h"

#include <doctest/doctest.h>

#include <boost/asio/write.hpp>
#include <fstream>
#include <sstream>

#include "runtime/address_book.h"
#include "runtime/process.h"
#include "runtime/real/address.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/real_clock.h"
#include "runtime/real/test_folder.h"
#include "runtime/real/test_process.h"
#include "runtime/real/tls/certificate_authority.h"
#include "runtime/real/tls/certificate_name.h"
#include "runtime/real/tls/tls_channel.h"

namespace orrery {
namespace {

using boost::asio::ip::tcp;
using doctest::Contains;
using enum ClusterTlsMode;

constexpr uint64_t kSomeClient = kClientNodeBit | 5;
constexpr Validity kExpired{.begin = -hours(2), .end = -hours(1)};
constexpr Validity kFuture{.begin = hours(1), .end = hours(2)};

PeerIdentity StoreNamed(uint64_t id) {
  return {.store = StoreId(id)};
}

std::string FileText(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

template <class Condition>
bool Eventually(const Condition& condition) {
  for (int attempt = 0; attempt < 6000; ++attempt) {
    if (condition()) return true;
    std::this_thread::sleep_for(milliseconds(10));
  }
  return false;
}

/// A CA and the files of those whom it certifies.
class TestPki {
 public:
  TestPki() { std::ofstream(ca_file()) << root_.certificate; }
  std::string ca_file() const { return folder_.path() + "/ca.pem"; }

  ClusterTlsOptions Issue(const PeerIdentity& holder, ClusterTlsMode mode = kRequire, const Validity& validity = {}) {
    const Credentials issued =
        CertificateAuthority::Open(root_.certificate, root_.key)->Issue(holder, {}, validity).value();
    const std::string stem = folder_.path() + "/" + std::to_string(++issued_);
    std::ofstream(stem + ".pem") << issued.certificate;
    std::ofstream(stem + ".key") << issued.key;
    return {.mode = mode, .ca = ca_file(), .certificate = stem + ".pem", .key = stem + ".key"};
  }
  /// Signed by another CA, but trusting this one.
  ClusterTlsOptions IssueBy(TestPki& other, const PeerIdentity& holder) const {
    ClusterTlsOptions options = other.Issue(holder);
    options.ca = ca_file();
    return options;
  }

 private:
  TestFolder folder_;
  Credentials root_ = CertificateAuthority::Create({});
  int issued_ = 0;
};

/// A process that keeps what it gets, and returns every message that begins with "?".
class TlsNode final : private Receiver {
 public:
  struct Heard {
    Endpoint from;
    std::string holder;
    Bytes message;
  };

  TlsNode(uint64_t id, const ClusterTlsOptions& tls, const NetworkOptions& network = Patient())
      : id_(id),
        process_({.cluster = ClusterId(1),
                  .node = NodeId(id),
                  .listen_address = IsClientNode(NodeId(id)) ? "" : "127.0.0.1:0",
                  .log = {.path = folder_.path() + "/log"},
                  .network = network,
                  .cluster_tls = tls}) {
    process_.Start([this](Runtime& runtime) {
      runtime_ = &runtime;
      for (const Channel channel : {Channel::kRpc, Channel::kRaft, Channel::kSnapshot})
        runtime.network.Listen(channel, this);
      return std::make_unique<Idle>();
    });
  }
  static NetworkOptions Patient() { return {.connect_timeout = seconds(60), .hello_timeout = seconds(60)}; }

  std::string address() { return process_.process().listen_address(); }
  bool Logs(const std::string& words) {
    return Eventually([&] { return FileText(folder_.path() + "/log").find(words) != std::string::npos; });
  }
  void Send(uint64_t to, const std::string& address, const Bytes& message, Channel channel = Channel::kRpc) {
    process_.Call([&](Runtime& runtime) {
      runtime.addresses.Set(NodeId(to), address);
      runtime.network.Send({NodeId(to)}, channel, message);
    });
  }
  void Send(TlsNode& to, const Bytes& message, Channel channel = Channel::kRpc) {
    Send(to.id_, to.address(), message, channel);
  }
  /// Ok if a message comes back; otherwise why there is no connection.
  Status Ask(TlsNode& to) {
    const size_t before = heard().size();
    const int ends_before = ends();
    Send(to, "?");
    REQUIRE(Eventually([&] { return heard().size() > before || ends() > ends_before; }));
    if (heard().size() > before) return Status::Ok();
    const Status why = LastError(to.id_);
    return why.ok() ? Status(StatusCode::kClosed, "disconnected") : why;
  }
  Status LastError(uint64_t to) {
    return Read([&] { return process_.process().LastConnectError(NodeId(to)); });
  }
  std::vector<Heard> heard() {
    return Read([&] { return heard_; });
  }
  bool Hears(size_t count) {
    return Eventually([&] { return Read([&] { return heard_.size(); }) >= count; });
  }
  int ends() {
    return Read([&] { return ends_; });
  }

 private:
  struct Idle final : Node {
    void RequestStop() override {}
  };

  template <class Get>
  std::invoke_result_t<Get> Read(const Get& get) {
    std::invoke_result_t<Get> value{};
    process_.Call([&](Runtime&) { value = get(); });
    return value;
  }
  void OnMessage(Endpoint from, Bytes message) override {
    if (message.starts_with("?")) runtime_->network.Send(from, Channel::kRpc, "!" + message.substr(1));
    const PeerIdentity* holder = runtime_->network.IdentityOf(from);
    heard_.push_back({from, holder == nullptr ? "" : ToString(*holder), std::move(message)});
  }
  void OnDisconnect(Endpoint) override { ++ends_; }

  uint64_t id_;
  TestFolder folder_;
  Runtime* runtime_ = nullptr;
  std::vector<Heard> heard_;
  int ends_ = 0;
  TestProcess process_;
};

/// One end of a connection that does not check its own certificate, as every node does.
class UncheckedPeer {
 public:
  explicit UncheckedPeer(ClusterTlsOptions files)
      : files_(std::move(files)),
        identity_(
            TlsIdentity::Load({.certificate = files_.certificate, .key = files_.key, .ca = files_.ca}, clock_, log_)
                .value()) {}

  /// What the node answers to the Hello of `as`.
  Status Call(TlsNode& node, uint64_t as) {
    socket_.connect(*ParseNumericAddress(node.address()));
    return Greet(false, as);
  }
  std::string Listen() {
    acceptor_ = BindAndListen(io_, "127.0.0.1:0").value();
    acceptor_.non_blocking(false);
    return ToString(acceptor_.local_endpoint());
  }
  Status Answer(uint64_t as) {
    acceptor_.accept(socket_);
    return Greet(true, as);
  }
  /// The ciphertext of a frame.
  Bytes Seal(const Bytes& message) {
    Bytes frame(kFrameHeaderSizeBytes, '\0');
    EncodeFrameHeader(Channel::kRpc, message, frame.data());
    REQUIRE(channel_->Encrypt(frame + message).ok());
    return TakeUnsent();
  }
  void Write(ByteView bytes) { boost::asio::write(socket_, boost::asio::buffer(bytes)); }

 private:
  Bytes TakeUnsent() {
    Bytes unsent(channel_->unsent());
    channel_->MarkSent(unsent.size());
    return unsent;
  }

  Status Greet(bool accepts, uint64_t as) {
    channel_.emplace(*identity_, accepts, files_);
    Bytes answer;
    std::array<char, 4096> buffer{};
    for (bool greeted = false;;) {
      ORRERY_ASSIGN_OR_RETURN(const size_t size, channel_->Decrypt(buffer));
      if (channel_->is_open() && !std::exchange(greeted, true)) {
        REQUIRE(channel_->Encrypt(EncodeHello({.cluster = ClusterId(1), .node = NodeId(as), .boot = 9})).ok());
      }
      Write(TakeUnsent());
      ORRERY_ASSIGN_OR_RETURN(const auto hello, DecodeAnswerToHello(answer.append(buffer.data(), size)));
      if (hello.has_value()) return Status::Ok();
      if (size > 0) continue;
      const size_t received = socket_.read_some(boost::asio::buffer(buffer));
      ORRERY_RETURN_IF_ERROR(channel_->Receive({buffer.data(), received}));
    }
  }

  ClusterTlsOptions files_;
  RealClock clock_;
  NoLog log_;
  std::unique_ptr<TlsIdentity> identity_;
  std::optional<TlsChannel> channel_;
  boost::asio::io_context io_;
  tcp::acceptor acceptor_{io_};
  tcp::socket socket_{io_};
};

void CheckRefusal(const Status& status, const std::string& words, StatusCode code = StatusCode::kWrongTarget) {
  CHECK(status.code() == code);
  CHECK(doctest::String(status.ToString().c_str()) == Contains(words.c_str()));
}

TEST_CASE("Cluster TLS: neighbouring modes understand each other, and nobody falls back to plain text") {
  TestPki pki;
  for (const ClusterTlsMode caller_mode : {kOff, kAccept, kDial, kRequire}) {
    for (const ClusterTlsMode called_mode : {kOff, kAccept, kDial, kRequire}) {
      CAPTURE(caller_mode);
      CAPTURE(called_mode);
      TlsNode caller(1, pki.Issue(StoreNamed(1), caller_mode));
      TlsNode called(2, pki.Issue(StoreNamed(2), called_mode));
      const Status asked = caller.Ask(called);
      const bool with_tls = caller_mode >= kDial;
      if (with_tls && called_mode == kOff) {
        CheckRefusal(asked, "it does not speak TLS");
        CHECK(called.Logs("that is TLS, which needs [cluster_tls] on this side"));
        CHECK(called.heard().empty());
      } else if (!with_tls && called_mode == kRequire) {
        CheckRefusal(asked, "TLS is required; configure a certificate");
        CHECK(called.Logs("it does not speak TLS"));
        CHECK(called.heard().empty());
      } else {
        REQUIRE(asked.ok());
        CHECK(called.heard().at(0).holder == (with_tls ? "store 1" : ""));
        CHECK(caller.heard().at(0).holder == (with_tls ? "store 2" : ""));
      }
    }
  }
}

TEST_CASE("Cluster TLS: a call for the earlier owner of an address is answered, and ends no connection") {
  TestPki pki;
  TlsNode caller(1, pki.Issue(StoreNamed(1), kRequire));
  TlsNode called(2, pki.Issue(StoreNamed(2), kRequire));
  REQUIRE(caller.Ask(called).ok());
  caller.Send(3, called.address(), "?");
  REQUIRE(Eventually([&] { return caller.ends() > 0; }));
  CheckRefusal(caller.LastError(3), "we expected node 3");
  CHECK(caller.Ask(called).ok());
  CHECK(called.ends() == 0);
}

TEST_CASE("Cluster TLS: a release that knows no refusals still shows why it is refused") {
  CheckRefusal(DecodeHello(EncodeRefusal(kTlsRequired)).status(), "it says \"Refused: TLS is required",
               StatusCode::kInvalidArgument);
}

TEST_CASE("Cluster TLS: a refusal is awaited whole, bounded and escaped") {
  const Bytes refusal = EncodeRefusal("no\x1b[2J");
  for (size_t size = 0; size < refusal.size(); ++size)
    CHECK_FALSE(DecodeAnswerToHello(refusal.substr(0, size))->has_value());
  CHECK(DecodeAnswerToHello(refusal).status().message() == "it refuses us: no\\x1b[2J");
  CHECK(DecodeAnswerToHello("Refused: " + Bytes(5000, 'x')).status().message().size() < 400);
}

TEST_CASE("Cluster TLS: messages of every size arrive whole and in order, also through a small pool") {
  TestPki pki;
  NetworkOptions network = TlsNode::Patient();
  network.arriving_bytes_max = 1 << 20;
  network.arrival_patience = seconds(60);
  TlsNode store(1, pki.Issue(StoreNamed(1)), network);
  TlsNode other_store(2, pki.Issue(StoreNamed(2)));
  TlsNode alice(kSomeClient, pki.Issue({.user = "alice"}));
  TlsNode bob(kSomeClient + 1, pki.Issue({.user = "bob"}));
  std::vector<size_t> sizes = {0, 4096, 65536, 131072, 262144, 12 << 20, 1, 3 << 20};
  for (size_t size = 16360; size < 16400; ++size) sizes.push_back(size);  // Around a record and a small buffer.
  sizes.insert(sizes.end(), 500, 300);
  const auto body = [&](size_t i) {
    Bytes bytes(sizes[i], '\0');
    for (size_t at = 0; at < bytes.size(); ++at) bytes[at] = static_cast<char>(at % 251 + i);
    return bytes;
  };
  for (size_t i = 0; i < sizes.size(); ++i) {
    for (TlsNode* caller : {&other_store, &alice, &bob}) caller->Send(store, "?" + body(i));
  }
  for (TlsNode* caller : {&other_store, &alice, &bob}) {
    REQUIRE(caller->Hears(sizes.size()));
    const std::vector<TlsNode::Heard> answers = caller->heard();
    for (size_t i = 0; i < sizes.size(); ++i) CHECK((answers[i].message == "!" + body(i)));
    CHECK(caller->ends() == 0);
  }
}

TEST_CASE("Cluster TLS: a record may come in pieces, and a changed one ends the connection") {
  TestPki pki;
  TlsNode store(1, pki.Issue(StoreNamed(1)));
  UncheckedPeer peer(pki.Issue({.user = "alice"}));
  REQUIRE(peer.Call(store, kSomeClient).ok());
  Bytes sealed = peer.Seal("secret words");
  CHECK(sealed.find("secret") == Bytes::npos);
  for (const char byte : sealed) {
    peer.Write({&byte, 1});
    std::this_thread::sleep_for(milliseconds(1));
  }
  REQUIRE(store.Hears(1));
  sealed = peer.Seal("more words");
  sealed[sealed.size() / 2] ^= 1;
  peer.Write(sealed);
  CHECK(store.Logs("sent a bad TLS record"));
  CHECK(Eventually([&] { return store.ends() == 1; }));
  CHECK(store.heard().size() == 1);
}

TEST_CASE("Cluster TLS: a process does not start with files that others would refuse") {
  TestPki pki;
  TestPki foreign;
  const auto check_start = [](const ClusterTlsOptions& options, const std::string& words) {
    const RealOptions real{.cluster = ClusterId(1), .node = NodeId(1), .cluster_tls = options};
    CheckRefusal(RealProcess::Create(real).status(), words, StatusCode::kInvalidArgument);
    CHECK(CheckClusterTls(options, real.node) == RealProcess::Create(real).status());
  };
  check_start(pki.Issue(StoreNamed(1), kAccept, kExpired), ".pem: the certificate has expired at ");
  check_start(pki.Issue(StoreNamed(1), kAccept, kFuture), ".pem: the certificate is not yet valid");
  check_start(pki.IssueBy(foreign, StoreNamed(1)), "is not signed by a valid CA in " + pki.ca_file());
  check_start(pki.Issue(StoreNamed(2)), "is that of store 2, not of store 1");
  check_start(pki.Issue({.user = "alice"}), "is that of user alice, not of store 1");
  const ClusterTlsOptions good = pki.Issue(StoreNamed(1));
  CHECK(CheckClusterTls(good, NodeId(1)).ok());
  ClusterTlsOptions bad = good;
  bad.key = pki.Issue(StoreNamed(1)).key;
  check_start(bad, bad.key + ": the key does not match the certificate in " + good.certificate);
  for (const auto file : {&ClusterTlsOptions::ca, &ClusterTlsOptions::certificate, &ClusterTlsOptions::key}) {
    bad = good;
    bad.*file += ".missing";
    check_start(bad, bad.*file + ": cannot be read: No such file or directory");
    bad.*file = "";
    check_start(bad, "needs all three files");
  }
}

TEST_CASE("Cluster TLS: a caller with a bad certificate is told why, and so is the log") {
  TestPki pki;
  TestPki foreign;
  const auto check_call = [&](const ClusterTlsOptions& files, uint64_t as, const std::string& told,
                              const char* logged) {
    TlsNode store(3, pki.Issue(StoreNamed(3), kAccept));
    CheckRefusal(UncheckedPeer(files).Call(store, as), told);
    CHECK_MESSAGE(store.Logs(logged), logged);
    CHECK(TlsNode(kSomeClient, pki.Issue({.user = "alice"})).Ask(store).ok());
  };
  check_call(pki.Issue({.user = "a"}, kRequire, kExpired), kSomeClient, ".pem: it has expired",
             "certificate has expired");
  check_call(pki.Issue({.user = "a"}, kRequire, kFuture), kSomeClient, ".pem: it is not yet valid", "is not yet valid");
  check_call(pki.IssueBy(foreign, {.user = "a"}), kSomeClient, "not signed by a CA that the other side trusts",
             "unable to get local issuer certificate");
  check_call(pki.Issue({.user = "a"}), 1, "is that of user a, not of store 1", "is that of user a, not of store 1");
  check_call(pki.Issue(StoreNamed(2)), 1, "is that of store 2, not of store 1", "is that of store 2, not of store 1");
}

TEST_CASE("Cluster TLS: a caller sends nothing to a store with another one's certificate") {
  TestPki pki;
  TlsNode client(kSomeClient, pki.Issue({.user = "alice"}));
  UncheckedPeer impostor(pki.Issue(StoreNamed(2)));
  client.Send(1, impostor.Listen(), "for store 1");
  CHECK(impostor.Answer(1).ok());
  REQUIRE(Eventually([&] { return client.ends() == 1; }));
  CheckRefusal(client.LastError(1), "is that of store 2, not of store 1");
}

TEST_CASE("Cluster TLS: a store that a caller does not trust learns of it") {
  TestPki pki;
  TestPki foreign;
  TlsNode store(1, foreign.Issue(StoreNamed(1)));
  TlsNode client(kSomeClient, pki.Issue({.user = "alice"}));
  CheckRefusal(client.Ask(store), "its certificate fails the check against " + pki.ca_file());
  CHECK(store.Logs("it refuses our certificate"));
}

TEST_CASE("Cluster TLS: Raft and snapshot messages need a store's certificate") {
  TestPki pki;
  for (const Channel channel : {Channel::kRaft, Channel::kSnapshot}) {
    TlsNode store(1, pki.Issue(StoreNamed(1)));
    TlsNode user(kSomeClient, pki.Issue({.user = "alice"}));
    user.Send(store, "append", channel);
    CHECK(store.Logs("disconnected user alice"));
    CHECK(Eventually([&] { return user.ends() == 1; }));
    CHECK(store.heard().empty());
    TlsNode other_store(2, pki.Issue(StoreNamed(2)));
    other_store.Send(store, "append", channel);
    CHECK(store.Hears(1));
  }
}

TEST_CASE("Cluster TLS: who takes another user's node id gets neither its connection nor its address") {
  TestPki pki;
  TlsNode store(1, pki.Issue(StoreNamed(1), kAccept));
  TlsNode alice(kSomeClient, pki.Issue({.user = "alice"}));
  TlsNode bob(kSomeClient, pki.Issue({.user = "bob"}));
  TlsNode nobody(kSomeClient, {});
  for (TlsNode* client : {&alice, &bob, &nobody, &alice}) REQUIRE(client->Ask(store).ok());
  const std::vector<TlsNode::Heard> heard = store.heard();
  CHECK(heard[0].holder == "user alice");
  CHECK(heard[1].holder == "user bob");
  CHECK(heard[2].holder.empty());
  CHECK(heard[0].from != heard[1].from);
  CHECK(heard[0].from != heard[2].from);
  CHECK(heard[0].from == heard[3].from);
  CHECK(IsClientNode(heard[0].from.node));
  CHECK(store.ends() == 0);
}

TEST_CASE("Cluster TLS: new files are used for new connections, and bad ones are not") {
  TestPki pki;
  TestPki next;
  const ClusterTlsOptions files = pki.Issue(StoreNamed(1));
  const auto install = [&](const ClusterTlsOptions& from) {
    std::filesystem::rename(from.certificate, files.certificate);
    std::filesystem::rename(from.key, files.key);
  };
  TlsNode store(1, files);
  const TestFolder kept;
  ClusterTlsOptions old_user = pki.Issue({.user = "alice"});
  std::filesystem::copy(pki.ca_file(), old_user.ca = kept.path() + "/ca.pem");
  TlsNode connected(kSomeClient + 1, old_user);
  REQUIRE(connected.Ask(store).ok());

  install(pki.Issue(StoreNamed(2)));
  std::this_thread::sleep_for(milliseconds(1100));  // The files are looked at once a second at most.
  CHECK(TlsNode(kSomeClient, old_user).Ask(store).ok());
  CHECK(store.Logs("is that of store 2, not of store 1; the certificate before it stays in use"));

  install(next.Issue(StoreNamed(1)));
  std::ofstream(files.ca) << FileText(next.ca_file());
  const ClusterTlsOptions new_user = next.Issue({.user = "alice"});
  CHECK(Eventually([&] { return TlsNode(kSomeClient, new_user).Ask(store).ok(); }));
  CHECK(TlsNode(kSomeClient, old_user).Ask(store).code() == StatusCode::kWrongTarget);
  CHECK(connected.Ask(store).ok());
}

}  // namespace
}  // namespace orrery
