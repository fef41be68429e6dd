// What listeners to changes cost the cluster, and each other.

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <array>
#include <deque>

#include "api/kv_api.h"
#include "api/proto/watchpb.pb.h"
#include "api/protocol/resp/redis_visit.h"
#include "client/feed/change_feed.h"
#include "faults/cluster/client_host.h"
#include "runtime/process.h"
#include "server/redis/cluster/door_name.h"
#include "tests/cluster/tikv/tikv_scene.h"

namespace orrery::feed_cost_test {
namespace {

using faults::ClientHost;
using tikv_scene::Visitor;

constexpr char kRedisPort[] = ":6379";
constexpr char kWatchPath[] = "/watchpb.Feed/Watch";

Deadline Soon(ClientHost& host) {
  return host.DeadlineIn(seconds(30));
}

void Commit(ClientHost& host, const Bytes& key, const Bytes& value) {
  const auto transaction = host.transactions().Begin({}, Soon(host)).value();
  REQUIRE(transaction->Put(key, value, Soon(host)).ok());
  REQUIRE(transaction->Commit(Soon(host)).ok());
}

/// Divides the keys of Redis' database 0 into more than `count` regions.
void SplitRedisKeys(ClientHost& host, uint64_t count) {
  constexpr uint64_t kPointsPerSplit = 50;
  const Bytes prefix = FeedScope{.redis_database = 0}.KeyPrefix();
  for (uint64_t made = 0; made < count; made += kPointsPerSplit) {
    const uint64_t first_id = host.pd().GetIds(kPointsPerSplit, Soon(host)).value();
    std::vector<SplitPoint> points;
    points.reserve(kPointsPerSplit);
    for (uint64_t i = 0; i < kPointsPerSplit; ++i) {
      points.push_back({.row_key = TxnRow(prefix + fmt::format("k{:04}", made + i)), .id = RegionId(first_id + i)});
    }
    const auto request = [&](const Region& region) {
      return Encode(SplitRequest{.region = region.id, .points = points});
    };
    while (true) {
      const Status status = host.kv().ChangeAt(points.front().row_key, KvMethod::kSplit, request, Soon(host));
      if (status.ok()) break;
      REQUIRE(status.code() == StatusCode::kConflict);
      host.runtime().scheduler.SleepFor(milliseconds(50));
    }
  }
}

uint64_t SumOfMetric(Cluster& cluster, const std::string& metric) {
  uint64_t sum = 0;
  for (uint64_t store = 1; store <= 3; ++store) {
    const std::string page = cluster.Page(StoreId(store), "/metrics");
    const std::string name = "\n" + metric + " ";
    sum += std::stoull(page.substr(page.find(name) + name.size()));
  }
  return sum;
}

TEST_CASE("Feed: 1,000 idle regions cost feeds, caches and subscribers nothing while another one is written") {
  constexpr uint64_t kRegions = 1000;
  constexpr uint64_t kWrites = 100;
  constexpr uint64_t kFeeds = 4;  // One in each store, and the client's.
  Cluster cluster(
      {.clients = 1, .placement = true, .status_pages = true, .tikv_doors = true, .configure = [](StoreConfig& config) {
         config.doors[kRedisDoor] = "node" + ToString(config.store) + kRedisPort;
         config.redis_password.clear();
       }});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Finalize().ok());
  const auto run = [&](const Cluster::Body& body) { REQUIRE(cluster.RunOnClients({body}, minutes(10))); };
  std::deque<RedisVisit> visits;  // With a cache at store 1, BCAST at 2, a subscription at 3, and the writer.
  std::optional<ChangeFeed> feed;
  const auto follow_for = [&](ClientHost& host, Duration span) {
    size_t events = 0;
    for (const Instant end = host.runtime().clock.Now() + span; host.runtime().clock.Now() < end;) {
      events += feed->Next(Soon(host)).value().events.size();
    }
    return events;
  };
  run([&](ClientHost& host) {
    SplitRedisKeys(host, kRegions);
    const std::array<RedisWords, 4> requests = {{{"CLIENT", "TRACKING", "ON"},
                                                 {"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "k07"},
                                                 {"SUBSCRIBE", "__keyspace@0__:k0777x"},
                                                 {"CONFIG", "SET", "notify-keyspace-events", "K$"}}};
    for (size_t i = 0; i < requests.size(); ++i) {
      const std::string address = fmt::format("node{}{}", 1 + i % 3, kRedisPort);
      RedisVisit& visit = visits.emplace_back(RedisVisit::Open(host.runtime(), address, Soon(host)).value());
      REQUIRE(visit.Ask({"HELLO", "3"}, Soon(host)).ok());
      REQUIRE(visit.Ask(requests.at(i), Soon(host)).ok());
    }
    feed.emplace(host.transactions().regions(), host.rpc(), host.pd(), FeedOptions());
  });
  // Each new leader is asked, so the placement driver must have spread them.
  uint64_t questions = 0;
  for (int wait = 0; wait == 0 || questions != SumOfMetric(cluster, "orrery_feed_questions_total"); ++wait) {
    REQUIRE(wait < 100);
    questions = SumOfMetric(cluster, "orrery_feed_questions_total");
    run([&](ClientHost& host) { follow_for(host, seconds(8)); });
  }
  run([&](ClientHost& host) { REQUIRE(visits[0].Ask({"GET", "k0777x"}, Soon(host)).ok()); });
  const uint64_t scans = SumOfMetric(cluster, "orrery_feed_scans_total");
  CHECK(questions >= kFeeds * kRegions);
  // It lasts for more than two sweeps of the indexes.
  run([&](ClientHost& host) {
    for (uint64_t write = 0; write < kWrites; ++write) {
      REQUIRE(visits[3].Ask({"INCR", "k0000x"}, Soon(host)).ok());
      CHECK(follow_for(host, milliseconds(1)) > 0);
      host.runtime().scheduler.SleepFor(milliseconds(220));
    }
  });
  const uint64_t asked = SumOfMetric(cluster, "orrery_feed_questions_total") - questions;
  MESSAGE("questions for each write and feed: ", static_cast<double>(asked) / (kWrites * kFeeds), ", after ",
          questions);
  CHECK(asked <= 4 * kWrites * kFeeds);
  run([&](ClientHost& host) {
    REQUIRE(visits[3].Ask({"SET", "k0777x", "1"}, Soon(host)).ok());
    const Deadline promptly = host.DeadlineIn(milliseconds(200));
    for (size_t i = 0; i < 3; ++i)
      CHECK(visits[i].TakeAnswer(promptly).value().ToString().find("k0777x") != Bytes::npos);
    CHECK(follow_for(host, milliseconds(1)) > 0);
    feed.reset();
    visits.clear();
  });
  CHECK(SumOfMetric(cluster, "orrery_feed_scans_total") == scans);
}

/// A gRPC feed at store 1, which reads only when it is asked to.
class Watcher {
 public:
  Watcher(Cluster& cluster, const Bytes& prefix)
      : visitor_(cluster, cluster.world().NameOf(NodeIdOf(StoreId(1))) + faults::kStorePort) {
    watchpb::WatchRequest request;
    request.set_prefix(prefix);
    call_ = visitor_.client.Ask(kWatchPath, request.SerializeAsString());
    REQUIRE(visitor_.Await(call_, 1));
  }

