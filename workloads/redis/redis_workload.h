#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "workloads/recording_workload.h"
#include "workloads/redis/invariants/board_law.h"
#include "workloads/redis/invariants/cluster_view_check.h"
#include "workloads/redis/invariants/lock_law.h"
#include "workloads/redis/invariants/queue_law.h"
#include "workloads/redis/invariants/shelf_law.h"
#include "workloads/redis/operations/cache_operations.h"
#include "workloads/redis/operations/command_operations.h"
#include "workloads/redis/operations/group_operations.h"
#include "workloads/redis/operations/large_value_operations.h"
#include "workloads/redis/operations/redelivery_operations.h"
#include "workloads/redis/operations/script_operations.h"
#include "workloads/redis/operations/sequential_operations.h"

namespace orrery {

/// Things that people do with Redis, by clients that speak its protocol to any store:
///
///   increment  INCR: a counter reaches every number once (check::CheckCounterLaw)
///   claim      SET NX PX, in one transaction with the cluster's time; then the lock is given back, or left to expire:
///              nobody else has it meanwhile (LockLaw)
///   add        RPUSH of an element of its own (QueueLaw)
///   delete     LPOP, or BLPOP if `detail` is 1
///   put        ZADD GT raises the client's score on a board to `detail` (BoardLaw)
///   read-all   ZREVRANGE and ZCARD of a board together
///   locate     SCAN at one node, as a cluster client (ClusterViewCheck)
///
/// Between these, they work on a consumer group (GroupOperations), run scripts (ScriptOperations), take tasks
/// from a list with redelivery (RedeliveryOperations), race each other (SequentialOperations), change large
/// values (LargeValueOperations) and cache keys (CacheOperations).
///
/// Two clients of six do these instead, which draw what they need from `detail`:
///
///   write-group  MULTI with commands about the keys of a shelf, which are of all types but streams (ShelfLaw)
///   read-group   one of these keys as a whole, or all of them together
///   switch       has a region split between them
///   transact     pipelines over several connections at once (JudgePipeline); then, at times, a race for one field
///   swap         WATCH of two keys, SET of one: no number is drawn twice
///
/// One client of six covers the rest of the command table: see CommandOperations.
///
/// A command that nobody answers is not repeated: its outcome is unknown. Every third client waits three times as long
/// as the others, so that it hears what a store says when it gives up.
class RedisWorkload final : public RecordingWorkload {
 public:
  static constexpr std::string_view kName = "redis";
  static constexpr std::string_view kLaw =
      "counters return each value once, a lock has one holder at a time, queues deliver each element once and in "
      "order, leaderboards show each player's best score, transactions and pipelines match a model, all commands "
      "match a reference, messages arrive at most once and in order, stream entries are never lost, and stale "
      "cache entries are invalidated";

  using RecordingWorkload::RecordingWorkload;

  /// Where stores serve Redis' clients. Call it before anything runs. Requires: at least one.
  /// `password` is the one that they require; empty if there is none.
  void ServedAt(std::vector<std::string> addresses, Bytes password = {}) {
    addresses_ = std::move(addresses);
    password_ = std::move(password);
  }
  /// Sends only what stores of 00001bd know: no scripts, groups or walk of the command table. Call it before anything
  /// runs.
  void KeepToEarlierRelease() { earlier_release_ = true; }
  /// New connections leave out the addresses at these positions in ServedAt, until the next call.
  void Avoid(std::set<size_t> positions) { avoided_ = std::move(positions); }

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  bool needs_placement() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;
  Status Finish(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeOperations() override;

 private:
  Result<RedisVisit> Visit(const WorkloadClient& client, const Operation& operation, Deadline deadline) const;
  void WatchReplies(const WorkloadClient& client, RedisVisit& visit) const;
  Status Broadcast(const WorkloadClient& client, uint64_t attempt, Deadline deadline) const;
  /// Checks one node, or with `is_final` all of them.
  Status ViewAsCluster(const WorkloadClient& client, const Operation& operation, bool is_final, Deadline deadline);
  Result<RedisAnswer> AskOnce(const WorkloadClient& client, const Operation& operation, const std::vector<Bytes>& words,
                              Deadline deadline);
  /// `client` outlives the result.
  CommandOperations::Access AccessOf(const WorkloadClient& client, const Operation& operation, Deadline deadline) const;
  void Note(const Status& status);
  void Count(WorkloadClient& client, const Status& status);

  void Increment(WorkloadClient& client, const Operation& operation, Deadline deadline);
  void Claim(WorkloadClient& client, const Operation& operation, Deadline deadline);
  void Push(WorkloadClient& client, const Operation& operation, Deadline deadline);
  void Pop(WorkloadClient& client, const Operation& operation, Deadline deadline);
  void RaiseScore(WorkloadClient& client, const Operation& operation, Deadline deadline);
  void LookAtBoard(WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status ReadBoard(RedisVisit& visit, uint64_t board, Deadline deadline);
  /// When the lock was given back. nullopt: it had expired before.
  static Result<std::optional<uint64_t>> Release(RedisVisit& visit, const Bytes& lock, const Bytes& token,
                                                 Deadline deadline);
  Status ReadAll(WorkloadClient& client, const Operation& operation, Deadline deadline);

  // In several_keys.cc.
  Status ChangeShelf(const WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status LookAtShelf(const WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status SplitShelf(WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status SendPipelines(const WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status RaceForField(const WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status RaceForPair(const WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status DrawTickets(const WorkloadClient& client, const Operation& operation, Deadline deadline);
  Status FinishShelf(RedisVisit& visit, uint64_t number, Deadline deadline);

  std::vector<std::string> addresses_;
  Bytes password_;
  std::set<size_t> avoided_;
  bool earlier_release_ = false;
  CommandOperations commands_{options().key_prefix};
  GroupOperations groups_{options().key_prefix};
  ScriptOperations scripts_{options().key_prefix};
  SequentialOperations sequential_{options().key_prefix};
  RedeliveryOperations redelivery_{options().key_prefix};
  LargeValueOperations large_values_{options().key_prefix};
  CacheOperations caches_{options().key_prefix};
  ClusterViewCheck cluster_view_{options().key_prefix + "view/"};
  LockLaw locks_;
  QueueLaw queues_;
  BoardLaw boards_;
  std::map<uint64_t, ShelfLaw> shelves_;
  std::map<uint64_t, std::set<uint64_t>> tickets_;
  std::string ticket_twice_;           ///< Words about the first.
  std::string wrong_pipeline_;         ///< Likewise.
  mutable std::string nonsense_;       ///< The first answer that made no sense.
  mutable std::string needless_loss_;  ///< The first reply that was lost without a cause.
};

}  // namespace orrery
