#include "runtime/real/tls/tls_stream.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include <array>
#include <optional>

#include "runtime/base/assert.h"
#include "runtime/clock.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/real/tls/certificate_name.h"
#include "runtime/stream_work.h"

namespace orrery {
namespace {

/// Encrypted at a time: what waits in memory for a slow client.
constexpr size_t kPieceBytes = 64 << 10;
constexpr const char* kRevoked = "certificate revoked";
constexpr char kHandshake = 0x16;  ///< The first byte that a client of TLS says.

/// The library sees memory only: bytes go between it and the stream below by hand.
class TlsStream final : public Stream {
 public:
  TlsStream(TlsTransport& transport, std::unique_ptr<Stream> below, TlsIdentity::Session session, bool accepts)
      : transport_(transport),
        below_(std::move(below)),
        session_(std::move(session)),
        received_(BIO_new(BIO_s_mem())),
        unsent_(BIO_new(BIO_s_mem())),
        accepts_(accepts) {
    ORRERY_ASSERT(received_ != nullptr && unsent_ != nullptr);
    SSL_set_bio(session_.get(), received_, unsent_);
  }

  Result<size_t> Read(std::span<char> out, Deadline deadline) override {
    ORRERY_ASSERT(!out.empty());
    YieldBeforeStreamCall(deadline);
    ORRERY_RETURN_IF_ERROR(Greet(deadline));
    while (true) {
      const Step step = Do([&](SSL* tls) { return SSL_read(tls, out.data(), static_cast<int>(out.size())); });
      ORRERY_RETURN_IF_ERROR(Send(deadline));
      if (step.result > 0) return WasRevoked() ? Result<size_t>(Broken(kRevoked)) : static_cast<size_t>(step.result);
      if (step.error == SSL_ERROR_ZERO_RETURN) return size_t{0};
      if (step.error != SSL_ERROR_WANT_READ) return Broken(step.reason);
      // What comes is copied by the library, so it may stand where the answer will.
      ORRERY_ASSIGN_OR_RETURN(const size_t got, below_->Read(out, deadline));
      if (got == 0) return Broken("cut off");
      BIO_write(received_, out.data(), static_cast<int>(got));
    }
  }

  Status WriteAll(ByteView data, Deadline deadline) override {
    ORRERY_RETURN_IF_ERROR(Greet(deadline));
    if (WasRevoked()) return Broken(kRevoked);
    while (!data.empty()) {
      const ByteView piece = data.substr(0, kPieceBytes);
      const Step step = Do([&](SSL* tls) { return SSL_write(tls, piece.data(), static_cast<int>(piece.size())); });
      if (step.result <= 0) return Broken(step.reason);
      data.remove_prefix(static_cast<size_t>(step.result));
      ORRERY_RETURN_IF_ERROR(Send(deadline));
    }
    return Status::Ok();
  }

  Status FinishWriting() override {
    if (greeted_) {
      Do([](SSL* tls) { return SSL_shutdown(tls); });
      ORRERY_RETURN_IF_ERROR(Send(Deadline::At(Instant::Min())));  // A few bytes: now or never.
    }
    return below_->FinishWriting();
  }

  void Close() override { below_->Close(); }
  std::string PeerName() const override { return below_->PeerName(); }
  const PeerIdentity* Identity() const override { return identity_ ? &*identity_ : nullptr; }

 private:
  struct Step {
    int result = 0;
    int error = SSL_ERROR_NONE;
    const char* reason = "";
  };

  /// On the main stack: the library's arithmetic needs room.
  template <class F>
  Step Do(F&& call) {
    return Scheduler::CallOnMainStack([&] {
      ERR_clear_error();
      Step step;
      step.result = call(session_.get());
      if (step.result > 0) return step;
      step.error = SSL_get_error(session_.get(), step.result);
      const char* reason = ERR_reason_error_string(ERR_peek_last_error());
      step.reason = reason == nullptr ? "broken" : reason;
      return step;
    });
  }

