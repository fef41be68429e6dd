#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "workloads/admin/undisturbed.h"
#include "workloads/redis/link.h"
#include "workloads/redis/operations/command_operations.h"
#include "workloads/redis/reference.h"

namespace orrery {

/// A connection that caches the replies to drawn reads, with or without BCAST, while it and a second connection send
/// drawn writes. Commands go alone, in pipelines, in MULTI, and in scripts that may not declare their keys. It needs no
/// model: a cached reply is outdated once the second connection gets another reply to the same read. It must then be
/// invalidated within the documented bound, also while its connection waits for a lock. If that connection wrote it,
/// the invalidation must precede its next reply.
class CachingClient {
 public:
  /// The first violation of each invariant; empty if there is none.
  struct Violations {
    std::string stale;
    std::string own_write;
  };

  /// Nobody else uses keys that start with `prefix`. `access` and `violations` outlive it.
  CachingClient(const CommandOperations::Access& access, Bytes prefix, Random random, Violations& violations);

  /// A few rounds of reads and writes. Call it once. Suspends. Errors as of RedisVisit::Ask. kVersionMismatch: the
  /// cluster is not upgraded.
  Status Run();

 private:
  struct Request {
    RedisWords words;
    std::set<Bytes> keys = {};  ///< On which its reply depends. Empty: the reply is not cached.
  };
  using Requests = std::vector<Request>;
  struct Entry {
    std::set<Bytes> keys;
    RedisAnswer reply;
    bool is_outdated = false;
  };
  /// A reply that the caching connection is still waiting for.
  struct Awaited {
    Requests requests;  ///< One, unless it is the reply to EXEC.
    bool is_exec = false;
  };

  CommandGrammar GrammarAt(uint64_t now_ms);
  /// Puts some commands into a script.
  Request Wrap(const RedisWords& words, bool is_cached);
  Requests DrawReads(const RedisCommands& writes);
  RedisCommands DrawWrites(bool may_expire);
  bool IsCacheable(const RedisWords& words) const;
  /// The read of an outdated entry; null if there is none.
  const RedisWords* Outdated() const;
  bool WasCalm(Duration before) const;
  void ReportStale();

  // All of these suspend.
  Status Connect();
  Status PlayRound();
  Status Flush();
  Status WriteItself(Requests reads, const Requests& writes, bool within_multi, bool is_only_cause);
  Status WriteElsewhere(const Requests& writes);
  Status WriteWhileBusy(const Requests& writes);
  Status Send(const Requests& wanted, bool within_multi, Deadline deadline);
  /// Takes one reply or invalidation.
  Status Receive(Deadline deadline);
  Status ReceiveReplies(Deadline deadline);
  /// Repeats the cached reads over the second connection, and marks the entries that are outdated.
  Status Compare();
  Status AwaitInvalidations();

  const CommandOperations::Access& access_;
  Runtime& runtime_;
  const Bytes prefix_;
  Random random_;
  Violations& violations_;
  const Instant began_;
  const bool broadcasts_;
  const bool opts_in_;
  const bool shares_database_;  ///< Other clients may empty it at any time.
  const RedisReference commands_{0};
  std::optional<Undisturbed> undisturbed_;  ///< Only in the simulator.
  std::optional<RedisVisit> reader_;
  std::optional<RedisLink> writer_;
  std::deque<Awaited> awaited_;
  std::map<RedisWords, Entry> cache_;
  Bytes focus_;  ///< The key that most commands are about.
  Bytes focus_type_;
  std::string last_writes_;  ///< For reports.
  uint64_t now_ms_ = 0;      ///< The cluster's time at the last comparison.
  Instant compared_at_;
  bool may_expire_ = false;  ///< An earlier round may have set an expiry that comes soon.
};

}  // namespace orrery
