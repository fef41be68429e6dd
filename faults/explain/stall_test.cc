#include "faults/explain/stall.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "faults/explain/witness.h"

namespace orrery::faults {
namespace {

/// Writes a trace as --debug and --fibers do.
class Scene {
 public:
  void At(int seconds) { seconds_ = seconds; }
  void Line(std::string_view actor, std::string_view rest) {
    trace_ += fmt::format("{}.000000000 - {} {}\n", seconds_, actor, rest);
  }
  void Work(std::string_view text) { Line("runtime", fmt::format("work {}", text)); }
  /// Starts a fiber as a child of the running task, enters it, and returns its number.
  int Spawn(std::string_view role) {
    Work(fmt::format("spawn {} {}", ++tasks_, role));
    Work(fmt::format("run {}", tasks_));
    return tasks_;
  }
  /// Returns the call's id. If it arrives, the task that serves it runs.
  int Send(std::string_view lane, std::string_view request, bool arrives = true) {
    Line(lane, fmt::format("log debug client: send {}", request));
    Work(fmt::format("call {}", ++calls_));
    if (arrives) Work(fmt::format("serve {} {}", ++tasks_, calls_));
    return calls_;
  }
  void Done(int task, std::string_view lane, std::string_view request, std::string_view answer) {
    Work(fmt::format("run {}", task));
    Line(lane, fmt::format("log debug client: done {} -> {}", request, answer));
  }
  /// The last line is the violation.
  std::string Followed(std::string words, bool is_stall = true) const {
    Timeline timeline{.words = std::move(words), .events = ParseTrace(trace_), .is_stall = is_stall};
    if (!timeline.events.empty()) timeline.violation = timeline.events.size() - 1;
    return FollowStall(timeline, ParseWork(trace_));
  }

