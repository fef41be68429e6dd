#pragma once

#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "api/feed_scope.h"
#include "client/feed/quiet_ranges.h"
#include "client/history_witness.h"
#include "client/txn/region_caller.h"

namespace feedpb {
class Answer;
class ChangesRequest;
}  // namespace feedpb

namespace orrery {

class PdClient;

/// One event of a change feed: a committed put or delete of a row, or the reset of a range of rows.
struct FeedEvent {
  /// The type of an event. Backups store these numbers, so they must never change.
  enum class Kind : uint8_t {
    kReset = 0,  ///< The rows from `row_key` up to `end` are gone. Those that exist follow as puts of the same commit.
    kPut = 1,
    kDelete = 2,
  };

  Kind kind = Kind::kPut;
  Bytes row_key = {};
  Bytes value = {};
  Timestamp commit = {};
  /// The transaction's start timestamp, which with `commit` identifies it. Zero in snapshots and resets.
  Timestamp start = {};
  Bytes end = {};
  /// For a reset that a range deletion caused, the timestamp by which history was erased; otherwise zero. The feed may
  /// lack changes of these rows from `commit` until just before this timestamp.
  Timestamp erased_at = {};

  /// Orders events as the feed delivers them.
  friend bool operator<(const FeedEvent& a, const FeedEvent& b) {
    return std::tie(a.commit, a.start, a.row_key, a.kind) < std::tie(b.commit, b.start, b.row_key, b.kind);
  }
};

/// The result of one call of ChangeFeed::Next.
struct FeedBatch {
  std::vector<FeedEvent> events;
  /// All commits up to this timestamp have now been delivered. Zero if the checkpoint has not advanced.
  Timestamp checkpoint;
};

/// Selects which changes a ChangeFeed delivers, and limits its memory and polling.
struct FeedOptions {
  FeedScope scope = {};
  Timestamp from = {};  ///< The feed delivers the commits after this timestamp. Zero means the time of its first call.
  /// If set, replaces `from` with an earlier feed's cursor. The feed then fails if the cluster's history no longer
  /// contains that position, for example after a rollback.
  std::optional<Moment> cursor = {};
  Timestamp until = {};    ///< The feed delivers no commits after this timestamp. Zero means no end.
  bool snapshot = false;   ///< If true, the feed begins with a reset of the scope and all rows as of `from`.
  bool keys_only = false;  ///< If true, puts are delivered without their values.
  /// If false, only the changes of each single key are in commit order, which makes catching up faster.
  bool ordered = true;
  /// The approximate limit on the events buffered for ordering. Larger transactions are delivered in several batches.
  size_t buffer_bytes = size_t{64} << 20;
  size_t page_bytes = size_t{1} << 20;  ///< The size limit of one store's response.
  Duration poll = milliseconds(50);
  Duration idle_poll = seconds(2);  ///< While nothing is written, the checkpoint moves this often.
};

/// Follows the committed changes of transactional keys (docs/use/change-feed.md). It runs no fiber between calls. One
/// fiber uses it at a time.
class ChangeFeed {
 public:
  /// The referenced objects must outlive the feed.
  ChangeFeed(RegionCaller& regions, RpcClient& rpc, PdClient& pd, FeedOptions options);

  /// Checks the options against the cluster, and determines where the feed begins. Next calls it if the caller has not.
  /// It has the errors of Next. Suspends.
  Status Open(Deadline deadline);
  /// Waits for events or a later checkpoint. After an error nothing is lost, and it may be called again.
  ///   kTimeout          the message says what holds the feed back
  ///   kCompacted        the feed is behind the GC safe point, or the cluster's history no longer contains its position
  ///   kNotFound         its keyspace was deleted
  ///   kInvalidArgument  the scope is invalid or not permitted, or `from` lies in the future
  ///   kVersionMismatch  the cluster is not upgraded
  /// Suspends. Requires: !has_ended().
  Result<FeedBatch> Next(Deadline deadline);
  /// Returns the last checkpoint, from which a new feed can resume. Requires: Open has succeeded.
  Moment cursor() const {
    return {.at = checkpoint_, .era = witness_.seen().era, .keyspace = witness_.seen().keyspace};
  }
  bool has_ended() const { return options_.until != Timestamp() && !in_snapshot_ && checkpoint_ >= options_.until; }

 private:
  /// A range of keys whose commits up to `at` have been fetched.
  struct Position {
    KeySpan keys;
    Timestamp at;
    bool is_misrouted = false;
    /// Set if the leader's last answer reported the range as quiet, so that it need not be polled.
    std::optional<QuietRanges::Replicas> quiet = {};
  };
  struct Request;
  /// The feed's state before a Fetch, to which it returns if PD's leadership changed meanwhile.
  struct Progress {
    std::vector<Position> pending;
    std::vector<Position> done;
    size_t events = 0;
    size_t buffered_bytes = 0;
  };

  Status Advance(Deadline deadline);
  void SetQuietAside();
  void TakeBack(std::vector<KeySpan> ranges);
  void AwaitActivity(Deadline deadline);
  bool HasActivity(Deadline deadline);
  Status BeginRound(Deadline deadline);
  void LimitRound();
  Status Fetch(Deadline deadline);
  Status Distribute(std::map<StoreId, Request>& batches, std::vector<Position>& alone, Deadline deadline);
  feedpb::ChangesRequest NewRequest(size_t bytes_max) const;
  Status TakeBatch(StoreId store, Request& request);
  Status AskAlone(Position position, Deadline deadline);
  Status Take(Position position, feedpb::Answer& answer);
  void Buffer(FeedEvent event);
  void Narrow();
  FeedBatch Release();

  RegionCaller& regions_;
  RpcClient& rpc_;
  PdClient& pd_;
  Runtime& runtime_;
  const FeedOptions options_;

  HistoryWitness witness_;
  /// Set until PD confirms that the last Fetch read the history that the feed follows. No event is delivered meanwhile.
  std::optional<Progress> unconfirmed_;
  Timestamp checkpoint_;  ///< The timestamp up to which all commits have been delivered. Zero before Open.
  // A round advances all positions to `to_`, except those that locks block. Together, `pending_`, `done_` and `quiet_`
  // cover the scope.
  Timestamp to_;
  std::vector<Position> pending_;
  std::vector<Position> done_;
  QuietRanges quiet_;
  bool keeps_to_ = false;  ///< If true, new rounds reuse `to_` until the checkpoint has reached it.
  bool streams_ = false;   ///< If true, events are delivered as they arrive, without waiting for the checkpoint.
  bool in_snapshot_ = false;
  bool is_behind_ = false;     ///< True from an overflow of the buffer until a round aims at the present again.
  Timestamp from_;             ///< The checkpoint at which `to_` was last chosen.
  size_t released_bytes_ = 0;  ///< The size of the events that were delivered since `to_` was last chosen.
  std::vector<FeedEvent> events_;
  size_t buffered_bytes_ = 0;

  Instant round_began_ = Instant::Min();
  std::map<StoreId, uint64_t> activity_;  ///< The write activity counter that each store reported in this round.
  std::map<StoreId, uint64_t> earlier_activity_;
  bool is_round_calm_ = false;
  std::string blocker_;
};

}  // namespace orrery
