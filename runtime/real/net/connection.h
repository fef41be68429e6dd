#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/net/frame_pool.h"
#include "runtime/real/net/out_queue.h"

namespace orrery {

class Clock;
class ClusterTls;
class Connection;
class Dialer;
class TlsChannel;

/// Who made a Connection. Connections speak to it only from ProcessInput, except OnActivity and OnWritable,
/// which come from I/O handlers and must only take a note.
class ConnectionOwner {
 public:
  virtual ~ConnectionOwner() = default;

  /// Something happened: call ProcessInput in the next turn.
  virtual void OnActivity(Connection& connection) = 0;
  /// A blocked Write may go on.
  virtual void OnWritable(Connection& connection) = 0;
  /// The other side introduced itself: call Establish, Reject or PostponeHello.
  virtual void OnHello(Connection& connection, const Hello& hello) = 0;
  virtual void OnFrame(Connection& connection, Channel channel, ByteView payload) = 0;
  /// It ended by itself: refused, closed, reset, or the other side sent something wrong (kInvalidArgument,
  /// kVersionMismatch, kCorruption, kTooLarge), or one side does not admit the other (kWrongTarget). Called once; call
  /// Close or Reject.
  virtual void OnEnd(Connection& connection, const Status& why) = 0;
};

/// One TCP connection of RealNetwork: connects, greets, reads into one buffer that holds many frames, and writes
/// from an OutQueue. Held by shared_ptr: an I/O operation under way keeps it alive after Close().
///
/// In plain text both sides greet at once, except that a side which also accepts TLS first waits for one byte. With TLS
/// the caller greets after the handshake, and the other side answers with its Hello or with a refusal.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  enum class State { kConnecting, kGreeting, kEstablished, kRejected, kClosed };

  /// `cluster_tls` outlives the call of Close; null: plain text only.
  Connection(boost::asio::io_context& io, ConnectionOwner& owner, const Hello& our_hello, Duration silence_max,
             ClusterTls* cluster_tls = nullptr);
  ~Connection();

  /// Begins as the side that was called.
  void StartAccepted(boost::asio::ip::tcp::socket socket);
  /// Begins as the caller. `address` is "host:port".
  void StartDial(const std::string& address);

  /// The turn's share of work: greeting, frames, the end. `is_over` is asked between frames. False: it stopped early;
  /// call it again before StartRead.
  bool ProcessInput(FunctionRef<bool()> is_over);
  /// Asks the kernel for more. No effect when that has been done, the connection has ended, or it waits for its
  /// pool: then OnActivity tells when to ask again.
  void StartRead();
  /// Writes as much of the queue as the kernel takes; OnWritable tells when there is room again. Requires: the same
  /// queue every time, from which nobody else has removed anything.
  Status Write(OutQueue& queue);

  void Establish();
  /// Within OnHello. If nothing has followed the Hello yet: answers it, has OnHello called again with the next input,
  /// and returns true.
  bool PostponeHello();
  /// From now on, receive memory beyond a small buffer comes from `pool`. Both outlive the call of Close.
  void UsePool(FramePool& pool, Clock& clock);
  /// Says nothing more, drops what comes, so that the other side can still read our Hello and see why. A caller
  /// with TLS is told `reason` instead, if there is one.
  void Reject(std::string_view reason = {});
  void Close();

  State state() const { return state_; }
  bool established() const { return state_ == State::kEstablished; }
  bool holds_pooled_frame() const { return share_.holds_frame(); }
  bool inbound() const { return inbound_; }
  /// Null: plain text, rejected or closed.
  const TlsChannel* tls() const { return tls_.get(); }
  /// A caller that is not admitted yet, and whose next step may be an expensive one of a TLS handshake.
  bool may_be_handshaking() const { return cluster_tls_ != nullptr && inbound_ && state_ == State::kGreeting; }
  /// "10.0.0.7:4000", for logs.
  const std::string& address() const { return address_; }

  // Notes of the owner.
  Endpoint peer;                         ///< Expected (dialled) or introduced.
  Instant give_up_at;                    ///< For states before kEstablished, and kRejected.
  bool active_noted = false;             ///< In the owner's list.
  std::optional<PeerIdentity> identity;  ///< What its certificate has proved.

 private:
  void Greet();
  /// Sends our first words: a Hello or a refusal.
  void Introduce(ByteView words);
  void AnswerHello();
  Status WriteError(int error_number) const;
  void Fail(Status why);
  void FailWith(const char* what, const boost::system::error_code& error);
  void ProcessGreeting();
  bool ProcessFrames(FunctionRef<bool()> is_over);
  void MakeRoom();
  /// False: it has to wait for the pool.
  bool MakePooledRoom();
  /// Moves the unread bytes to the front of a buffer of `capacity` bytes.
  void Resize(size_t capacity);
  /// Returns to the small buffer if the unread bytes allow it.
  void ReleasePooled();
  void WaitWritable();
  ByteView unread() const { return ByteView(buffer_.get() + begin_, end_ - begin_); }

  // In connection_tls.cc. With TLS the I/O handler only notes that the socket is readable, and ProcessInput reads.
  void AwaitReadable();
  /// 0: nothing is there, or the connection has failed.
  size_t ReceiveNow(std::span<char> out, int flags);
  void ChooseProtocol();
  void ProcessTls();
  Status DecryptInput();
  Status SendCiphertext();
  Status WriteTls(OutQueue& queue);

  boost::asio::ip::tcp::socket socket_;
  std::shared_ptr<Dialer> dialer_;
  ConnectionOwner& owner_;
  Hello our_hello_;
  Duration silence_max_;
  State state_ = State::kConnecting;
  bool inbound_ = false;
  bool reading_ = false;
  bool unprocessed_ = false;  ///< ProcessInput has not finished with what was read.
  bool write_blocked_ = false;
  bool filled_ = false;  ///< The last read filled the buffer.
  std::optional<Status> failure_;
  std::string address_;

  std::unique_ptr<char[]> buffer_;
  size_t capacity_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t awaited_bytes_ = 0;   ///< The size of the incomplete frame at begin_, as far as it is known.
  FramePool* pool_ = nullptr;  ///< Null: the buffer is not counted.
  Clock* clock_ = nullptr;
  FramePool::Share share_;

  ClusterTls* cluster_tls_;
  std::unique_ptr<TlsChannel> tls_;
  bool undecided_ = false;  ///< The caller's first byte will tell whether it speaks TLS.
  bool introduced_ = false;
  bool readable_ = false;
  bool has_more_input_ = false;  ///< The channel may yield more without a word from the socket.
  /// At the front of the queue. They stay there until their ciphertext has left, so that the owner keeps writing.
  size_t encrypted_bytes_ = 0;
};

}  // namespace orrery
