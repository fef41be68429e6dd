#include "runtime/real/net/connection.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <cstring>
#include <utility>

#include "runtime/clock.h"
#include "runtime/real/address.h"
#include "runtime/real/net/dialer.h"
#include "runtime/real/net/socket_options.h"
#include "runtime/real/posix_error.h"
#include "runtime/real/tls/cluster_tls.h"
#include "runtime/real/tls/tls_channel.h"

namespace orrery {
namespace {

using boost::asio::ip::tcp;

constexpr size_t kBufferBytesMin = size_t{16} << 10;
/// Of a buffer between frames; one large frame may need more for a while.
constexpr size_t kBufferBytesUsual = size_t{256} << 10;
constexpr size_t kGatherMax = 64;
/// Read from one connection in one turn of the loop.
constexpr size_t kTurnReadBytesMax = size_t{1} << 20;

void SetOptions(int fd, Duration silence_max) {
  const auto milliseconds = static_cast<int>(silence_max / std::chrono::milliseconds(1));
  const int seconds = std::max(1, milliseconds / 3000);
  SetSocketOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  EnableKeepAlive(fd, seconds, 2);
  SetSocketOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, milliseconds);
}

}  // namespace

Connection::Connection(boost::asio::io_context& io, ConnectionOwner& owner, const Hello& our_hello,
                       Duration silence_max, ClusterTls* cluster_tls)
    : socket_(io), owner_(owner), our_hello_(our_hello), silence_max_(silence_max), cluster_tls_(cluster_tls) {}

Connection::~Connection() = default;

void Connection::StartAccepted(tcp::socket socket) {
  inbound_ = true;
  socket_ = std::move(socket);
  boost::system::error_code error;
  const auto remote = socket_.remote_endpoint(error);
  address_ = error ? "(gone)" : ToString(remote);
  Greet();
}

void Connection::StartDial(const std::string& address) {
  address_ = address;
  const Result<HostPort> parts = ParseAddress(address);
  if (!parts.ok()) return Fail(parts.status());
  dialer_ = std::make_shared<Dialer>(socket_.get_executor(),
                                     [self = shared_from_this()](const auto& error, tcp::socket socket) {
                                       if (error) return self->FailWith("connect", error);
                                       self->socket_ = std::move(socket);
                                       self->Greet();
                                     });
  dialer_->Start(*parts);
}

void Connection::Greet() {
  state_ = State::kGreeting;
  boost::system::error_code error;
  socket_.non_blocking(true, error);
  if (error) return FailWith("greet", error);
  SetOptions(socket_.native_handle(), silence_max_);
  if (cluster_tls_ != nullptr && inbound_) {
    undecided_ = true;
  } else if (cluster_tls_ != nullptr && cluster_tls_->dials()) {
    tls_ = cluster_tls_->NewChannel(false);
    has_more_input_ = true;  // The first attempt to decrypt begins the handshake.
  } else {
    Introduce(EncodeHello(our_hello_));
  }
  StartRead();
}

void Connection::Introduce(ByteView words) {
  ORRERY_ASSERT(!introduced_);
  introduced_ = true;
  if (tls_ != nullptr) {
    Status status = tls_->Encrypt(words);
    if (status.ok()) status = SendCiphertext();
    if (!status.ok()) Fail(std::move(status));
    return;
  }
  const ssize_t sent = ::send(socket_.native_handle(), words.data(), words.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent != static_cast<ssize_t>(words.size())) Fail(PosixError("greet", address_, sent < 0 ? errno : EIO));
}

void Connection::Establish() {
  state_ = State::kEstablished;
  AnswerHello();
}

bool Connection::PostponeHello() {
  ORRERY_ASSERT(state_ == State::kGreeting && begin_ >= kHelloSizeBytes);
  if (!unread().empty()) return false;
  begin_ -= kHelloSizeBytes;
  AnswerHello();
  return true;
}

/// In plain text ours has been sent already.
void Connection::AnswerHello() {
  if (tls_ != nullptr && tls_->is_open() && !introduced_) Introduce(EncodeHello(our_hello_));
}

