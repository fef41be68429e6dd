#include "client/caller.h"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "api/access/access_denied.h"
#include "client/inspect.h"
#include "client/pd_client.h"
#include "client/txn/region_caller.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

constexpr StoreId kCalledStore{1};

using CallerBody = std::function<void(Runtime&, RpcClient&)>;
using ScriptedHandler = std::function<RpcReply(Runtime&, size_t request_number)>;

class CallerHost final : public Node {
 public:
  CallerHost(Runtime& runtime, const std::function<void(RpcTransport&)>& run)
      : transport_(RpcEnvironment::Of(runtime)),
        task_(runtime.domain.Spawn("host", [this, run] { run(transport_); })) {}
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  Task task_;
};

/// Runs `body` to its end against store 1, which serves `method` with `handler`. Returns how many requests it got.
/// Store 3 takes the same requests, and never answers.
size_t RunCaller(RpcMethod method, const ScriptedHandler& handler, const CallerBody& body) {
  size_t requests = 0;
  bool has_ended = false;
  sim::World world({.choices = {.seed = 1}});
  const auto add = [&](uint64_t node, const std::function<void(Runtime&, RpcTransport&)>& run) {
    const auto create = [run](Runtime& runtime) {
      return std::make_unique<CallerHost>(runtime, std::bind_front(run, std::ref(runtime)));
    };
    world.AddNode(NodeId(node), create, {.has_engine = false});
  };
  add(1, [&](Runtime& runtime, RpcTransport& transport) {
    RpcServer server(transport);
    server.Register(method, "scripted", [&](const RpcContext&, ByteView) { return handler(runtime, requests++); });
    runtime.scheduler.SleepFor(minutes(60));
  });
  add(3, [&](Runtime& runtime, RpcTransport& transport) {
    RpcServer server(transport);
    server.Register(method, "silent", [&](const RpcContext&, ByteView) {
      runtime.scheduler.SleepFor(minutes(60));
      return RpcReply();
    });
    runtime.scheduler.SleepFor(minutes(60));
  });
  add(2, [&](Runtime& runtime, RpcTransport& transport) {
    RpcClient rpc(transport);
    runtime.scheduler.SleepFor(seconds(1));
    body(runtime, rpc);
    has_ended = true;
  });
  world.BootAll();
  world.RunUntil([&] { return has_ended; }, minutes(10));
  CHECK(has_ended);
  return requests;
}

Deadline InSeconds(Runtime& runtime, int64_t count) {
  return Deadline::After(runtime.clock.Now(), seconds(count));
}

struct ScriptedResult {
  StatusCode code = StatusCode::kOk;
  size_t requests = 0;
  bool is_noted = false;  ///< Whether the caller told the ChangeScope.
};

/// Calls a store that gives these answers in turn, and the last one for ever.
ScriptedResult CallScripted(MethodEffect effect, const std::vector<Status>& answers) {
  ScriptedResult result;
  const auto answer = [&](Runtime&, size_t number) { return answers[std::min(number, answers.size() - 1)]; };
  result.requests = RunCaller(ClusterMethod::kSettings, answer, [&](Runtime& runtime, RpcClient& rpc) {
    ChangeScope scope;
    const CallRequest request{.method = ClusterMethod::kSettings, .effect = effect};
    result.code = Caller(runtime, rpc).Call(kCalledStore, request, InSeconds(runtime, 5)).code();
    result.is_noted = scope.Conclude(Status(StatusCode::kConflict, "later")).code() == StatusCode::kUnknownOutcome;
    CHECK(rpc.has_sent_change() == (effect != MethodEffect::kRead));
  });
  return result;
}

Status Scripted(StatusCode code) {
  return {code, "scripted"};
}

TEST_CASE("Caller: a call past busy answers ends with the first other answer, or as busy at the deadline") {
  using enum StatusCode;
  const auto call = [](size_t busy_answers, StatusCode then) {
    StatusCode code = kOk;
    const auto answer = [&](Runtime&, size_t number) { return Scripted(number < busy_answers ? kBusy : then); };
    const size_t requests = RunCaller(ClusterMethod::kSettings, answer, [&](Runtime& runtime, RpcClient& rpc) {
      Caller caller(runtime, rpc);
      code = caller.CallPastBusy(kCalledStore, {ClusterMethod::kSettings}, InSeconds(runtime, 5)).status.code();
    });
    return std::pair(code, requests);
  };
  CHECK(call(3, kConflict) == std::pair(kConflict, size_t{4}));
  CHECK(call(0, kNotLeader) == std::pair(kNotLeader, size_t{1}));
  CHECK(call(SIZE_MAX, kConflict).first == kBusy);
}

