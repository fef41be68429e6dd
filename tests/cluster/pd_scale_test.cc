// What many regions cost the placement driver and the stores that report them.

#include <doctest/doctest.h>

#include <algorithm>

#include "api/cluster_api.h"
#include "api/txn_driver_api.h"
#include "faults/inject/message_filters.h"
#include "pd/service/pd_leader.h"
#include "sim/heap_account.h"
#include "sim/interpose/interpose.h"
#include "tests/cluster/large_scene.h"

namespace orrery {
namespace {

void BeginAsleep(LargeScene& scene, uint64_t regions) {
  REQUIRE(scene.Found().ok());
  REQUIRE(scene.Set({{"balance_leaders", "false"}}).ok());
  REQUIRE(scene.SplitInto(regions).ok());
  REQUIRE(scene.Await("all sleep", minutes(1), [&] { return scene.IsSettled() && scene.AwakeReplicas() == 0; }).ok());
}

void PassTime(LargeScene& scene, Duration span) {
  CHECK(scene.Await("time stands still", span, [] { return false; }).code() == StatusCode::kTimeout);
}

TEST_CASE("PD at scale: a garbage report costs no allocation for each region, and a new leader few requests") {
  constexpr uint64_t kRegions = 200;
  constexpr uint32_t kReports = 100;
  LargeScene scene(3, 1);
  BeginAsleep(scene, kRegions);
  const auto allocations = [&] {
    uint64_t count = 0;
    scene.cluster().world().RunInNode(NodeIdOf(scene.PdStore()),
                                      [&](Runtime&) { count = sim::HeapAccount::Allocations(); });
    return count;
  };
  const uint64_t before = allocations();
  REQUIRE(scene.AskPd(TxnDriverMethod::kGarbage, Encode(GarbageReport()), kReports).ok());
  const uint64_t each = (allocations() - before) / kReports;
  CHECK(each < kRegions / 4);
  CHECK((each > 0) == sim::SetPlacement(sim::Placement::kPlain, 0));  // Under a sanitizer nothing is counted.

  const uint64_t requests = scene.cluster().ProbeCount("server.agent.reports_sent");
  scene.cluster().Crash(scene.PdStore());
  REQUIRE(scene.Await("PD knows all leaders", seconds(10), [&] { return scene.KnowsAllLeaders(); }).ok());
  CHECK(scene.cluster().ProbeCount("server.agent.reports_sent") - requests < kRegions / 10);
}

TEST_CASE("PD at scale: a store whose reports of regions get no answer is still heard") {
  LargeScene scene(3, 1);
  REQUIRE(scene.Found().ok());
  REQUIRE(scene.SplitInto(12).ok());
  REQUIRE(scene.Await("leaders are spread", minutes(1), [&] { return scene.IsSettled(); }).ok());
  const sim::RuleId lost =
      scene.cluster().world().Filter({}, {}, faults::DropMethod(RpcMethod(ClusterMethod::kReportRegions).number()));
  const StoreId old_leader = scene.PdStore();
  scene.cluster().Crash(old_leader);
  REQUIRE(scene.Await("PD has a leader", seconds(10), [&] { return scene.Pd() != nullptr; }).ok());
  const auto is_any_silent = [&] {
    return std::ranges::any_of(scene.Pd()->coordinator()->view().stores(), [&](const auto& store) {
      return store.first != old_leader && store.second.silent >= seconds(4);
    });
  };
  CHECK(scene.Await("a store is silent", seconds(20), is_any_silent).code() == StatusCode::kTimeout);
  CHECK_FALSE(scene.KnowsAllLeaders());
  scene.cluster().world().Heal(lost);
  CHECK(scene.Await("PD knows all leaders", seconds(10), [&] { return scene.KnowsAllLeaders(); }).ok());
}

TEST_CASE("PD at scale: it hears that a member has caught up, though the region sleeps again at once") {
  LargeScene scene(3, 1);
  BeginAsleep(scene, 4);
  const StoreId away(scene.PdStore().value() % 3 + 1);
  scene.cluster().Crash(away);
  PassTime(scene, seconds(16));  // The regions have just been reported as sleeping without it.
  REQUIRE(scene.AwakeReplicas() == 0);
  REQUIRE_FALSE(scene.IsSettled());
  scene.cluster().Boot(away);
  CHECK(scene.Await("no member lags", seconds(20), [&] { return scene.IsSettled(); }).ok());
}

TEST_CASE("PD at scale: too many reports, or a malformed one, are refused together") {
  LargeScene scene(3, 1);
  REQUIRE(scene.Found().ok());
  const auto ask = [&](const clusterpb::ReportRegionsRequest& request) {
    return scene.AskPd(ClusterMethod::kReportRegions, request.SerializeAsString());
  };
  clusterpb::ReportRegionsRequest request;
  request.add_reports(EncodePd(RegionReport{.region = {.id = RegionId(99)}}));  // By no member.
  const Result<Bytes> answer = ask(request);
  REQUIRE(answer.ok());
  CHECK(ParseClusterMessage<clusterpb::ReportRegionsResponse>(*answer)->refused_size() == 1);
  clusterpb::ReportRegionsRequest many;
  for (size_t i = 0; i <= kRegionReportsMax; ++i) many.add_reports(request.reports(0));
  CHECK(ask(many).code() == StatusCode::kInvalidArgument);
  request.add_reports("nonsense");
  CHECK(ask(request).code() == StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace orrery
