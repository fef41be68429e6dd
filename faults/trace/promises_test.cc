// Answers and marks that say less or more than hand-made logs hold.

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "api/proto/kvrpcpb.pb.h"
#include "faults/trace/answer_promises.h"
#include "faults/trace/row_tracer.h"
#include "raft/kv/raw_value.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

/// The log of one region that holds all keys, and the answers of its store about one transaction with primary "a".
class Promised {
 public:
  /// With `audits_requests`, every change needs a request too.
  explicit Promised(bool audits_requests = false)
      : rows_({}, sink, audit, answers, ledger, audits_requests ? &requests : nullptr) {}

  static constexpr StoreId kStore{1};
  static constexpr uint64_t kStart = 10;

  static Bytes Row(ByteView key) { return RowKey(KeyMode::kTransactional, Keyspace(), key); }

  void Apply(const Bytes& command) {
    index_ = index_.Next();
    rows_.OnCommand({.id = RegionId(2), .epoch = {.version = 1}}, {.index = index_, .term = Term(1)}, 0, command,
                    StatusCode::kOk);
  }
  void Change(const std::vector<RowChange>& rows) { Apply(EncodeWrite({}, rows)); }
  void Lock(ByteView key, txn::LockRecord lock = {}) {
    lock.primary = Row("a");
    lock.start = Timestamp(kStart);
    Change({{.family = ColumnFamily::kLock, .key = Row(key), .value = txn::Encode(lock)}});
  }
  void LockAsync(ByteView key, uint64_t min_commit) {
    Lock(key, {.min_commit = Timestamp(min_commit), .async_commit = true});
  }
  void Unlock(ByteView key) { Change({{.family = ColumnFamily::kLock, .key = Row(key)}}); }
  /// At kStart it is a rollback.
  void End(ByteView key, uint64_t at) {
    const txn::CommitRecord record{.kind = at == kStart ? txn::CommitKind::kRollback : txn::CommitKind::kDelete,
                                   .start = Timestamp(kStart)};
    Change({{.family = ColumnFamily::kWrite, .key = txn::VersionKey(Row(key), Timestamp(at)), .value = Encode(record)},
            {.family = ColumnFamily::kLock, .key = Row(key)}});
  }

  /// The signature of what was reported since the last call.
  std::string Verdict() { return std::exchange(signature_, ""); }
  std::string Answer(const google::protobuf::Message& request, const google::protobuf::Message& response) {
    REQUIRE(Verdict().empty());
    JudgeOfAnswerTo(request, {kStore, answers, ledger})(response);
    return Verdict();
  }
  std::string Prewrite(std::initializer_list<const char*> keys, uint64_t min_commit = 0, uint64_t one_phase = 0) {
    kvrpcpb::PrewriteRequest request;
    request.set_start_version(kStart);
    for (const char* key : keys) request.add_mutations()->set_key(key);
    kvrpcpb::PrewriteResponse response;
    response.set_min_commit_ts(min_commit);
    response.set_one_pc_commit_ts(one_phase);
    return Answer(request, response);
  }
  /// For the requests that consist of a start and keys.
  template <class Request>
  static Request About(std::initializer_list<const char*> keys) {
    Request request;
    request.set_start_version(kStart);
    for (const char* key : keys) request.add_keys(key);
    return request;
  }

  const ViolationSink sink = [this](const std::string& name, const std::string&, const std::string& kind) {
    if (signature_.empty()) signature_ = name + "/" + kind;
  };
  VersionAudit audit{sink};
  AnswerAudit answers{sink, audit};
  PromiseLedger ledger{sink, audit};
  RequestAudit requests{sink, audit, [] { return 0; }};

 private:
  RowTracer rows_;
  LogIndex index_;
  std::string signature_;
};

TEST_CASE_FIXTURE(Promised, "Promises: a prewrite has locked every key, and names the timestamp of its locks") {
  LockAsync("a", 12);
  LockAsync("b", 14);
  Lock("c");
  Lock("d", {.kind = txn::LockKind::kPessimistic});
  CHECK(Prewrite({"a", "b"}, 14).empty());
  CHECK(ledger.newest_commit() == Timestamp(14));
  CHECK(Prewrite({"a", "c"}).empty());
  for (const uint64_t wrong : {0, 13, 15}) CHECK(Prewrite({"a", "b"}, wrong) == "promise-kept/lock");
  CHECK(Prewrite({"a", "c"}, 12) == "promise-kept/lock");
  CHECK(Prewrite({"c", "d"}) == "promise-kept/lock");
  CHECK(Prewrite({"c", "e"}) == "promise-kept/lock");
  CHECK(Prewrite({"e"}, 0, 14) == "promise-kept/outcome");

  kvrpcpb::PrewriteRequest raw_write;
  raw_write.add_mutations()->set_key("e");
  CHECK(Answer(raw_write, kvrpcpb::RawBatchPutResponse()).empty());

  End("a", 14);
  CHECK(Prewrite({"a", "e"}, 14).empty());  // A repeat.
  CHECK(Prewrite({"a"}, 0, 14).empty());
  CHECK(Prewrite({"a"}, 0, 15) == "promise-kept/outcome");
}

