#include "faults/shrink/story.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>

#include "faults/shrink/answers.h"
#include "faults/shrink/fake_runner.h"
#include "faults/shrink/story_names.h"

namespace orrery::faults {
namespace {

size_t Lines(const std::string& text) {
  return static_cast<size_t>(std::count(text.begin(), text.end(), '\n'));
}

constexpr const char* kTrace =
    "    0.000000000         1 node1/boot1        boot       clock 1 s, drift 0 ppb\n"
    "    1.806943488         - node2/boot1        leader     region 1 term 2 peer 2\n"
    "    2.000000000        40 register0/client1  client     put key 3 #1\n"
    "    2.100000000        41 register0/client0  client     put key 3 #2\n"
    "    3.000000000        50 node1/boot1        crash      power_loss\n"
    "    3.000000000        51 nemesis            note       power_loss#1: store1 for 0.5 s\n"
    "    3.500000000        60 node1/boot2        boot       clock 1 s, drift 0 ppb\n"
    "    3.600000000        61 node1/boot2        disk       write engine/000004.log at 0 +66 OK\n"
    "    4.000000000        70 register0/client1  client     get key 3 #3\n";
constexpr const char* kHistory =
    R"({"type":"invoke","process":1,"client":"register0/client1","ordinal":1,"ops":[["w",3,7]]}
{"type":"invoke","process":0,"client":"register0/client0","ordinal":2,"ops":[["w",3,9]]}
{"type":"ok","process":1,"ops":[["w",3,7]]}
{"type":"invoke","process":1,"client":"register0/client1","ordinal":3,"ops":[["r",3,null]]}
{"type":"ok","process":1,"ops":[["r",3,null]]}
{"type":"info","process":0,"ops":[["w",3,9]]}
)";

/// The two lines of one operation of client "w0/client0". `ops` are its micro-operations, with answers.
std::string Step(uint64_t ordinal, std::string_view type, std::string_view ops) {
  return fmt::format(R"({{"type":"invoke","process":0,"client":"w0/client0","ordinal":{0},"ops":[{2}]}}
{{"type":"{1}","process":0,"ops":[{2}]}}
)",
                     ordinal, type, ops);
}

bool Tells(const std::string& story, std::string_view text) {
  return story.find(text) != std::string::npos;
}

TEST_CASE("Story: faults, leaders and operations with their answers in order, then the witness") {
  const Capsule capsule = BusyCapsule(2, 6);
  const std::string story = TellStory(capsule, {.trace = kTrace,
                                                .histories = {{"register0", kHistory}},
                                                .signature = "safety/nonlinearizable",
                                                .words = "register: key 3 lost 7\n"});
  CHECK(story ==
        "safety/nonlinearizable: 2 faults, 12 operations\n"
        "5 stores, 1 spare store, 9 clients; still random: schedule, network, offload, clock, buggify\n"
        "What happened:\n"
        "      1.806 s  store2 becomes leader of region 1, term 2\n"
        "      2.000 s  register0/client1: put key 3 #1: ok, key 3 := 7\n"
        "      2.100 s  register0/client0: put key 3 #2: outcome unknown\n"
        "      3.000 s  store1 loses power\n"
        "      3.000 s  FAULT power_loss#1: store1 for 0.5 s\n"
        "      3.500 s  store1 starts again\n"
        "      4.000 s  register0/client1: get key 3 #3: ok, key 3 is nothing\n"
        "Why that is wrong:\n"
        "  register: key 3 lost 7\n");
}

TEST_CASE("Story: it says which store lost what it had synced, and which call of a disk failed") {
  const std::string story =
      TellStory(BusyCapsule(1, 6), {.trace = "1.0 1 node2/disk disk write a.jnl at 0 +9 OK\n"
                                             "1.0 2 node2/disk disk sync a.jnl at 9 +0 IO_ERROR\n"
                                             "2.0 - node2/disk lost lost 9 bytes of a.jnl that it had synced\n"
                                             "3.0 - invariant violation x\n",
                                    .histories = {},
                                    .signature = "x",
                                    .words = "y"});
  CHECK(story.starts_with("x: 1 fault, 12 operations\n"));
  CHECK(Tells(story, "the disk of store2 fails: sync a.jnl"));
  CHECK(Tells(story, "store 2 lost 9 bytes of a.jnl that it had synced\n"));
  CHECK(!Tells(story, "write a.jnl"));
}

TEST_CASE("Story: stores that end with the run are no part of it") {
  const Capsule capsule = BusyCapsule(2, 6);
  const std::string trace = std::string(kTrace) + "    4.100000000         - node2/boot1 crash process_kill\n";
  const StorySources sources{.trace = trace, .histories = {}, .signature = "x", .words = "y"};
  CHECK(TellStory(capsule, sources).find("store2 dies") == std::string::npos);
  CHECK(TellStory(capsule, sources).find("store1 loses power") != std::string::npos);
}

