#include "tests/cluster/methods/method_scene.h"

#include <doctest/doctest.h>

#include "api/pd/moment.h"
#include "faults/cluster/sim_cluster.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "server/node/store_data.h"
#include "server/node_layers.h"
#include "server/redis/cluster/door_name.h"
#include "storage/store_directory.h"
#include "workloads/requests/message_fields.h"
#include "workloads/requests/modelled_methods.h"

namespace orrery {
namespace {

using Stage = MethodScene::Stage;

constexpr Duration kCallTimeout = seconds(1);

Cluster::Options OptionsOf(Stage stage) {
  if (stage == Stage::kUninitialised) return {.stores = 1, .founders = 1};
  if (stage == Stage::kTwoVoters) return {.stores = 2, .founders = 2};
  if (stage == Stage::kOneSpare) return {.stores = 2, .founders = 1};
  const auto configure = [](StoreConfig& config) {
    config.placement.plans = false;
    const std::string& tikv = config.doors.at(kTikvDoor);
    config.doors[kRedisDoor] = tikv.substr(0, tikv.rfind(':')) + ":6379";
  };
  return {.stores = 1, .founders = 1, .placement = true, .replicas = 1, .tikv_doors = true, .configure = configure};
}

/// Null if the request names no type.
std::unique_ptr<google::protobuf::Message> ResponseTo(const SampleRequest& request, const Bytes& answer) {
  if (request.response == nullptr) return nullptr;
  std::unique_ptr<google::protobuf::Message> response = NewMessage(request.response);
  ORRERY_ASSERT_THAT(response->ParseFromString(answer), request.response->full_name());
  return response;
}

StoreData& DataOfFirstStore(Cluster& cluster) {
  return LayersOf(*cluster.world().NodeOf(NodeId(1))).value().data;
}

}  // namespace

Status FailureIn(const SampleRequest& request, const Bytes& answer) {
  const auto response = ResponseTo(request, answer);
  if (response == nullptr) return Status::Ok();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  response->GetReflection()->ListFields(*response, &fields);
  const auto has = [&](std::string_view name) {
    return std::ranges::any_of(fields, [name](const auto* field) { return field->name() == name; });
  };
  constexpr std::string_view kFailures[] = {"region_error", "error",    "errors", "other_error",
                                            "failure",      "outdated", "code"};
  const bool lacks_success = request.response->FindFieldByName("succeed") != nullptr && !has("succeed");
  if (!lacks_success && std::ranges::none_of(kFailures, has)) return Status::Ok();
  return {StatusCode::kConflict, "the response holds a failure: " + response->ShortDebugString()};
}

class MethodScene::Process final : public Node {
 public:
  explicit Process(Runtime& own)
      : network(own.network), transport({own.scheduler, own.domain, network, own.probes, own.random}), rpc(transport) {}
  void RequestStop() override {}

  AnswerLoser network;
  RpcTransport transport;
  RpcClient rpc;
  Task call;
};

MethodScene::MethodScene(Stage stage) : cluster_(OptionsOf(stage)) {
  sim::World& world = cluster_.world();
  world.AddNode(NodeIdOf(kCaller.store), [](Runtime& runtime) { return std::make_unique<Process>(runtime); },
                {.has_engine = false});
  world.Boot(NodeIdOf(kCaller.store));
  cluster_.ExpectForgedRequests();
  cluster_.ExpectTimeAhead(minutes(2));  // The sample of AdvanceTime does that.
  Ask(KvMethod::kIdentify);
  if (stage == Stage::kUninitialised) return;
  REQUIRE(cluster_.Initialise().ok());
  REQUIRE(cluster_.Put("old", "1").ok());
  target_ = cluster_.AwaitLeader();
  if (stage != Stage::kServing) return;
  REQUIRE(cluster_.Finalize().ok());
  // This makes PD record its era now. Otherwise it would do so by itself, during a later request.
  Ask(PdAdminMethod::kJudgeMoment, {EncodePd(Moment())});
}

MethodScene::~MethodScene() = default;

MethodScene::Process& MethodScene::process() {
  return static_cast<Process&>(*cluster_.world().NodeOf(NodeIdOf(kCaller.store)));
}

AnswerLoser& MethodScene::network() {
  return process().network;
}

void MethodScene::Begin(RpcMethod method, const SampleRequest& request, std::optional<MethodEffect> effect) {
  result_.reset();
  cluster_.world().RunInNode(NodeIdOf(kCaller.store), [&](Runtime& runtime) {
    process().call = runtime.domain.Spawn("call", [this, &runtime, method, request, effect] {
      const auto refusal_in = [&](const Bytes& answer) -> std::optional<RegionRefusal> {
        const auto response = ResponseTo(request, answer);
        const errorpb::Error* const error = response == nullptr ? nullptr : RegionErrorIn(*response);
        return error == nullptr ? std::nullopt : std::optional(RefusalOf(*error));
      };
      Router stores({target_}, runtime.addresses);
      result_ =
          Caller(runtime, process().rpc)
              .Call(stores, {.method = method, .bytes = request.bytes, .effect = effect, .refusal_in = refusal_in},
                    Deadline::After(runtime.clock.Now(), kCallTimeout));
    });
  });
}

RpcReply MethodScene::AwaitLoss() {
  cluster_.world().RunUntil([this] { return network().lost().has_value(); }, kCallTimeout);
  return network().lost().value_or(Status(StatusCode::kTimeout, "no answer has arrived"));
}

void MethodScene::Disconnect() {
  cluster_.world().RunInNode(NodeIdOf(kCaller.store), [this](Runtime&) { network().Disconnect(); });
}

Result<Bytes> MethodScene::Finish() {
  cluster_.world().RunUntil([this] { return result_.has_value(); }, 2 * kCallTimeout);
  REQUIRE(result_.has_value());
  return *result_;
}

Bytes MethodScene::Ask(RpcMethod method, const SampleRequest& request) {
  Begin(method, request);
  const Result<Bytes> answer = Finish();
  const Status status = answer.ok() ? FailureIn(request, *answer) : answer.status();
  REQUIRE_MESSAGE(status.ok(), std::string(FindMethod(method.number())->name), ": ", status.ToString());
  return *answer;
}

Timestamp MethodScene::Now() {
  return Timestamp(DecodePd<uint64_t>(Ask(PdMethod::kTimestamps, {EncodePd(TakeRequest())})).value());
}

const Region& MethodScene::RegionOf(RegionId id) {
  return DataOfFirstStore(cluster_).store().peers().at(id)->region();
}

Incarnation MethodScene::incarnation() {
  return DataOfFirstStore(cluster_).directory().ident().incarnation;
}

ObservedState MethodScene::Observe() {
  ObservedState state;
  for (const StoreId store : cluster_.simulated().stores()) ObserveStore(cluster_.world(), store, state);
  return state;
}

}  // namespace orrery
