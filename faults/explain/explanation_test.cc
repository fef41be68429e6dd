#include "faults/explain/explanation.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "faults/explain/witness.h"

namespace orrery::faults {
namespace {

using Texts = std::vector<std::string>;

bool Shows(const Result<std::string>& explanation, std::string_view text) {
  return explanation.value().find(text) != std::string::npos;
}

/// A transfer is committed on one key and rolled back on the other, amid much else.
Timeline TornTransfer(bool with_anomaly) {
  std::string noise;
  for (int i = 0; i < 200; ++i) {
    noise += fmt::format("1.000000000 - node2/boot1 write key \"other{}\": put 1 (region 9 index 4)\n", i);
    noise += "1.000000000 - node2/boot1 leader region 9 term 2 peer 2\n";
  }
  const std::string trace =
      noise +
      "2.000000000 20 node1/boot1 timer\n"
      "2.000000000 - node1/boot1 lock key \"b\" start_ts 2000000000000: put 5, primary \"a\" (region 7 index 5)\n"
      "2.100000000 21 nemesis note kill#1 store1\n"
      "2.200000000 - node2/boot1 leader region 7 term 3 peer 2\n"
      "2.300000000 22 node2/boot1 delivery from node3\n"
      "2.300000000 - node2/boot1 rollback key \"b\" start_ts 2000000000000: rollback record (region 7 index 7)\n" +
      (with_anomaly ? "2.300000000 - node2/boot1 anomaly key \"b\": start_ts 2000000000000 is rolled back here\n"
                    : "") +
      noise +
      "3.000000000 30 bank0/client1 client read_accounts key 0 #4: acknowledged\n"
      "4.000000000 40 bank0/client1 client read_accounts key 0 #5: acknowledged\n"
      "9.000000000 - invariant verdict wrong-total\n";
  Timeline timeline{.title = "t", .outcome = "wrong-total", .words = "bank: b reads 0, by bank0/client1 #4"};
  timeline.events = ParseTrace(trace);
  MarkWitness(timeline, 0);
  return timeline;
}

TEST_CASE("ParseTrace: an event has its lane, number, keys, transactions and regions") {
  const std::vector<TimelineEvent> events = ParseTrace(
      "1.000000005 7 node2/boot3 delivery from node1\n"
      "1.000000005 - node2/boot3 request call 1 KvCommit region 4 start_version=2000000000000 "
      R"(keys=["a" "region 9"] value="c")"
      "\n1.5 x\n\xff\n"
      "2.000000000 8 node1-hot-lock0/client1 fault connection_reset \xff\n"
      "2.000000000 9 hot-lock0/client1/boot1 log warn slow\n");
  REQUIRE(events.size() == 3);
  CHECK(events[0].time_nanos == 1'000'000'005);
  CHECK(events[0].event == 7);
  CHECK(events[0].lane == "node2");
  CHECK(events[0].keys == Texts{"a", "region 9"});
  CHECK(events[0].txns == std::vector<uint64_t>{2'000'000'000'000});
  CHECK(events[0].regions == std::vector<uint64_t>{4});
  CHECK(events[1].lane == "network");
  CHECK(events[1].text == "connection_reset \\xff");
  CHECK(events[2].lane == "hot-lock0/client1");
}

TEST_CASE("ListedKey: the rows of a Redis key go by its name") {
  CHECK(ListedKey(R"(redis/00/jobs\x00\x01m)") == "jobs");
  CHECK(ListedKey(R"(redis/00/a\x00\xffb\x00\x01)") == R"(a\x00\xffb)");
  CHECK(ListedKey(R"(redis/00/a \x00\x01)") == R"(a\x20)");
  CHECK(ListedKey("account/000007") == "account/000007");
}

TEST_CASE("Explain: the witness dates the violation, and its key's history has the leader and the fault") {
  for (const bool with_anomaly : {false, true}) {
    const Timeline timeline = TornTransfer(with_anomaly);
    CHECK(timeline.events.at(timeline.violation.value()).event == 30);
    CHECK(timeline.anomaly.has_value() == with_anomaly);
    const Result<std::string> text = Explain(timeline, {.command = "explain x.toml"});
    CHECK(Shows(text, "lock      key \"b\""));
    CHECK(Shows(text, "kill#1 store1"));
    CHECK(Shows(text, "region 7 term 3"));
    CHECK(Shows(text, with_anomaly ? "x.toml --break-at 22\n" : "x.toml --break-at 30\n"));
    CHECK(!Shows(text, "other"));
    CHECK(!Shows(text, "region 9"));
  }
}

TEST_CASE("Explain: repeated Raft messages do not crowd out the one before them") {
  Timeline timeline{.words = "region 2 index 7: store 1 and store 3 applied different entries"};
  std::string trace = "1.0 - node3/boot1 raft region 2: 1->3 heartbeat term 4 commit 9 round 1\n";
  for (int round = 1; round < 100; ++round) {
    trace += fmt::format("1.1 - node1/boot1 raft region 2: 3->1 heartbeat-answer term 4 round {}\n", round);
  }
  timeline.events = ParseTrace(trace + "2.0 - invariant violation x\n");
  MarkWitness(timeline, 0);
  CHECK(Shows(Explain(timeline, {}), "heartbeat term 4 commit 9"));
}

TEST_CASE("Explain: a write that was reported as failed is shown among many reads of its key") {
  Timeline timeline{.words = "register: k is wrong"};
  std::string trace = "1.0 1 register0/client1 client delete key 3 #8: failed, without effect\n";
  for (int i = 0; i < 100; ++i) {
    trace += fmt::format("1.1 - node1/boot1 reply call {0} RawGet key=\"k\" -> ok value={0}\n", i);
  }
  timeline.events = ParseTrace(trace + "2.0 - invariant violation x\n");
  timeline.events.front().keys = {"k"};
  MarkWitness(timeline, 0);
  CHECK(Shows(Explain(timeline, {}), "delete key 3 #8: failed"));
}

TEST_CASE("Explain: the history ends with the witness's transaction if the check noticed it much later") {
  Timeline timeline{.words = "bank: transaction 2000000000005 was aborted for nothing"};
  timeline.events = ParseTrace(
      "1.0 5 node1/boot1 rollback key \"k\" start_ts 2000000000005: rollback record\n"
      "5.0 9 bank0/client1 client transfer key 1 #9: acknowledged\n");
  timeline.events.back().txns = {2'000'000'000'900};
  MarkWitness(timeline, 9);
  CHECK(Shows(Explain(timeline, {.command = "explain"}), "--break-at 5\n"));
}

TEST_CASE("MarkWitness: of many keys that were read, those that changed last are the suspects") {
  Timeline timeline{.words = "a: read a b c d e f g, start_ts 2000000000007, commit_ts 2000000000001"};
  std::string trace;
  for (const char key : std::string_view("gfacbde")) {
    trace += fmt::format("1.0 - node1/boot1 commit key \"{}\" start_ts 200000000000{}\n", key, key - 'a' + 1);
  }
  timeline.events = ParseTrace(trace + "2.0 - invariant verdict x\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.subject.keys == std::set<std::string>{"b", "c", "d", "e"});
  CHECK(timeline.subject.txns == std::set<uint64_t>{2'000'000'000'007});
}

TEST_CASE("Explain: the key with the wrong answer is followed, and collected versions do not hide its commit") {
  Timeline timeline{.words = "redis: GET a ; GET b ; GET c ; GET d ; GET e ; PEXPIRETIME f returned -1, expected 5"};
  std::string trace;
  for (const char key : std::string_view("fabcde")) {
    trace += fmt::format("1.0 - node1/boot1 commit key \"{}\" start_ts 200000000000{}\n", key, key - 'a' + 1);
  }
  for (int i = 0; i < 100; ++i) trace += fmt::format("1.5 - node1/boot1 collect key \"f\": put {}\n", i);
  timeline.events = ParseTrace(trace + "2.0 - invariant verdict x\n");
  MarkWitness(timeline, 0);
  CHECK(Shows(Explain(timeline, {}), "commit    key \"f\""));
}

TEST_CASE("Explain: a lost file is no cause if the witness is about another one") {
  for (const std::string file : {"engine/000018.sst", "engine/000056.log"}) {
    Timeline timeline{.words = "store 1 could lose " + file + " before byte 162"};
    timeline.events = ParseTrace(
        "1.0 - node1/boot1 lost store 1 lost 9 bytes of engine/000018.sst that it had synced, and the file's name\n"
        "2.0 - invariant violation x\n");
    MarkWitness(timeline, 0);
    CHECK(Shows(Explain(timeline, {}), "a power loss took data") == file.ends_with(".sst"));
  }
}

TEST_CASE("Explain: a wiped disk is pointed out if the witness names its store") {
  for (const std::string store : {"1", "2"}) {
    Timeline timeline{.words = "store " + store + ": prepared-version is 1"};
    timeline.events = ParseTrace("1.0 7 node1 fault wipe the disk\n2.0 50 invariant violation x\n");
    MarkWitness(timeline, 0);
    CHECK(Shows(Explain(timeline, {}), "began again with an empty disk") == (store == "1"));
  }
}

TEST_CASE("Explain: a pause within a turn is shown if the witness names its store") {
  Timeline timeline{.words = "region 7: the lease of store 1 overlaps a later term"};
  timeline.events = ParseTrace(
      "1.0 7 node1/boot1 fault fresh_jump 4096 ms within a turn\n"
      "1.5 8 node3/boot1 fault fresh_jump 2 ms within a turn\n"
      "2.0 9 node2/boot1 leader region 7 term 3 peer 2\n"
      "3.0 50 invariant violation x\n");
  MarkWitness(timeline, 0);
  const Result<std::string> text = Explain(timeline, {});
  CHECK(Shows(text, "fresh_jump 4096 ms"));
  CHECK(!Shows(text, "fresh_jump 2 ms"));
}

TEST_CASE("MarkWitness: a wrong final read is dated by its reply") {
  Timeline timeline{.words = "bank: T1 by bank0/final (start_ts 2000000000000)"};
  timeline.events = ParseTrace(
      "1.0 5 node1/boot1 reply call 1 KvScan version=2000000000000 -> ok\n"
      "2.0 6 node1/boot1 reply call 2 KvScan version=2000000000001 -> ok\n"
      "3.0 - invariant verdict x\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.violation == size_t{0});
}

TEST_CASE("Explain: a failed final check is shown with its Redis commands, not with what happened afterwards") {
  std::string trace =
      "1.0 5 redis0/client1 client get key 1 #2: acknowledged\n"
      "1.5 5 node2/boot2 boot clock 7 s\n"
      "2.0 6 node2/boot2 log info node: store 2 serves\n"
      "2.1 7 operator/boot1 log debug redis client: PUBLISH \"c\" \"m\" at node1:6379 -> \"1\"\n"
      "2.2 8 operator/boot1 log debug redis client: PING at node3:6379 -> \"PONG\"\n"
      "2.3 20 redis0/final final the final reads have ended\n"
      "2.3 20 bank1/final final the final reads have ended\n";
  for (int i = 30; i < 130; ++i) trace += fmt::format("9.0 {} node1/boot1 log info scrub: a pass\n", i);
  Timeline timeline{.words = "redis: no message published at node1:6379 reached node2:6379"};
  timeline.events = ParseTrace(trace + "9.5 - invariant verdict x\n");
  MarkWitness(timeline, 20);
  CHECK(timeline.events[timeline.violation.value()].lane == "redis0/final");
  const Result<std::string> text = Explain(timeline, {});
  CHECK(Shows(text, "PUBLISH"));
  CHECK(Shows(text, "store 2 serves"));
  CHECK(Shows(Explain(timeline, {.lines = 2}), "clock 7 s"));
  CHECK_FALSE(Shows(text, "PING"));
  CHECK_FALSE(Shows(text, "scrub"));
}

TEST_CASE("Explain: a stall comes with the warnings that any store has been repeating") {
  Timeline timeline{.words = "region 7: store 3 is behind", .is_stall = true};
  timeline.events = ParseTrace(
      "1.0 5 node2/boot1 log warn snapshot: region 3: timed out\n"
      "50.0 6 node2/boot1 log warn snapshot: region 3: timed out\n"
      "51.0 7 node2/boot1 log warn disk: once\n"
      "55.0 8 node2/boot1 log warn snapshot: region 3: timed out\n"
      "60.0 - invariant violation x\n");
  MarkWitness(timeline, 0);
  CHECK(Shows(Explain(timeline, {}), "30 seconds:\n  2x node2 warn snapshot: region 3: timed out\n\n"));
}

TEST_CASE("Explain: a wrong answer comes with the last failed calls of the stores in its history") {
  Timeline timeline{.words = "region 7 is misplaced"};
  timeline.events = ParseTrace(
      "1.0 4 node1/boot1 log debug client: done Admit store 2 9B -> failed \"old\"\n"
      "7.0 5 node1/boot1 log debug client: done redis: tell store 2 48B -> failed \"BUSY\"\n"
      "7.1 6 node1/boot1 log debug client: done redis: tell store 3 48B -> failed \"BUSY\"\n"
      "7.2 7 node4/boot1 log debug client: done Admit store 2 9B -> failed \"elsewhere\"\n"
      "8.0 8 node1/boot1 leader region 7 term 2 peer 1\n"
      "9.0 20 invariant violation x\n");
  MarkWitness(timeline, 0);
  const Result<std::string> text = Explain(timeline, {});
  CHECK(Shows(text, "redis: tell store 3"));
  for (const char* other : {"redis: tell store 2", "\"old\"", "elsewhere"}) CHECK_FALSE(Shows(text, other));
}

TEST_CASE("Explain: the history of a region follows its parent only until the split") {
  Timeline timeline{.words = "region 7 is misplaced"};
  timeline.events = ParseTrace(
      "1.0 5 node1/boot1 leader region 2 term 3 peer 1\n"
      "2.0 6 node1/boot1 split region 2 -> region 7\n"
      "3.0 7 node1/boot1 leader region 2 term 4 peer 1\n"
      "4.0 8 node1/boot1 leader region 7 term 2 peer 1\n"
      "9.0 20 invariant violation x\n");
  MarkWitness(timeline, 0);
  CHECK(Shows(Explain(timeline, {}), "region 2 term 3"));
  CHECK_FALSE(Shows(Explain(timeline, {}), "region 2 term 4"));
}

TEST_CASE("MarkWitness: a client that waits without having named a key is followed itself") {
  Timeline timeline{.words = "w0/client3 has had no success, though store 1 is healthy"};
  timeline.events = ParseTrace(
      "1.0 5 w0/client3 client put key 1 #2: acknowledged\n"
      "2.0 6 node1/boot1 leader region 2 term 3 peer 1\n"
      "9.0 - invariant violation x\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.subject.lanes == std::set<std::string>{"w0/client3"});
}

TEST_CASE("MarkWitness: a client that waits is followed by the keys of its operation") {
  Timeline timeline{.words = "w0/client3 has had no success since store 3 stopped"};
  timeline.events = ParseTrace(
      "1.0 - w0/client3/boot1 log debug client: done KvGet key=\"old\" -> failed x\n"
      "2.0 - w0/client3 begin get key 1 #2\n"
      "3.0 - w0/client3/boot1 log debug client: done KvGet key=\"new\" -> failed x\n"
      "4.0 - invariant violation unavailable\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.subject.keys == std::set<std::string>{"new"});
}

TEST_CASE("Explain: other keys, transactions and regions can be asked for") {
  const Timeline timeline = TornTransfer(true);
  CHECK(Shows(Explain(timeline, {.asked = {.keys = {"other7"}}}), "key \"other7\": put"));
  CHECK(Shows(Explain(timeline, {.asked = {.txns = {2'000'000'000'000}}}), "rollback record"));
  CHECK(Shows(Explain(timeline, {.asked = {.regions = {9}}}), "region 9 term 2"));
  CHECK(!Shows(Explain(timeline, {.asked = {.keys = {"b"}}, .until_event = 21}), "rollback record"));
  CHECK(Explain(timeline, {.asked = {.keys = {"bb"}}}).status().message().find("nearby are \"b\"") !=
        std::string::npos);
  CHECK(Explain(timeline, {.asked = {.regions = {8}}}).status().message() == "the run has no region 8; it has 7, 9");
}

TEST_CASE("Explain: retries are folded, and a lock's removal comes with the request that caused it") {
  std::string trace =
      "1.0 - node1/boot1 unlock key \"a\" start_ts 2000000000000: the pessimistic lock is removed\n"
      "1.0 - node1/boot1 reply call 1 KvBatchRollback start_version=2000000000009 keys=[\"a\"] -> ok\n";
  for (int i = 10; i < 60; ++i) {
    trace +=
        fmt::format("2.0 - node1/boot1 request call {0} KvCheckTxnStatus lock_ts=2000000000000 current_ts={0}\n", i);
    trace += fmt::format("2.0 - node1/boot1 reply call {0} KvCheckTxnStatus lock_ts=2000000000000 current_ts={0}\n", i);
  }
  const Timeline timeline{.events = ParseTrace(trace)};
  const Subject asked{.txns = {2'000'000'000'000}};
  CHECK(Shows(Explain(timeline, {.asked = asked}), "KvBatchRollback"));
  CHECK(Shows(Explain(timeline, {.asked = asked}), "current_ts=59 [the last of 50 like it]"));
  CHECK(!Shows(Explain(timeline, {.asked = asked}), "call 30"));
  CHECK(Shows(Explain(timeline, {.asked = asked, .full = true}), "call 30"));
}

TEST_CASE("Explain: a Redis key has its commands, and is found although the trace has cut it") {
  const std::string cut = std::string(150, 'j') + "...(300 bytes)";
  const Timeline timeline{
      .events = ParseTrace("1.0 - node1/boot1 commit key \"redis/00/k\\x00\" start_ts 5\n"
                           "1.0 - node1/boot1 commit key \"redis/00/" +
                           cut +
                           "\" start_ts 6\n"
                           "1.0 - redis0/client1/boot1 log debug redis client: SADD \"k\" \"m\" at s1 -> \"1\"\n"
                           "1.0 7 redis0/client1 client add key 0 #1\n")};
  CHECK(timeline.events.at(2).keys == Texts{"k"});
  CHECK(timeline.events.at(3).keys == Texts{"k"});
  CHECK(Shows(Explain(timeline, {.asked = {.keys = {std::string(300, 'j')}}}), "start_ts 6"));
}

TEST_CASE("Explain: a store that exits is dated by its exit, and comes with what its disk did") {
  Timeline timeline{.outcome = "unexplained-exit", .words = "node2 exited by itself at 3.000 s: CORRUPTION: gap"};
  timeline.events = ParseTrace(
      "1.0 1 node2/disk disk sync a.jnl at 9 +0 IO_ERROR\n"
      "2.0 2 node1/boot1 crash power_loss\n"
      "2.0 - node1/disk lost lost 7 bytes of b.jnl that it had synced\n"
      "2.0 - node2/disk lost lost 9 bytes of a.jnl that it had synced\n"
      "3.0 3 node2/boot2 exit CORRUPTION: gap\n"
      "4.0 - invariant verdict unexplained-exit\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.events.at(timeline.violation.value()).kind == "exit");
  const Result<std::string> text = Explain(timeline, {});
  CHECK(Shows(text, "took data that had been synced:\n"));
  CHECK(Shows(text, "store 2 lost 9 bytes of a.jnl"));
  CHECK(Shows(text, "disk_error sync a.jnl"));
  CHECK(!Shows(text, "b.jnl"));
}

TEST_CASE("Explain: a store that exits for lack of space comes with the files that took it") {
  Timeline timeline{.outcome = "unexplained-exit", .words = "node2 exited by itself at 3.000 s: NO_SPACE: full"};
  timeline.events = ParseTrace(
      "0.5 1 node2/disk disk write early.sst at 0 +900 OK\n"
      "1.0 2 nemesis fault low_space#1 store1 store2, 1 s, room_bytes 100\n"
      "1.5 3 node2/disk disk write a.sst at 0 +30 OK\n"
      "1.6 4 nemesis fault low_space#2 store3, 1 s, room_bytes 100\n"
      "2.0 5 node2/disk disk write a.sst at 30 +40 OK\n"
      "2.0 6 node1/disk disk write other.sst at 0 +50 OK\n"
      "3.0 7 node2/boot1 exit NO_SPACE: full\n"
      "4.0 - invariant verdict unexplained-exit\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.words.ends_with("since low_space#1 store1 store2, 1 s, room_bytes 100:\n  70 bytes to a.sst"));
}

TEST_CASE("WithShortLists: a long list keeps the elements of the subject") {
  CHECK(WithShortLists(R"(keys=["a" "b" "c ]" "d" "e"] x)", {"d"}) == R"(keys=["d" and 4 more] x)");
  CHECK(WithShortLists(R"(key="x=[1 2 3 4 5]")", {}) == R"(key="x=[1 2 3 4 5]")");
}

}  // namespace
}  // namespace orrery::faults