TEST_CASE("Story: it does not repeat the command of the temporary run from which it is told") {
  const StorySources sources{.trace = kTrace, .histories = {}, .signature = "x", .words = "y\nrepro: replay told/c\n"};
  CHECK_FALSE(Tells(TellStory(BusyCapsule(2, 6), sources), "repro"));
}

TEST_CASE("Story: an operation that is not in the history does not take the answer of the next") {
  Capsule capsule = BusyCapsule(1, 6);
  capsule.workloads[0].name = "w";
  const std::string story = TellStory(capsule, {.trace = "1.000 1 w0/client0 client recall key 2 #1\n"
                                                         "2.000 2 w0/client0 client put key 8 #2: acknowledged\n"
                                                         "3.000 3 w0/client0 client recall key 2 #3: failed\n",
                                                .histories = {{"w0", Step(2, "ok", R"(["w",8,2048])")}},
                                                .signature = "x",
                                                .words = "y"});
  CHECK(Tells(story, "w0/client0: recall key 2 #1\n"));
  CHECK(Tells(story, "w0/client0: put key 8 #2: ok, key 8 := 2048\n"));
  CHECK(Tells(story, "w0/client0: recall key 2 #3: failed\n"));
}

TEST_CASE("Answers: the steps of one operation are told together, in their order") {
  const Answers answers(Step(1, "ok", R"(["r",0,4])") + Step(1, "ok", R"(["inc",0,1,5])") +
                        Step(2, "fail", R"(["cas",2,null,5])") + Step(3, "info", R"(["w",3,9])"));
  CHECK(answers.Of("w0/client0", 1) == "ok, key 0 is 4, then ok, key 0 := 5");
  CHECK(answers.Of("w0/client0", 2) == "failed, without effect");
  CHECK(answers.Of("w0/client0", 3) == "outcome unknown");
  CHECK(answers.Of("w0/client0", 4).empty());
  CHECK(answers.Of("w0/client1", 1).empty());
}

TEST_CASE("Answers: a batch belongs to its client under whichever processes it ran") {
  const Answers answers(R"({"type":"invoke","process":5,"client":"w0/client0","ordinal":1,"ops":[["r",1,null]]}
{"type":"invoke","process":6,"client":"w0/client0","ordinal":1,"ops":[["r",2,null]]}
{"type":"invoke","process":7,"ops":[["cas",1,8,null]]}
{"type":"ok","process":5,"ops":[["r",1,8]]}
{"type":"ok","process":6,"ops":[["r",2,null]]}
)");
  CHECK(answers.Of("w0/client0", 1) == "ok, key 1 is 8, key 2 is nothing");
}

TEST_CASE("Answers: rows, lists and texts are readable and stay on one line") {
  const Answers answers(Step(1, "ok", R"(["r","a",100],["r","b",129],["r","c",71],["r","d",100],["r","e",null])") +
                        Step(2, "ok", R"(["w",1,7],["w",2,7],["w",3,7],["w",4,7],["w",5,7])") +
                        Step(3, "ok", R"(["r","list",[1,2]],["append","list",3],["r","a\nb",1])"));
  CHECK(answers.Of("w0/client0", 1) == "ok, 5 rows are [100 129 71 100 nothing]");
  CHECK(answers.Of("w0/client0", 2) == "ok, 5 rows := 7");
  CHECK(answers.Of("w0/client0", 3) == "ok, list is [1 2], 3 appended to list, a\\x0ab is 1");
}

TEST_CASE("Story: the region, store and operation of the witness stay in a crowded run") {
  std::string noise;
  for (int i = 0; i < 40; ++i) {
    noise += fmt::format("1.000 1 nemesis note kill#{} store12\n", i);
    noise += fmt::format("1.000 1 set1/client0 client add key 0 #{}\n", 100 + i);
    noise += "1.000 - node2/boot1 leader region 40001 term 2 peer 2\n";
  }
  const std::string trace =
      noise +
      "2.000 - node1/boot1 log info snapshot: region 3: before the split\n"
      "2.100 1 nemesis note split_region#1 region 4000\n"
      "2.200 - node1/boot1 log info region: region 4000 [, 7200000061000000fc) epoch 2.1: split off region 3\n"
      "2.300 1 node1/boot1 crash power_loss\n"
      "2.400 - node1/boot2 log info snapshot: region 3 [7200000061000000fc, ) epoch 2.1: installed as of 9\n"
      "2.500 1 set1/client0 client add key 0 #12\n"
      "2.600 1 set1/client0 client add key 0 #1\n" +
      noise + "3.000 - invariant violation lost-vote: store 1 forgot\n";
  const std::string story =
      TellStory(BusyCapsule(80, 60),
                {.trace = trace, .histories = {}, .signature = "x", .words = "store 1, region 4000, set1/client0 #12"});
  CHECK(Lines(story) == kStoryLinesMax);
  CHECK(Tells(story, "What happened, above all to region 4000, store1:\n"));
  CHECK(Tells(story, "FAULT split_region#1 region 4000\n"));
  CHECK(Tells(story, "store1: region 4000 [start, raw:a) epoch 2.1: split off region 3\n"));
  CHECK(Tells(story, "store1 loses power\n"));
  CHECK(Tells(story, "store1: snapshot: region 3 [raw:a, end) epoch 2.1: installed as of 9\n"));
  CHECK(Tells(story, "add key 0 #12\n"));
  CHECK(Tells(story, "3.000 s  VIOLATION lost-vote\n"));
  CHECK(!Tells(story, "add key 0 #1\n"));
  CHECK(!Tells(story, "before the split"));
  CHECK(!Tells(story, "region 40001"));
}

