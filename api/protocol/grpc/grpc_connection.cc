#include "api/protocol/grpc/grpc_connection.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <optional>

#include "api/protocol/grpc/gzip.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/process.h"
#include "runtime/rocks_host.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

/// At a time. Most connections are idle: only those that say much get the larger buffer.
constexpr size_t kReadBytesMin = 4 << 10;
constexpr size_t kReadBytes = 32 << 10;
/// At a time, so that small answers do not wait behind large ones for long.
constexpr size_t kWriteBytes = 256 << 10;
/// Smaller messages are sent as they are.
constexpr size_t kWorthPacking = 512;
/// For the client to read our last words: to close on what it still sends would take them back.
constexpr Duration kLinger = seconds(1);
/// Estimates for YieldAfterWork. A message may be a batch of small requests, each of which is served at once.
constexpr size_t kParsedBytesPerUnit = 128;
constexpr size_t kServedBytesPerUnit = 8;
constexpr size_t kGrpcEventUnits = 2;
constexpr TunableSize kLargeMessageBytes("size.grpc.large_request", size_t{64} << 10);
/// No limit counts their messages, so further ones are encoded on the loop.
constexpr size_t kEncodersMax = 2;

/// By default protobuf writes a map in an order that depends on addresses. Requires: `size` is what ByteSizeLong() has
/// just returned.
void SerializeInKeyOrder(const google::protobuf::MessageLite& message, char* out, size_t size) {
  google::protobuf::io::ArrayOutputStream array(out, static_cast<int>(size));
  google::protobuf::io::CodedOutputStream stream(&array);
  stream.SetSerializationDeterministic(true);
  message.SerializeWithCachedSizes(&stream);
}

/// Requires what SerializeInKeyOrder does.
Bytes Encode(const google::protobuf::MessageLite& message, size_t size, bool packed) {
  Bytes plain(size, '\0');
  SerializeInKeyOrder(message, plain.data(), size);
  return packed ? Gzip(plain) : std::move(plain);
}

}  // namespace

class GrpcConnection::Call final : public GrpcReceiver, public GrpcServerCall {
 public:
  Call(GrpcConnection& connection, GrpcCall& call, Deadline deadline, std::unique_ptr<GrpcHandler> handler)
      : connection_(&connection),
        call_(&call),
        deadline_(deadline),
        handler_(std::move(handler)),
        heard_(connection.heard_),
        charge_(&connection.runtime_.process.memory()) {}

  void CountIn(RequestStats& requests, std::string_view method) {
    if (!handler_->counts_requests()) stats_ = &requests.Of(method);
  }

  void OnMessage(ByteView message) override {
    asked_ = true;
    heard_ = connection_->heard_;
    if (!unanswered_since_) unanswered_since_ = heard_;
    charge_.Clear();
    if (const Status room = charge_.Set(message.size()); !room.ok()) {
      return Finish(GrpcCode::kResourceExhausted, room.message());
    }
    CountWork(message.size() / kServedBytesPerUnit);
    checks_error_ = true;
    handler_->OnMessage(*this, message);
    if (handler_->idle()) charge_.Clear();  // No answer may ever follow.
  }
  void OnHalfClose() override { handler_->OnHalfClose(*this); }
  void OnGone() override {
    connection_ = nullptr;
    call_ = nullptr;
    handler_->OnGone();
  }

