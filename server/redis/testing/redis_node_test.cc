#include "server/redis/session/redis_node.h"

#include <doctest/doctest.h>

#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"
#include "server/redis/testing/redis_fixture.h"
#include "sim/world.h"

// Redis' commands over a database in one process: the same answers as over a cluster, and they outlive it.
namespace orrery {
namespace {

using Client = testing::RedisTestClient;

const NodeId kServer(2);
const NodeId kClient(3);

class IdleNode final : public Node {
 public:
  void RequestStop() override {}
};

class OneProcess {
 public:
  OneProcess() : world_(Options()) {
    world_.AddNode(kServer, [](Runtime& runtime) {
      RedisNodeOptions options{.address = "0.0.0.0:6379"};
      options.database.retention = Duration::zero();
      return CreateRedisNode(runtime, options);
    });
    world_.AddNode(kClient, [](Runtime&) { return std::make_unique<IdleNode>(); }, {.has_engine = false});
    world_.BootAll();
    world_.RunFor(seconds(1));
  }

  void Tell(const std::function<void(Client&)>& story) {
    bool done = false;
    Task task;
    world_.RunInNode(kClient, [&](Runtime& runtime) {
      task = runtime.domain.Spawn("story", [&] {
        Client redis(runtime);
        story(redis);
        done = true;
      });
    });
    world_.RunUntil([&] { return done; }, minutes(30));
    CHECK(done);
  }
  void LosePower() {
    world_.Restart(kServer, sim::CrashKind::kPowerLoss);
    world_.RunFor(seconds(1));
  }

 private:
  static sim::WorldOptions Options() {
    sim::WorldOptions options;
    options.choices.calm.fill(true);
    return options;
  }

  sim::World world_;
};

TEST_CASE("Redis in one process: commands are answered as over a cluster") {
  testing::PlayRedisScripts([](const testing::RedisStory& story) { OneProcess().Tell(story); });
}

TEST_CASE("Redis in one process: what was answered is there after a loss of power") {
  OneProcess process;
  process.Tell([](Client& redis) {
    CHECK(redis("set a 1") == "+OK");
    CHECK(redis("rpush list x y") == ":2");
    CHECK(redis("multi") == "+OK");
    CHECK(redis("incr a") == "+QUEUED");
    CHECK(redis("hset hash field value") == "+QUEUED");
    CHECK(redis("exec") == "*2 :2 :1");
  });
  process.LosePower();
  process.Tell([](Client& redis) {
    CHECK(redis("get a") == "$1 2");
    CHECK(redis("lrange list 0 -1") == "*2 $1 x $1 y");
    CHECK(redis("hget hash field") == "$5 value");
  });
}

}  // namespace
}  // namespace orrery