void Connection::Fail(Status why) {
  failure_ = std::move(why);
  owner_.OnActivity(*this);
}

void Connection::FailWith(const char* what, const boost::system::error_code& error) {
  if (error == boost::asio::error::eof) return Fail(Status(StatusCode::kClosed, address_ + " closed the connection"));
  Fail(Status(StatusCode::kUnavailable, std::string(what) + " " + address_ + ": " + error.message()));
}

void Connection::MakeRoom() {
  if (begin_ == end_) {
    begin_ = end_ = 0;
    if (capacity_ > kBufferBytesUsual) capacity_ = 0;
  }
  const bool too_small = capacity_ < kBufferBytesMin || (filled_ && (begin_ == 0 && end_ == capacity_)) ||
                         (filled_ && capacity_ < kBufferBytesUsual);
  // A large frame gets its full size in one step, once its sender has filled a usual buffer.
  const size_t larger = std::max(capacity_ * 2, capacity_ < kBufferBytesUsual ? kBufferBytesMin : awaited_bytes_);
  Resize(too_small ? larger : capacity_);
  filled_ = false;
}

void Connection::UsePool(FramePool& pool, Clock& clock) {
  pool_ = &pool;
  clock_ = &clock;
  share_.on_granted = [this] { owner_.OnActivity(*this); };
  share_.on_stalled = [this] {
    Fail(Status(StatusCode::kTimeout, "its request arrives too slowly, and others wait for the memory"));
  };
}

void Connection::Resize(size_t capacity) {
  if (capacity != capacity_) {
    std::unique_ptr<char[]> fresh(new char[capacity]);
    if (end_ > begin_) std::memcpy(fresh.get(), buffer_.get() + begin_, end_ - begin_);
    buffer_ = std::move(fresh);
    capacity_ = capacity;
  } else if (begin_ > 0) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, end_ - begin_);
  }
  end_ -= std::exchange(begin_, 0);
}

void Connection::ReleasePooled() {
  if (reading_ || unread().size() >= kBufferBytesMin) return;
  Resize(kBufferBytesMin);
  pool_->Release(share_, clock_->Now());
}

bool Connection::MakePooledRoom() {
  if (share_.waits()) return false;
  // Only a frame that has filled the small buffer asks for memory: a header alone takes nothing.
  const bool is_large = unread().size() >= kBufferBytesMin;
  if (is_large && !share_.holds_frame() && !pool_->RequestFrame(share_, awaited_bytes_, clock_->Now())) return false;
  if (is_large) {
    Resize(awaited_bytes_);
    pool_->TrySetReadAhead(share_, 0);
    share_.received_bytes = end_;
    return true;
  }
  // Reading ahead takes only what the kernel already holds, so an idle connection keeps nothing.
  boost::system::error_code ignored;
  const size_t ready = filled_ ? socket_.available(ignored) : 0;
  const size_t ahead = std::min(kBufferBytesUsual, unread().size() + ready);
  Resize(ahead > kBufferBytesMin && pool_->TrySetReadAhead(share_, ahead) ? ahead : kBufferBytesMin);
  return true;
}

void Connection::StartRead() {
  if (reading_ || unprocessed_ || state_ == State::kClosed || failure_.has_value()) return;
  if (pool_ == nullptr) {
    MakeRoom();
  } else if (!MakePooledRoom()) {
    return;
  }
  ORRERY_ASSERT(end_ < capacity_);
  if (tls_ != nullptr || undecided_) return AwaitReadable();
  reading_ = true;
  socket_.async_read_some(boost::asio::buffer(buffer_.get() + end_, std::min(capacity_ - end_, kTurnReadBytesMax)),
                          [self = shared_from_this()](const boost::system::error_code& error, size_t size) {
                            self->reading_ = false;
                            if (self->state_ == State::kClosed) return;
                            if (error) return self->FailWith("read from", error);
                            self->end_ += size;
                            self->unprocessed_ = true;
                            self->filled_ = self->end_ == self->capacity_;
                            self->owner_.OnActivity(*self);
                          });
}

