#include "raft/kv/region_writes.h"

#include <doctest/doctest.h>

#include "raft/kv/raw_value.h"
#include "raft/kv/testing/fake_cluster.h"

using namespace orrery;

namespace {

using Effect = WriteOutcome::Effect;

Bytes Stored(ByteView value, uint64_t expires_s = 0) {
  return EncodeRawValue({.value = value, .expires_s = expires_s});
}

/// What became of one request; in words, to read well in a failure.
struct Answer {
  std::shared_ptr<std::string> words = std::make_shared<std::string>("waits");

  WriteDone Done() const {
    return [words = words](Result<WriteOutcome> result) {
      CHECK(*words == "waits");
      *words = Words(result);
    };
  }
  static std::string Words(const Result<WriteOutcome>& result) {
    if (!result.ok()) return std::string(StatusCodeName(result.code()));
    switch (result.value().effect) {
      case Effect::kTookEffect: return "done";
      case Effect::kComparisonFailed: return "failed: " + result.value().present.value_or("none");
      case Effect::kComparisonFailedBefore: return "failed before";
    }
    return "?";
  }
  friend bool operator==(const Answer& answer, std::string_view text) { return *answer.words == text; }
  friend std::ostream& operator<<(std::ostream& out, const Answer& answer) { return out << *answer.words; }
};

struct Fixture {
  testing::FakeCluster cluster{1};

  testing::FakeGroup& group() { return cluster.group(testing::FakeCluster::kFirstRegion); }
  testing::FakePeer& leader() { return *group().leader(); }
  RegionWrites& writes(size_t store = 0) {
    return *cluster.raw(store).Find(testing::FakeCluster::kFirstRegion).value();
  }

  Answer Put(Bytes key, ByteView value, const WriteId& id = {}, uint64_t expires_s = 0) {
    std::vector<RowChange> rows;
    rows.push_back({.key = std::move(key), .value = Stored(value, expires_s)});
    Answer answer;
    writes().Write(id, std::move(rows), Deadline::Never(), answer.Done());
    return answer;
  }
  Answer Swap(Bytes key, std::optional<Bytes> expected, ByteView desired, const WriteId& id = {}) {
    Answer answer;
    writes().CompareAndSwap(id,
                            {.row_key = std::move(key), .expected = std::move(expected), .desired = Stored(desired)},
                            Deadline::Never(), answer.Done());
    return answer;
  }
  /// Everything in flight is replicated and applied.
  void Replicate() { cluster.Settle(); }
};

WriteId Id(uint64_t number, uint64_t opened_ms = 0) {
  return {.session = {.opened_ms = opened_ms, .random = 1}, .number = number, .lowest_unanswered = 1};
}

constexpr uint64_t kMinute = 60 * 1000;

}  // namespace

TEST_CASE("Region writes: a write is answered once it is applied") {
  Fixture f;
  const Answer put = f.Put("k", "v");
  CHECK(put == "waits");
  f.leader().Flush();
  f.group().Commit();
  CHECK(put == "waits");
  f.leader().Apply();
  CHECK(put == "done");
}

TEST_CASE("Region writes: comparisons build on each other without waiting") {
  Fixture f;
  const Answer put = f.Put("k", "1");
  const Answer first = f.Swap("k", "1", "2");
  const Answer second = f.Swap("k", "2", "3");
  const Answer late = f.Swap("k", "1", "4");
  CHECK(first == "waits");
  f.Replicate();
  CHECK(put == "done");
  CHECK(first == "done");
  CHECK(second == "done");
  CHECK(late == "failed: 3");
  const Answer absent = f.Swap("other", "1", "2");
  const Answer created = f.Swap("other", std::nullopt, "2");
  f.Replicate();
  CHECK(absent == "failed: none");
  CHECK(created == "done");
}

TEST_CASE("Region writes: a repeat shares the answer of the write in flight") {
  Fixture f;
  const Answer first = f.Swap("k", std::nullopt, "1", Id(1));
  const Answer repeat = f.Swap("k", std::nullopt, "1", Id(1));
  const Answer failed = f.Swap("k", "x", "2", Id(2));
  const Answer failed_repeat = f.Swap("k", "x", "2", Id(2));
  f.Replicate();
  CHECK(first == "done");
  CHECK(repeat == "done");
  CHECK(failed == "failed: 1");
  CHECK(failed_repeat == "failed: 1");
}

TEST_CASE("Region writes: a repeat of an applied write is answered by a leader that still leads") {
  Fixture f;
  f.Put("k", "1", Id(1));
  f.Swap("k", "x", "2", Id(2));
  f.Replicate();
  const Answer repeat = f.Put("k", "1", Id(1));
  const Answer failed = f.Swap("k", "x", "2", Id(2));
  CHECK(repeat == "waits");
  f.leader().AnswerConfirms();
  CHECK(repeat == "done");
  CHECK(failed == "failed before");
  const Answer late = f.Put("k", "1", Id(1));
  f.group().Elect(1, 0);
  f.Replicate();
  CHECK(late == "UNKNOWN_OUTCOME");
}

