#pragma once

#include <memory>
#include <string>

#include "api/protocol/resp/read_ahead.h"
#include "api/protocol/resp/resp_reader.h"
#include "api/protocol/resp/resp_writer.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"

namespace orrery {

class RedisClient;
class Stream;
struct PeerIdentity;
struct Runtime;

/// What a message that answers no command reveals to its receiver. The strings outlive it.
struct RedisDisclosure {
  const Bytes* channel = nullptr;  ///< A message on this channel.
  const Bytes* place = nullptr;    ///< A change of the key that is stored here.
  bool shows_commands = false;     ///< The commands of other clients.
  bool invalidates = false;        ///< It invalidates cached values, so receiving it twice does no harm.
};

/// Answers the commands of one connection.
class RedisSession {
 public:
  virtual ~RedisSession() = default;

  /// Writes the answers to commands that came together, one for each. False: the connection ends behind the last one
  /// that was answered. Suspends.
  virtual bool Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) = 0;
  /// Called before the first command if the client's certificate names somebody. Does not suspend.
  virtual void OnCertificate(const PeerIdentity& /*holder*/) {}
  /// False while the client still has to give a password: it is then allowed little memory.
  virtual bool authenticated() const { return true; }
  /// A subscriber is never idle, however long it sends nothing.
  virtual bool subscribed() const { return false; }
  /// False: it keeps its connection when others need the memory of the replies that it does not read.
  virtual bool is_evictable() const { return true; }
  /// Asked for every message of RedisClient::Tell, so that a revocation reaches clients that only listen. Does not
  /// suspend.
  virtual bool MayReceive(const RedisDisclosure& /*disclosure*/) const { return true; }
  /// Called when the connection has ended, to free what would take a destructor too long. May yield.
  virtual void Close() {}
};

/// Who sent the command.
class RedisClient {
 public:
  virtual ~RedisClient() = default;

  /// For people.
  virtual std::string Name() const = 0;
  /// Input that was not executed, and replies and messages that were not sent.
  virtual size_t input_bytes() const { return 0; }
  virtual size_t output_bytes() const { return 0; }
  /// When the commands that are being answered were received, at the earliest.
  virtual Instant received_at() const = 0;
  /// Sends what has been answered so far. Waits until `done` holds, which is asked whenever `changed` is notified, or
  /// until `deadline`, or until the client hangs up. False: it did. Suspends.
  virtual bool WaitFor(Condition& changed, FunctionRef<bool()> done, Deadline deadline) = 0;
  /// Sends what stands in the reply, and empties it. If that ends within an answer, even invalidations wait for
  /// EndAnswer(). False: the client has gone, or does not take it in. Suspends.
  virtual bool SendPart() = 0;
  /// Between two commands: the reply holds whole answers, and none will be taken back. If messages wait, it sends the
  /// answers and the messages, and empties the reply. Like WaitFor(), it must not come between the tracking of a key
  /// and the answer with its value. False: as SendPart(). Suspends.
  virtual bool EndAnswer() { return true; }
  /// Sends what answers nothing, behind the present answer, or at once if there is none. An invalidation that has
  /// waited briefly is also sent ahead of that answer. A client that does not take in what it is told loses its
  /// connection. False: RedisSession::MayReceive forbids it. Does not suspend.
  virtual bool Tell(const RedisDisclosure& disclosure, FunctionRef<void(RespWriter&)> write) = 0;
  /// Moves unsent messages of Tell() into the reply, so that they precede the next answer. May yield.
  virtual void AppendMessages() = 0;
  /// As RedisConnection::End().
  virtual void End() = 0;
  /// Whether the reply so far may be kept: it is small, or all unsent replies of the process fit into their limit.
  /// With `beside_others`, only those of other clients count. Does not suspend.
  virtual bool ReplyFits(bool /*beside_others*/) { return true; }
  /// Waits until the unsent replies of the process are within their limit, and then calls `build`, for one client at a
  /// time. Suspends.
  virtual void WithReplyRoom(FunctionRef<void()> build) { build(); }
};

struct RedisConnectionOptions {
  RespLimits limits;
  /// Between the pieces of one command, and for taking an answer in. Then the connection ends.
  Duration patience = minutes(1);
  /// A client that says nothing for so long has gone, unless it is subscribed or blocked.
  Duration idle_max = hours(12);
  /// Told and not yet taken in.
  size_t told_bytes_max = size_t{32} << 20;
  /// Input that is buffered while a client does not read its replies: for one connection, and for all together.
  size_t ahead_bytes_max = size_t{256} << 20;
  size_t ahead_total_bytes_max = size_t{1} << 30;
  /// A client that has reached either limit and reads nothing for this long gets an error and is disconnected.
  Duration overflow_timeout = seconds(5);
  /// Of replies and messages that all clients together have not taken. Beyond, large replies wait, and a client that
  /// holds one and reads nothing for `overflow_timeout` is disconnected.
  size_t reply_total_bytes_max = size_t{128} << 20;
};

