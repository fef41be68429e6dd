#include "client/txn/region_caller.h"

#include <doctest/doctest.h>

#include <set>
#include <string_view>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

using BentSites = std::set<std::string_view>;

/// Always takes the rare path at some sites.
class BendingProbes final : public Probes {
 public:
  explicit BendingProbes(BentSites sites) : sites_(std::move(sites)) {}
  void Hit(const char*) override {}
  bool Buggify(const char* site, double) override { return sites_.contains(site); }

 private:
  BentSites sites_;
};

/// Sends one prewrite, and tells whether the caller is warned that it may have an effect.
class PrewriteSender final : public Node {
 public:
  PrewriteSender(Runtime& real, BentSites sites, std::optional<bool>& maybe_done)
      : probes_(std::move(sites)),
        runtime_{real.scheduler, real.domain, real.clock,     real.random, real.network, real.streams, real.disk,
                 real.offload,   real.rocks,  real.addresses, probes_,     real.log,     real.process},
        transport_(RpcEnvironment::Of(runtime_)),
        rpc_(transport_),
        caller_(runtime_, rpc_, {.stores = {kTarget}}),
        task_(real.domain.Spawn("prewrite", [this, &maybe_done] { maybe_done = Send(); })) {}
  void RequestStop() override {}

 private:
  static constexpr StoreId kTarget{1};

  bool Send() {
    const Region region{.id = kFirstRegion, .members = {{.peer = PeerId(1), .life = {.store = kTarget}}}};
    const auto route = std::make_shared<RegionCache::Route>(
        RegionCache::Route{.region = region, .router = Router({kTarget}, runtime_.addresses)});
    kvrpcpb::PrewriteRequest request;
    kvrpcpb::PrewriteResponse response;
    bool maybe_done = false;
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), seconds(1));
    CHECK_FALSE(caller_.Ask(route, StoreMethod::kKvPrewrite, request, response, deadline, &maybe_done).ok());
    return maybe_done;
  }

  BendingProbes probes_;
  Runtime runtime_;
  RpcTransport transport_;
  RpcClient rpc_;
  RegionCaller caller_;
  Task task_;
};

std::optional<bool> PrewriteMayBeDone(const BentSites& sites) {
  std::optional<bool> maybe_done;
  sim::World world({});
  world.AddNode(NodeId(2),
                [&](Runtime& runtime) { return std::make_unique<PrewriteSender>(runtime, sites, maybe_done); },
                {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(5));
  return maybe_done;
}

TEST_CASE("RegionCaller: a request that never left may have an effect only if a copy of it was kept") {
  CHECK(PrewriteMayBeDone({"rpc.client.queue_full"}) == false);
  CHECK(PrewriteMayBeDone({"rpc.client.queue_full", "client.txn.old_request"}) == true);
}

TEST_CASE("RegionCaller: attempts grow longer although the only member's region is looked up again between them") {
  constexpr StoreId kStore{1};
  constexpr Duration kAttempt = milliseconds(40);
  class Host final : public Node {
   public:
    Host(Runtime& runtime, const std::function<void(Runtime&, RpcTransport&)>& run)
        : transport_(RpcEnvironment::Of(runtime)),
          task_(runtime.domain.Spawn("host", [this, &runtime, run] { run(runtime, transport_); })) {}
    void RequestStop() override {}

   private:
    RpcTransport transport_;
    Task task_;
  };
  const auto serve = [&](Runtime& runtime, RpcTransport& transport) {
    RpcServer server(transport, {});
    server.Register(StoreMethod::kKvGet, "get", [&](const RpcContext&, ByteView) {
      runtime.scheduler.SleepFor(3 * kAttempt);
      return RpcReply(Bytes());
    });
    runtime.scheduler.SleepFor(minutes(1));
  };
  Status answer(StatusCode::kEpochNotMatch, "not asked yet");
  const auto ask = [&](Runtime& runtime, RpcTransport& transport) {
    RpcClient rpc(transport);
    RegionCaller caller(runtime, rpc, {.stores = {kStore}, .attempt_timeout = kAttempt});
    const Region region{.id = kFirstRegion, .members = {{.peer = PeerId(1), .life = {.store = kStore}}}};
    const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(3));
    while (answer.code() == StatusCode::kEpochNotMatch) {
      const auto route = std::make_shared<RegionCache::Route>(
          RegionCache::Route{.region = region, .router = Router({kStore}, runtime.addresses)});
      kvrpcpb::GetRequest request;
      kvrpcpb::GetResponse response;
      answer = caller.Ask(route, StoreMethod::kKvGet, request, response, deadline);
    }
  };
  sim::World world({});
  world.AddNode(NodeId(1), [&](Runtime& at) { return std::make_unique<Host>(at, serve); }, {.has_engine = false});
  world.AddNode(NodeId(2), [&](Runtime& at) { return std::make_unique<Host>(at, ask); }, {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(5));
  CHECK(answer.ok());
}

}  // namespace
}  // namespace orrery