  /// Since the handshake.
  bool WasRevoked() {
    if (!Scheduler::CallOnMainStack([this] { return transport_.identity().HasRevoked(*session_, checked_); }))
      return false;
    transport_.Tell("closing the connection with " + PeerName() + ": " + kRevoked);
    return true;
  }

  Status Broken(std::string_view why) {
    below_->Close();
    return Status(StatusCode::kClosed, "TLS with " + PeerName() + ": " + std::string(why));
  }

  /// Sends what the library has to say. Reader and writer may both come here: bytes must keep their order.
  Status Send(Deadline deadline) {
    if (BIO_ctrl_pending(unsent_) == 0) return Status::Ok();
    if (!sending_.LockUntil(deadline)) return Status(StatusCode::kTimeout, "write to " + PeerName());
    const MutexLock lock(sending_, std::adopt_lock);
    while (const size_t size = BIO_ctrl_pending(unsent_)) {
      Bytes bytes(size, '\0');
      ORRERY_ASSERT(BIO_read(unsent_, bytes.data(), static_cast<int>(size)) == static_cast<int>(size));
      const Status sent = below_->WriteAll(bytes, deadline);
      if (sent.ok()) continue;
      below_->Close();  // Some of it may have left: what follows would make no sense.
      return sent;
    }
    return Status::Ok();
  }

  /// The handshake, by whoever comes first.
  Status Greet(Deadline deadline) {
    if (greeted_) return Status::Ok();
    if (!greeting_.LockUntil(deadline)) return Status(StatusCode::kTimeout, "TLS handshake with " + PeerName());
    const MutexLock lock(greeting_, std::adopt_lock);
    while (!greeted_) {
      const Step step = Do([](SSL* tls) { return SSL_do_handshake(tls); });
      const Status sent = Send(deadline);  // If it failed, why.
      greeted_ = step.result == 1;
      if (greeted_ && accepts_) Scheduler::CallOnMainStack([this] { Identify(); });
      if (greeted_) return sent;
      if (step.error != SSL_ERROR_WANT_READ) return Refuse(step.reason, deadline);
      ORRERY_RETURN_IF_ERROR(sent);
      ORRERY_RETURN_IF_ERROR(Hear(deadline));
    }
    return Status::Ok();
  }

  void Identify() {
    const X509* certificate = SSL_get0_peer_certificate(session_.get());
    if (certificate == nullptr || SSL_get_verify_result(session_.get()) != X509_V_OK) return;
    if (Result<PeerIdentity> holder = HolderOf(*certificate); holder.ok()) identity_ = std::move(holder).value();
  }

  Status Hear(Deadline deadline) {
    std::array<char, 4096> piece{};
    ORRERY_ASSIGN_OR_RETURN(const size_t got, below_->Read(piece, deadline));
    if (got == 0) return Broken("it hung up");
    if (accepts_ && !std::exchange(heard_, true) && piece.front() != kHandshake) {
      return RefusePlain(ByteView(piece.data(), got), deadline);
    }
    BIO_write(received_, piece.data(), static_cast<int>(got));
    return Status::Ok();
  }

  Status Refuse(std::string_view why, Deadline deadline) {
    const long verified = SSL_get_verify_result(session_.get());
    if (verified != X509_V_OK) why = X509_verify_cert_error_string(verified);
    transport_.Tell("no TLS with " + PeerName() + ": " + std::string(why));
    Linger(deadline);
    return Broken(why);
  }

  Status RefusePlain(ByteView first, Deadline deadline) {
    transport_.Tell(PeerName() + " speaks no TLS at an address that is served with it: it says \"" +
                    Printable(first, 40) + "\"");
    // HTTP/1 has words for it.
    constexpr std::string_view kAnswer =
        "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nthis address speaks TLS\n";
    if (first.find(" HTTP/1.") != ByteView::npos) below_->WriteAll(kAnswer, deadline).IgnoreError();
    Linger(deadline);
    return Broken("it speaks something else");
  }