  bool gone() const override { return call_ == nullptr; }
  Deadline deadline() const override { return deadline_; }
  const PeerIdentity* caller() const override { return gone() ? nullptr : connection_->stream_.Identity(); }
  std::string_view forwarded_host() const override { return gone() ? std::string_view() : call_->forwarded_host(); }
  bool requires_leader() const override { return !gone() && call_->requires_leader(); }
  void Send(const google::protobuf::MessageLite& message) override {
    if (gone()) return;
    const size_t size = message.ByteSizeLong();
    if (!Admit(size)) return;
    CountWork(WorkOfBytes(size));
    if (call_->encoding() == GrpcEncoding::kGzip && size >= kWorthPacking) {
      return Enqueue(Scheduler::CallOnMainStack([&] { return Encode(message, size, true); }), true);
    }
    char* out = connection_->session_.Reserve(*call_, size);
    if (out == nullptr) return;
    SerializeInKeyOrder(message, out, size);
    connection_->WantWrite();
  }
  void SendLarge(std::unique_ptr<google::protobuf::MessageLite> message) override {
    if (gone()) return;
    GrpcLoad& load = connection_->load_;
    if (load.encoders.full()) return Send(*message);
    auto encode = [self = std::static_pointer_cast<Call>(shared_from_this()), &runtime = connection_->runtime_,
                   packed = call_->encoding() == GrpcEncoding::kGzip,
                   message = std::move(message)]() mutable { self->EncodeAside(runtime, std::move(message), packed); };
    if (load.encoders.TrySpawn({"grpc encoder", ++load.large_messages}, std::move(encode))) ++encoding_;
  }
  void Finish(GrpcCode code, std::string_view message) override {
    if (gone()) return;
    if (code == GrpcCode::kOk && encoding_ > 0) {
      is_finishing_ = true;
      return;
    }
    // The words of an error can name keys. A handler that objects has finished the call, and only that counts.
    if (code != GrpcCode::kOk && std::exchange(checks_error_, false)) handler_->MaySend(*this);
    if (CountAnswer() && code != GrpcCode::kOk) ++stats_->errors;
    connection_->session_.Finish(*call_, code, message);
    connection_->WantWrite();
  }
  void AskBeforeWrite() override {
    if (!gone()) connection_->AskBeforeWrite(std::static_pointer_cast<Call>(shared_from_this()));
  }
  void BeforeWrite() { handler_->BeforeWrite(*this); }
  void AskWhenSent() override {
    if (gone()) return;
    connection_->sending_.push_back(std::static_pointer_cast<Call>(shared_from_this()));
    connection_->WantWrite();
  }
  /// False: its messages still wait.
  bool TellIfSent() {
    if (gone()) return true;
    if (!call_->all_sent()) return false;
    handler_->OnSent(*this);
    return true;
  }

  /// Nobody works for it.
  bool idle() const { return !asked_ || (handler_->idle() && encoding_ == 0); }
  Instant heard() const { return heard_; }

 private:
  bool CountAnswer() {
    charge_.Clear();
    if (stats_ == nullptr || !unanswered_since_) return false;
    stats_->Add(connection_->runtime_.clock.Now() - *std::exchange(unanswered_since_, std::nullopt));
    return true;
  }

  /// False: the call has ended instead.
  bool Admit(size_t size) {
    if (!handler_->MaySend(*this)) return false;
    if (size > kWriteBytes && connection_->WouldHoldTooMuch(size)) {
      // As if the connection had ended, for the request may have had its effect.
      Finish(GrpcCode::kUnavailable, "no room for the response: see limits.buffer_bytes_max, or ask for less");
      return false;
    }
    CountAnswer();
    return true;
  }

  void Enqueue(Bytes message, bool packed) {
    connection_->session_.Enqueue(*call_, std::move(message), packed);
    connection_->WantWrite();
  }

  /// Suspends.
  void EncodeAside(Runtime& runtime, std::unique_ptr<google::protobuf::MessageLite> message, bool packed) {
    ORRERY_PROBE(runtime.probes, "grpc.encoded_aside");
    Bytes encoded;
    runtime.offload.Run(Lane::kRead, [&] {
      encoded = Encode(*message, message->ByteSizeLong(), packed);
      message.reset();
    });
    if (!gone() && Admit(encoded.size())) Enqueue(std::move(encoded), packed);
    if (--encoding_ == 0 && is_finishing_) Finish(GrpcCode::kOk, {});
  }

