#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "api/protocol/resp/redis_connection.h"
#include "server/redis/cluster/forward_server.h"
#include "server/redis/commands/command.h"
#include "server/redis/session/batches.h"
#include "server/redis/session/forwarded_work.h"
#include "server/redis/session/redelivery.h"

namespace orrery {

class RedisService;
struct RedisCounts;
struct RedisPeer;

/// Of a session's transaction: it had no effect, and is to be run again: alone, when there is memory for its reply, or
/// at the client's own store.
inline constexpr StatusCode kRedisDeferred = StatusCode::kCancelled;

/// One client's commands: each a transaction, or those between MULTI and EXEC together.
class RedisCommandSession final : public RedisSession, private RedisListener, private RedisCommitGate {
 public:
  /// `service` outlives it.
  explicit RedisCommandSession(RedisService& service);
  ~RedisCommandSession() override;

  bool Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) override;
  void OnCertificate(const PeerIdentity& holder) override;
  bool authenticated() const override { return choices_.authenticated; }
  bool subscribed() const override { return names_bytes_ > 0; }
  bool is_evictable() const override { return choices_.is_evictable; }
  bool MayReceive(const RedisDisclosure& disclosure) const override;
  void Close() override;

  /// As RedisForwardServer::Handler: runs a transaction of another store's session.
  static std::optional<Bytes> RunForwarded(RedisService& service, RedisForwardServer::Run& run, ByteView work);

 private:
  /// A proxy for a session of another store. The arguments outlive it.
  RedisCommandSession(RedisService& service, RedisCounts& counts, RedisForwardServer::Run& run,
                      const RespWriter& reply);

  /// A command whose name and number of words are known to be right.
  struct Order {
    const RedisCommand* command = nullptr;
    RespCommand words;
    bool is_tracked = false;  ///< Its client may cache what it reads.
  };
  /// What one attempt has found besides its answer.
  struct Attempt {
    std::optional<Duration> waits = {};
    bool goes_on = false;
    Bytes position = {};
  };
  /// To be told once the transaction has taken effect.
  struct Publication {
    size_t answer = 0;  ///< Where it belongs in the reply.
    RedisMessage message;
    bool counted = true;                  ///< The number of receivers goes into the reply.
    RedisChannels::Receipt receipt = {};  ///< Once it is sent, until `receivers` is known.
    uint64_t receivers = 0;
  };
  /// False: the connection ends.
  using Control = bool (RedisCommandSession::*)(const Order& order, RespWriter& reply);
  struct ControlEntry {
    std::string_view name;
    Control run;
  };
  static const ControlEntry kControls[];

  /// nullptr after an error was written.
  const RedisCommand* Check(const RespCommand& words, RespWriter& reply);
  /// nullptr: the command does not share transactions with others, or makes no sense.
  const RedisCommand* FindSharing(const RespCommand& words, const RespWriter& reply) const;
  void Queue(Order order, RespWriter& reply);
  bool Answer(RespCommand words, RespWriter& reply);
  /// Calls `answer` with `reply`, or as CLIENT REPLY has chosen, with a writer that nobody reads.
  bool AnswerInReplyMode(RespWriter& reply, FunctionRef<bool(RespWriter&)> answer);
  /// For CLIENT LIST.
  void NoteCommand(const Order& order);
  /// Any command confirms the pop before it. A pop does so in its own transaction, which saves a commit. Suspends.
  void ConfirmPopBefore(const RespCommand& words);
  /// Null unless the command is a pop that may be redelivered.
  RedisPopConsumer* ConsumerFor(const RedisCommand& command);
  bool Execute(const Order& order, RespWriter& reply);
  /// Runs one transaction of `order`, with `run`; once more if its reply had to wait for memory.
  Status RunWithinReplyLimit(size_t& begin, RespWriter& reply, FunctionRef<Status()> run);
  bool Dispatch(Order& order, RespWriter& reply);

  // session_transactions.cc. The first three run one transaction, here or at the leader of its keys, append its replies
  // and publish its messages. Their errors are those of RedisService::Atomically, and kRedisDeferred.
  Status RunTogether(std::span<const Order> orders, RespWriter& reply);
  /// `attempt`: what the last one has found, then this one.
  Status RunAlone(const Order& order, RespWriter& reply, Attempt& attempt, RedisOutlet& outlet);
  Status RunQueued(RespWriter& reply);
  /// Of the keys of all of them, without regard to SELECT.
  std::vector<Bytes> PlacesOf(std::span<const Order> orders) const;
  void NoteUse(std::span<const Order> orders) const;
  RedisHome HomeOf(std::span<const Order> orders, std::span<const Bytes> places) const;
  void AddHints(std::span<const Order> orders, RedisBatches::Job& job) const;
  /// Each with an answer of its own, be it an error; then it has changed nothing.
  Status ExecuteAll(std::span<const Order> orders, RedisTransaction& transaction, RedisChoices& choices,
                    RespWriter& reply);
  Status Try(const Order& order, RedisTransaction& transaction, RedisChoices& choices, RespWriter& reply,
             Attempt* attempt, RedisOutlet* outlet = nullptr);
  /// For a command that is about to commit. kUnavailable: its client may have given up, and written something else.
  Status CheckStillWanted() const;

