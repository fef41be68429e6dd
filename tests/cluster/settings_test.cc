// The cluster's settings and requirements, with stores whose flags differ.

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "client/settings_client.h"
#include "runtime/stream.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "server/redis/cluster/door_name.h"
#include "tests/cluster/ailing_cluster.h"

namespace orrery {
namespace {

/// What the operator adds to the flags of each store, by id. Those of store 0 count for all.
using StoreFlags = std::map<uint64_t, std::function<void(StoreConfig&)>>;

/// A finalized cluster of three stores with a Redis password and encryption. A fourth store has not started yet.
class GovernedCluster : public AilingCluster {
 public:
  explicit GovernedCluster(std::shared_ptr<StoreFlags> own = std::make_shared<StoreFlags>())
      : AilingCluster(OptionsWith(own), StoreId(4)), flags(*own) {
    REQUIRE(cluster.Finalize().ok());
    Pass(seconds(5));
  }

  void Restart(uint64_t store) {
    if (IsUp(store)) cluster.Crash(StoreId(store));
    cluster.Boot(StoreId(store));
  }
  bool IsUp(uint64_t store) { return world().IsUp(NodeId(store)); }
  StoreData& DataOf(uint64_t store) { return LayersOf(*world().NodeOf(NodeId(store))).value().data; }
  Status Set(const ClusterSettings& changes) {
    Status status;
    Ask([&](PdClient& pd, AdminClient&, Deadline deadline) {
      status = ChangeSettings(pd, changes, deadline).status();
    });
    return status;
  }
  bool ServesRedis(uint64_t store) {
    bool connects = false;
    Ask([&](PdClient&, AdminClient&, Deadline deadline) {
      connects = Operator().streams.Connect(faults::RedisAddressOf(StoreId(store)), deadline).ok();
    });
    return connects;
  }
  /// Returns the status of a read that one store sends to another.
  Status ReadAsStore(uint64_t from, uint64_t to) {
    Status status(StatusCode::kTimeout, "no answer");
    const NodeLayers layers = LayersOf(*world().NodeOf(NodeId(from))).value();
    Runtime& runtime = layers.data.runtime();
    const Task task = runtime.domain.Spawn("read", [&] {
      const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(4));
      status = layers.services.client().Call(Endpoint{NodeId(to)}, StoreMethod::kRawGet, "", deadline).status();
    });
    Pass(seconds(5));
    return status;
  }
  void RunInvariants(Duration span) { cluster.simulated().RunChecked(span, nullptr); }

  StoreFlags& flags;