  GrpcConnection* connection_;
  GrpcCall* call_;
  Deadline deadline_;
  std::unique_ptr<GrpcHandler> handler_;
  bool asked_ = false;
  bool checks_error_ = false;  ///< The handler has had a message, and was not yet asked about an error.
  size_t encoding_ = 0;        ///< Messages of SendLarge.
  bool is_finishing_ = false;  ///< Once they are queued.
  Instant heard_;
  MemoryAccount::Charge charge_;  ///< For its latest message, until the next answer.
  RequestStats::Method* stats_ = nullptr;
  std::optional<Instant> unanswered_since_;
};

namespace {

/// A method that we do not have.
class UnknownMethod final : public GrpcHandler {
 public:
  void OnMessage(GrpcServerCall&, ByteView) override {}
};

}  // namespace

GrpcLoad::GrpcLoad(Domain& domain) : encoders(domain, "grpc encoders", kEncodersMax) {}

GrpcConnection::GrpcConnection(Runtime& runtime, const GrpcMethods& methods, const GrpcConnectionOptions& options,
                               GrpcLoad& load, Stream& stream)
    : runtime_(runtime),
      methods_(methods),
      options_(options),
      load_(load),
      stream_(stream),
      session_(*this, options.limits),
      heard_(runtime.clock.Now()) {
  ++load_.connections;
}

GrpcConnection::~GrpcConnection() {
  load_.held_bytes -= charged_bytes_;
  --load_.connections;
}

std::shared_ptr<GrpcReceiver> GrpcConnection::OnCall(GrpcCall& call) {
  const Deadline deadline = call.timeout() ? Deadline::After(runtime_.clock.Now(), *call.timeout()) : Deadline::Never();
  if (const GrpcMethods::MakeHandler* make = methods_.Find(call.path())) {
    auto served = std::make_shared<Call>(*this, call, deadline, (*make)());
    const std::string_view path = call.path();
    if (options_.requests != nullptr) served->CountIn(*options_.requests, path.substr(path.rfind('/') + 1));
    return served;
  }
  ORRERY_PROBE(runtime_.probes, "grpc.unknown_method");
  if (!std::exchange(told_unknown_, true)) {
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "grpc", "{} called the unimplemented method {}", stream_.PeerName(),
               Printable(call.path()));
  }
  session_.Finish(call, GrpcCode::kUnimplemented, "unknown method " + call.path());
  return std::make_shared<Call>(*this, call, deadline, std::make_unique<UnknownMethod>());
}

bool GrpcConnection::HasRoom(size_t bytes) {
  return runtime_.process.memory().CheckBuffer(bytes).ok();
}

void GrpcConnection::Charge() {
  load_.held_bytes += session_.held_bytes() - charged_bytes_;
  charged_bytes_ = session_.held_bytes();
}

bool GrpcConnection::WouldHoldTooMuch(size_t more) const {
  const size_t held = load_.held_bytes + more;
  return held > options_.held_bytes_max && charged_bytes_ + more >= held / load_.connections;
}

void GrpcConnection::WantWrite() {
  Charge();
  if (WouldHoldTooMuch(0)) {
    ORRERY_PROBE(runtime_.probes, "grpc.clients_hold_too_much");
    return stream_.Close();
  }
  if (wants_write_) return;
  wants_write_ = true;
  writing_.NotifyOne();
}

void GrpcConnection::AskBeforeWrite(std::shared_ptr<Call> call) {
  asking_.push_back(std::move(call));
  WantWrite();
}

/// Services get small messages on the main stack, where their reads of the engine need no switch. Suspends.
void GrpcConnection::Feed(ByteView bytes) {
  heard_ = runtime_.clock.Now();
  const Status received = Scheduler::CallOnMainStack([&] {
    // nghttp2 reads libc's clock for each call that is given up. As in the engine, the answer is the node's own time.
    const RocksScope scope(runtime_.rocks);
    return session_.Receive(bytes);
  });
  CountWork(bytes.size() / kParsedBytesPerUnit);
  const auto next_is_large = [this] { return kLargeMessageBytes.ReachedBy(session_.next_message_bytes()); };
  const auto slice_is_over = [&] {
    CountWork(kGrpcEventUnits);
    return CountedWork() >= kWorkUnitsPerSlice || next_is_large();
  };
  while (next_is_large() ? !session_.DispatchUntil([] { return true; })
                         : !Scheduler::CallOnMainStack([&] { return session_.DispatchUntil(slice_is_over); })) {
    WantWrite();
    YieldAfterWork();
  }
  if (!received.ok()) {
    ORRERY_PROBE(runtime_.probes, "grpc.malformed");
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "grpc", "{}: {}", stream_.PeerName(), received.ToString());
    ending_ = true;
  }
  WantWrite();
}