bool Connection::ProcessInput(FunctionRef<bool()> is_over) {
  if (tls_ != nullptr || undecided_) ProcessTls();
  if (state_ == State::kGreeting) ProcessGreeting();
  if (state_ == State::kEstablished && !ProcessFrames(is_over)) return false;
  unprocessed_ = false;
  if (state_ == State::kEstablished && pool_ != nullptr) ReleasePooled();
  if (state_ == State::kRejected) begin_ = end_;
  if (!failure_.has_value() || state_ == State::kClosed) return true;
  const Status why = *failure_;  // Reject() drops it while the owner still speaks of it.
  owner_.OnEnd(*this, why);
  return true;
}

void Connection::ProcessGreeting() {
  if (failure_.has_value() && unread().empty()) return;
  if (tls_ != nullptr && !tls_->is_open()) return;
  const Result<std::optional<Hello>> hello = inbound_ ? DecodeHello(unread()) : DecodeAnswerToHello(unread());
  if (!hello.ok()) {
    failure_ = hello.status();
    return;
  }
  if (!hello.value().has_value()) return;
  begin_ += kHelloSizeBytes;
  owner_.OnHello(*this, *hello.value());
}

bool Connection::ProcessFrames(FunctionRef<bool()> is_over) {
  while (state_ == State::kEstablished) {
    Result<FrameView> frame = DecodeFrame(unread());
    if (!frame.ok()) {
      failure_ = frame.status();
      return true;
    }
    awaited_bytes_ = frame->needed_bytes;
    if (frame->size_bytes == 0) return true;
    begin_ += frame->size_bytes;
    owner_.OnFrame(*this, frame->channel, frame->payload);
    if (begin_ < end_ && is_over()) return false;
  }
  return true;
}

Status Connection::Write(OutQueue& queue) {
  if (write_blocked_) return Status::Ok();
  if (tls_ != nullptr) return WriteTls(queue);
  iovec parts[kGatherMax];
  while (!queue.empty()) {
    msghdr message{};
    message.msg_iov = parts;
    message.msg_iovlen = queue.Gather(parts);
    const ssize_t sent = ::sendmsg(socket_.native_handle(), &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) {
      queue.Consume(static_cast<size_t>(sent));
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      WaitWritable();
      return Status::Ok();
    } else if (errno != EINTR) {
      return WriteError(errno);
    }
  }
  return Status::Ok();
}

Status Connection::WriteError(int error_number) const {
  return Status(StatusCode::kUnavailable,
                "write to " + address_ + ": " + std::generic_category().message(error_number));
}

void Connection::WaitWritable() {
  write_blocked_ = true;
  socket_.async_wait(tcp::socket::wait_write, [self = shared_from_this()](const boost::system::error_code&) {
    self->write_blocked_ = false;
    if (self->state_ == State::kClosed) return;
    self->owner_.OnWritable(*self);
    // Ciphertext of the handshake and of the greeting is in no queue.
    if (self->tls_ != nullptr && self->encrypted_bytes_ == 0 && !self->tls_->unsent().empty()) {
      self->owner_.OnActivity(*self);
    }
  });
}

void Connection::Reject(std::string_view reason) {
  if (state_ == State::kClosed) return;
  if (tls_ != nullptr && tls_->is_open() && !introduced_) {
    Introduce(reason.empty() ? EncodeHello(our_hello_) : EncodeRefusal(reason));
  }
  tls_.reset();
  undecided_ = false;
  state_ = State::kRejected;
  failure_.reset();
  begin_ = end_;
  boost::system::error_code ignored;
  socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

void Connection::Close() {
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  tls_.reset();
  undecided_ = false;
  if (pool_ != nullptr) pool_->Release(share_, clock_->Now());
  if (dialer_ != nullptr) dialer_->Cancel();
  boost::system::error_code ignored;
  socket_.close(ignored);
}

}  // namespace orrery
