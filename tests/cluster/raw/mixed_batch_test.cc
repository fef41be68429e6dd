#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {
namespace {

TEST_CASE("Raw: a batch of a put and a delete is atomic under faults, and refused across regions") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .calm = false});
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Put("0", "token").ok());
    const auto soon = [&] { return Deadline::After(cluster.Now(), seconds(40)); };
    int at = 0;
    for (int goal = 10; goal <= 30; goal += 10) {
      const auto move = [&](KvClient& kv, AdminClient&) {
        for (; at < goal; ++at)
          CHECK(kv.Write({{std::to_string(at), "", true}, {std::to_string(at + 1), "token"}}, soon()).ok());
      };
      const auto watch = [&](KvClient& kv, AdminClient&) {
        while (at < goal) CHECK(kv.Scan({}, soon())->pairs.size() == 1);
      };
      REQUIRE(cluster.RunAll({move, watch}));
      const StoreId leader = cluster.AwaitLeader();
      cluster.Crash(leader);
      cluster.Boot(leader);
    }
    REQUIRE(cluster.Run([&](KvClient& kv, AdminClient& admin) {
      CHECK(admin.Split(RowKey(KeyMode::kRaw, Keyspace(), "m"), RegionId(10), soon()).ok());
      CHECK(kv.Apply(WriteOp::Put("a", ""), soon())->index > LogIndex());
      CHECK(kv.Write({{"30", "", true}, {"z", "token"}}, soon()).code() == StatusCode::kInvalidArgument);
    }));
    CHECK(cluster.Get("30") == "token");
    CHECK(cluster.Get("z") == "<none>");
  }
}

}  // namespace
}  // namespace orrery