/// What the connections of a listener hold together.
struct RedisLoad {
  size_t input_bytes = 0;
  size_t reply_bytes = 0;
  Mutex large_reply;
  size_t admitted_bytes = 0;  ///< Large input that is being read or executed.
  Mutex large_input;
};

/// One client of Redis' protocol: its commands are answered one after the other. Answers to what came together travel
/// together.
class RedisConnection final : private RedisClient {
 public:
  /// All of them outlive it. `load` is shared by the connections of a listener.
  RedisConnection(Runtime& runtime, const RedisConnectionOptions& options, RedisSession& session, Stream& stream,
                  RedisLoad& load)
      : runtime_(runtime),
        options_(options),
        session_(session),
        stream_(stream),
        reader_(options.limits),
        load_(load),
        ahead_(load.input_bytes) {}
  ~RedisConnection() override;

  /// Until either side ends it. Suspends.
  void Serve();
  /// Takes no further command: ends once the present one is answered, at once if it waits for something. Does not
  /// suspend.
  void End() override;

 private:
  std::string Name() const override;
  size_t input_bytes() const override { return reader_.held() + ahead_.bytes(); }
  size_t output_bytes() const override { return reply_.size() + told_.size() + passing_.size() + telling_bytes_; }
  Instant received_at() const override { return received_at_; }
  bool WaitFor(Condition& changed, FunctionRef<bool()> done, Deadline deadline) override;
  bool SendPart() override;
  bool EndAnswer() override;
  bool Tell(const RedisDisclosure& disclosure, FunctionRef<void(RespWriter&)> write) override;
  void AppendMessages() override;
  bool ReplyFits(bool beside_others) override;
  void WithReplyRoom(FunctionRef<void()> build) override;

  /// Brings `load_` up to date.
  void Charge();
  /// Whether it holds much while all together hold too much.
  bool HoldsTooMuch() const;
  void DropIfHoldingTooMuch();
  /// Before more of `bytes` of input is read or executed. Suspends while others have too much of theirs under way.
  void AdmitInput(size_t bytes);

  /// No command is being answered.
  bool quiet() const { return reading_ || waiting_ != nullptr; }
  void QueueMessage(bool invalidates, FunctionRef<void(RespWriter&)> write);
  void KeepTelling();
  RespWriter TakeMessages();
  /// Sends the ended answers, and then `news`. Requires: the caller holds `writing_`. Suspends.
  Status SendMessages(const RespWriter& news);
  /// Whole commands that have arrived: some of them, if there are many. An error is that of the one behind them.
  std::vector<RespCommand> TakeCommands(Status* malformed);
  bool Fill();
  bool Flush();
  void AnswerCommands();
  /// Empty: the client has hung up, or the deadline has passed.
  Bytes Receive(Deadline deadline);
  /// Buffers input up to the limit. False: the client hung up first.
  bool ReadAhead();
  void ReadWhileWriteStalls();
  void RefuseRestOfPipeline();
  /// Until the client hangs up or sends nothing for `overflow_timeout`, and for at most `patience`.
  void DiscardInput();

  Runtime& runtime_;
  const RedisConnectionOptions& options_;
  RedisSession& session_;
  Stream& stream_;
  RespReader reader_;
  RedisLoad& load_;
  size_t charged_input_bytes_ = 0;
  size_t admitted_bytes_ = 0;
  size_t charged_reply_bytes_ = 0;
  size_t telling_bytes_ = 0;  ///< Taken out of told_, and being sent.
  RedisReadAhead ahead_;
  bool overflowed_ = false;  ///< Input was dropped: no further command may run.
  RespWriter reply_;
  size_t answered_bytes_ = 0;  ///< So much of `reply_` is answers that have ended.
  size_t sent_bytes_ = 0;      ///< So much of those has been sent ahead of messages.
  size_t read_bytes_ = 0;      ///< At the next time; 0: it is not known to send much.
  Instant received_at_;        ///< Of the last input that was not read ahead.
  bool has_received_ = false;
  bool has_refused_input_ = false;  ///< The last reply is an error about input that may still be arriving.
  bool gone_ = false;
  bool ending_ = false;
  bool reading_ = false;          ///< It waits for the client.
  Condition* waiting_ = nullptr;  ///< What its present command waits for.

  Mutex writing_;
  RespWriter told_;  ///< Not yet sent.
  /// Copies of the invalidations in `told_` that have not passed the present command yet. The originals follow its
  /// answer, which they may outdate.
  RespWriter passing_;
  Deadline passes_at_ = Deadline::Never();
  bool holds_messages_ = false;  ///< None may pass the present command.
  Condition news_{"redis: news"};
  Task telling_;  ///< Only for clients that are told something.
};

}  // namespace orrery
