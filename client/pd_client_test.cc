#include "client/pd_client.h"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/cluster_api.h"
#include "client/settings_client.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

/// A member of the placement driver that fails with the given codes, in turn.
class FailingPd final : public Node {
 public:
  FailingPd(Runtime& runtime, RpcMethod method, const std::vector<StatusCode>& codes)
      : transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
    server_.Register(method, "scripted", [this, &codes](const RpcContext&, ByteView) {
      return RpcReply(Status(codes.at(answered_++), "scripted"));
    });
  }
  void RequestStop() override {}

 private:
  size_t answered_ = 0;
  RpcTransport transport_;
  RpcServer server_;
};

/// A member of the placement driver. One of an earlier release lacks the method for settings.
class ReleasedPd final : public Node {
 public:
  ReleasedPd(Runtime& runtime, bool is_old, bool leads) : transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
    const auto answer = [leads](const RpcContext&, ByteView) {
      return RpcReply(leads ? Status::Ok() : Status(StatusCode::kNotLeader, "scripted"));
    };
    server_.Register(PdMethod::kTimestamps, "scripted", answer);
    if (!is_old) server_.Register(ClusterMethod::kSettings, "scripted", answer);
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcServer server_;
};

class PdTestCaller final : public Node {
 public:
  PdTestCaller(Runtime& runtime, std::function<void(PdClient&, Deadline)> call,
               std::vector<StoreId> members = {StoreId(1)})
      : transport_(RpcEnvironment::Of(runtime)), rpc_(transport_), pd_(runtime, rpc_, std::move(members)) {
    caller_ = runtime.domain.Spawn("caller", [this, &runtime, call = std::move(call)] {
      call(pd_, Deadline::After(runtime.clock.Now(), seconds(5)));
    });
  }
  PdTestCaller(Runtime& runtime, RpcMethod method, std::optional<StatusCode>& outcome,
               std::vector<StoreId> members = {StoreId(1)})
      : PdTestCaller(
            runtime,
            [method, &outcome](PdClient& pd, Deadline deadline) { outcome = pd.Ask(method, "", deadline).code(); },
            std::move(members)) {}
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  PdClient pd_;
  Task caller_;
};

StatusCode OutcomeOfPdAnswers(const std::vector<StatusCode>& codes, RpcMethod method = ClusterMethod::kSettings) {
  std::optional<StatusCode> outcome;
  sim::World world({.choices = {.seed = 1}});
  world.AddNode(NodeId(1), [&](Runtime& runtime) { return std::make_unique<FailingPd>(runtime, method, codes); },
                {.has_engine = false});
  world.AddNode(NodeId(2), [&](Runtime& runtime) { return std::make_unique<PdTestCaller>(runtime, method, outcome); },
                {.has_engine = false});
  world.BootAll();
  world.RunUntil([&] { return outcome.has_value(); }, seconds(10));
  return outcome.value();
}

/// A leader that refuses every change in the words that release 0.4.0 has for an unknown setting.
class PdWithoutSettings final : public Node {
 public:
  explicit PdWithoutSettings(Runtime& runtime) : transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
    server_.Register(ClusterMethod::kSettings, "scripted", [](const RpcContext&, ByteView body) {
      const clusterpb::Settings request = ParseClusterMessage<clusterpb::Settings>(body).value();
      if (request.settings().empty()) return RpcReply(Status::Ok());
      return RpcReply(Status(StatusCode::kInvalidArgument,
                             "there is no setting \"" + request.settings(0).name() + "\"; there are replicas"));
    });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcServer server_;
};

TEST_CASE("ChangeSettings: a setting that an old leader does not know asks for finalizing, unless it is misspelt") {
  const auto change = [](const std::string& name) {
    std::optional<Status> outcome;
    sim::World world({.choices = {.seed = 1}});
    world.AddNode(NodeId(1), [](Runtime& runtime) { return std::make_unique<PdWithoutSettings>(runtime); },
                  {.has_engine = false});
    const auto call = [&](PdClient& pd, Deadline deadline) {
      outcome = ChangeSettings(pd, {{name, "1"}}, deadline).status();
    };
    world.AddNode(NodeId(2), [&](Runtime& runtime) { return std::make_unique<PdTestCaller>(runtime, call); },
                  {.has_engine = false});
    world.BootAll();
    world.RunUntil([&] { return outcome.has_value(); }, seconds(10));
    return outcome.value();
  };
  for (const char* name : {"versions_kept_ms", "auth.required"}) {
    const Status refusal = change(name);
    CHECK(refusal.code() == StatusCode::kConflict);
    CHECK(refusal.message().ends_with("run `orrery ctl upgrade finalize` first"));
  }
  CHECK(change("versions_kept").code() == StatusCode::kInvalidArgument);
}

TEST_CASE("PdClient: only the leader can say that the placement driver lacks a method") {
  for (const uint64_t old : {1, 2}) {
    for (const uint64_t leader : {1, 2}) {
      std::optional<StatusCode> outcome;
      sim::World world({.choices = {.seed = 1}});
      for (const uint64_t id : {1, 2}) {
        world.AddNode(NodeId(id),
                      [=](Runtime& runtime) { return std::make_unique<ReleasedPd>(runtime, id == old, id == leader); },
                      {.has_engine = false});
      }
      const auto make_caller = [&](Runtime& runtime) {
        return std::make_unique<PdTestCaller>(runtime, ClusterMethod::kSettings, outcome,
                                              std::vector{StoreId(1), StoreId(2)});
      };
      world.AddNode(NodeId(3), make_caller, {.has_engine = false});
      world.BootAll();
      world.RunUntil([&] { return outcome.has_value(); }, seconds(10));
      CHECK(outcome == (old == leader ? StatusCode::kVersionMismatch : StatusCode::kOk));
    }
  }
}

TEST_CASE("PdClient: a refusal of a later attempt does not deny the effect of an earlier one") {
  for (const StatusCode refusal : {StatusCode::kVersionMismatch, StatusCode::kNoSpace}) {
    CHECK(OutcomeOfPdAnswers({StatusCode::kUnknownOutcome, refusal}) == StatusCode::kUnknownOutcome);
    CHECK(OutcomeOfPdAnswers({StatusCode::kBusy, refusal}) == refusal);
  }
  // This answer tells the caller about the state, which includes the earlier attempt.
  CHECK(OutcomeOfPdAnswers({StatusCode::kUnknownOutcome, StatusCode::kNotFound}) == StatusCode::kNotFound);
}

TEST_CASE("PdClient: a request that its own lost attempt contradicts has an unknown outcome") {
  const std::vector<RpcMethod> methods = {PdAdminMethod::kCreateKeyspace, PdAdminMethod::kCancel,
                                          PdMethod::kChangeRegion};
  for (const RpcMethod method : methods) {
    for (const StatusCode refusal : {StatusCode::kAlreadyExists, StatusCode::kNotFound, StatusCode::kConflict}) {
      CHECK(OutcomeOfPdAnswers({StatusCode::kUnknownOutcome, refusal}, method) == StatusCode::kUnknownOutcome);
      CHECK(OutcomeOfPdAnswers({StatusCode::kBusy, refusal}, method) == refusal);
    }
  }
}

}  // namespace
}  // namespace orrery