  // forwarding.cc
  /// Has the leader of `home` run the transaction. Nothing: it is to run here.
  std::optional<Status> Forward(RedisForwardedWork::Kind kind, std::span<const Order> orders, const RedisHome& home,
                                RespWriter& reply, Attempt& attempt);
  Bytes EncodeWork(RedisForwardedWork::Kind kind, std::span<const Order> orders, int protocol, const Attempt& attempt);
  // Of a proxy.
  /// After its commands have run in `transaction`, which stood at `savepoint` before them.
  void GuardCommit(RedisTransaction& transaction, size_t savepoint);
  void Ask(const RedisCommitId& commit) override;
  Status Await() override;
  Bytes EncodeResult(const Status& status) const;

  /// Ends a reply that began at `begin` with an error. False: the connection has to end instead.
  bool Fail(const Status& why, const RedisOutlet& outlet, size_t begin, RespWriter& reply);

  bool Multi(const Order& order, RespWriter& reply);
  bool Exec(const Order& order, RespWriter& reply);
  bool Discard(const Order& order, RespWriter& reply);
  bool Watch(const Order& order, RespWriter& reply);
  bool Unwatch(const Order& order, RespWriter& reply);
  bool Reset(const Order& order, RespWriter& reply);
  bool Quit(const Order& order, RespWriter& reply);

  // session_access.cc
  /// Of a new connection.
  RedisChoices FirstChoices() const;
  /// What the command is restricted to; null: nothing. NOPERM for its user or as CheckRedisCommand; kUnavailable.
  Result<std::shared_ptr<const Rights>> Authorize(const Order& order, const RedisChoices& choices) const;
  /// Runs the command within its user's rights. kConflict: the user lost some meanwhile, so it has to run again.
  Status RunAuthorized(const Order& order, RedisCall& call) const;
  void AuditChange(const Order& order, const Principal& principal) const;
  void AuditRefusal(const RedisCommand& command, std::span<const Bytes> words, const Status& why) const;

  // session_tracking.cc
  /// Uses up the choice of CLIENT CACHING, if this command ends it. Does not suspend.
  bool IsTracked(const RedisCommand& command);
  /// Comes before the orders run.
  void Track(std::span<const Order> orders, const RespWriter& reply);

  // subscriptions.cc
  bool OnlyListens(const RespWriter& reply) const;
  bool MaySay(const Order& order, RespWriter& reply);
  void Hear(const RedisMessage& message, const Bytes* pattern) override;
  bool Listen(const Order& order, RespWriter& reply);
  bool Monitor(const Order& order, RespWriter& reply);
  /// True after an error was written.
  bool RefuseWithinMulti(RespWriter& reply);
  void ShowToMonitors(const RespCommand& words);
  void Join(RedisTopic topic, const Bytes& name);
  void Leave(RedisTopic topic, const Bytes& name);
  void LeaveAll();
  /// For the messages of the present transaction. A proxy has only the one that it was sent. Does not suspend.
  RedisPublisherStamp NextStamp();
  void SendMessages();
  void AwaitReceipts(RespWriter& reply);

  /// Between MULTI and EXEC.
  struct Queued {
    std::vector<Order> orders;
    size_t bytes = 0;
    bool broken = false;  ///< A command was refused: EXEC does nothing.
  };
  /// Commands that came together, as if they came one after the other. False: the connection ends.
  bool ExecuteTogether(std::span<const Order> orders, RespWriter& reply);
  /// Whether a key has changed since it was watched.
  Result<bool> WatchedChanged(RedisTransaction& transaction) const;
  void Forget();

  RedisService& service_;
  RedisCounts& counts_;
  const uint64_t number_;
  RedisForwardServer::Run* const run_ = nullptr;     ///< Only of a proxy.
  const RespWriter* const proxied_reply_ = nullptr;  ///< Likewise.
  StoreId origin_;                                   ///< Likewise: the store of its client.
  std::optional<Principal> certified_;               ///< Whom its certificate names.
  RedisChoices choices_;
  std::optional<Queued> queued_;
  std::optional<RedisPopConsumer> consumer_;  ///< If the service redelivers.
  /// By place: when it was changed last, as of WATCH; 0: it was not there.
  std::map<Bytes, uint64_t> watched_;
  size_t watched_bytes_ = 0;
  MemoryAccount::Charge kept_;  ///< For the queued commands and the watched keys.
  RedisTrash trash_;            ///< Freed after each command.
  /// What Try does about a reply that does not fit (RedisClient::ReplyFits).
  enum class LargeReply : uint8_t { kKeep, kDeferBesideOthers, kDefer } large_reply_ = LargeReply::kKeep;
  Instant arrived_;  ///< The present commands were wanted until then at least.
  bool shares_transaction_ = false;
  bool needs_own_transaction_ = false;       ///< As in RedisCall.
  Attempt found_;                            ///< By the last transaction of RunAlone.
  std::vector<const RedisCommand*> failed_;  ///< In the last run of ExecuteAll.
  std::vector<Publication> publications_;    ///< Of the present transaction.
  RedisPublisherStamp stamp_;                ///< The latest.
  std::vector<Order> together_;              ///< Commands that came together and wait for the rest.

  RedisClient* client_ = nullptr;  ///< Whose session it is: known from the first command on.
  RedisPeer* peer_ = nullptr;      ///< Likewise.
  const Instant connected_ = {};
  ByRedisTopic<std::set<Bytes>> subscriptions_;
  size_t names_bytes_ = 0;  ///< Of those.
};

}  // namespace orrery
