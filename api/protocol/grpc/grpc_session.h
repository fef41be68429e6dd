#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/protocol/grpc/grpc_text.h"
#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

struct nghttp2_session;

namespace orrery {

struct GrpcLimits {
  uint32_t calls_max = 1024;             ///< At a time, on one connection.
  size_t header_bytes_max = 16 << 10;    ///< Of one call, as HTTP/2 counts them.
  size_t message_bytes_max = 64 << 20;   ///< One request.
  size_t partial_bytes_max = 128 << 20;  ///< Of messages that have not come whole yet, over the connection.
};

/// How messages are packed.
enum class GrpcEncoding : uint8_t { kIdentity, kGzip, kUnknown };

/// Hears what a client says in one call.
class GrpcReceiver {
 public:
  virtual ~GrpcReceiver() = default;
  /// `message` dies with the call of this function.
  virtual void OnMessage(ByteView message) = 0;
  /// The client says nothing more.
  virtual void OnHalfClose() = 0;
  /// The call is over, however it ended, and dies when this returns.
  virtual void OnGone() = 0;
};

/// One call of a session. Made, and owned, by it.
class GrpcCall {
 public:
  /// "/package.Service/Method".
  const std::string& path() const { return path_; }
  std::optional<Duration> timeout() const { return timeout_; }
  /// The header tikv-forwarded-host or pd-forwarded-host.
  const std::string& forwarded_host() const { return forwarded_host_; }
  /// The header hasleader.
  bool requires_leader() const { return requires_leader_; }
  /// Of the client's messages. It understands the same of ours.
  GrpcEncoding encoding() const { return encoding_; }
  /// None of its messages waits for Produce.
  bool all_sent() const { return unsent_.empty(); }

 private:
  friend class GrpcSession;

  size_t unsent_bytes() const;
  Bytes& last_piece() { return later_.empty() ? unsent_ : later_.back(); }

  int32_t stream_ = 0;
  std::string method_;
  std::string path_;
  std::string content_type_;
  std::string forwarded_host_;
  bool requires_leader_ = false;
  std::optional<Duration> timeout_;
  GrpcEncoding encoding_ = GrpcEncoding::kIdentity;
  size_t header_bytes_ = 0;
  std::shared_ptr<GrpcReceiver> receiver_;

  Bytes partial_;  ///< A message that has not come whole, with its prefix.
  bool half_closed_ = false;
  bool refused_ = false;  ///< Whatever else comes is skipped.

  Bytes unsent_;            ///< Framed messages.
  size_t sent_ = 0;         ///< Of `unsent_`.
  std::list<Bytes> later_;  ///< What follows `unsent_`, which is not empty then. Large messages are never moved.
  bool answering_ = false;
  bool waiting_ = false;  ///< HTTP/2 was told that there is nothing to send yet.
  bool finished_ = false;
  bool closed_ = false;  ///< HTTP/2 knows the stream no more.
  GrpcCode code_ = GrpcCode::kOk;
  std::string message_;
};

/// gRPC's side of one connection, as a server: bytes come in and go out, calls and messages are between. Without I/O,
/// time or fibers. HTTP/2 is nghttp2's. Receivers may call everything but Receive, Dispatch and Produce.
///
///   session.Receive(bytes);  session.Dispatch();  session.Produce(out, limit);  if (session.done()) close;
class GrpcSession {
 public:
  class Acceptor {
   public:
    virtual ~Acceptor() = default;
    /// Who hears the call. Never null.
    virtual std::shared_ptr<GrpcReceiver> OnCall(GrpcCall& call) = 0;
    /// Whether an incomplete message may grow to `bytes`. Called from within Receive.
    virtual bool HasRoom(size_t /*bytes*/) { return true; }
  };

  /// `acceptor` outlives it.
  explicit GrpcSession(Acceptor& acceptor, const GrpcLimits& limits = {});
  /// Calls OnGone for what is left.
  ~GrpcSession();
  GrpcSession(const GrpcSession&) = delete;
  GrpcSession& operator=(const GrpcSession&) = delete;

  /// Takes in what a client sent. Nobody is told before Dispatch. An error: send what Produce gives, then close.
  Status Receive(ByteView bytes);
  /// Tells the receivers what was received. `bytes` of Receive must still be there.
  void Dispatch();
  /// The same until `is_over`, which is asked after each event. False: events are left; call it again before Receive.
  bool DispatchUntil(FunctionRef<bool()> is_over);
  /// The size of the message that would be dispatched next; 0 if something else would.
  size_t next_message_bytes() const;
  /// Appends what is to be sent: a frame more than `bytes_max` at most.
  Status Produce(Bytes& out, size_t bytes_max);
  /// There is something to send.
  bool wants_write() const;
  /// Neither side has anything to say any more: close.
  bool done() const;

  /// Makes room for a message of `size` bytes behind what the call has to send. Write it before anything else is
  /// called. nullptr if the call is over.
  char* Reserve(GrpcCall& call, size_t size);
  /// As Reserve, for a message that is written already. `packed`: in the call's encoding.
  void Enqueue(GrpcCall& call, Bytes message, bool packed);
  /// The call ends as soon as its messages are sent. The first time counts.
  void Finish(GrpcCall& call, GrpcCode code, std::string_view message = {});
  /// Asks the client to make no further calls here. Those that it has made meanwhile still count.
  void AnnounceShutdown();
  /// From now on none count; those under way go on, and then the session is done.
  void Shutdown();

  size_t calls() const { return calls_.size(); }
  /// Visits who hears the calls that have begun.
  void VisitReceivers(FunctionRef<void(GrpcReceiver&)> visit) const;
  /// What clients have not taken yet, over all calls.
  size_t unsent_bytes() const { return unsent_bytes_; }
  /// What they have taken since the beginning.
  uint64_t taken_bytes() const { return taken_bytes_; }
  /// unsent_bytes(), and messages that have not come whole yet.
  size_t held_bytes() const { return unsent_bytes_ + partial_bytes_; }

 private:
  struct Hooks;  ///< What nghttp2 calls.
  struct Event {
    enum class Kind : uint8_t { kCall, kMessage, kHalfClose, kRefuse, kGone };
    Kind kind = Kind::kCall;
    GrpcCall* call = nullptr;
    ByteView message = {};  ///< Part of what was received,
    Bytes collected = {};   ///< or put together from several parts. Both with the prefix.
    GrpcCode code = GrpcCode::kOk;
    std::string why = {};
  };

  void OnData(GrpcCall& call, ByteView data);
  void Deliver(GrpcCall& call, GrpcReceiver& receiver, ByteView framed);
  bool CheckPrefix(GrpcCall& call, ByteView prefix);
  void Refuse(GrpcCall& call, GrpcCode code, std::string why);
  void Tell(Event event);
  void Begin(GrpcCall& call);
  void Answer(GrpcCall& call);
  void AnswerOnlyStatus(GrpcCall& call);
  void SubmitTrailer(GrpcCall& call);
  int64_t Take(GrpcCall& call, char* out, size_t size, uint32_t* flags);

  Acceptor& acceptor_;
  GrpcLimits limits_;
  nghttp2_session* http2_ = nullptr;
  std::map<int32_t, std::unique_ptr<GrpcCall>> calls_;  ///< By stream.
  std::vector<Event> events_;
  size_t dispatched_ = 0;  ///< Of `events_`.
  size_t partial_bytes_ = 0;
  size_t unsent_bytes_ = 0;
  uint64_t taken_bytes_ = 0;
};

}  // namespace orrery