 private:
  std::string trace_;
  int seconds_ = 1;
  int tasks_ = 0;
  int calls_ = 0;
};

TEST_CASE("FollowStall: the named operation is followed into a nested call, whose slot its own request holds") {
  Scene scene;
  const int client = scene.Spawn("workload");
  scene.Line("client3", "begin get k1");
  scene.Send("client3", "RawGet store 1", false);
  scene.Done(client, "client3", "RawGet store 1", "failed \"BUSY: of an earlier operation\"");
  scene.Line("client3", "client get k1: failed");
  scene.At(2);
  scene.Line("client3", "begin put k7");
  scene.Send("client3", "KvResolveLock store 2");
  const int handler = scene.Spawn("KvResolveLock");
  for (int second = 3; second < 7; ++second) {
    scene.At(second);
    scene.Work(fmt::format("answer {}", scene.Send("node2", "KvCheckTxnStatus store 2")));
    scene.Done(handler, "node2", "KvCheckTxnStatus store 2", fmt::format("failed \"BUSY: {} requests\"", second));
  }
  scene.At(9);
  scene.Line("invariant", "violation unavailable");
  scene.Work(fmt::format("wait {} 3000000000 0 a latch @ 0x10", handler));
  CHECK(scene.Followed("client3 began put k7 at 2.000 s, and had no success by 9.000 s") == R"(
What client3 waited for since it began put k7 at 2.000 s:
  1x KvResolveLock to store 2 -> no answer yet (7.000 s in all, last at 2.000 s, event 0)
    request: KvResolveLock store 2
    while store 2 served them:
      1x waited in "a latch" (3.000 s in all, last at 6.000 s, event 0)
        at 0x10
      4x KvCheckTxnStatus to store 2 -> BUSY: 6 requests (0.000 s in all, last at 6.000 s, event 0)
        request: KvCheckTxnStatus store 2
        store 2 had been serving KvResolveLock of client3 put k7 for 4.000 s, which waits for this call
)");
}

TEST_CASE("FollowStall: the long polls of a connection do not hide the command that it is serving") {
  Scene scene;
  const int client = scene.Spawn("workload");
  scene.Line("client1", "begin add k1");
  scene.Work("run 0");
  const int connection = scene.Spawn("connection");
  scene.Line("client1/stream1", "stream 9 bytes to node1");
  for (const int reader : {client, connection}) scene.Work(fmt::format("reads {}", reader));
  for (const int store : {1, 1, 2, 2, 3, 3}) {
    scene.Work(fmt::format("run {}", connection));
    scene.Spawn("follower");
    scene.Send("node1", fmt::format("Changes store {}", store), false);
  }
  scene.Work(fmt::format("run {}", connection));
  scene.Send("node1", "forward store 3");
  const int work = scene.Spawn("work");
  scene.At(9);
  scene.Line("invariant", "violation unavailable");
  scene.Work(fmt::format("wait {} 8000000000 0 stream: read @ 0x10", client));
  scene.Work(fmt::format("wait {} 8000000000 0 the disk @ 0x20", work));
  const std::string text = scene.Followed("client1 began add k1 at 1.000 s, and had no success by 9.000 s");
  REQUIRE(text.contains("Changes to store 1"));
  CHECK(text.find("waited in \"the disk\"") < text.find("Changes to store 1"));
}

TEST_CASE("FollowStall: an error that the answer hides is shown, and so is the owner of a lock") {
  Scene scene;
  scene.Spawn("workload");
  scene.Line("client1", "begin put k1");
  scene.Work(fmt::format("answer {}", scene.Send("client1", "KvPrewrite store 1 start_version=77")));
  scene.Work("run 0");
  const int client = scene.Spawn("workload");
  scene.Line("client2", "begin get k1");
  scene.Send("client2", "KvGet store 1");
  scene.Work(fmt::format("error {} TIMEOUT: no quorum", client + 1));
  scene.Done(client, "client2", "KvGet store 1", "refused error={locked={lock_version=77}}");
  const std::string text = scene.Followed("client2 has had no success for 7.5 s");
  CHECK(text.find("1x met the error TIMEOUT: no quorum") != std::string::npos);
  CHECK(text.find("the lock of start_ts 77 is from KvPrewrite of client1 put k1\n") != std::string::npos);
  CHECK(scene.Followed("client2 read a wrong value", false).empty());
  CHECK(text.find("What client1") == std::string::npos);
}

TEST_CASE("FollowStall: without an operation, a loop that keeps its stale route is shown, and not one that recovered") {
  Scene scene;
  scene.Line("node2/boot1", "crash power_loss");
  scene.Line("node1/boot1", "leader region 7 term 2 peer 1");
  const int feed = scene.Spawn("feed");
  for (int second = 2; second < 7; ++second) {
    scene.At(second);
    for (const char* request : {"Changes store 2 region 7", "Changes store 3 region 8"}) {
      scene.Send("node1", request, false);
      scene.Done(feed, "node1", request, second == 6 && request[14] == '3' ? "ok" : "failed \"UNAVAILABLE: no link\"");
    }
  }
  CHECK(scene.Followed("a key lacks an event", false) == scene.Followed("settle: clients wait"));
  CHECK(scene.Followed("finish: after healing: TIMEOUT: stream") == R"(
Background work whose calls still fail at the end: 1
  the fiber "feed" of node1:
    5x Changes to store 2 -> UNAVAILABLE: no link (0.000 s in all, last at 6.000 s, event 0)
      request: Changes store 2 region 7
      5 of them never reached store 2
      store 2 has been down since 1.000 s
      region 7 last elected node1, at 1.000 s
)");
}

TEST_CASE("FollowStall: the calls of a process that has crashed are not work that still fails") {
  for (const bool crashes : {false, true}) {
    Scene scene;
    scene.Spawn("feed");
    for (int i = 0; i < 3; ++i) scene.Send("node1", "Changes store 2 region 7", false);
    if (crashes) scene.Line("node1/boot1", "crash power_loss");
    scene.At(60);
    scene.Line("invariant", "verdict x");
    CHECK(scene.Followed("a key lacks an event", false).empty() == crashes);
  }
}

TEST_CASE("FollowStall: an operation that violates a safety check is followed if it took long") {
  for (const int ended : {1, 4}) {
    Scene scene;
    const int client = scene.Spawn("client");
    scene.Line("w0/client1", "begin put key 1 #1");
    scene.Send("w0/client1", "RawPut store 2 region 7", false);
    scene.At(ended);
    scene.Done(client, "w0/client1", "RawPut store 2 region 7", "failed \"UNKNOWN_OUTCOME: no answer\"");
    scene.Line("w0/client1", "client put key 1 #1: outcome unknown");
    CHECK((scene.Followed("w: no reply", false).find("1x RawPut to store 2") != std::string::npos) == (ended > 1));
  }
}

TEST_CASE("MarkWitness: a word of an error is no key, unless it is quoted") {
  Timeline timeline{
      .words = "redis: reading a failed: TIMEOUT: stream: nothing to read for \"b\"\nnone (TIMEOUT: stream: x)"};
  timeline.events =
      ParseTrace("1.0 - node1 write key \"stream\"\n1.0 - node1 write key \"a\"\n1.0 - node1 write key \"b\"\n");
  MarkWitness(timeline, 0);
  CHECK(timeline.subject.keys == std::set<std::string>{"a", "b"});
}

}  // namespace
}  // namespace orrery::faults