TEST_CASE("Story: the key of the witness, its region and the anomaly stay in a crowded run") {
  std::string noise;
  for (int i = 0; i < 40; ++i) {
    noise += fmt::format("1.000 1 nemesis note kill#{} store12\n", i);
    noise += "1.000 - node2/boot1 commit key \"other\" start_ts 5 commit_ts 6: put 1 (region 9 index 4)\n";
    noise += "1.000 - node2/boot1 leader region 9 term 2 peer 2\n";
  }
  const std::string trace = noise +
                            "2.000 - node1/boot1 leader region 7 term 3 peer 1\n"
                            "2.000 - node1/boot1 commit key \"mine\" start_ts 7 commit_ts 8: put 1 (region 7 index 5)\n"
                            "2.000 - node1/boot1 anomaly key \"mine\": start_ts 7 commits a second time\n" +
                            noise + "3.000 - node1/boot1 commit key \"mine\" start_ts 9 commit_ts 10: put 2\n";
  const std::string story =
      TellStory(BusyCapsule(80, 60), {.trace = trace, .histories = {}, .signature = "x", .words = "mine reads 1"});
  CHECK(Tells(story, "What happened, above all to mine, region 7:\n"));
  CHECK(Tells(story, "store1 becomes leader of region 7, term 3\n"));
  CHECK(Tells(story, "commit key \"mine\" start_ts 7 commit_ts 8"));
  CHECK(Tells(story, "ANOMALY key \"mine\": start_ts 7 commits a second time\n"));
  CHECK(!Tells(story, "other"));
  CHECK(!Tells(story, "region 9"));
  CHECK(!Tells(story, "start_ts 9"));
}

TEST_CASE("Story: borders that are no keys stay as they are") {
  CHECK(WithReadableBorders("[7800000000000000f8, 780000050a000000fc) epoch 1") == "[txn:, txn@5:\\x0a) epoch 1");
  for (const char* text : {"[6d, 7) epoch", "[zz, 7a) epoch", ") epoch", "[) epoch, "}) {
    CHECK(WithReadableBorders(text) == text);
  }
}

TEST_CASE("Story: a long witness is wrapped, to its end") {
  std::string words = "node1 ended itself:";
  for (int i = 0; i < 40; ++i) words += fmt::format(" word{}", i);
  const StorySources sources{.trace = "", .histories = {}, .signature = "x", .words = words};
  const std::string story = TellStory(BusyCapsule(1, 6), sources);
  CHECK(story.find("word39") != std::string::npos);
  CHECK(story.find("...") == std::string::npos);
}

TEST_CASE("Story: never longer than its limit; faults stay as long as anything") {
  std::string trace;
  for (int i = 0; i < 500; ++i) {
    trace += fmt::format("{}.000000000 1 node1/boot2 boot x\n", i);
    trace += fmt::format("{}.000000000 1 register0/client1 client get 3: acknowledged\n", i);
  }
  trace += "600.000000000 1 nemesis note kill#1: store1\n";
  std::string words;
  for (int i = 0; i < 50; ++i) words += fmt::format("reason {}\n", i);
  const std::string story =
      TellStory(BusyCapsule(2, 6), {.trace = trace, .histories = {}, .signature = "x", .words = words});
  CHECK(Lines(story) == kStoryLinesMax);
  CHECK(story.find("kill#1") != std::string::npos);
  CHECK(story.find("less relevant lines omitted") != std::string::npos);
}

TEST_CASE("Story: an abort without words is told by its place") {
  const std::string story = TellStory(
      BusyCapsule(1, 6), {.trace = "", .histories = {}, .signature = "node_crashed/a/b.cc: x > 0", .words = ""});
  CHECK(story.find("Why that is wrong:\n  node code aborted the process, at a/b.cc: x > 0\n") != std::string::npos);
}

TEST_CASE("Story: garbage in the sources is left out, not fatal") {
  const std::string story = TellStory(BusyCapsule(1, 6), {.trace = "x\n\n1.5 2\n1 2 nemesis note y\n\xff\xfe 1 2 3 4\n",
                                                          .histories = {{"register0", "{\"type\":\"ok\"}\n[\n{"}},
                                                          .signature = "",
                                                          .words = ""});
  CHECK(story.find("no explanation") != std::string::npos);
}

}  // namespace
}  // namespace orrery::faults
