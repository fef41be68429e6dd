#pragma once

#include <optional>
#include <set>
#include <span>
#include <vector>

#include "api/protocol/resp/redis_connection.h"
#include "server/redis/session/executor.h"
#include "server/redis/session/redelivery.h"

namespace orrery {

class RedisService;
struct RedisPeer;

/// One client's commands: each a transaction, or those between MULTI and EXEC together.
class RedisCommandSession final : public RedisSession, private RedisListener, private RedisRequester {
 public:
  /// `service` outlives it. `is_cluster_client`: the client has connected to redis.cluster_address.
  explicit RedisCommandSession(RedisService& service, bool is_cluster_client = false);
  ~RedisCommandSession() override;

  bool Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) override;
  void OnCertificate(const PeerIdentity& holder) override;
  bool authenticated() const override { return choices_.authenticated; }
  bool subscribed() const override { return names_bytes_ > 0; }
  bool is_evictable() const override { return choices_.is_evictable; }
  bool MayReceive(const RedisDisclosure& disclosure) const override;
  void Close() override;

 private:
  using Order = RedisOrder;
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
  /// Ends the answers so far. Then calls `answer` with `reply`, or as CLIENT REPLY has chosen, with a writer that
  /// nobody reads.
  bool AnswerInReplyMode(RespWriter& reply, FunctionRef<bool(RespWriter&)> answer);
  /// For CLIENT LIST.
  void NoteCommand(const Order& order);
  /// Any command confirms the pop before it. A pop does so in its own transaction, which saves a commit. Suspends.
  void ConfirmPopBefore(const RespCommand& words);
  /// Null unless the command is a pop that may be redelivered.
  RedisPopConsumer* ConsumerFor(const RedisCommand& command);
  /// False after an error, or another answer, was written instead.
  bool Admit(const Order& order, RespWriter& reply);
  bool Dispatch(Order& order, RespWriter& reply);
  /// `lacks_room`: its reply is known to have to wait for memory.
  bool Execute(const Order& order, RespWriter& reply, bool lacks_room = false);
  /// Adds the client's context to `work`, executes it, and adopts the outcome. Suspends.
  RedisOutcome Transact(RedisWork work, RespWriter& reply);
  /// The same, after it has sent and emptied the reply, and has waited until there is memory for a large one.
  RedisOutcome TransactWithRoom(RedisWork work, RespWriter& reply);
  std::optional<RedisOutcome> RunElsewhere(const RedisWork& work, const RedisHome& home, RespWriter& reply) override;
  bool ReplyFits(const RedisWork& work) override;
  /// Counts the answer at `begin` if it is an error, and returns whether it is. `is_rejected`: the command has not run.
  bool CountError(const RedisCommand* command, const RespWriter& reply, size_t begin, bool is_rejected);
  /// Ends a reply that began at `begin` with an error. Returns true, because the connection goes on.
  bool Fail(const Order& order, const Status& why, size_t begin, RespWriter& reply);

  bool Multi(const Order& order, RespWriter& reply);
  bool Exec(const Order& order, RespWriter& reply);
  bool Discard(const Order& order, RespWriter& reply);
  bool Watch(const Order& order, RespWriter& reply);
  bool Unwatch(const Order& order, RespWriter& reply);
  bool Reset(const Order& order, RespWriter& reply);
  bool Quit(const Order& order, RespWriter& reply);

  /// Of a new connection.
  RedisChoices FirstChoices() const;

  // cluster_session.cc
  /// The error MOVED if a cluster client has sent the command to the wrong node, or else empty. May yield.
  Bytes RedirectionOf(const RedisCommand& command, const RespCommand& words) const;
  /// Before the first subscription. Suspends.
  void NoteSubscribedSlots();
  /// Whether a keyspace notification is this node's to send. Ends the connection of a cluster client that has
  /// subscribed under other slots, because it would miss events without noticing. Does not suspend.
  bool TakesEventOf(uint32_t slot);

  // session_tracking.cc
  /// Uses up the choice of CLIENT CACHING, if this command ends it. Does not suspend.
  bool IsTracked(const RedisCommand& command);
  void EndCachingChoice();
  /// Before the work runs: registers the keys that its reads declare, and returns them. Suspends.
  std::vector<Bytes> TrackDeclared(const RedisWork& work);
  /// Afterwards: registers the other keys that it has read, and invalidates those that it has written. Suspends.
  void TrackUsed(RedisKeyUse& keys, std::span<const Bytes> declared);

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

  /// Between MULTI and EXEC.
  struct Queued {
    std::vector<Order> orders;
    size_t bytes = 0;
    bool broken = false;     ///< A command was refused: EXEC does nothing.
    bool may_track = false;  ///< A command turns tracking on, or chooses what is cached, once EXEC runs it.
  };
  /// Commands that came together, as if they came one after the other. False: the connection ends.
  bool ExecuteTogether(std::span<const Order> orders, RespWriter& reply);
  void Forget();

  RedisService& service_;
  RedisShared& shared_;
  const uint64_t number_;
  std::optional<Principal> certified_;  ///< Whom its certificate names.
  RedisChoices choices_;
  std::optional<Queued> queued_;
  std::optional<RedisPopConsumer> consumer_;  ///< If the service redelivers.
  RedisVersions watched_;                     ///< As of WATCH.
  size_t watched_bytes_ = 0;
  MemoryAccount::Charge kept_;   ///< For the queued commands and the watched keys.
  RedisTrash trash_;             ///< Freed after each command.
  Instant arrived_;              ///< The present commands were wanted until then at least.
  RedisPublisherStamp stamp_;    ///< The latest.
  std::vector<Order> together_;  ///< Commands that came together and wait for the rest.

  RedisClient* client_ = nullptr;  ///< Whose session it is: known from the first command on.
  RedisPeer* peer_ = nullptr;      ///< Likewise.
  const Instant connected_ = {};
  ByRedisTopic<std::set<Bytes>> subscriptions_;
  size_t names_bytes_ = 0;       ///< Of those.
  RedisSlots subscribed_slots_;  ///< The store's slots at the first subscription.
};

}  // namespace orrery
