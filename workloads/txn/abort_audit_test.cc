#include "workloads/txn/abort_audit.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

using Failure = TransactionFailure;

struct Audited {
  AbortAudit::Id Start(uint64_t ms, std::vector<Bytes> keys, bool pessimistic = false) {
    const AbortAudit::Id id = audit.Begin(
        {.keys = std::move(keys), .pessimistic = pessimistic, .lock_ttl = seconds(1), .retention = seconds(5)});
    audit.Started(id, MakeTimestamp(ms, 0));
    return id;
  }
  void Commit(AbortAudit::Id id, uint64_t ms) { audit.Committed(id, MakeTimestamp(ms, 0)); }
  void Abort(AbortAudit::Id id, Failure failure, StatusCode code = StatusCode::kConflict) {
    audit.Failed(id, Status(code, "no"), failure);
  }
  std::string Needless() const { return audit.Judge().kind; }

  AbortAudit audit;
};

TEST_CASE("Abort audit: a write conflict needs a commit to one of its keys after its start") {
  const auto after_commit = [](const Bytes& key, uint64_t commit_ms) {
    Audited a;
    a.Commit(a.Start(1, {key}), commit_ms);
    a.Abort(a.Start(10, {"x"}), Failure::kConflict);
    a.Commit(a.Start(20, {"x"}), 21);  // Too late to be the cause.
    return a.Needless();
  };
  CHECK(after_commit("x", 11).empty());
  CHECK(after_commit("x", 10) == "write-conflict");
  CHECK(after_commit("y", 11) == "write-conflict");
}

TEST_CASE("Abort audit: an aborted rival explains only that a transaction of several keys yielded") {
  for (const std::vector<Bytes>& keys : {std::vector<Bytes>{"x"}, std::vector<Bytes>{"x", "y"}}) {
    Audited a;
    const AbortAudit::Id older = a.Start(1, keys);
    a.Abort(a.Start(2, {"x"}), Failure::kNone, StatusCode::kTimeout);
    a.Abort(older, Failure::kConflict);
    CHECK(a.Needless().empty() == (keys.size() == 2));
  }
}

TEST_CASE("Abort audit: a deadlock needs a concurrent pessimistic rival") {
  for (const bool concurrent : {true, false}) {
    Audited a;
    const AbortAudit::Id rival = a.Start(1, {"x", "y"}, true);
    if (!concurrent) a.Commit(rival, 2);
    a.Abort(a.Start(3, {"y", "x"}, true), Failure::kDeadlock);
    if (concurrent) a.Commit(rival, 4);
    CHECK(a.Needless() == (concurrent ? "" : "deadlock"));
  }
}

TEST_CASE("Abort audit: a rollback needs the lock TTL to pass, and a refused read the retention") {
  const auto ended_by = [](uint64_t next_ms, Failure failure, StatusCode code) {
    Audited a;
    a.Abort(a.Start(1000, {"x"}), failure, code);
    a.Start(next_ms, {});
    return a.Needless();
  };
  CHECK(ended_by(1999, Failure::kRolledBack, StatusCode::kConflict) == "rolled-back");
  CHECK(ended_by(2000, Failure::kRolledBack, StatusCode::kConflict).empty());
  CHECK(ended_by(5999, Failure::kNone, StatusCode::kInvalidArgument) == "refused");
  CHECK(ended_by(6000, Failure::kNone, StatusCode::kInvalidArgument).empty());
}

TEST_CASE("Abort audit: a lock expires at the TTL of its commit, whether that is longer or shorter than planned") {
  for (const uint64_t ttl_ms : {80, 1500}) {
    for (const uint64_t age_ms : {ttl_ms - 1, ttl_ms}) {
      Audited a;
      const AbortAudit::Id id = a.Start(1000, {"x"});
      a.audit.CommitsWithTtl(id, milliseconds(ttl_ms));
      a.Abort(id, Failure::kRolledBack);
      a.Start(1000 + age_ms, {});
      CHECK(a.Needless() == (age_ms < ttl_ms ? "rolled-back" : ""));
    }
  }
}

TEST_CASE("Abort audit: a key exists only if somebody may have inserted it") {
  for (const StatusCode first : {StatusCode::kUnknownOutcome, StatusCode::kTimeout}) {
    Audited a;
    a.Abort(a.Start(1, {"x"}), Failure::kNone, first);
    a.Abort(a.Start(2, {"x"}), Failure::kAlreadyExists, StatusCode::kAlreadyExists);
    CHECK(a.Needless() == (first == StatusCode::kTimeout ? "already-exists" : ""));
  }
}

}  // namespace
}  // namespace orrery
