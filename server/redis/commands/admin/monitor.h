#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/base/request_stats.h"
#include "runtime/fiber/task.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/layout.h"

namespace orrery {

struct Runtime;

/// Collects what INFO, SLOWLOG and MONITOR report about one process. Owned by the service.
class RedisMonitor {
 public:
  struct SlowEntry {
    uint64_t id = 0;
    uint64_t at_ms = 0;
    Duration took = {};
    std::vector<Bytes> words = {};  ///< Shortened, and without passwords.
    std::string address = {};
    Bytes name = {};
    std::string user = {};
    std::optional<uint32_t> database = {};  ///< Whose data its words are. Nothing: they may be anybody's.
  };
  struct KeyCounts {
    uint64_t keys = 0;
    uint64_t expiring = 0;
    double ttl_sum_ms = 0;
  };
  using Keyspace = std::array<KeyCounts, kRedisDatabases>;

  /// Runs `body` in a transaction, with retries. Suspends.
  using Atomically = std::function<Status(FunctionRef<Status(RedisTransaction&)> body)>;

  /// `node_runtime` and `shared_requests`, which may be null, outlive it.
  RedisMonitor(Runtime& node_runtime, Atomically atomically, RequestStats* shared_requests);

  /// Keeps the command if it was slow. Does not suspend.
  void RecordIfSlow(const RedisCommand& command, std::span<const Bytes> words, Duration took, const RedisPeer& peer);
  /// The line for monitors. May yield.
  RedisMessage DescribeCommand(const RedisCommand& command, std::span<const Bytes> words, uint32_t database,
                               std::string_view from) const;
  /// Counts the error `reply`, with or without its '-'. `command` is empty for an unknown one. A command that was
  /// refused before it ran is rejected; any other has failed. Does not suspend.
  void CountError(std::string_view command, ByteView reply, bool is_rejected);
  /// Neither suspends.
  void CountInThisSecond(uint64_t commands);
  uint64_t CommandsInLastSecond();
  /// The latest complete count, which is an estimate for a database with more than some thousand keys. Counting is
  /// repeated for each call while that is quick, and otherwise runs in the background for a small share of the time.
  /// Suspends for at most 250 ms.
  Keyspace CountKeys();

  Runtime& runtime;
  RequestStats& requests;
  const Instant started;
  const std::string run_id;      ///< Drawn at each start of the process.
  std::deque<SlowEntry> slow;    ///< Newest first.
  int64_t slow_micros = 10'000;  ///< Negative: nothing is slow.
  int64_t slow_entries_max = 128;
  /// The counts at the last CONFIG RESETSTAT, which INFO subtracts. The metrics keep counting.
  struct Baseline {
    RedisCounts counts;
    RedisSweepCounts sweeps;
    RequestStats requests;
  } at_reset;
  /// The counts of error replies since the last CONFIG RESETSTAT.
  struct Errors {
    uint64_t total = 0;
    std::map<Bytes, uint64_t> by_kind = {};               ///< By the first word of the reply.
    std::map<std::string, uint64_t> rejected_calls = {};  ///< By command.
  } errors;

 private:
  Result<Keyspace> ScanKeys();
  void Recount();

  const Atomically atomically_;
  RequestStats own_requests_;
  uint64_t slow_count_ = 0;
  int64_t second_ = 0;  ///< Since the start.
  uint64_t in_this_second_ = 0;
  uint64_t in_last_second_ = 0;
  Keyspace keyspace_ = {};
  Instant count_began_ = {};
  Instant next_count_ = Instant::Min();
  Task counter_;
};

}  // namespace orrery