 private:
  static Cluster::Options OptionsWith(const std::shared_ptr<StoreFlags>& flags) {
    return {.stores = 4, .configure = [flags](StoreConfig& config) {
              config.doors[kRedisDoor] = faults::RedisAddressOf(config.store);
              config.redis_password = "secret";
              config.declared.is_encrypted = true;
              if (flags->contains(0)) flags->at(0)(config);
              if (flags->contains(config.store.value())) flags->at(config.store.value())(config);
            }};
  }
};

void ForgetPassword(StoreConfig& config) {
  config.redis_password.clear();
}

void KeepForOneSecond(StoreConfig& config) {
  config.placement.versions_kept = seconds(1);
  config.declared.stated_settings.insert("versions_kept_ms");
}

TEST_CASE("Cluster settings: a store with a short retention follows the cluster, also while it leads PD") {
  GovernedCluster test;
  test.flags[1] = KeepForOneSecond;
  test.Restart(1);
  test.Pass(seconds(5));
  test.SetMaintenance(2, true);
  test.SetMaintenance(3, true);
  test.Pass(seconds(40));
  REQUIRE(test.PdLeader() == 1);
  test.Ask([](PdClient& pd, AdminClient&, Deadline deadline) {
    const GcOverview gc = pd.Call<GcOverview>(PdAdminMethod::kGc, Bytes(), deadline).value();
    CHECK(gc.now_ms - PhysicalMs(gc.safe_point) >= 600'000);
  });
  CHECK(test.Problems() == Kinds{"maintenance", "setting_differs"});
}

TEST_CASE("Cluster settings: a change reaches every store, and outlasts a start without PD") {
  GovernedCluster test;
  REQUIRE(test.Set({{"split_bytes", "70000"}, {"redis.standalone", "true"}}).ok());
  test.Pass(seconds(3));
  for (uint64_t store = 1; store <= 3; ++store) CHECK(test.DataOf(store).config().placement.split_bytes == 70000);
  for (uint64_t store = 1; store <= 3; ++store) test.cluster.Crash(StoreId(store));
  test.Restart(3);
  test.Pass(seconds(3));
  CHECK(test.DataOf(3).config().redis_standalone);
  CHECK(test.ServesRedis(3));
}

TEST_CASE("Requirements: a new store without one exits, and cannot be made a member meanwhile") {
  GovernedCluster test;
  test.flags[4] = [](StoreConfig& config) { config.declared.is_encrypted = false; };
  test.cluster.ExpectExit(StoreId(4), StatusCode::kWrongTarget);
  const sim::RuleId cut = test.world().Filter({NodeId(4)}, {}, [](Channel, Bytes& message) {
    return message.find("encryption") == Bytes::npos;  // Only its question to PD is lost.
  });
  test.Restart(4);
  test.Pass(seconds(2));
  CHECK_FALSE(test.cluster.Change({StoreId(4)}, {}).ok());
  CHECK(test.DataOf(4).store().peers().empty());
  test.world().Heal(cut);
  test.RunInvariants(seconds(10));
  CHECK_FALSE(test.IsUp(4));
  CHECK(test.cluster.Overview().stores.size() == 3);
}

TEST_CASE("Requirements: a store that restarts without one serves nobody, even while PD cannot judge it") {
  GovernedCluster test;
  for (uint64_t store = 1; store <= 3; ++store) test.cluster.Crash(StoreId(store));
  test.flags[1] = ForgetPassword;
  test.cluster.ExpectExit(StoreId(1), StatusCode::kWrongTarget);
  test.Restart(1);
  test.Pass(seconds(20));
  CHECK_FALSE(test.ServesRedis(1));
  CHECK(test.cluster.Page(StoreId(1), "/status").find("check its settings") != std::string::npos);
  test.Restart(2);
  test.RunInvariants(seconds(20));
  CHECK_FALSE(test.IsUp(1));
}

TEST_CASE("Requirements: one that is lifted while a store is down does not keep it out") {
  GovernedCluster test;
  test.cluster.Crash(StoreId(1));
  REQUIRE(test.Set({{"redis.password", "false"}}).ok());
  test.flags[1] = ForgetPassword;
  test.Restart(1);
  test.RunInvariants(seconds(10));
  CHECK(test.ServesRedis(1));
  CHECK(test.Set({{"redis.password", "true"}}).code() == StatusCode::kConflict);
}

TEST_CASE("Requirements: one ends when all stores start without it") {
  GovernedCluster test;
  for (uint64_t store = 1; store <= 3; ++store) test.cluster.Crash(StoreId(store));
  test.flags[0] = ForgetPassword;
  test.Restart(1);
  test.Restart(2);
  test.RunInvariants(seconds(30));
  CHECK_FALSE(test.ServesRedis(1));
  CHECK(test.ReadAsStore(2, 1).code() == StatusCode::kBusy);
  test.Restart(3);
  test.RunInvariants(seconds(20));
  for (uint64_t store = 1; store <= 3; ++store) CHECK(test.ServesRedis(store));
}

TEST_CASE("Admission: a request for keys that has waited through a pause is refused, also from a store") {
  GovernedCluster test;
  CHECK(test.ReadAsStore(2, 1).code() != StatusCode::kBusy);
  test.world().PauseFor(NodeId(1), seconds(3));
  test.Pass(milliseconds(100));
  CHECK(test.ReadAsStore(2, 1).code() == StatusCode::kBusy);
}

TEST_CASE("Health: a PD that tolerates fewer losses than the data is a warning, until its size follows the replicas") {
  GovernedCluster test;
  REQUIRE(test.Set({{"pd_members", "1"}}).ok());
  test.Pass(seconds(40));
  CHECK(test.Problems() == Kinds{"few_pd_members"});
  REQUIRE(test.Set({{"pd_members", "auto"}}).ok());
  test.Pass(seconds(60));
  CHECK(test.Problems().empty());
}

TEST_CASE(
    "Settings invariant: plain replicas in an encrypted cluster, and a store with values of its own, are reported") {
  GovernedCluster test;
  test.cluster.ExpectViolation();
  SUBCASE("a requirement") {
    test.flags[1] = [](StoreConfig& config) { config.declared.is_encrypted = false; };
    test.world().Partition({NodeId(1)}, {}, sim::Symmetry::kBothWays);
    test.Restart(1);
    test.RunInvariants(seconds(5));
    CHECK(test.cluster.simulated().oracle().verdict().law == "requirement-met");
  }
  SUBCASE("a setting") {
    const_cast<StoreConfig&>(test.DataOf(1).config()).placement.split_bytes = 70000;
    test.cluster.simulated().OnHealed();
    test.RunInvariants(seconds(30));
    CHECK(test.cluster.simulated().oracle().verdict().law == "settings-followed");
  }
}

}  // namespace
}  // namespace orrery