TEST_CASE("Region writes: a failed comparison fails for ever") {
  Fixture f;
  const Answer failed = f.Swap("k", "x", "1", Id(1));
  f.Put("k", "x");
  const Answer repeat = f.Swap("k", "x", "1", Id(1));
  f.Replicate();
  CHECK(failed == "failed: none");
  CHECK(repeat == "failed: none");
}

TEST_CASE("Region writes: a value on the disk is read under a latch, others wait in order") {
  Fixture f;
  f.Put("k", "1");
  f.Replicate();
  f.cluster.cold = 1;
  const Answer first = f.Swap("k", "1", "2");
  const Answer put = f.Put("k", "3");
  const Answer second = f.Swap("k", "3", "4");
  const Answer elsewhere = f.Put("other", "x");
  CHECK(f.writes().waiting() == 3);
  f.Replicate();
  CHECK(f.writes().waiting() == 0);
  CHECK(first == "done");
  CHECK(put == "done");
  CHECK(second == "done");
  CHECK(elsewhere == "done");
}

TEST_CASE("Region writes: a value that was read before a restore decides nothing after it") {
  Fixture f;
  f.cluster.cold = 1;
  const Answer swap = f.Swap("k", std::nullopt, "mine");
  const auto log = [&f](Bytes command) {
    f.leader().Propose(std::move(command), [](const Result<ApplyOutcome>& outcome) { CHECK(outcome.ok()); });
    REQUIRE((f.leader().Flush() && f.group().Commit() && f.leader().Apply()));
  };
  Fence fence{.job = 1, .ranges = {{.begin = "a", .end = "z"}}, .start = Timestamp(1), .commit = Timestamp(2)};
  for (const FencePhase phase : {FencePhase::kClosed, FencePhase::kFilling, FencePhase::kComplete, FencePhase::kOpen}) {
    fence.phase = phase;
    log(EncodeFenceChange(fence));
    if (phase != FencePhase::kFilling) continue;
    log(EncodeWrite(WriteId(), std::vector{RowChange{.key = "k", .value = Stored("restored")}}));
    CHECK(f.Put("other", "x") == "BUSY");
  }
  REQUIRE(swap == "waits");
  f.Replicate();
  CHECK(swap == "failed: restored");
}

TEST_CASE("Region writes: the leadership ends during a read from the disk, nothing was proposed") {
  Fixture f;
  f.cluster.cold = 1;
  const Answer swap = f.Swap("k", std::nullopt, "1");
  const Answer put = f.Put("k", "2");
  f.group().Elect(1, 0);
  f.Replicate();
  CHECK(swap == "NOT_LEADER");
  CHECK(put == "NOT_LEADER");
  CHECK(f.cluster.raw(0).Find(testing::FakeCluster::kFirstRegion).code() == StatusCode::kNotLeader);
  CHECK(f.cluster.raw(1).Find(testing::FakeCluster::kFirstRegion).ok());
}

TEST_CASE("Region writes: a lost term leaves proposed writes unknown, and the next leader knows a repeat") {
  Fixture f;
  const Answer put = f.Put("k", "1", Id(1));
  f.leader().Flush();
  f.group().Elect(1, 1);
  f.Replicate();
  CHECK(put == "UNKNOWN_OUTCOME");
  Answer repeat;
  f.writes(1).Write(Id(1), {{.key = "k", .value = Stored("1")}}, Deadline::Never(), repeat.Done());
  f.Replicate();
  CHECK(repeat == "done");
  CHECK(f.cluster.probes.hits["kv.write.repeat_applied"] == 1);
}

TEST_CASE("Region writes: what was refused decides nothing") {
  Fixture f;
  f.Put("k", "1");
  f.Replicate();
  const Answer refused = f.Put("k", "2");
  Answer inside;
  Answer put;
  f.writes().Write({}, {{.key = "k", .value = Stored("3")}}, Deadline::Never(), [&](Result<WriteOutcome> result) {
    put.Done()(std::move(result));
    inside = f.Swap("k", "4", "5");  // The write of 4 is refused next.
  });
  const Answer last = f.Put("k", "4");
  f.leader().RefuseWaiting();
  CHECK(refused == "BUSY");
  CHECK(put == "BUSY");
  CHECK(last == "BUSY");
  CHECK(inside == "UNAVAILABLE");
  const Answer after = f.Swap("k", "1", "6");
  f.Replicate();
  CHECK(after == "done");
}

