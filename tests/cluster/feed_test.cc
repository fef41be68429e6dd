// Change feeds where a workload seldom leads: idle regions, erased ranges, large transactions, holds.

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "api/proto/feedpb.pb.h"
#include "client/feed/change_feed.h"
#include "client/feed/version_hold.h"
#include "client/manual_transaction.h"
#include "faults/cluster/client_host.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/inject/message_filters.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_frame.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {
namespace {

using faults::ClientHost;

/// Verbs that run on the first client of a cluster with a placement driver.
struct FeedScene {
  explicit FeedScene(const std::function<void(StoreOptions&)>& tune = [](StoreOptions&) {})
      : cluster({.clients = 2, .placement = true, .status_pages = true, .tune = tune}) {
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Finalize().ok());
  }

  void Do(const Cluster::Body& body) { REQUIRE(cluster.RunOnClients({body}, minutes(10))); }
  static Deadline Soon(ClientHost& host) { return host.DeadlineIn(seconds(30)); }

  Timestamp Now() {
    Timestamp now;
    Do([&](ClientHost& host) { now = host.transactions().Now(Soon(host)).value(); });
    return now;
  }
  Timestamp Put(const std::vector<Bytes>& keys, const Bytes& value) {
    Timestamp commit;
    Do([&](ClientHost& host) {
      const auto transaction = host.transactions().Begin({}, Soon(host)).value();
      for (const Bytes& key : keys) REQUIRE(transaction->Put(key, value, Soon(host)).ok());
      commit = transaction->Commit(Soon(host)).value();
    });
    return commit;
  }
  void Split(const Bytes& key) {
    Do([&](ClientHost& host) {
      REQUIRE(host.admin().Split(TxnRow(key), RegionId(host.pd().GetIds(1, Soon(host)).value()), Soon(host)).ok());
    });
  }
  void MergeAway(const Bytes& key) {
    Do([&](ClientHost& host) {
      const RegionId source = host.transactions().regions().Locate(PlaceOf(key), Soon(host)).value()->region.id;
      while (host.pd().ChangeRegion({.kind = RegionWish::Kind::kMerge, .region = source}, Soon(host)).code() !=
             StatusCode::kNotFound) {
        host.runtime().scheduler.SleepFor(seconds(1));
      }
    });
  }
  void Erase(const Bytes& begin, const Bytes& end) {
    Do([&](ClientHost& host) {
      kvrpcpb::DeleteRangeRequest request;
      request.set_start_key(begin);
      request.set_end_key(end);
      kvrpcpb::DeleteRangeResponse response;
      RegionCaller& regions = host.transactions().regions();
      const auto ask = [&](const auto& route) {
        return regions.Ask(route, StoreMethod::kKvDeleteRange, request, response, Soon(host));
      };
      REQUIRE(regions.AtPlace(PlaceOf(begin), Soon(host), ask).ok());
    });
  }
  /// All batches of a new feed, up to now unless it has an end.
  std::vector<FeedBatch> Read(FeedOptions options) {
    if (options.until == Timestamp()) options.until = Now();
    std::vector<FeedBatch> batches;
    Do([&](ClientHost& host) {
      ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(), options);
      while (!feed.has_ended()) batches.push_back(feed.Next(Soon(host)).value());
    });
    return batches;
  }
  std::string Text(const FeedOptions& options) { return TextOf(Read(options)); }
  /// "a=1 b= reset:c".
  static std::string TextOf(const std::vector<FeedBatch>& batches) {
    std::string text;
    for (const FeedBatch& batch : batches) {
      for (const FeedEvent& event : batch.events) {
        const auto name = [](const Bytes& row) { return Printable(UserKeyAt(row, Keyspace()).value_or("")); };
        const bool is_reset = event.kind == FeedEvent::Kind::kReset;
        text += text.empty() ? "" : " ";
        text += is_reset ? "reset:" + name(event.row_key) : name(event.row_key) + "=" + event.value;
      }
    }
    return text;
  }
  /// What one feed, which lives as long as the scene, delivers until it has reached the present.
  std::string CatchUp() {
    const Timestamp now = Now();
    std::vector<FeedBatch> batches;
    Do([&](ClientHost& host) {
      if (!running)
        running.emplace(host.transactions().regions(), host.rpc(), host.pd(),
                        FeedOptions{.from = now, .idle_poll = milliseconds(100)});
      while (batches.empty() || batches.back().checkpoint < now) batches.push_back(running->Next(Soon(host)).value());
    });
    return TextOf(batches);
  }
  /// Until that feed asks about no region any more.
  void AwaitQuiet() {
    for (int round = 0; round < 5; ++round) CHECK(CatchUp().empty());
    const uint64_t confirmed = cluster.ProbeCount("server.feed.confirmed_quietly");
    CHECK(CatchUp().empty());
    REQUIRE(cluster.ProbeCount("server.feed.confirmed_quietly") == confirmed);
    REQUIRE(cluster.ProbeCount("client.feed.quiet") > 0);
  }
  uint64_t IndexBytes() {
    uint64_t bytes = 0;
    for (uint64_t store = 1; store <= 3; ++store) {
      const std::string page = cluster.Page(StoreId(store), "/metrics");
      const std::string name = "\norrery_feed_index_bytes ";
      bytes += std::stoull(page.substr(page.find(name) + name.size()));
    }
    return bytes;
  }

  Cluster cluster;
  std::optional<ChangeFeed> running;
};

