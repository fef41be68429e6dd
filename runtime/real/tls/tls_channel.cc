#include "runtime/real/tls/tls_channel.h"

#include <openssl/err.h>

#include <algorithm>
#include <utility>

#include "runtime/real/net/frame.h"
#include "runtime/real/tls/certificate_name.h"

namespace orrery {
namespace {

constexpr char kTlsAlertByte = 0x15;
/// What a record adds to its plaintext, at most, as a share of a full record.
constexpr size_t kRecordOverheadShare = 256;

/// Why the other side has refused our certificate, if that is what its alert says.
const char* CertificateComplaint(int alert) {
  switch (alert) {
    case SSL_AD_CERTIFICATE_EXPIRED: return "it has expired, by the other side's clock";
    case SSL_AD_BAD_CERTIFICATE: return "it is not yet valid by the other side's clock, or is malformed";
    case SSL_AD_CERTIFICATE_REVOKED: return "it has been revoked";
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_DECRYPT_ERROR: return "it is not signed by a CA that the other side trusts";
    case SSL_AD_UNSUPPORTED_CERTIFICATE: return "its key usage does not permit this use";
    default: return nullptr;
  }
}

}  // namespace

// OpenSSL's own memory BIO never shrinks, so every client would keep the memory of its largest burst.
const BIO_METHOD* TlsChannel::MemoryMethod() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "orrery memory");
    ORRERY_ASSERT(made != nullptr);
    BIO_meth_set_read(made, &ReadReceived);
    BIO_meth_set_write(made, &WriteUnsent);
    BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

int TlsChannel::ReadReceived(BIO* bio, char* out, int size) {
  TlsChannel& self = *static_cast<TlsChannel*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (self.received_.empty()) {
    BIO_set_retry_read(bio);
    return -1;
  }
  const size_t copied = self.received_.copy(out, static_cast<size_t>(size), self.taken_bytes_);
  self.taken_bytes_ += copied;
  if (self.taken_bytes_ == self.received_.size()) {
    Bytes().swap(self.received_);
    self.taken_bytes_ = 0;
  }
  return static_cast<int>(copied);
}

int TlsChannel::WriteUnsent(BIO* bio, const char* data, int size) {
  static_cast<TlsChannel*>(BIO_get_data(bio))->unsent_.append(data, static_cast<size_t>(size));
  return size;
}

TlsChannel::TlsChannel(TlsIdentity& identity, bool accepts, const ClusterTlsOptions& files)
    : identity_(identity), session_(identity.NewSession(accepts)), files_(files) {
  BIO* bio = BIO_new(MemoryMethod());
  ORRERY_ASSERT(bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(session_.get(), bio, bio);
}

Status TlsChannel::Receive(ByteView ciphertext) {
  ORRERY_ASSERT(!ciphertext.empty());
  if (!std::exchange(heard_, true) && ciphertext.front() != kTlsHandshakeByte && ciphertext.front() != kTlsAlertByte) {
    const Status hello = DecodeHello(ciphertext).status();
    if (hello.code() == StatusCode::kInvalidArgument) return hello;
    return Status(StatusCode::kWrongTarget,
                  "it does not speak TLS: every store needs [cluster_tls] before anybody dials with TLS");
  }
  received_.append(ciphertext);
  return Status::Ok();
}

Result<size_t> TlsChannel::Decrypt(std::span<char> out) {
  ORRERY_ASSERT(!out.empty());
  // Nothing is left in either buffer, and a round through the library is not free.
  if (open_ && received_.empty() && SSL_pending(session_.get()) == 0) return size_t{0};
  ERR_clear_error();
  size_t size = 0;
  const int result = SSL_read_ex(session_.get(), out.data(), out.size(), &size);
  if (result != 1) ORRERY_RETURN_IF_ERROR(Judge(result));
  open_ = open_ || SSL_is_init_finished(session_.get()) == 1;
  if (!open_ || !identity_.HasRevoked(*session_, checked_)) return size;
  open_ = false;
  return Status(StatusCode::kWrongTarget, "its certificate has been revoked in " + files_.ca);
}

Status TlsChannel::Encrypt(ByteView plaintext) {
  ORRERY_ASSERT(open_);
  ORRERY_ASSERT(!plaintext.empty());
  unsent_.reserve(unsent_.size() + plaintext.size() + plaintext.size() / kRecordOverheadShare + 64);
  ERR_clear_error();
  size_t size = 0;
  if (SSL_write_ex(session_.get(), plaintext.data(), plaintext.size(), &size) == 1) return Status::Ok();
  // Also if it waits for the rest of a handshake message, which no node sends: the write cannot be repeated.
  const Status failure = ExplainFailure();
  open_ = false;
  return failure;
}

void TlsChannel::MarkSent(size_t bytes) {
  ORRERY_ASSERT(bytes <= unsent().size());
  sent_bytes_ += bytes;
  if (sent_bytes_ < unsent_.size()) return;
  Bytes().swap(unsent_);
  sent_bytes_ = 0;
}

Result<PeerIdentity> TlsChannel::Holder() const {
  ORRERY_ASSERT(open_);
  const X509* certificate = SSL_get0_peer_certificate(session_.get());
  ORRERY_ASSERT(certificate != nullptr);
  ORRERY_ASSERT(SSL_get_verify_result(session_.get()) == X509_V_OK);
  return HolderOf(*certificate);
}

Status TlsChannel::Judge(int result) {
  const int error = SSL_get_error(session_.get(), result);
  if (error == SSL_ERROR_WANT_READ) return Status::Ok();
  const Status failure =
      error == SSL_ERROR_ZERO_RETURN ? Status(StatusCode::kClosed, "it ended the TLS session") : ExplainFailure();
  open_ = false;
  return failure;
}

Status TlsChannel::ExplainFailure() const {
  const unsigned long error = ERR_peek_last_error();
  ERR_clear_error();
  const long verified = SSL_get_verify_result(session_.get());
  if (verified != X509_V_OK) {
    return Status(StatusCode::kWrongTarget, "its certificate fails the check against " + files_.ca + ": " +
                                                X509_verify_cert_error_string(verified));
  }
  const int alert = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET : -1;
  if (const char* complaint = CertificateComplaint(alert)) {
    return Status(StatusCode::kWrongTarget, "it refuses our certificate " + files_.certificate + ": " + complaint);
  }
  const char* known = ERR_reason_error_string(error);
  const std::string reason = known == nullptr ? "protocol error" : known;
  return open_ ? Status(StatusCode::kCorruption, "a bad TLS record: " + reason)
               : Status(StatusCode::kWrongTarget, "the TLS handshake failed: " + reason);
}

}  // namespace orrery