TEST_CASE_FIXTURE(Promised, "Promises: a pessimistic lock and a heartbeat are in the log, and a refusal says nothing") {
  Lock("a", {.kind = txn::LockKind::kPessimistic, .ttl_ms = 50, .for_update = Timestamp(12)});
  kvrpcpb::PessimisticLockRequest lock;
  kvrpcpb::PessimisticLockResponse locked;
  lock.set_start_version(kStart);
  lock.set_for_update_ts(12);
  lock.add_mutations()->set_key("a");
  CHECK(Answer(lock, locked).empty());
  CHECK(ledger.NewestReadOf(kStore) == Timestamp(12));
  lock.set_for_update_ts(13);
  CHECK(Answer(lock, locked) == "promise-kept/lock");
  locked.add_errors();
  CHECK(Answer(lock, locked).empty());

  const auto heartbeat = [&](uint64_t advised_ms, uint64_t told_ms) {
    kvrpcpb::TxnHeartBeatRequest request;
    request.set_start_version(kStart);
    request.set_primary_lock("a");
    request.set_advise_lock_ttl(advised_ms);
    kvrpcpb::TxnHeartBeatResponse response;
    response.set_lock_ttl(told_ms);
    return Answer(request, response);
  };
  CHECK(heartbeat(40, 50).empty());
  CHECK(heartbeat(51, 50) == "promise-kept/lock");
  CHECK(heartbeat(40, 51) == "promise-kept/lock");
}

TEST_CASE_FIXTURE(Promised, "Promises: a commit and a rollback have ended every key") {
  for (const char* key : {"a", "b"}) Lock(key);
  const auto commit = [&](std::initializer_list<const char*> keys, uint64_t at) {
    kvrpcpb::CommitResponse response;
    response.set_commit_version(at);
    return Answer(About<kvrpcpb::CommitRequest>(keys), response);
  };
  const auto roll_back = [&](const char* key) {
    return Answer(About<kvrpcpb::BatchRollbackRequest>({key}), kvrpcpb::BatchRollbackResponse());
  };
  CHECK(roll_back("b") == "promise-kept/outcome");  // Its lock remains.
  CHECK(roll_back("c") == "promise-kept/outcome");  // Its prewrite may still come.
  SUBCASE("committed") {
    End("a", 12);
    CHECK(commit({"a"}, 12).empty());
    CHECK(commit({"a"}, 13) == "promise-kept/outcome");
    CHECK(commit({"a", "b"}, 12) == "promise-kept/outcome");
    CHECK(roll_back("a") == "promise-kept/outcome");
  }
  SUBCASE("rolled back") {
    End("a", kStart);
    Unlock("b");
    CHECK(roll_back("a").empty());
    CHECK(roll_back("b").empty());
    CHECK(commit({"a"}, 12) == "promise-kept/outcome");
  }
}

TEST_CASE_FIXTURE(Promised, "Promises: the status of a transaction is that of its primary") {
  const auto status = [&](kvrpcpb::Action action, uint64_t ttl_ms, uint64_t commit, Timestamp caller) {
    kvrpcpb::CheckTxnStatusRequest request;
    request.set_primary_key("a");
    request.set_lock_ts(kStart);
    request.set_caller_start_ts(caller.value());
    request.set_current_ts(caller.value());
    kvrpcpb::CheckTxnStatusResponse response;
    response.set_action(action);
    response.set_lock_ttl(ttl_ms);
    response.set_commit_version(commit);
    return Answer(request, response);
  };
  SUBCASE("an ordinary one") {
    Lock("a", {.ttl_ms = 50, .min_commit = Timestamp(20)});
    CHECK(status(kvrpcpb::MinCommitTSPushed, 50, 0, Timestamp(19)).empty());
    CHECK(status(kvrpcpb::MinCommitTSPushed, 50, 0, Timestamp(20)) == "promise-kept/lock");
    CHECK(status(kvrpcpb::NoAction, 0, 0, Timestamp(20)) == "promise-kept/outcome");
    CHECK(status(kvrpcpb::NoAction, 0, 21, Timestamp(20)) == "promise-kept/outcome");
    End("a", kStart);
    CHECK(status(kvrpcpb::TTLExpireRollback, 0, 0, MakeTimestamp(51, 0)).empty());
    CHECK(status(kvrpcpb::TTLExpireRollback, 0, 0, MakeTimestamp(50, 0)) == "promise-kept/outcome");
  }
  SUBCASE("an async commit") {
    LockAsync("a", 12);
    End("a", kStart);
    CHECK(status(kvrpcpb::TTLExpireRollback, 0, 0, MakeTimestamp(51, 0)) == "promise-kept/outcome");
  }
}