TEST_CASE("Feed: followed regions sleep, need no scans, and cost nothing once the feed has gone") {
  size_t requests_max = StoreOptions().requests_max;
  SUBCASE("with room for requests") {}
  SUBCASE("where the feed's own requests reach the stores' limit") {
    requests_max = 1;
  }
  FeedScene scene([=](StoreOptions& options) { options.requests_max = requests_max; });
  for (int i = 1; i < 20; ++i) scene.Split(fmt::format("k{:02}", i));
  const Timestamp from = scene.Now();
  scene.Put({"k05"}, "1");
  CHECK(scene.IndexBytes() == 0);
  const auto follow_for = [&](uint64_t ms) {
    return scene.Read({.from = scene.Now(), .until = MakeTimestamp(PhysicalMs(scene.Now()) + ms, 0)});
  };
  CHECK(scene.Text({.from = from}) == "k05=1");
  CHECK(scene.IndexBytes() > 0);
  follow_for(15'000);
  CHECK(scene.cluster.ProbeCount("region.sleep.leader") >= 20);
  const uint64_t woken = scene.cluster.ProbeCount("region.sleep.woken_by_request");
  const uint64_t confirmed = scene.cluster.ProbeCount("server.feed.confirmed_quietly");
  CHECK(follow_for(20'000).size() >= 10);
  CHECK(scene.cluster.ProbeCount("region.sleep.woken_by_request") == woken);
  CHECK(scene.cluster.ProbeCount("server.feed.confirmed_quietly") - confirmed <= 20 * 3);  // Only its first rounds.
  CHECK(scene.cluster.ProbeCount("server.feed.scanned") == 0);
  scene.Put({"k06"}, "2");
  CHECK(scene.IndexBytes() > 0);
  scene.cluster.world().RunFor(seconds(21));
  scene.Put({"k07"}, "3");
  CHECK(scene.IndexBytes() == 0);
}

TEST_CASE("Feed: an idle leader that has a successor resolves nothing") {
  bool is_stalled = false;
  SUBCASE("if it does not know of it") {}
  SUBCASE("if its store takes messages, but waits for its disk") {
    is_stalled = true;
  }
  FeedScene scene([=](StoreOptions& options) {
    options.region.raft.check_quorum = false;
    if (is_stalled) options.committer.queue_batches_max = 1;
  });
  const Timestamp from = scene.Put({"a"}, "1");
  CHECK(scene.Text({.from = from}).empty());
  scene.AwaitQuiet();
  RegionId region;
  NodeId leader;
  scene.Do([&](ClientHost& host) {
    const RegionCaller::Route route = host.transactions().regions().Locate(PlaceOf("a"), FeedScene::Soon(host)).value();
    region = route->region.id;
    leader = NodeIdOf(route->router.Target());
  });
  sim::NodeSet others = {NodeIdOf(StoreId(1)), NodeIdOf(StoreId(2)), NodeIdOf(StoreId(3))};
  others.erase(std::ranges::find(others, leader));
  if (is_stalled) {
    scene.cluster.world().DelayNextJob(leader, Lane::kCommit, minutes(1));
  } else {
    scene.cluster.world().Filter({leader}, others, faults::DropRegion(region));
  }
  scene.cluster.world().Filter({leader}, {faults::SimCluster::ClientNode(1)},
                               faults::DropMethod(RpcMethod(StoreMethod::kKvPrewrite).number()));
  scene.cluster.world().RunFor(seconds(8));
  const auto write = [](ClientHost& host) {
    const auto transaction = host.transactions().Begin({}, FeedScene::Soon(host)).value();
    REQUIRE(transaction->Put("a", "2", FeedScene::Soon(host)).ok());
    REQUIRE(transaction->Commit(FeedScene::Soon(host)).ok());
  };
  REQUIRE(scene.cluster.RunOnClients({nullptr, write}));
  if (is_stalled) REQUIRE(scene.cluster.ProbeCount("region.store.committer_full") > 0);
  CHECK(scene.CatchUp() == "a=2");
  CHECK(scene.Text({.from = from}) == "a=2");
}

TEST_CASE("Feed: a quiet range misses nothing") {
  FeedScene scene;
  scene.Split("m");
  scene.Put({"a", "x"}, "1");
  scene.AwaitQuiet();
  std::string expected = "a=2 x=2";
  SUBCASE("when it is written") {}
  SUBCASE("after a split") {
    scene.Split("c");
  }
  SUBCASE("after a merge") {
    scene.MergeAway("a");
  }
  SUBCASE("after it was erased") {
    scene.Erase("a", "b");
    expected = "reset:a " + expected;
  }
  SUBCASE("after its stores have started again") {
    for (uint64_t store = 1; store <= 3; ++store) scene.cluster.Crash(StoreId(store));
    for (uint64_t store = 1; store <= 3; ++store) scene.cluster.Boot(StoreId(store));
  }
  SUBCASE("while a store is down") {
    scene.cluster.Crash(StoreId(2));
    scene.cluster.world().RunFor(seconds(30));
    const uint64_t quiet = scene.cluster.ProbeCount("client.feed.quiet");
    scene.AwaitQuiet();
    CHECK(scene.cluster.ProbeCount("client.feed.quiet") > quiet);
  }
  SUBCASE("after its feed has paused for so long that its index was freed") {
    scene.cluster.world().RunFor(seconds(40));
  }
  scene.Put({"a", "x"}, "2");
  CHECK(scene.CatchUp() == expected);
}

TEST_CASE("Feed: a range is not quiet while it has a lock or a commit after the answer") {
  FeedScene scene;
  const auto is_quiet_at = [&](Timestamp to) {
    feedpb::ChangesResponse response;
    scene.Do([&](ClientHost& host) {
      RegionCaller& regions = host.transactions().regions();
      const auto ask = [&](const RegionCaller::Route& route) {
        feedpb::ChangesRequest request;
        request.set_to(to.value());
        feedpb::Question& question = *request.add_questions();
        question.set_region(route->region.id.value());
        question.set_begin(TxnRow("a"));
        question.set_end(TxnRow("b"));
        question.set_from(to.Previous().value());
        return regions.Ask(route, StoreMethod::kChanges, request, response, FeedScene::Soon(host));
      };
      // The first answer after a write is never quiet.
      for (int i = 0; i < 2; ++i) REQUIRE(regions.AtPlace(PlaceOf("a"), FeedScene::Soon(host), ask).ok());
    });
    REQUIRE(response.answers_size() == 1);
    REQUIRE(response.answers(0).resolved() == to.value());
    return response.answers(0).quiet_region() != 0;
  };
  const Timestamp before = scene.Now();
  CHECK(is_quiet_at(before));
  const Timestamp start = scene.Now();
  const auto writer = [start](ClientHost& host) {
    return ManualTransaction{
        .regions = host.transactions().regions(), .keyspace = {}, .start = start, .primary = "a", .ttl_ms = 60'000};
  };
  scene.Do([&](ClientHost& host) { REQUIRE(writer(host).Prewrite("a", "1", FeedScene::Soon(host)).ok()); });
  CHECK(!is_quiet_at(before));
  const Timestamp commit = scene.Now();
  scene.Do([&](ClientHost& host) { REQUIRE(writer(host).Commit("a", commit, FeedScene::Soon(host)).ok()); });
  CHECK(!is_quiet_at(before));
  CHECK(is_quiet_at(scene.Now()));
}

/// Makes a store answer as release 0.3.0, which does not know the field.
bool HideSince(Channel channel, Bytes& message) {
  if (channel != Channel::kRpc) return true;
  Result<RpcRequestFrame> frame = DecodeRpcRequest(message);
  if (!frame.ok() || frame->method != RpcMethod(StoreMethod::kChanges)) return true;
  feedpb::ChangesRequest request;
  REQUIRE(request.ParseFromString(Bytes(frame->payload)));
  request.clear_since();
  const Bytes payload = request.SerializeAsString();
  frame->payload = payload;
  message = EncodeRpcRequest(*frame);
  return true;
}

TEST_CASE("Feed: it goes on asking about all regions while a store lists no changed ones") {
  FeedScene scene;
  scene.Split("m");
  scene.AwaitQuiet();
  scene.cluster.world().Filter({faults::SimCluster::ClientNode(0)}, {NodeIdOf(StoreId(3))}, HideSince);
  for (const char* value : {"1", "2", "3"}) {
    scene.Put({"a", "x"}, value);
    CHECK(scene.CatchUp() == fmt::format("a={0} x={0}", value));
    CHECK(scene.CatchUp().empty());
  }
  const uint64_t confirmed = scene.cluster.ProbeCount("server.feed.confirmed_quietly");
  for (int round = 0; round < 5; ++round) CHECK(scene.CatchUp().empty());
  CHECK(scene.cluster.ProbeCount("server.feed.confirmed_quietly") - confirmed >= 2 * 5);
}

TEST_CASE("Feed: a write ends the idle wait") {
  FeedScene scene;
  Instant committed;
  Instant delivered;
  const auto follow = [&](ClientHost& host) {
    ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(), {});
    while (feed.Next(FeedScene::Soon(host)).value().events.empty()) continue;
    delivered = scene.cluster.Now();
  };
  const auto write = [&](ClientHost& host) {
    host.runtime().scheduler.SleepFor(milliseconds(4700));
    const auto transaction = host.transactions().Begin({}, FeedScene::Soon(host)).value();
    REQUIRE(transaction->Put("a", "1", FeedScene::Soon(host)).ok());
    REQUIRE(transaction->Commit(FeedScene::Soon(host)).ok());
    committed = scene.cluster.Now();
  };
  REQUIRE(scene.cluster.RunOnClients({follow, write}));
  CHECK(scene.cluster.ProbeCount("client.feed.idle") > 50);
  CHECK(delivered - committed < milliseconds(150));
}

TEST_CASE("Feed: an erased range is reset, also after splits, merges and restarts") {
  FeedScene scene;
  scene.Put({"a", "c", "e", "x"}, "1");
  const Timestamp from = scene.Now();
  scene.Put({"a", "c"}, "2");
  scene.Erase("b", "f");
  const Timestamp erased = scene.Now();
  scene.Put({"d"}, "3");
  CHECK(scene.Text({.from = from}) == "reset:b a=2 d=3");
  CHECK(scene.Text({.from = erased}) == "d=3");
  CHECK(scene.Text({.scope = {.prefix = "x"}, .from = from}).empty());
  scene.Split("d");
  for (uint64_t store = 1; store <= 3; ++store) scene.cluster.Crash(StoreId(store));
  for (uint64_t store = 1; store <= 3; ++store) scene.cluster.Boot(StoreId(store));
  CHECK(scene.Text({.from = from}) == "reset:b reset:d a=2 d=3");
  scene.MergeAway("a");
  CHECK(scene.Text({.scope = {.prefix = "c"}, .from = from}) == "reset:c");
}

TEST_CASE("Feed: a transaction larger than the buffer comes in parts, between the others") {
  FeedScene scene;
  scene.Split("k100");
  const Timestamp from = scene.Now();
  std::vector<Bytes> keys;
  keys.reserve(200);
  for (int i = 0; i < 200; ++i) keys.push_back(fmt::format("k{:03}", i));
  const std::vector<Timestamp> commits = {scene.Put({"z"}, "1"), scene.Put(keys, Bytes(1000, 'v')),
                                          scene.Put({"a"}, "2")};
  std::vector<Timestamp> seen;
  for (const FeedBatch& batch : scene.Read({.from = from, .buffer_bytes = 20'000, .page_bytes = 5000})) {
    CHECK(batch.events.size() <= 30);
    for (const FeedEvent& event : batch.events) seen.push_back(event.commit);
    if (batch.checkpoint >= commits[1]) CHECK(seen.size() >= 201);
  }
  CHECK(std::ranges::is_sorted(seen));
  CHECK(seen.size() == 202);
  CHECK(std::ranges::count(seen, commits[1]) == 200);
}

TEST_CASE("Feed: a hold keeps a cursor, and without it the cursor is refused") {
  FeedScene scene;
  const Timestamp from = scene.Now();
  scene.Do([&](ClientHost& host) {
    REQUIRE(VersionHold{host.pd(), "test"}.Set(from, minutes(20), FeedScene::Soon(host)).ok());
  });
  scene.Put({"a"}, "1");
  scene.Put({"a"}, "2");
  scene.cluster.world().RunFor(minutes(18));
  CHECK(scene.Text({.from = from}) == "a=1 a=2");
  scene.cluster.world().RunFor(minutes(8));
  scene.Do([&](ClientHost& host) {
    ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(), {.from = from});
    for (int call = 0; call < 2; ++call) CHECK(feed.Next(FeedScene::Soon(host)).code() == StatusCode::kCompacted);
  });
}

}  // namespace
}  // namespace orrery
