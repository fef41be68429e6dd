// The route /caught-up, which gates rolling updates.

#include <functional>
#include <string>

#include "runtime/base/random.h"
#include "server/health/catch_up.h"
#include "tests/cluster/ailing_cluster.h"

namespace orrery {
namespace {

/// A store that misses a few writes needs a snapshot, which takes many seconds.
class SlowCatchUp : public AilingCluster {
 public:
  explicit SlowCatchUp(uint64_t stores) : AilingCluster({.stores = stores, .tune = Throttle}) {
    Random random(1);
    for (int row = 0; row < 20; ++row) {
      Bytes value;
      while (value.size() < (64 << 10)) value.push_back(static_cast<char>(random.Below(256)));
      REQUIRE(cluster.Put("1big" + std::to_string(row), value).ok());
    }
  }

  void WriteBeyondTheLog() {
    for (int row = 0; row < 30; ++row) REQUIRE(cluster.Put("1small" + std::to_string(row), "v").ok());
    Pass(seconds(5));
  }
  bool HasCaughtUp(uint64_t store) { return cluster.Page(StoreId(store), "/caught-up").starts_with("HTTP/1.1 200"); }
  void Poll(const std::function<bool()>& condition) {
    for (int polls = 0; !condition(); ++polls) {
      REQUIRE(polls < 1000);
      Pass(milliseconds(250));
    }
  }

 private:
  static void Throttle(StoreOptions& options) {
    options.region.log_entries_max = 4;
    options.region.log_entries_min = 0;
    options.region.snapshot_bytes_per_second = 64 << 10;
  }
};

}  // namespace

TEST_CASE("Caught up: a restarted store is ready long before, and the next may stop right after") {
  for (const bool loses_disk : {false, true}) {
    CAPTURE(loses_disk);
    SlowCatchUp test(3);
    test.cluster.Crash(StoreId(3));
    if (loses_disk) test.cluster.WipeDisk(StoreId(3));
    test.WriteBeyondTheLog();
    test.cluster.Boot(StoreId(3));
    test.Poll([&] { return test.IsReady(3); });
    CHECK_FALSE(test.HasCaughtUp(3));
    CHECK_FALSE(test.MayStop(2));
    CHECK(test.HasCaughtUp(1));
    test.Poll([&] { return test.HasCaughtUp(3); });
    test.cluster.Crash(StoreId(2));
    CHECK(test.WriteEverywhere() < seconds(10));
  }
}

TEST_CASE("Caught up: once it has held, the route follows /ready") {
  SlowCatchUp test(3);
  test.Poll([&] { return test.HasCaughtUp(3); });
  const sim::RuleId partition = test.world().Partition({NodeId(3)}, {NodeId(1), NodeId(2)});
  test.Pass(seconds(5));
  test.WriteBeyondTheLog();
  CHECK_FALSE(test.HasCaughtUp(3));
  test.world().Heal(partition);
  test.Poll([&] { return test.IsReady(3); });
  CHECK(test.HasCaughtUp(3));
  CHECK(WhyNotCaughtUp(test.Survey(), StoreId(3)).starts_with("store 3 is behind in "));
}

TEST_CASE("Caught up: another store that is down holds nobody back") {
  SlowCatchUp test(4);
  test.cluster.Crash(StoreId(4));
  test.Pass(seconds(10));
  for (uint64_t store = 1; store <= 3; ++store) test.Poll([&] { return test.HasCaughtUp(store); });
  CHECK(WhyNotCaughtUp(test.Survey(), StoreId(4)) == "store 4 does not answer");
  CHECK(WhyNotCaughtUp(test.Survey(), StoreId(9)) == "store 9 is not part of the cluster yet");
}

TEST_CASE("Caught up: callers cannot multiply the surveys") {
  SlowCatchUp behind(3);
  behind.cluster.Crash(StoreId(3));
  behind.WriteBeyondTheLog();
  behind.cluster.Boot(StoreId(3));
  behind.Poll([&] { return behind.IsReady(3); });
  const Duration began = behind.world().Now();
  for (int call = 0; call < 100; ++call) CHECK_FALSE(behind.HasCaughtUp(3));
  const auto allowed = static_cast<uint64_t>((behind.world().Now() - began) / milliseconds(500)) + 1;
  CHECK(allowed < 50);
  CHECK(behind.cluster.ProbeCount("server.catch_up.not_yet") <= allowed);
}

}  // namespace orrery
