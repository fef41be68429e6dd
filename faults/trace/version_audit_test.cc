#include "faults/trace/version_audit.h"

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "faults/trace/row_tracer.h"

namespace orrery::faults {
namespace {

/// An audit that is told of whole steps of transactions.
class Audited {
 public:
  static Bytes Row(ByteView key) { return RowKey(KeyMode::kTransactional, Keyspace(), key); }

  void Lock(ByteView key, uint64_t start) { audit.OnLock(Row(key), {.primary = Row("a"), .start = Timestamp(start)}); }
  void Commit(ByteView key, uint64_t start, uint64_t commit, std::optional<Bytes> value) {
    const txn::CommitKind change = value ? txn::CommitKind::kPut : txn::CommitKind::kDelete;
    audit.OnRecord(Row(key), Timestamp(commit), {.kind = change, .start = Timestamp(start), .value = std::move(value)});
    audit.OnUnlock(Row(key));
  }
  void RollBack(ByteView key, uint64_t start) {
    audit.OnRecord(Row(key), Timestamp(start), {.kind = txn::CommitKind::kRollback, .start = Timestamp(start)});
    audit.OnUnlock(Row(key));
  }
  void Write(ByteView key, uint64_t start, uint64_t commit, std::optional<Bytes> value) {
    Lock(key, start);
    Commit(key, start, commit, std::move(value));
  }
  void Get(ByteView key, uint64_t at, const std::optional<Bytes>& value) {
    VersionAudit::Read read{.method = "KvGet", .at = Timestamp(at), .ranges = {{Row(key), Row(key) + '\0'}}};
    if (value) read.found[Row(key)] = *value;
    audit.OnRead(read);
  }
  void Collect(ByteView key, uint64_t commit, uint64_t safe_point) {
    audit.OnGarbagePoints({.safe = Timestamp(safe_point), .removed = Timestamp(safe_point)});
    audit.OnRemoved(Row(key), Timestamp(commit));
    audit.OnCommandEnd();
  }