TEST_CASE_FIXTURE(Promised, "Promises: secondaries are all prewritten, or one has the outcome") {
  LockAsync("b", 12);
  const auto both = About<kvrpcpb::CheckSecondaryLocksRequest>({"b", "c"});
  kvrpcpb::CheckSecondaryLocksResponse locked;
  locked.add_locks();
  const kvrpcpb::CheckSecondaryLocksResponse rolled_back;
  CHECK(Answer(About<kvrpcpb::CheckSecondaryLocksRequest>({"b"}), locked).empty());
  CHECK(Answer(both, locked) == "promise-kept/lock");
  CHECK(Answer(both, rolled_back) == "promise-kept/outcome");
  End("c", kStart);
  CHECK(Answer(both, rolled_back).empty());
}

TEST_CASE_FIXTURE(Promised, "Promises: reads and feeds respect acknowledged locks, and the safe point") {
  Lock("a", {.min_commit = Timestamp(12)});
  Lock("b", {.min_commit = Timestamp(12)});
  const AnswerAudit::Arrival early = answers.Now();
  REQUIRE(Prewrite({"b"}).empty());
  const std::pair range(Row("b"), Row("c"));
  const auto read = [&](const AnswerAudit::Arrival& arrival, VersionAudit::Read answer) {
    answer.ranges = {range};
    answers.OnRead(arrival, answer);
    return Verdict();
  };
  const auto feed = [&](uint64_t from, uint64_t to) {
    answers.OnChanges(answers.Now(), {.range = range, .from = Timestamp(from), .to = Timestamp(to)});
    return Verdict();
  };
  CHECK(read(early, {.at = Timestamp(12)}).empty());
  CHECK(read(answers.Now(), {.at = Timestamp(11)}).empty());
  CHECK(read(answers.Now(), {.at = Timestamp(12), .blocked = {Row("b")}}).empty());
  CHECK(read(answers.Now(), {.at = Timestamp(12), .resolved_locks = {Timestamp(kStart)}}).empty());
  CHECK(read(answers.Now(), {.at = Timestamp(12)}) == "promise-kept/read");
  CHECK(feed(5, 11).empty());
  CHECK(feed(5, 12) == "promise-kept/feed");
  Lock("a", {.min_commit = Timestamp(13)});
  CHECK(feed(5, 12).empty());

  Apply(EncodeGarbage({.safe = Timestamp(7), .removed = Timestamp(7)}));
  CHECK(read(early, {.at = Timestamp(6)}).empty());
  CHECK(read(answers.Now(), {.at = Timestamp(7)}).empty());
  CHECK(read(answers.Now(), {.at = Timestamp(6)}) == "promise-kept/read");
  CHECK(feed(7, 8).empty());
  CHECK(feed(6, 8) == "promise-kept/feed");
}

TEST_CASE_FIXTURE(Promised, "Promises: a follower's read obliges the leader, while that stays the same") {
  const StoreId leader(2);
  ledger.OnLeader(leader, RegionId(2), Term(5));
  kvrpcpb::GetRequest request;
  request.set_version(20);
  request.mutable_context()->set_region_id(2);
  request.mutable_context()->set_replica_read(true);
  const AnswerJudge judge = JudgeOfAnswerTo(request, {kStore, answers, ledger});
  Timestamp expected;
  SUBCASE("it does") {
    expected = Timestamp(20);
  }
  SUBCASE("another is elected") {
    ledger.OnLeader(StoreId(3), RegionId(2), Term(6));
  }
  SUBCASE("it restarts") {
    ledger.OnBoot(leader);
  }
  judge(kvrpcpb::GetResponse());
  CHECK(ledger.NewestReadOf(leader) == expected);
  CHECK(ledger.NewestReadOf(kStore) == Timestamp());
}