TEST_CASE("Caller: a process that is busy at first is still inspected and identified") {
  const auto busy_twice = [](Bytes payload) {
    return [payload](Runtime&, size_t number) {
      return number < 2 ? RpcReply(Scripted(StatusCode::kBusy)) : RpcReply(payload);
    };
  };
  CHECK(RunCaller(ClusterMethod::kInspect, busy_twice(Bytes()), [](Runtime& runtime, RpcClient& rpc) {
          CHECK(InspectProcesses(runtime, rpc, {kCalledStore}, InSeconds(runtime, 5)).at(kCalledStore).ok());
        }) == 3);
  CHECK(RunCaller(KvMethod::kIdentify, busy_twice(Encode(IdentifyResponse())), [](Runtime& runtime, RpcClient& rpc) {
          CHECK(IdentifyStores(runtime, rpc, {kCalledStore}, InSeconds(runtime, 5)).at(kCalledStore).ok());
        }) == 3);
}

TEST_CASE("Caller: a silent store does not keep a call to all from asking a busy store again") {
  constexpr StoreId kSilentStore{3};
  const auto answer = [](Runtime&, size_t number) { return number < 2 ? Scripted(StatusCode::kBusy) : Status::Ok(); };
  const size_t requests = RunCaller(ClusterMethod::kSettings, answer, [&](Runtime& runtime, RpcClient& rpc) {
    const ChangeScope scope;
    const CallRequest request{.method = ClusterMethod::kSettings, .effect = MethodEffect::kIdempotent};
    const auto answers = Caller(runtime, rpc)
                             .CallAll(std::vector{kSilentStore, kCalledStore, kCalledStore}, request,
                                      InSeconds(runtime, 5), [](ByteView) { return Result<bool>(true); });
    CHECK(answers.at(kCalledStore).ok());
    CHECK(answers.at(kSilentStore).code() == StatusCode::kUnknownOutcome);
    CHECK(scope.Conclude(Scripted(StatusCode::kConflict)).code() == StatusCode::kUnknownOutcome);
  });
  CHECK(requests == 3);
}

TEST_CASE("Caller: the effect of a method decides what a failure after a lost answer means") {
  using enum StatusCode;
  struct Row {
    Status refusal;
    StatusCode of_read;
    StatusCode of_idempotent;
  };
  for (const Row& row : std::vector<Row>{{Scripted(kBusy), kTimeout, kUnknownOutcome},
                                         {Scripted(kNotLeader), kTimeout, kUnknownOutcome},
                                         {Scripted(kUnknownOutcome), kTimeout, kUnknownOutcome},
                                         {AccessDenied("revoked"), kInvalidArgument, kUnknownOutcome},
                                         {Scripted(kVersionMismatch), kVersionMismatch, kUnknownOutcome},
                                         {Scripted(kNoSpace), kNoSpace, kUnknownOutcome},
                                         {Scripted(kNotFound), kNotFound, kNotFound}}) {
    INFO(row.refusal.ToString());
    const std::vector<Status> answers = {Scripted(kUnknownOutcome), row.refusal};
    const ScriptedResult read = CallScripted(MethodEffect::kRead, answers);
    CHECK(read.code == row.of_read);
    CHECK_FALSE(read.is_noted);
    const ScriptedResult idempotent = CallScripted(MethodEffect::kIdempotent, answers);
    CHECK(idempotent.code == row.of_idempotent);
    CHECK(idempotent.is_noted);
    CHECK(CallScripted(MethodEffect::kRepeatMayFail, answers).code == kUnknownOutcome);
    const ScriptedResult single = CallScripted(MethodEffect::kAtMostOnce, answers);
    CHECK(single.code == kUnknownOutcome);
    CHECK(single.requests == 1);
  }
}

TEST_CASE("Caller: a first answer that is final is definite, and is not asked for again") {
  for (const MethodEffect effect :
       {MethodEffect::kIdempotent, MethodEffect::kRepeatMayFail, MethodEffect::kAtMostOnce}) {
    for (const Status& refusal : {AccessDenied("never allowed"), Scripted(StatusCode::kNoSpace),
                                  Scripted(StatusCode::kAlreadyExists), Scripted(StatusCode::kVersionMismatch)}) {
      const ScriptedResult result = CallScripted(effect, {refusal});
      CHECK(result.code == refusal.code());
      CHECK(result.requests == 1);
      CHECK_FALSE(result.is_noted);
    }
  }
}

TEST_CASE("PdClient: a change that is only refused until its deadline may still be delivered") {
  const auto refuse = [](Runtime&, size_t) { return Scripted(StatusCode::kNotLeader); };
  RunCaller(PdMethod::kDrainStore, refuse, [](Runtime& runtime, RpcClient& rpc) {
    PdClient pd(runtime, rpc, {kCalledStore});
    CHECK(pd.ChangeStore(PdMethod::kDrainStore, StoreId(4), InSeconds(runtime, 2)).code() ==
          StatusCode::kUnknownOutcome);
  });
}