  /// The other side reads our last words: to close on what it still sends would take them back.
  void Linger(Deadline deadline) {
    if (!below_->FinishWriting().ok()) return;
    const Deadline soon = Deadline::After(transport_.clock().Now(), seconds(1)).Earlier(deadline);
    std::array<char, 4096> ignored{};
    while (!soon.PassedAt(transport_.clock().Now()) && below_->Read(ignored, soon).value_or(0) > 0) continue;
  }

  TlsTransport& transport_;
  std::unique_ptr<Stream> below_;
  TlsIdentity::Session session_;
  BIO* received_;  ///< Both belong to the session.
  BIO* unsent_;
  bool accepts_;
  uint64_t checked_ = 0;  ///< As in TlsIdentity::HasRevoked.
  bool heard_ = false;
  bool greeted_ = false;
  std::optional<PeerIdentity> identity_;
  Mutex greeting_;
  Mutex sending_;
};

class TlsListener final : public StreamListener {
 public:
  TlsListener(TlsTransport& transport, std::unique_ptr<StreamListener> below, TlsTransport::Side side)
      : transport_(transport), below_(std::move(below)), side_(side) {}

  Result<std::unique_ptr<Stream>> Accept(Deadline deadline) override {
    ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> stream, below_->Accept(deadline));
    return transport_.Wrap(std::move(stream), side_);
  }
  void Close() override { below_->Close(); }
  std::string address() const override { return below_->address(); }

 private:
  TlsTransport& transport_;
  std::unique_ptr<StreamListener> below_;
  TlsTransport::Side side_;
};

}  // namespace

Result<std::unique_ptr<TlsTransport>> TlsTransport::Open(const TlsOptions& options, StreamTransport& below,
                                                         Clock& clock, Log& log) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<TlsIdentity> identity, TlsIdentity::Load(options, clock, log));
  return std::unique_ptr<TlsTransport>(new TlsTransport(options, below, clock, log, std::move(identity)));
}

bool TlsTransport::Covers(std::string_view address) const {
  return options_.addresses.empty() || options_.addresses.contains(std::string(address));
}

std::unique_ptr<Stream> TlsTransport::Wrap(std::unique_ptr<Stream> below, Side side) {
  const bool accepts = side != Side::kDials;
  TlsIdentity::Session session = identity_->NewSession(accepts);
  if (side == Side::kAcceptsAnonymous) {
    // A certificate that is presented is checked as at any other address.
    SSL* const tls = session.get();
    SSL_set_verify(tls, SSL_get_verify_mode(tls) & ~SSL_VERIFY_FAIL_IF_NO_PEER_CERT, SSL_get_verify_callback(tls));
  }
  return std::make_unique<TlsStream>(*this, std::move(below), std::move(session), accepts);
}

void TlsTransport::Tell(std::string_view why) {
  uint64_t suppressed = 0;
  if (!lines_.Allow(clock_.Now(), &suppressed)) return;
  ORRERY_LOG(log_, LogLevel::kWarn, "tls", "{}{}", why,
             suppressed == 0 ? "" : fmt::format(" ({} more like this)", suppressed));
}

Result<std::unique_ptr<StreamListener>> TlsTransport::Listen(std::string_view address) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<StreamListener> below, below_.Listen(address));
  if (!Covers(address)) return below;
  const Side side = options_.optional_at.contains(std::string(address)) ? Side::kAcceptsAnonymous : Side::kAccepts;
  return std::unique_ptr<StreamListener>(std::make_unique<TlsListener>(*this, std::move(below), side));
}

Result<std::unique_ptr<Stream>> TlsTransport::Connect(std::string_view address, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> below, below_.Connect(address, deadline));
  return Wrap(std::move(below), Side::kDials);
}

}  // namespace orrery
