// Requests that waited in a store while it was paused or cut off.

#include "api/protocol/resp/redis_visit.h"
#include "server/redis/cluster/door_name.h"
#include "tests/cluster/tikv/tikv_scene.h"

namespace orrery {
namespace {

constexpr char kStallRedisPort[] = ":6379";
const NodeId kStalled(1);

struct StallScene {
  explicit StallScene(uint64_t stores)
      : cluster({.stores = stores,
                 .founders = stores,
                 .placement = true,
                 .replicas = static_cast<uint32_t>(stores),
                 .tikv_doors = true,
                 .configure = [](StoreConfig& config) {
                   config.doors[kRedisDoor] = "node" + ToString(config.store) + kStallRedisPort;
                   config.redis_password.clear();
                 }}) {
    REQUIRE(cluster.Initialise().ok());
    cluster.world().RunFor(seconds(10));
  }

  Runtime& client() { return cluster.world().RuntimeOf(tikv_scene::kClientNode); }
  Deadline In(Duration span = seconds(30)) { return Deadline::After(cluster.Now(), span); }
  /// Begins the story, and runs the world for `span`.
  void Begin(Duration span, const std::function<void(KvClient&)>& story) {
    cluster.Begin({[story](KvClient& kv, AdminClient&) { story(kv); }});
    cluster.world().RunFor(span);
  }
  RedisVisit Visit(uint64_t store) {
    return RedisVisit::Open(client(), "node" + std::to_string(store) + kStallRedisPort, In()).value();
  }
  std::string Ask(uint64_t store, const RedisWords& words) {
    std::string answer;
    REQUIRE(cluster.Run([&](KvClient&, AdminClient&) { answer = Visit(store).Ask(words, In()).value().ToString(); }));
    return answer;
  }

  Cluster cluster;
};

/// A pipeline reaches store 1 `before` the stall begins, or after. Newer values are written at store 2.
void CheckNewerValuesStay(bool pauses, Duration before, Duration stall) {
  StallScene scene(3);
  sim::World& world = scene.cluster.world();
  std::optional<RedisVisit> old;
  std::optional<RedisVisit> idle;
  scene.Begin(seconds(1), [&](KvClient&) {
    REQUIRE(old.emplace(scene.Visit(1)).Ask({"SET", "a", "created"}, scene.In()).ok());
    REQUIRE(idle.emplace(scene.Visit(1)).Ask({"PING"}, scene.In()).ok());
  });
  const auto send = [&](KvClient&) {
    REQUIRE(old->Send({{"SET", "a", "old"}, {"GET", "a"}, {"SET", "b", "old"}}, scene.In()).ok());
  };
  if (before > Duration()) scene.Begin(before, send);
  if (pauses) {
    world.Pause(kStalled);
  } else {
    world.Partition({kStalled}, {NodeId(2), NodeId(3)});
  }
  if (before == Duration()) scene.Begin(Duration(), send);
  const Duration ends = world.Now() + stall;
  world.RunFor(seconds(4));
  CHECK(scene.Ask(2, {"MSET", "a", "new", "b", "new"}) == "OK");
  world.RunFor(std::max(ends - world.Now(), Duration()));
  pauses ? world.Resume(kStalled) : world.HealNetwork();
  world.RunFor(seconds(40));
  CHECK(scene.Ask(1, {"MGET", "a", "b"}) == "[new new]");
  REQUIRE(scene.cluster.Run([&](KvClient&, AdminClient&) {
    CHECK(idle->Ask({"SET", "c", "1"}, scene.In()).ok() == pauses);
    old.reset();
    idle.reset();
  }));
}

TEST_CASE("Stalls: a Redis command that waited overwrites nothing, wherever it was") {
  for (const bool pauses : {true, false}) {
    for (const int micros : {0, 300, 600, 1200, 2400}) {
      for (const int stall_seconds : {7, 15}) {
        INFO("paused: ", pauses, ", after ", micros, " us for ", stall_seconds, " s");
        CheckNewerValuesStay(pauses, microseconds(micros), seconds(stall_seconds));
      }
    }
  }
}

TEST_CASE("Stalls: a leader drops the raw writes that waited, unless their clients still do") {
  StallScene scene(1);
  REQUIRE(scene.cluster.Put("native", "created").ok());
  std::optional<tikv_scene::Visitor> grpc;
  kvrpcpb::RawPutRequest put;
  put.set_key("grpc");
  put.set_value("created");
  scene.Begin(seconds(1), [&](KvClient&) {
    tikv_scene::Visitor pd(scene.cluster, std::string("node1") + faults::kPdRawPort);
    *put.mutable_context() = tikv_scene::ContextOf(tikv_scene::RegionAt(pd, put.key()));
    grpc.emplace(scene.cluster, tikv_scene::DoorOf(scene.cluster, 1));
    grpc->Ask<kvrpcpb::RawPutResponse>("/tikvpb.Tikv/RawPut", put);
  });
  scene.cluster.world().Pause(kStalled);
  put.set_value("old");
  Status patient(StatusCode::kTimeout, "no answer");
  scene.Begin(seconds(3), [&](KvClient& kv) { CHECK(!kv.Put("native", "old", scene.In(seconds(2))).ok()); });
  scene.Begin(Duration(), [&](KvClient& kv) { patient = kv.Put("patient", "new", scene.In()); });
  scene.Begin(seconds(3), [&](KvClient&) {
    CHECK(!grpc->Await(grpc->client.Ask("/tikvpb.Tikv/RawPut", put.SerializeAsString())));
    grpc.reset();
  });
  scene.cluster.world().Resume(kStalled);
  scene.cluster.world().RunFor(seconds(25));
  CHECK(patient.ok());
  CHECK(scene.cluster.Get("native") == "created");
  CHECK(scene.cluster.Get("grpc") == "created");
}

}  // namespace
}  // namespace orrery