TEST_CASE_FIXTURE(Promised,
                  "Promises: a resolved mark is true up to the safe point and the oldest lock, and stays so") {
  Lock("b");
  CHECK(ledger.OnResolved(Row("c"), "", Timestamp(5)) == Timestamp());
  Apply(EncodeGarbage({.safe = Timestamp(15)}));
  CHECK(ledger.OnResolved(Row("c"), Row("d"), Timestamp(16)) == Timestamp(15));
  CHECK(ledger.OnResolved(Row("b"), Row("c"), Timestamp(15)) == Timestamp(kStart - 1));
  Unlock("b");
  CHECK(ledger.OnResolved(Row("b"), Row("c"), Timestamp(15)) == Timestamp(15));
  Lock("d");
  CHECK(Verdict().empty());
  Lock("c");
  CHECK(Verdict() == "promise-kept/resolved");
}

/// A put of "v" under "a" has been asked for, with a TTL of 50 ms.
class Requested : public Promised {
 public:
  Requested() : Promised(true) {
    kvrpcpb::PrewriteRequest request;
    request.set_start_version(kStart);
    request.set_primary_lock("a");
    request.set_lock_ttl(50);
    request.add_mutations()->set_key("a");
    request.mutable_mutations(0)->set_value("v");
    Ask(request);
  }
  void Ask(const google::protobuf::Message& request) { requests.OnRequest("", request, 10'500); }
  std::string Locking(ByteView key, txn::LockRecord lock) { return Lock(key, std::move(lock)), Verdict(); }
};

TEST_CASE_FIXTURE(Requested, "Requests: a lock has the key, the value and the terms that were asked for") {
  txn::LockRecord lock{.ttl_ms = 50, .value = "v"};
  SUBCASE("a shorter life") {
    lock.ttl_ms = 49;
  }
  SUBCASE("a longer life") {
    lock.ttl_ms = 51;
  }
  SUBCASE("another value") {
    lock.value = "w";
  }
  SUBCASE("an async commit") {
    lock = {.ttl_ms = 50, .min_commit = Timestamp(12), .async_commit = true, .value = "v"};
  }
  CHECK(Locking("a", lock) == "unasked-change/lock");
  CHECK(Locking("b", {.ttl_ms = 50, .value = "v"}) == "unasked-change/lock");
}

TEST_CASE_FIXTURE(Requested, "Requests: a lock ends only as somebody has asked") {
  REQUIRE(Locking("a", {.ttl_ms = 50, .value = "v"}).empty());
  kvrpcpb::CheckTxnStatusRequest status;
  status.set_primary_key("a");
  status.set_lock_ts(kStart);
  std::string expected = "unasked-change/rollback";
  uint64_t end = kStart;
  SUBCASE("another key is rolled back") {
    Ask(About<kvrpcpb::BatchRollbackRequest>({"b"}));
  }
  SUBCASE("it is alive") {
    status.set_current_ts(MakeTimestamp(50, 0).value());
  }
  SUBCASE("it has expired") {
    status.set_current_ts(MakeTimestamp(51, 0).value());
    expected = "";
  }
  SUBCASE("it commits") {
    end = 12;
    expected = "unasked-change/commit";
  }
  Ask(status);
  End("a", end);
  CHECK(Verdict() == expected);
}

TEST_CASE_FIXTURE(Requested, "Requests: a raw key lives for its TTL, and goes only if it is named or has expired") {
  const auto change = [this](ByteView key, std::optional<RawValue> value) {
    Change({{.key = RowKey(KeyMode::kRaw, Keyspace(), key),
             .value = value ? std::optional(EncodeRawValue(*value)) : std::nullopt}});
    return Verdict();
  };
  kvrpcpb::RawPutRequest put;
  put.set_key("k");
  put.set_value("v");
  put.set_ttl(5);
  Ask(put);
  for (const uint64_t wrong : {0, 15, 17}) CHECK(change("k", RawValue{"v", wrong}) == "unasked-change/raw");
  CHECK(change("k", RawValue{"w", 16}) == "unasked-change/raw");
  CHECK(change("l", RawValue{"v", 16}) == "unasked-change/raw");
  const auto put_and_delete = [&] {
    CHECK(change("k", RawValue{"v", 16}).empty());
    return change("k", std::nullopt);
  };
  kvrpcpb::RawDeleteRangeRequest range;
  range.set_end_key("k");
  Ask(range);
  Apply(EncodeClock(15'999));
  CHECK(put_and_delete() == "unasked-change/raw");
  SUBCASE("a range has it") {
    range.set_end_key("l");
    Ask(range);
  }
  SUBCASE("it has expired") {
    Apply(EncodeClock(16'000));
  }
  CHECK(put_and_delete().empty());
}

}  // namespace
}  // namespace orrery::faults
