#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "api/timestamp.h"
#include "client/txn/failure.h"
#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "workloads/workload.h"

namespace orrery {

/// Checks that every abort and refusal of one workload's transactions has a cause. An isolation checker cannot: a store
/// that aborts everything satisfies it.
///
///   write conflict  another transaction may have committed to one of its keys after it started; or it has several
///                   keys and yielded to a younger transaction on one of them
///   deadlock        it is pessimistic, and so is another that may have held one of its keys meanwhile
///   rolled back     it was older than its lock TTL as of its commit, or than the retention
///   already exists  another transaction may have committed to one of its keys
///   too old         it was older than the retention
///
/// Ages are measured in the placement driver's time, up to the next start timestamp that anybody asked for. Timeouts
/// are left to the availability check. Nothing here suspends.
class AbortAudit {
 public:
  using Id = size_t;
  struct Plan {
    std::vector<Bytes> keys;  ///< Names for all that it may write or lock.
    bool pessimistic = false;
    Duration lock_ttl{0};
    Duration retention{0};
  };

  /// Call it before asking for the start timestamp. A transaction that gets no end has an unknown outcome.
  Id Begin(Plan plan);
  void Started(Id id, Timestamp start) { txns_.at(id).start = start; }
  /// It reads as of an earlier timestamp than its start.
  void ReadsAt(Id id, Timestamp at) { txns_.at(id).reads_at = at; }
  /// It begins to commit, and none of its locks can expire before it is `ttl` old. That replaces the TTL of its plan.
  void CommitsWithTtl(Id id, Duration ttl) { txns_.at(id).plan.lock_ttl = ttl; }
  void Committed(Id id, Timestamp commit);
  /// kCancelled: the workload itself has caused the abort. `lacks_space`: WorkloadClient::LacksSpace.
  void Failed(Id id, const Status& status, TransactionFailure failure, bool lacks_space = false);
  /// The same for an operation of `client`, which then takes an abort for a refusal, since Judge demands its cause.
  /// Returns `status`.
  Status Failed(WorkloadClient& client, Id id, const Status& status, TransactionFailure failure);

  /// Broken as "needless-abort", with the kind of abort.
  LawReport Judge() const;

 private:
  struct Txn {
    Plan plan;
    bool lacks_space = false;
    Timestamp start = {};
    Timestamp reads_at = {};
    Timestamp commit = {};
    Status status = {};
    TransactionFailure failure = TransactionFailure::kNone;
    Id next = SIZE_MAX;  ///< The first transaction that began after this one ended.

    bool aborted() const { return !status.ok() && status.code() != StatusCode::kUnknownOutcome; }
    bool MayCommitAfter(Timestamp at) const { return !aborted() && (commit == Timestamp() || commit > at); }
  };

  /// Whether some other transaction on one of its keys, begun before it ended, `fits`.
  bool HasRival(const Txn& txn, FunctionRef<bool(const Txn&)> fits) const;
  bool MayBeOlder(const Txn& txn, Duration age) const;
  /// The kind of its abort if that has no cause; else empty.
  std::string_view Unexplained(Id id) const;

  std::vector<Txn> txns_;
  std::map<Bytes, std::vector<Id>> by_key_;
};

}  // namespace orrery