void GrpcConnection::Serve(ByteView received) {
  writer_ = runtime_.domain.Spawn("grpc writer", [this] { Write(); });
  Feed(received);
  Bytes buffer(kReadBytesMin, '\0');
  while (true) {
    const Result<size_t> got = stream_.Read(buffer, Deadline::After(runtime_.clock.Now(), options_.idle_max));
    if (got.code() == StatusCode::kTimeout && session_.calls() > 0) continue;
    if (!got.ok() || *got == 0) return;
    ORRERY_ASSERT_THAT(wants_write_ || ending_ || !session_.wants_write(), "the writer sleeps over what is to be sent");
    // At the end nobody heeds what it says; it is told why, and then the writer hangs up.
    if (!ending_) Feed(ByteView(buffer).substr(0, *got));
    if (*got == buffer.size()) buffer.resize(kReadBytes);
  }
}

void GrpcConnection::AnnounceShutdown() {
  session_.AnnounceShutdown();
  WantWrite();
}

void GrpcConnection::Shutdown() {
  session_.Shutdown();
  WantWrite();
}

void GrpcConnection::EndQuietCalls(Instant quiet_since) {
  session_.VisitReceivers([quiet_since](GrpcReceiver& receiver) {
    Call& call = static_cast<Call&>(receiver);
    if (call.idle() && call.heard() <= quiet_since) call.Finish(GrpcCode::kUnavailable, "the server is stopping");
  });
}

bool GrpcConnection::idle() const {
  bool all = true;
  session_.VisitReceivers([&all](GrpcReceiver& receiver) { all &= static_cast<Call&>(receiver).idle(); });
  return all;
}

/// Everything that is to be sent now, up to a limit.
Status GrpcConnection::Collect(Bytes& out) {
  return Scheduler::CallOnMainStack([&] {
    for (const std::shared_ptr<Call>& call : std::exchange(asking_, {})) call->BeforeWrite();
    Status produced = session_.Produce(out, kWriteBytes);
    for (std::shared_ptr<Call>& call : std::exchange(sending_, {})) {
      if (!call->TellIfSent()) sending_.push_back(std::move(call));
    }
    return produced;
  });
}

void GrpcConnection::Write() {
  Bytes out;
  Deadline must_take = Deadline::Never();
  while (true) {
    if (!writing_.AwaitUntil(must_take, [this] { return wants_write_; }) || must_take.PassedAt(runtime_.clock.Now())) {
      ORRERY_PROBE(runtime_.probes, "grpc.client_takes_nothing");
      return stream_.Close();
    }
    runtime_.scheduler.Yield();  // Whoever is ready adds its answer.
    wants_write_ = false;
    out.clear();
    const uint64_t taken = session_.taken_bytes();
    const Status collected = Collect(out);
    Charge();
    if (session_.wants_write()) wants_write_ = true;
    if (!out.empty()) {
      const Status written = stream_.WriteAll(out, Deadline::After(runtime_.clock.Now(), options_.patience));
      if (!written.ok()) return stream_.Close();
    }
    if (session_.unsent_bytes() <= options_.unsent_bytes_max) {
      must_take = Deadline::Never();
    } else if (must_take.never() || session_.taken_bytes() > taken) {
      must_take = Deadline::After(runtime_.clock.Now(), options_.patience);
    }
    if (!collected.ok() || session_.done() || (ending_ && !wants_write_)) break;
  }
  ending_ = true;
  if (stream_.FinishWriting().ok()) runtime_.scheduler.SleepFor(kLinger);
  stream_.Close();
}

}  // namespace orrery
