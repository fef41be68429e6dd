#include <doctest/doctest.h>

#include "client/backup/restorable.h"
#include "runtime/base/hex.h"
#include "workloads/backup/memory_store.h"

namespace orrery::backup {
namespace {

Timestamp AtMinute(uint64_t minute) {
  return MakeTimestamp(minute * 60'000, 0);
}

struct StoredChanges {
  void Save(uint64_t from, uint64_t to) {
    Interval interval;
    interval.from = AtMinute(from);
    interval.to = AtMinute(to);
    if (from < to) interval.chunks.push_back(history.log.WriteChunk(interval.from, std::to_string(from)).value());
    REQUIRE(history.log.Save(interval).ok());
    history.intervals = history.log.List().value();
  }
  void AddBase(const char* id, uint64_t at, uint64_t whole_at) {
    history.bases.push_back({id, AtMinute(at), AtMinute(whole_at)});
  }

  MemoryObjectStore store;
  Repository repository{store};
  History history{.log = ChangeLog(repository, "7", {{"x", "y"}}, 0), .subject = "cluster 7"};
};

TEST_CASE("Stored changes: format 1 stays as it is") {
  const Interval interval{.from = Timestamp(5),
                          .to = Timestamp(300),
                          .hold = "h",
                          .keyspaces = {{2, "k"}},
                          .access = "u",
                          .chunks = {{.backup = "", .digest = {.high = 1, .low = 2}, .bytes = 3, .stored_bytes = 4}},
                          .incomplete = {{Timestamp(6), Timestamp(7)}}};
  const Bytes bytes = EncodeInterval(interval);
  CHECK(Hex(bytes) == "4f525245525943480105ac0201680102000000016b017501010000000000000002000000000000000304010607");
  CHECK(DecodeInterval(bytes).value() == interval);
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK(DecodeInterval(bytes.substr(0, size)).code() == StatusCode::kCorruption);
  CHECK(DecodeInterval("ORRERYCH\x03").code() == StatusCode::kVersionMismatch);

  Bytes block;
  AppendFeedEvent({.kind = FeedEvent::Kind::kReset, .row_key = "a", .commit = Timestamp(1), .end = "b"}, block);
  AppendFeedEvent({.kind = FeedEvent::Kind::kPut, .row_key = "a", .value = "v", .commit = Timestamp(2)}, block);
  AppendFeedEvent({.kind = FeedEvent::Kind::kDelete, .row_key = "a", .commit = Timestamp(3)}, block);
  CHECK(Hex(block) ==
        "000101610162"
        "010201610176"
        "02030161");
  CHECK(DecodeFeedEvents(block)->size() == 3);
  CHECK(DecodeFeedEvents(block + "\x03\x01\x01k").code() == StatusCode::kCorruption);
  CHECK(StoredChanges().history.log.id() == "b0f6285e500254fd");
}

TEST_CASE("Stored changes: format 2 adds the era, the keyspaces of gaps, and those that came or went") {
  const Interval interval{.from = Timestamp(5),
                          .to = Timestamp(6),
                          .incomplete = {{Timestamp(6), Timestamp(7), "g"}},
                          .era = 9,
                          .changed_keyspaces = {{2, "k", Timestamp(3), Timestamp(8)}}};
  const Bytes bytes = EncodeInterval(interval);
  CHECK(Hex(bytes) == "4f5252455259434802050600000000010607090000000000000001670102000000016b0308");
  CHECK(DecodeInterval(bytes).value() == interval);
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK(DecodeInterval(bytes.substr(0, size)).code() == StatusCode::kCorruption);
}

TEST_CASE("Stored changes: a gap counts only for its own keyspace, and listed moments are whole milliseconds") {
  StoredChanges stored;
  stored.AddBase("first", 10, 10);
  stored.Save(10, 40);
  History& history = stored.history;
  history.incomplete = {{AtMinute(20), AtMinute(21), "scratch"}, {AtMinute(30), AtMinute(31)}};
  CHECK(history.BaseFor(AtMinute(20)).code() == StatusCode::kNotFound);
  history.LimitTo("shop");
  CHECK(history.BaseFor(AtMinute(20)).ok());
  const uint64_t first_ms = PhysicalMs(AtMinute(30));
  CHECK(InWholeMilliseconds(history.Restorable()) ==
        std::vector<TimeSpan>{{AtMinute(10), MakeTimestamp(first_ms - 1, 0)},
                              {MakeTimestamp(first_ms + 60'001, 0), AtMinute(40)}});
}

TEST_CASE("Stored changes: the earliest moment to keep needs the newest backup that was whole by then") {
  StoredChanges stored;
  stored.AddBase("first", 10, 12);
  stored.AddBase("second", 22, 25);
  stored.Save(10, 40);
  using Ids = std::set<std::string>;
  CHECK(stored.history.BasesNeededFrom(AtMinute(11)) == Ids{"first", "second"});
  CHECK(stored.history.BasesNeededFrom(AtMinute(24)) == Ids{"first", "second"});
  CHECK(stored.history.BasesNeededFrom(AtMinute(25)) == Ids{"second"});
  CHECK(stored.history.BasesNeededFrom(AtMinute(41)).empty());
}

TEST_CASE("Stored changes: a moment needs a whole backup before it, and every interval since") {
  StoredChanges stored;
  stored.AddBase("first", 10, 12);
  stored.AddBase("second", 22, 25);
  stored.AddBase("third", 50, 51);
  for (const auto& [from, to] : {std::pair(10, 10), {10, 20}, {15, 30}, {20, 21}, {30, 40}, {50, 50}, {50, 60}})
    stored.Save(from, to);
  History& history = stored.history;
  history.incomplete = {{AtMinute(33), AtMinute(35)}};
  CHECK(history.Restorable() == std::vector<TimeSpan>{{AtMinute(12), AtMinute(33).Previous()},
                                                      {AtMinute(35).Next(), AtMinute(40)},
                                                      {AtMinute(51), AtMinute(60)}});
  CHECK(history.BaseFor(AtMinute(24))->id == "first");
  CHECK(history.BaseFor(AtMinute(25))->id == "second");
  CHECK(history.BaseFor(AtMinute(40), "first")->id == "first");
  for (const auto& [minute, cause] :
       {std::pair(11, "earliest"), {34, "range deletion"}, {45, "no changes are stored"}, {61, "latest"}}) {
    CHECK(history.BaseFor(AtMinute(minute)).status().message().find(cause) != std::string::npos);
  }
  CHECK(history.CheckContiguous().ok());
  stored.Save(70, 80);
  CHECK(history.CheckContiguous().code() == StatusCode::kCorruption);
}

TEST_CASE("Stored changes: removal keeps what the oldest backup needs, and the latest interval") {
  StoredChanges stored;
  for (uint64_t minute = 25; minute < 200; minute += 25) stored.Save(minute, minute + 25);
  const ChangeLog& log = stored.history.log;
  CHECK(log.RemoveBefore(AtMinute(70)).value() == 0);
  CHECK(log.RemoveBefore(AtMinute(110)).value() == 2);
  CHECK(log.RemoveBefore(AtMinute(1000)).value() == 2);
  const std::vector<IntervalName> left = log.List().value();
  for (const IntervalName& name : left) CHECK(stored.repository.ReadChunk(log.Load(name)->chunks.at(0)).ok());
  CHECK(stored.store.objects().size() == 6);
  CHECK(log.RemoveBefore(Timestamp()).value() == 3);
  CHECK(stored.store.objects().empty());
}

}  // namespace
}  // namespace orrery::backup
