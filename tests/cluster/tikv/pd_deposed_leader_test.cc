#include <doctest/doctest.h>

#include <map>
#include <string>

#include "api/pd/pd_admin_api.h"
#include "tests/cluster/tikv/pd_test_cluster.h"

namespace orrery::faults {
namespace {

/// Pauses and isolates the leader until another member leads. Returns the old one.
StoreId DeposePdLeader(PdTestCluster& test) {
  const StoreId old = test.simulated().oracle().LeaderOf(kPdRegion);
  sim::NodeSet others;
  for (const StoreId store : test.simulated().stores()) {
    if (store != old) others.push_back(NodeIdOf(store));
  }
  test.world().Pause(NodeIdOf(old));
  test.world().Partition({NodeIdOf(old)}, others);
  test.Await([&] {
    const StoreId leader = test.simulated().oracle().LeaderOf(kPdRegion);
    return leader.valid() && leader != old;
  });
  return old;
}

TEST_CASE("PdLeader: a deposed leader does not answer from a state that its successor has changed") {
  PdTestCluster test(false);
  test.world().RunFor(seconds(5));
  const StoreId old = DeposePdLeader(test);
  Timestamp now;
  test.RunClient([&](ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(seconds(30));
    host.pd().Ask(PdAdminMethod::kCreateKeyspace, EncodePd(KeyspaceOverview{.name = "new"}), deadline).value();
    now = host.pd().GetTimestamp(deadline).value();
    const ServiceOrder hold{.service = "backup", .safe_point = now, .lifetime_ms = 60'000};
    host.pd().Ask(PdAdminMethod::kServiceSafePoint, EncodePd(hold), deadline).value();
  });

  std::map<std::string, StatusCode> outcomes;
  test.world().Resume(NodeIdOf(old));
  // It admits requests again after a quarter of an election timeout, long before it finds that it has no quorum.
  test.world().RunFor(milliseconds(300));
  test.RunClient([&](ClientHost& host) {
    std::map<std::string, RpcCall> calls;
    const auto send = [&](const std::string& name, RpcMethod method, const Bytes& request) {
      calls[name] = host.rpc().CallAsync(Endpoint{NodeIdOf(old)}, method, request, host.DeadlineIn(seconds(30)));
    };
    send("list keyspaces", PdAdminMethod::kKeyspaces, Bytes());
    send("list holds", PdAdminMethod::kGc, Bytes());
    send("release the hold", PdAdminMethod::kServiceSafePoint, EncodePd(ServiceOrder{.service = "backup"}));
    send("raise the safe point", PdAdminMethod::kGcSafePoint, EncodePd(now.value()));
    for (auto& [name, call] : calls) outcomes[name] = call.Get().status.code();
  });
  for (const auto& outcome : outcomes) CHECK_MESSAGE(outcome.second == StatusCode::kNotLeader, outcome.first);
}

}  // namespace
}  // namespace orrery::faults
