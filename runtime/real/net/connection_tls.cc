// The part of Connection that moves ciphertext between its socket and its TlsChannel.

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "runtime/real/net/connection.h"
#include "runtime/real/tls/cluster_tls.h"
#include "runtime/real/tls/tls_channel.h"

namespace orrery {
namespace {

/// Asked of the kernel at a time. At least one record, so that a nearly full buffer does not take it in crumbs.
constexpr size_t kCiphertextReadBytesMin = size_t{17} << 10;
constexpr size_t kCiphertextReadBytesMax = size_t{64} << 10;
/// Encrypted at a time: what waits for a slow reader, beside its queue.
constexpr size_t kEncryptBytesMax = size_t{128} << 10;
/// Decrypted, or encrypted, for one connection in one turn of the loop.
constexpr size_t kTurnCipherBytesMax = size_t{1} << 20;

}  // namespace

void Connection::AwaitReadable() {
  const auto note = [](Connection& self) {
    self.readable_ = self.unprocessed_ = true;
    self.owner_.OnActivity(self);
  };
  if (std::exchange(has_more_input_, false)) return note(*this);
  reading_ = true;
  socket_.async_wait(boost::asio::ip::tcp::socket::wait_read,
                     [self = shared_from_this(), note](const boost::system::error_code& error) {
                       self->reading_ = false;
                       if (self->state_ == State::kClosed) return;
                       error ? self->FailWith("read from", error) : note(*self);
                     });
}

size_t Connection::ReceiveNow(std::span<char> out, int flags) {
  const ssize_t size = ::recv(socket_.native_handle(), out.data(), out.size(), flags | MSG_DONTWAIT);
  if (size > 0) return static_cast<size_t>(size);
  if (size == 0) {
    FailWith("read from", boost::asio::error::eof);
  } else if (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR) {
    FailWith("read from", boost::system::error_code(errno, boost::system::system_category()));
  }
  return 0;
}

void Connection::ChooseProtocol() {
  char first = 0;
  if (ReceiveNow({&first, 1}, MSG_PEEK) == 0) return;
  undecided_ = false;
  if (first == kTlsHandshakeByte) {
    tls_ = cluster_tls_->NewChannel(true);
  } else if (!cluster_tls_->is_required()) {
    Introduce(EncodeHello(our_hello_));
  } else {
    Introduce(EncodeRefusal(kTlsRequired));
    Fail(Status(StatusCode::kWrongTarget, "it does not speak TLS, and cluster_tls.mode is \"require\""));
  }
}

void Connection::ProcessTls() {
  const bool is_readable = std::exchange(readable_, false);
  if (is_readable && undecided_) ChooseProtocol();
  if (tls_ == nullptr || failure_.has_value()) return;
  Status status = is_readable ? DecryptInput() : Status::Ok();
  if (!inbound_ && !introduced_ && tls_->is_open()) Introduce(EncodeHello(our_hello_));
  const Status sent = SendCiphertext();  // Also after a failure: the alert tells the other side why.
  if (status.ok() && !failure_.has_value()) status = sent;
  if (!status.ok()) failure_ = std::move(status);
}

Status Connection::DecryptInput() {
  std::array<char, kCiphertextReadBytesMax> ciphertext;
  const size_t limit = std::min(capacity_, end_ + kTurnCipherBytesMax);
  size_t received = 0;
  bool kernel_has_more = true;
  filled_ = false;
  while (end_ < limit) {
    ORRERY_ASSIGN_OR_RETURN(const size_t size, tls_->Decrypt({buffer_.get() + end_, limit - end_}));
    end_ += size;
    if (size > 0) continue;
    // Records without data fill no buffer, so the ciphertext has a limit of its own.
    if (!kernel_has_more || received >= kTurnCipherBytesMax) return Status::Ok();
    const size_t wanted = std::clamp(limit - end_, kCiphertextReadBytesMin, kCiphertextReadBytesMax);
    const size_t got = ReceiveNow({ciphertext.data(), wanted}, 0);
    if (got == 0) return Status::Ok();
    received += got;
    kernel_has_more = got == wanted;
    ORRERY_RETURN_IF_ERROR(tls_->Receive({ciphertext.data(), got}));
  }
  has_more_input_ = true;
  filled_ = end_ == capacity_;
  return Status::Ok();
}

Status Connection::SendCiphertext() {
  while (!write_blocked_ && !tls_->unsent().empty()) {
    const ByteView unsent = tls_->unsent();
    const ssize_t sent = ::send(socket_.native_handle(), unsent.data(), unsent.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) {
      tls_->MarkSent(static_cast<size_t>(sent));
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      WaitWritable();
    } else if (errno != EINTR) {
      return WriteError(errno);
    }
  }
  return Status::Ok();
}

Status Connection::WriteTls(OutQueue& queue) {
  if (!tls_->is_open()) return failure_.value_or(Status(StatusCode::kClosed, "the TLS session has failed"));
  for (size_t written = 0;; written += encrypted_bytes_) {
    ORRERY_RETURN_IF_ERROR(SendCiphertext());
    if (write_blocked_) return Status::Ok();
    queue.Consume(std::exchange(encrypted_bytes_, 0));
    if (queue.empty()) return Status::Ok();
    if (written >= kTurnCipherBytesMax) {
      WaitWritable();
      return Status::Ok();
    }
    std::array<iovec, 32> parts{};
    for (const iovec& part : std::span(parts).first(queue.Gather(parts))) {
      const size_t size = std::min(part.iov_len, kEncryptBytesMax - encrypted_bytes_);
      if (size == 0) continue;
      ORRERY_RETURN_IF_ERROR(tls_->Encrypt({static_cast<const char*>(part.iov_base), size}));
      encrypted_bytes_ += size;
    }
  }
}

}  // namespace orrery