  std::string reported;
  std::string invariant;  ///< Of the last report, like its kind.
  std::string kind;
  const ViolationSink sink = [this](const std::string& name, const std::string& words, const std::string& of_kind) {
    reported += words;
    invariant = name;
    kind = of_kind;
  };
  VersionAudit audit{sink};
};

TEST_CASE_FIXTURE(Audited, "VersionAudit: a correct history has no anomaly") {
  Write("a", 10, 11, "one");
  Get("a", 10, std::nullopt);
  Get("a", 12, "one");
  Lock("a", 13);
  Lock("b", 13);
  RollBack("a", 13);
  audit.OnUnlock(Row("b"));
  Write("a", 20, 21, "two");
  Collect("a", 11, 30);
  Get("a", 31, "two");
  CHECK(reported.empty());
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a transaction has one outcome on all keys") {
  Lock("a", 10);
  Lock("b", 10);
  Commit("a", 10, 11, "x");
  SUBCASE("with a record") {
    RollBack("b", 10);
  }
  SUBCASE("without") {
    audit.OnUnlock(Row("b"));
  }
  CHECK(reported == R"(key "b": start_ts 10 is rolled back here, but was committed with commit_ts 11 on key "a")");
  CHECK(invariant == "transaction-protocol");
  CHECK(kind == "outcome");
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a lock respects other locks, later commits and its own rollback") {
  SUBCASE("another lock") {
    Lock("a", 10);
    Lock("a", 12);
    CHECK(reported.ends_with("the lock of start_ts 12 replaces that of start_ts 10"));
  }
  SUBCASE("a write conflict") {
    Write("a", 10, 13, "x");
    Lock("a", 12);
    CHECK(reported.ends_with("is granted although start_ts 10 committed later, with commit_ts 13"));
  }
  SUBCASE("a late prewrite") {
    RollBack("a", 10);
    Lock("a", 10);
    CHECK(reported.ends_with("is prewritten after its rollback here"));
  }
  SUBCASE("a pessimistic lock below a commit") {
    Write("a", 10, 13, "x");
    audit.OnLock(Row("a"), {.kind = txn::LockKind::kPessimistic, .start = Timestamp(11), .for_update = Timestamp(12)});
    CHECK(reported.ends_with("is granted although start_ts 10 committed later, with commit_ts 13"));
  }
  SUBCASE("an async commit below a read") {
    Get("a", 12, std::nullopt);
    audit.OnLock(Row("a"), {.start = Timestamp(10), .min_commit = Timestamp(12), .async_commit = true});
    CHECK(reported.ends_with("may commit with commit_ts 12, but a read at version 12 was answered before"));
  }
  SUBCASE("a primary that vanishes") {
    Lock("a", 10);
    audit.OnUnlock(Row("a"));
    CHECK(reported.ends_with("is removed with no commit or rollback record"));
  }
  CHECK(kind == "lock");
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a renewed lock takes nothing back") {
  const auto renew = [&](const txn::LockRecord& before, auto change) {
    txn::LockRecord lock = before;
    change(lock);
    reported.clear();
    VersionAudit own(sink);
    own.OnLock(Row("a"), before);
    own.OnLock(Row("a"), lock);
    return reported;
  };
  txn::LockRecord lock{.kind = txn::LockKind::kPessimistic,
                       .start = Timestamp(10),
                       .ttl_ms = 50,
                       .for_update = Timestamp(12),
                       .min_commit = Timestamp(13)};
  CHECK(renew(lock, [](auto& next) { ++next.ttl_ms; }).empty());
  CHECK(renew(lock, [](auto& next) { --next.ttl_ms; }).ends_with("has its ttl lowered from 50 ms"));
  CHECK(renew(lock, [](auto& next) { next.for_update = Timestamp(11); }).ends_with("for_update_ts lowered from 12"));
  CHECK(renew(lock, [](auto& next) { next.min_commit = Timestamp(12); }).ends_with("min_commit_ts lowered from 13"));
  lock.kind = txn::LockKind::kPut;
  CHECK(renew(lock, [](auto& next) { next.kind = txn::LockKind::kPessimistic; }).ends_with("pessimistic again"));
  lock.async_commit = true;
  CHECK(renew(lock, [](auto& next) { next.min_commit = Timestamp(14); }).ends_with("promised for min_commit_ts 13"));
  CHECK(renew(lock, [](auto& next) { next.async_commit = false; }).ends_with("promised for min_commit_ts 13"));
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a commit keeps the rollback whose place it takes") {
  for (const char* key : {"a", "b"}) RollBack(key, 11);
  audit.OnRecord(Row("a"), Timestamp(11), {.start = Timestamp(10), .overlapped_rollback = true});
  CHECK(reported.empty());
  Commit("b", 10, 11, "x");
  CHECK(reported.ends_with("the record of start_ts 10 overwrites the rollback of start_ts 11"));
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a snapshot shows what was committed, and never changes") {
  Write("a", 10, 11, "one");
  SUBCASE("a stale value") {
    Write("a", 12, 13, "two");
    Get("a", 14, "one");
    CHECK(reported.ends_with(R"(KvGet at version 14 finds "one", but start_ts 12 put "two" with commit_ts 13)"));
    CHECK(kind == "read");
  }
  SUBCASE("a missing value") {
    Get("a", 14, std::nullopt);
    CHECK(reported.ends_with(R"(finds nothing, but start_ts 10 put "one" with commit_ts 11)"));
  }
  SUBCASE("a value that is not committed yet") {
    Get("a", 10, "one");
    CHECK(reported.ends_with(R"(finds "one", but nothing was committed by then)"));
  }
  SUBCASE("a commit below a read") {
    Lock("a", 12);
    Get("a", 14, "one");
    Commit("a", 12, 13, "two");
    CHECK(reported.ends_with("but a read at version 14 was answered before and did not show it"));
  }
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: collection keeps what a reader at the safe point sees") {
  Write("a", 10, 11, "one");
  SUBCASE("the newest put") {
    Collect("a", 11, 20);
    CHECK(reported.ends_with("but it is the newest at the safe point 20"));
  }
  SUBCASE("a version above the safe point") {
    Write("a", 21, 22, "two");
    Collect("a", 22, 20);
    CHECK(reported.ends_with("but the safe point is only 20"));
  }
  SUBCASE("a delete that hides a put") {
    Write("a", 12, 13, std::nullopt);
    Collect("a", 13, 20);
    CHECK(reported.ends_with("but the put below it with commit_ts 11 is still there"));
  }
  CHECK(kind == "collection");
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a transaction's other locks bind its commit, and keep its primary") {
  Lock("a", 10);
  audit.OnLock(Row("b"),
               {.primary = Row("a"), .start = Timestamp(10), .min_commit = Timestamp(12), .async_commit = true});
  SUBCASE("an early commit") {
    Commit("a", 10, 11, "x");
    CHECK(reported.ends_with(R"(below the min_commit_ts 12 of its lock on key "b")"));
    CHECK(kind == "commit");
  }
  SUBCASE("an early collection") {
    Commit("a", 10, 12, "x");
    Write("a", 13, 14, "y");
    Collect("a", 12, 20);
    CHECK(reported.ends_with(R"(key "b": the lock of start_ts 10 remains, but versions may be collected up to 20)"));
  }
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a transaction whose records may be gone locks nothing") {
  audit.OnGarbagePoints({.safe = Timestamp(20), .removed = Timestamp(20)});
  Lock("a", 21);
  CHECK(reported.empty());
  Lock("b", 20);
  CHECK(reported.ends_with("the lock of start_ts 20 is written, but versions may be collected up to 20"));
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a feed has exactly the commits of its interval, and none comes later") {
  Write("a", 10, 11, "one");
  const auto answer = [&](std::map<std::pair<Bytes, Timestamp>, std::optional<Bytes>> found, bool has_values = true) {
    reported.clear();
    audit.OnChanges({{Row("a"), Row("c")}, Timestamp(5), Timestamp(20), std::move(found), has_values});
    return reported;
  };
  const std::pair commit(Row("a"), Timestamp(11));
  CHECK(answer({{commit, "one"}}).empty());
  CHECK(answer({{commit, ""}}, false).empty());
  CHECK(answer({}).ends_with("lack commit_ts 11"));
  CHECK(kind == "feed");
  CHECK(answer({{commit, ""}}).ends_with("have another value for commit_ts 11"));
  CHECK(answer({{commit, "one"}, {{Row("b"), Timestamp(12)}, "x"}}).ends_with("invent commit_ts 12"));
  Write("b", 14, 15, "late");
  CHECK(reported.ends_with("was answered before and did not show it"));
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: a scan binds the keys that it did not find, and no others") {
  audit.OnRead({.method = "KvScan", .at = Timestamp(14), .ranges = {{Row("b"), Row("d")}}});
  Write("a", 10, 11, "x");
  Write("d", 12, 13, "x");
  CHECK(reported.empty());
  Write("c", 8, 14, "x");
  CHECK(reported.ends_with("but a read at version 14 was answered before and did not show it"));
}

TEST_CASE_FIXTURE(Audited, "RowTracer: a raw write takes effect once, and alike on all replicas") {
  AnswerAudit answers(sink, audit);
  PromiseLedger ledger(sink, audit);
  RowTracer tracer({}, sink, audit, answers, ledger);
  const std::vector<RowChange> rows = {{.key = RowKey(KeyMode::kRaw, Keyspace(), "a"), .value = std::nullopt}};
  const auto apply = [&](uint64_t index, StatusCode outcome) {
    tracer.OnCommand({.id = RegionId(2)}, {.index = LogIndex(index), .term = Term(1)}, 0,
                     EncodeWrite({.number = 1, .lowest_unanswered = 1}, rows), outcome);
    return invariant;
  };
  CHECK(apply(5, StatusCode::kOk).empty());
  CHECK(apply(5, StatusCode::kOk).empty());  // Another replica.
  CHECK(apply(6, StatusCode::kOk) == "write-repeated");
  CHECK(apply(5, StatusCode::kNotFound) == "replica-divergence");
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: generated keys are checked, but each by itself") {
  for (const char* key : {"a", "generated/a", "generated/b"}) Lock(key, 10);
  Commit("generated/a", 10, 11, "x");
  RollBack("generated/b", 10);
  Commit("a", 10, 12, "x");
  CHECK(reported.empty());
  Lock("generated/b", 10);
  CHECK(reported.ends_with("is prewritten after its rollback here"));
}

TEST_CASE_FIXTURE(Audited, "VersionAudit: nothing is said of a deleted range") {
  Write("a", 10, 11, "one");
  audit.Exempt(Row("a"), Row("b"));
  Get("a", 12, std::nullopt);
  CHECK(reported.empty());
}

}  // namespace
}  // namespace orrery::faults