  /// "event", or the gRPC status with which the feed has ended before one. Passes over `skipped` events.
  std::string Await(int skipped = 0) {
    while (!visitor_.client[call_].over) {
      REQUIRE(visitor_.Await(call_, 1));
      for (const Bytes& message : visitor_.client.TakeMessages(call_)) {
        watchpb::WatchResponse response;
        REQUIRE(response.ParseFromString(message));
        skipped -= response.events_size();
      }
      if (skipped < 0) return "event";
    }
    return visitor_.client[call_].headers.at("grpc-status");
  }

 private:
  Visitor visitor_;
  int32_t call_ = 0;
};

TEST_CASE("Feed: gRPC clients that have stopped reading give way to those that read") {
  constexpr size_t kValueBytes = 400'000;
  size_t stalled_count = 0;
  size_t memory_limit = 0;
  SUBCASE("if they hold the feeds' memory") {
    stalled_count = 4;
    memory_limit = 8 * (stalled_count * kValueBytes + kValueBytes / 2);
  }
  SUBCASE("if they hold all places") {
    stalled_count = 64;
  }
  Cluster cluster({.clients = 1, .placement = true, .tikv_doors = true});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Finalize().ok());
  const auto commit = [&](const Bytes& key) {
    REQUIRE(cluster.RunOnClients({[&](ClientHost& host) { Commit(host, key, Bytes(kValueBytes, 'x')); }}));
  };
  const auto run = [&](const std::function<void()>& story) {
    REQUIRE(cluster.Run([&](KvClient&, AdminClient&) { story(); }));
  };
  std::deque<Watcher> stalled;
  std::optional<Watcher> reading;
  run([&] {
    for (size_t i = 0; i < stalled_count; ++i) stalled.emplace_back(cluster, "stalled/");
    // They are idle, so none of them has to go.
    if (stalled_count == 64) CHECK(Watcher(cluster, "read/").Await() == "8");
  });
  commit("stalled/a");
  cluster.world().RunFor(seconds(3));
  cluster.world().RuntimeOf(NodeIdOf(StoreId(1))).process.memory().set_limit(memory_limit);
  CHECK(cluster.ProbeCount("server.feed.stalled_client_ended") == 0);
  run([&] { reading.emplace(cluster, "read/"); });
  commit("read/a");
  run([&] {
    CHECK(reading->Await() == "event");
    CHECK(stalled.front().Await(1) == "8");
    CHECK(stalled.back().Await() == "event");
    reading.reset();
    stalled.clear();
  });
  CHECK(cluster.ProbeCount("server.feed.stalled_client_ended") == 1);
}

}  // namespace
}  // namespace orrery::feed_cost_test
