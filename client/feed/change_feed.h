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

struct FeedEvent {
  /// Stored in backups: never renumber.
  enum class Kind : uint8_t {
    kReset = 0,  ///< The rows from `row_key` up to `end` are gone. Those that exist follow as puts of the same commit.
    kPut = 1,
    kDelete = 2,
  };

  Kind kind = Kind::kPut;
  Bytes row_key = {};
  Bytes value = {};
  Timestamp commit = {};
  Timestamp start = {};  ///< With `commit`, it names the transaction. Zero in snapshots and resets.
  Bytes end = {};
  /// Of a reset by a range deletion. From `commit` until just before this, the feed may lack changes of these rows.
  Timestamp erased_at = {};

  /// The order of delivery.
  friend bool operator<(const FeedEvent& a, const FeedEvent& b) {
    return std::tie(a.commit, a.start, a.row_key, a.kind) < std::tie(b.commit, b.start, b.row_key, b.kind);
  }
};

struct FeedBatch {
  std::vector<FeedEvent> events;
  /// All commits up to it have been delivered now, and ChangeFeed::cursor names it. Zero: it has not moved.
  Timestamp checkpoint;
};

struct FeedOptions {
  FeedScope scope = {};
  Timestamp from = {};  ///< It delivers the commits after this. Zero: those after its first call.
  /// Takes the place of `from` for a consumer that has seen the state of this moment, and must not get the changes of
  /// another history.
  std::optional<Moment> cursor = {};
  Timestamp until = {};    ///< It delivers no commits after this. Zero: no end.
  bool snapshot = false;   ///< It begins with a reset of the scope, and all rows as of `from`.
  bool keys_only = false;  ///< Puts come without their values.
  /// False: only the changes of each key come in order, which makes catching up faster.
  bool ordered = true;
  size_t buffer_bytes = size_t{64} << 20;  ///< About so much is kept for ordering. Larger transactions come in parts.
  size_t page_bytes = size_t{1} << 20;     ///< Of one response.
  Duration poll = milliseconds(50);
  Duration idle_poll = seconds(2);  ///< While nothing is written, the checkpoint moves this often.
};

/// Follows the committed changes of transactional keys (docs/use/change-feed.md). It runs no fiber between calls. One
/// fiber uses it at a time.
class ChangeFeed {
 public:
  /// The references outlive it.
  ChangeFeed(RegionCaller& regions, RpcClient& rpc, PdClient& pd, FeedOptions options);

  /// Checks the options against the cluster, and fixes where the feed begins. Next calls it if the caller has not.
  /// Errors as of Next. Suspends.
  Status Open(Deadline deadline);
  /// Waits for events or a later checkpoint. After an error nothing is lost, and it may be called again.
  ///   kTimeout          says what holds the feed back
  ///   kCompacted        it stands behind the GC safe point, or the cluster has another history than it has seen
  ///   kNotFound         its keyspace was deleted
  ///   kInvalidArgument  the scope is invalid or not permitted, or `from` lies in the future
  ///   kVersionMismatch  the cluster is not upgraded
  /// Suspends. Requires: !has_ended().
  Result<FeedBatch> Next(Deadline deadline);
  /// The last checkpoint, from which a new feed may go on. Requires: it is open.
  Moment cursor() const {
    return {.at = checkpoint_, .era = witness_.seen().era, .keyspace = witness_.seen().keyspace};
  }
  bool has_ended() const { return options_.until != Timestamp() && !in_snapshot_ && checkpoint_ >= options_.until; }

 private:
  /// Keys whose commits up to `at` have been fetched.
  struct Position {
    KeySpan keys;
    Timestamp at;
    bool is_misrouted = false;
    std::optional<QuietRanges::Replicas> quiet = {};  ///< Set if its last answer has called it quiet.
  };
  struct Request;
  /// How far the feed had come before a Fetch.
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
  /// Set while the placement driver has not confirmed that the last Fetch read this history. Nothing is released then.
  std::optional<Progress> unconfirmed_;
  Timestamp checkpoint_;  ///< The least of all positions. Zero until it has begun.
  // A round brings all positions up to `to_`, but for those that locks hold back. These three cover the scope.
  Timestamp to_;
  std::vector<Position> pending_;
  std::vector<Position> done_;
  QuietRanges quiet_;
  bool keeps_to_ = false;  ///< Until the checkpoint has reached it.
  bool streams_ = false;   ///< Until then, events are delivered as they come.
  bool in_snapshot_ = false;
  std::vector<FeedEvent> events_;
  size_t buffered_bytes_ = 0;

  Instant round_began_ = Instant::Min();
  std::map<StoreId, uint64_t> activity_;  ///< As the stores have told it in this round.
  std::map<StoreId, uint64_t> earlier_activity_;
  bool is_round_calm_ = false;
  std::string blocker_;
};

}  // namespace orrery