TEST_CASE("Caller: attempts grow or not as the method's class of timeout says") {
  const auto slow = [](Runtime& runtime, size_t) {
    runtime.scheduler.SleepFor(milliseconds(1500));
    return RpcReply(Bytes());
  };
  const auto attempts_until = [&](RpcMethod method, StatusCode expected) {
    return RunCaller(method, slow, [&](Runtime& runtime, RpcClient& rpc) {
      CHECK(Caller(runtime, rpc).Call(kCalledStore, {method}, InSeconds(runtime, 20)).code() == expected);
    });
  };
  CHECK(attempts_until(KvMethod::kIdentify, StatusCode::kTimeout) > 10);
  CHECK(attempts_until(KvMethod::kRegions, StatusCode::kOk) == 4);
  CHECK(attempts_until(KvMethod::kChecksum, StatusCode::kOk) == 1);
  CHECK(attempts_until(RedisMethod::kPushes, StatusCode::kOk) == 1);
}

TEST_CASE("RegionCaller: requests whose deadlines allow only two attempts each still leave a dead route") {
  const auto silent = [](Runtime& runtime, size_t) {
    runtime.scheduler.SleepFor(minutes(30));
    return RpcReply(Bytes());
  };
  RunCaller(StoreMethod::kKvGet, silent, [](Runtime& runtime, RpcClient& rpc) {
    // Three members need six unanswered attempts. All three are the silent store here.
    const RegionMember member{.peer = PeerId(1), .life = {.store = kCalledStore}};
    const auto route = std::make_shared<RegionCache::Route>(
        RegionCache::Route{.region = {.id = kFirstRegion, .members = {member, member, member}},
                           .router = Router({kCalledStore}, runtime.addresses)});
    RegionCaller regions(runtime, rpc, {.stores = {kCalledStore}});
    std::vector<StatusCode> codes;
    for (int i = 0; i < 3; ++i) {
      kvrpcpb::GetRequest request;
      kvrpcpb::GetResponse response;
      codes.push_back(regions.Ask(route, StoreMethod::kKvGet, request, response, InSeconds(runtime, 2)).code());
    }
    CHECK(codes == std::vector{StatusCode::kTimeout, StatusCode::kTimeout, StatusCode::kEpochNotMatch});
  });
}

TEST_CASE("RpcServer: a retryable error after a handler's change is an unknown outcome") {
  const std::vector<StatusCode> codes = {StatusCode::kNotLeader, StatusCode::kTimeout, StatusCode::kConflict};
  const auto fail = [&](Runtime&, size_t number) {
    if (number >= codes.size()) ChangeScope::NoteChange();
    return RpcReply(Scripted(codes[number % codes.size()]), "hint");
  };
  RunCaller(PdMethod::kDrainStore, fail, [&](Runtime& runtime, RpcClient& rpc) {
    std::vector<StatusCode> answers;
    for (size_t i = 0; i < 2 * codes.size(); ++i) {
      const RpcReply reply =
          Caller(runtime, rpc).CallOnce(kCalledStore, {PdMethod::kDrainStore}, InSeconds(runtime, 5));
      CHECK(reply.payload == "hint");
      answers.push_back(reply.status.code());
    }
    CHECK(answers == std::vector{codes[0], codes[1], codes[2], StatusCode::kUnknownOutcome, StatusCode::kUnknownOutcome,
                                 StatusCode::kConflict});
  });
}

TEST_CASE("Retry: it tries at least once, never pauses beyond the deadline, and returns the most telling reason") {
  RunCaller(KvMethod::kStatus, {}, [](Runtime& runtime, RpcClient&) {
    int attempts = 0;
    const auto numbered = [&] { return NextTry::Later({StatusCode::kBusy, std::to_string(++attempts)}); };
    CHECK(Retry(runtime, Backoff::Every(seconds(1)), InSeconds(runtime, 0), numbered).message() == "1");

    attempts = 0;
    const Deadline deadline = InSeconds(runtime, 10);
    CHECK(Retry(runtime, {seconds(1), seconds(100)}, deadline, numbered).message() == "4");
    CHECK(runtime.clock.Now() < deadline.at() + seconds(1));

    // The second attempt is cut short by the deadline.
    for (const StatusCode last : {StatusCode::kBusy, StatusCode::kUnknownOutcome}) {
      attempts = 0;
      const Status result = Retry(runtime, Backoff::Every(seconds(1)), InSeconds(runtime, 2), [&] {
        if (attempts == 0) return numbered();
        runtime.scheduler.SleepFor(seconds(2));
        return NextTry::Later({last, "cut short"});
      });
      CHECK(result == (last == StatusCode::kBusy ? Status(last, "1") : Status(last, "cut short")));
    }

    const Deadline soon = InSeconds(runtime, 1);
    CHECK(PollUntil(runtime, seconds(5), soon, [&] { return soon.PassedAt(runtime.clock.Now()); }));
    CHECK_FALSE(PollUntil(runtime, seconds(5), soon, [] { return false; }));
  });
}

}  // namespace
}  // namespace orrery