TEST_CASE("Region writes: after a split a region refuses what it has given away") {
  Fixture f;
  const Answer before = f.Put("x", "1", Id(1));
  f.leader().Flush();
  f.leader().ProposeSplit("m");
  const Answer behind = f.Put("b", "1");
  f.group().Commit();
  f.leader().Apply(9);
  const Answer uncertain = f.Swap("b", "1", "2");
  CHECK(uncertain == "UNAVAILABLE");
  f.Replicate();
  CHECK(before == "done");
  CHECK(behind == "EPOCH_NOT_MATCH");
  CHECK(f.Put("x", "2") == "EPOCH_NOT_MATCH");

  RegionWrites& child = *f.cluster.LeadersOf("x").front();
  Answer repeat;
  child.Write(Id(1), {{.key = "x", .value = Stored("1")}}, Deadline::Never(), repeat.Done());
  f.Replicate();
  CHECK(repeat == "done");
  CHECK(f.cluster.probes.hits["kv.write.repeat_applied"] == 1);
}

TEST_CASE("Region writes: old sessions are refused once the clock is in the log, which it is each minute") {
  Fixture f;
  f.cluster.time(0).Note(MakeTimestamp(20 * kMinute, 0));
  const Answer fresh = f.Put("k", "1", Id(1, 10 * kMinute));
  const Answer old = f.Put("k", "2", Id(1, 10 * kMinute - 1));
  CHECK(old == "NOT_FOUND");
  f.Replicate();
  CHECK(fresh == "done");
  const WriteMemory& memory = f.leader().machine().memory();
  CHECK(memory.clock_ms() == 20 * kMinute);
  f.cluster.time(0).Note(MakeTimestamp(21 * kMinute - 1, 0));
  f.Put("k", "3");
  f.Replicate();
  CHECK(memory.clock_ms() == 20 * kMinute);
  f.cluster.time(0).Note(MakeTimestamp(21 * kMinute, 0));
  f.Put("k", "4");
  f.Replicate();
  CHECK(memory.clock_ms() == 21 * kMinute);
}

TEST_CASE("Region writes: an expired value is absent, and the time that says so is logged first") {
  Fixture f;
  f.cluster.time(0).Note(MakeTimestamp(100'000, 0));
  f.Put("k", "1", {}, 110);
  f.Replicate();
  const Answer alive = f.Swap("k", std::nullopt, "2");
  f.Replicate();
  CHECK(alive == "failed: 1");
  f.cluster.time(0).Note(MakeTimestamp(110'000, 0));
  const Answer expired = f.Swap("k", std::nullopt, "2");
  f.Replicate();
  CHECK(expired == "done");
  CHECK(f.leader().machine().memory().clock_ms() == 110'000);
}

TEST_CASE("Region writes: a comparison is refused if the time that it logs outdates its own session") {
  Fixture f;
  f.cluster.time(0).Note(MakeTimestamp(WriteMemory::kPatienceMs + 100'000, 0));
  f.Put("k", "1", {}, WriteMemory::kPatienceMs / 1000 + 110);
  f.Replicate();
  f.cluster.time(0).Note(MakeTimestamp(WriteMemory::kPatienceMs + 110'000, 0));
  const Answer outdated = f.Swap("k", std::nullopt, "2", Id(1, 105'000));
  const Answer current = f.Swap("k", std::nullopt, "3", Id(1, 115'000));
  f.Replicate();
  CHECK(outdated == "NOT_FOUND");
  CHECK(current == "done");
}

TEST_CASE("Region writes: a leader that has not learned the time does not count a TTL from the region's clock") {
  Fixture f;
  f.cluster.time(0).Note(MakeTimestamp(1000, 0));
  f.writes().LogTime(Answer().Done());
  f.Replicate();
  f.group().Elect(1, 0);
  f.Replicate();
  REQUIRE(f.leader().machine().memory().clock_ms() == 1000);
  CHECK(f.writes(1).now_ms() == 0);
  f.cluster.time(1).Note(MakeTimestamp(500, 0));
  CHECK(f.writes(1).now_ms() == 1000);
}

TEST_CASE("Region writes: a reader waits until the time that it judges by is logged") {
  Fixture f;
  f.cluster.time(0).Note(MakeTimestamp(1000, 0));
  Answer first;
  Answer second;
  f.writes().LogTime(first.Done());
  f.writes().LogTime(second.Done());
  CHECK(first == "waits");
  f.Replicate();
  CHECK(first == "done");
  CHECK(second == "done");
  CHECK(f.leader().machine().memory().clock_ms() == 1000);
  Answer known;
  f.writes().LogTime(known.Done());
  CHECK(known == "done");
}

TEST_CASE("Region writes: senseless names and foreign rows are refused") {
  Fixture f;
  CHECK(f.Put("k", "1", {.number = 1, .lowest_unanswered = 2}) == "INVALID_ARGUMENT");
  Answer answer;
  f.leader().ProposeSplit("m");
  f.Replicate();
  f.writes().Write({}, {{.key = "a", .value = Stored("1")}, {.key = "z", .value = Stored("1")}}, Deadline::Never(),
                   answer.Done());
  CHECK(answer == "EPOCH_NOT_MATCH");
}
