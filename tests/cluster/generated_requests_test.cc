// Generated requests against one store, without replication, faults or other clients, and how they find their region.
// Other seeds:
//
//   orrery_requests_test --rand-seed=7

#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>

#include <map>
#include <set>

#include "api/proto/tikvpb.pb.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/cluster/sim_observer.h"
#include "faults/scenario/knobs.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "tests/cluster/cluster_fixture.h"
#include "workloads/requests/admin_requests.h"
#include "workloads/requests/episode_runner.h"
#include "workloads/requests/message_fields.h"
#include "workloads/requests/region_channel.h"
#include "workloads/requests/requests_workload.h"

namespace orrery::faults {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

/// The methods of api/methods.h that no generator sends, and why.
std::map<RpcMethod, std::string> UngeneratedMethods() {
  const std::string between_stores = "only stores may send it, and they trust each other; every run does";
  const std::string changes_cluster = "it changes the cluster, which invariants must know of: ";
  return {
      {KvMethod::kInitialise, changes_cluster + "every run begins with it"},
      {ClusterMethod::kAdopt, changes_cluster + "the scenario joining sends it"},
      {PdAdminMethod::kServiceSafePoint, changes_cluster + "the workload safe-points sends it"},
      {PdAdminMethod::kGcSafePoint, changes_cluster + "the workload safe-points sends it"},
      {PdAdminMethod::kCreateKeyspace, changes_cluster + "the workload metadata sends it"},
      {PdAdminMethod::kDeleteKeyspace, changes_cluster + "the workload metadata sends it"},
      {PdAdminMethod::kBeginKeyspaceDeletion, changes_cluster + "the workload metadata sends it"},
      {PdAdminMethod::kSkipRevisions, changes_cluster + "the workload etcd sends it"},
      {PdAdminMethod::kAdvanceTime, "it breaks the invariant of the cluster's time on purpose: time_test.cc sends it"},
      {TrafficMethod::kLimit, changes_cluster + "the workload key-limits sends it"},
      {ClusterMethod::kPrepareVersion, changes_cluster + "the workload upgrade sends it"},
      {ClusterMethod::kFinalizeVersion, changes_cluster + "the workload upgrade sends it"},
      {ClusterMethod::kAdmit, changes_cluster + "every store sends it"},
      {ClusterMethod::kSettings, changes_cluster + "the workload settings sends it"},
      {AccessMethod::kChange, changes_cluster + "the workload access sends it"},
      {ClusterMethod::kEtcd, "it carries a second protocol, which the workload etcd generates and models"},
      {StoreMethod::kPin, "it pauses the raw writes of a region: the workload backup sends it"},
      {StoreMethod::kCoprocessor, "its plan is a second protocol, which the workload sql-types generates and models"},
      {StoreMethod::kConfirmTerms, between_stores},
      {PdMethod::kRegister, between_stores},
      {PdMethod::kStoreHeartbeat, between_stores},
      {PdMethod::kRegionHeartbeat, between_stores},
      {TxnDriverMethod::kWait, between_stores},
      {TxnDriverMethod::kGarbage, between_stores},
      {TxnDriverMethod::kReportGcBlockers, between_stores},
      {ClusterMethod::kRegisterStore, between_stores},
      {ClusterMethod::kReportStore, between_stores},
      {ClusterMethod::kReportRegions, between_stores},
      {ClusterMethod::kCheckAddress, between_stores},
      {ClusterMethod::kSpace, between_stores},
      {ClusterMethod::kMerge, between_stores},
      {ClusterMethod::kForward, between_stores},
      {RedisMethod::kTell, between_stores},
      {RedisMethod::kPushes, between_stores},
      {RedisMethod::kForward, between_stores},
  };
}

/// The methods of tikvpb.Tikv that have no native twin of their name, and where they are sent.
std::map<std::string, std::string> GrpcOnlyMethods() {
  return {
      {"KVPessimisticRollback", "it is KvPessimisticRollback"},
      {"BatchCommands", "it carries most generated requests"},
      {"CoprocessorStream", "it carries some requests of the workload sql-types"},
      {"BatchCoprocessor", "it carries some requests of the workload sql-types"},
      {"KvGC", "it changes the cluster's safe point: the workload safe-points sends it"},
      {"SplitRegion", "it changes the cluster: the workload routing splits"},
      {"IsAlive", "its answer is constant"},
  };
}

class SingleStore : public Cluster {
 public:
  SingleStore(bool grpc, uint64_t seed)
      : Cluster({.stores = 1,
                 .clients = 1,
                 .placement = true,
                 .tikv_clients = grpc,
                 .driver = {.replicas = 1, .versions_kept = hours(1)},
                 .options = DrawStoreOptions(Random(seed), false),
                 .finalized = true},
                {.choices = {.seed = seed}}) {
    simulated().Initialise();
    REQUIRE(world().RunUntil([this] { return simulated().initialised(); }, minutes(5)) ==
            sim::RunOutcome::kConditionMet);
  }

  void RunClient(const std::function<void(WorkloadClient&)>& body) {
    const SimObserver observer(simulated(), simulated().shape(), [](Duration span) { return span; });
    const auto run = [&](ClientHost& host) {
      WorkloadClient client{.runtime = host.runtime(),
                            .kv = host.kv(),
                            .index = 0,
                            .random = Random(7),
                            .pd = &host.pd(),
                            .transactions = &host.transactions(),
                            .retention = hours(1),
                            .observer = &observer,
                            .rpc = &host.rpc(),
                            .pd_gateway = host.pd_gateway()};
      body(client);
    };
    REQUIRE(RunOnClients({run}, minutes(50)));
  }
};

Deadline InAMinute(WorkloadClient& client) {
  return Deadline::After(client.runtime.clock.Now(), minutes(1));
}

/// What the checked requests have exercised.
struct RequestCoverage {
  void Note(const ModelledMethod& method, const Message& request, const StoreAnswer& answer) {
    (answer.rejection ? rejected : served).insert(method.method);
    const auto note = [this](const Message& part) {
      for (int i = 0; i < part.GetDescriptor()->field_count(); ++i) {
        const FieldDescriptor& field = *part.GetDescriptor()->field(i);
        const bool has = field.is_repeated() ? part.GetReflection()->FieldSize(part, &field) > 0
                                             : part.GetReflection()->HasField(part, &field);
        (has ? present : absent).insert(field.full_name());
      }
    };
    ForEachMessage(request, note);
    ForEachMessage(*answer.response, note);
  }

  void CheckFieldsOf(const Descriptor& type) const {
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor& field = *type.field(i);
      if (RequestGenerator::Skips(field)) continue;
      CHECK_MESSAGE(present.contains(field.full_name()), field.full_name());
      if (field.message_type() != nullptr) CheckFieldsOf(*field.message_type());
    }
  }

  std::set<StoreMethod> served;
  std::set<StoreMethod> rejected;
  std::set<std::string> present;
  std::set<std::string> absent;
};

EpisodePlan PlanOfEpisode(uint32_t number, Random& random) {
  EpisodePlan plan{.area = {.mode = number % 4 == 0 ? KeyMode::kRaw : KeyMode::kTransactional,
                            .v2 = random.Chance(0.7),
                            .prefix = kGeneratedKeyPrefix + std::to_string(number) + "/"},
                   .requests = 40,
                   .single_store = true};
  if (plan.area.v2 && random.Chance(0.7)) plan.area.keyspace.id = 1 + number;
  plan.independent_locks = random.Chance(0.1);
  plan.splits = random.Chance(0.08);
  return plan;
}

void RunEpisodes(bool grpc, uint32_t episodes, RequestCoverage& coverage) {
  constexpr uint32_t kReportedFailuresMax = 10;
  const uint64_t seed = doctest::getContextOptions()->rand_seed * uint64_t{2} + (grpc ? 1 : 0);
  SingleStore store(grpc, seed);
  store.RunClient([&](WorkloadClient& client) {
    EpisodeRunner runner;
    for (uint32_t number = 0, failures = 0; number < episodes && failures < kReportedFailuresMax; ++number) {
      Random random = Random(seed).Split(number);
      EpisodePlan plan = PlanOfEpisode(number, random);
      plan.listener = std::bind_front(&RequestCoverage::Note, &coverage);
      const Status status = runner.Run(client, plan, random, InAMinute(client));
      CHECK_MESSAGE(status.ok(), status.ToString());
      failures += status.ok() ? 0 : 1;
    }
  });
  CHECK(store.ProbeCount("workload.requests.episode_completed") >= episodes * 9 / 10);
  CHECK(store.ProbeCount("workload.requests.at_region_borders") > 0);
}

TEST_CASE("Generated requests: a store answers as the models do, natively and over gRPC") {
  RequestCoverage coverage;
  RunEpisodes(false, 600, coverage);
  RunEpisodes(true, 200, coverage);
  for (const ModelledMethod& method : ModelledMethods()) {
    INFO(std::string(MethodName(method.method)));
    CHECK(coverage.served.contains(method.method));
    CHECK((coverage.rejected.contains(method.method) || method.method == StoreMethod::kMvccGetByStartTs));
    coverage.CheckFieldsOf(*method.request);
  }
  for (const char* error : {"locked", "conflict", "already_exist", "commit_ts_expired", "txn_not_found",
                            "assertion_failed", "primary_mismatch", "txn_lock_not_found"}) {
    CHECK_MESSAGE(coverage.present.contains(std::string("kvrpcpb.KeyError.") + error), error);
  }
  for (const char* field : {"PrewriteResponse.min_commit_ts", "PrewriteResponse.one_pc_commit_ts", "MvccInfo.values",
                            "MvccWrite.has_overlapped_rollback", "PessimisticLockKeyResult.locked_with_conflict_ts",
                            "CleanupResponse.commit_version", "RawCASResponse.succeed", "RawScanResponse.more",
                            "GetRequest.key", "PrewriteRequest.mutations", "CommitRequest.start_version"}) {
    CHECK_MESSAGE(coverage.present.contains(std::string("kvrpcpb.") + field), field);
    CHECK_MESSAGE(coverage.absent.contains(std::string("kvrpcpb.") + field), field);
  }
}

TEST_CASE("Generated requests: administrative ones get a well-formed answer or a clear error") {
  constexpr uint64_t kRequestsOfEach = 100;
  for (const bool grpc : {false, true}) {
    SingleStore(grpc, doctest::getContextOptions()->rand_seed).RunClient([](WorkloadClient& client) {
      const Random random(doctest::getContextOptions()->rand_seed);
      for (const RpcMethod method : GeneratedAdminMethods()) {
        uint64_t answered = 0;
        for (uint64_t i = 0; i < kRequestsOfEach; ++i) {
          const Status status = SendAdminRequest(client, method, random.Split(i), InAMinute(client));
          CHECK_MESSAGE(status.code() != StatusCode::kCorruption, status.ToString());
          answered += status.ok() ? 1 : 0;
        }
        CHECK_MESSAGE(answered >= kRequestsOfEach / 2, std::string(FindMethod(method.number())->name));
      }
    });
  }
}

TEST_CASE("Generated requests: every method is generated, or listed with a reason") {
  std::multiset<RpcMethod> known;
  for (const ModelledMethod& method : ModelledMethods()) known.insert(method.method);
  for (const RpcMethod method : GeneratedAdminMethods()) known.insert(method);
  for (const auto& [method, reason] : UngeneratedMethods()) known.insert(method);
  std::map<std::string, std::string> names = GrpcOnlyMethods();
  for (const MethodInfo& method : kMethodTable) {
    CHECK_MESSAGE(known.count(RpcMethod(method.number)) == 1, std::string(method.name));
    CHECK(names.emplace(method.name, "").second);
  }
  const auto& service = *tikvpb::BatchCommandsRequest::descriptor()->file()->FindServiceByName("Tikv");
  for (int i = 0; i < service.method_count(); ++i) {
    CHECK_MESSAGE(names.contains(service.method(i)->name()), service.method(i)->name());
  }
  for (const auto& entry : GrpcOnlyMethods()) {
    CHECK_MESSAGE(service.FindMethodByName(entry.first) != nullptr, entry.first);
  }
}

TEST_CASE("Generated requests: the workload reports data that its requests did not write") {
  SingleStore(false, 1).RunClient([](WorkloadClient& client) {
    RequestsWorkload workload({.clients = 1});
    const auto run = [&](uint64_t ordinal) {
      workload.Run(client, {.ordinal = ordinal, .kind = OperationKind::kPut, .detail = ordinal});
    };
    for (uint64_t ordinal = 1; ordinal <= 10; ++ordinal) run(ordinal);
    CHECK(workload.Judge().verdict == LawReport::Verdict::kHolds);
    for (uint64_t ordinal = 1; ordinal <= 10; ++ordinal) run(ordinal);  // On the keys of the first ten.
    CHECK(workload.Judge().law == RequestsWorkload::kInvariant);
  });
}

TEST_CASE("Generated requests: a reader that pushes or resolves the locks of an episode causes no alarm") {
  SingleStore store(false, 1);
  store.RunClient([](WorkloadClient& client) {
    const auto read_locked_key = [&](const ModelledMethod&, const Message& request, const StoreAnswer&) {
      const auto* const prewrite = dynamic_cast<const kvrpcpb::PrewriteRequest*>(&request);
      if (prewrite == nullptr || prewrite->mutations().empty()) return;
      const Deadline soon = Deadline::After(client.runtime.clock.Now(), milliseconds(100));
      const Timestamp now = client.transactions->Now(InAMinute(client)).value();
      client.transactions->At(now).Get(prewrite->mutations(0).key(), soon).status().IgnoreError();
    };
    EpisodeRunner runner;
    for (uint32_t number = 0; number < 50; ++number) {
      const EpisodePlan plan{.area = {.prefix = kGeneratedKeyPrefix + std::to_string(number) + "/"},
                             .requests = 40,
                             .listener = read_locked_key};
      const Status status = runner.Run(client, plan, Random(number), InAMinute(client));
      CHECK_MESSAGE(status.code() != StatusCode::kCorruption, status.ToString());
    }
  });
  CHECK(store.ProbeCount("workload.requests.lock_met_by_other") > 0);
}

TEST_CASE("RegionChannel: it finds a region that was split, although the store that it asks first is cut off") {
  Cluster cluster({.clients = 1, .placement = true});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  cluster.world().RunFor(seconds(3));
  cluster.world().Partition({NodeId(1)}, {NodeId(2), NodeId(3)});
  cluster.world().RunFor(seconds(10));
  REQUIRE(cluster.RunOnClients({[](ClientHost& host) {
    const Deadline soon = host.DeadlineIn(seconds(30));
    const RegionId child(host.pd().GetIds(1, soon).value());
    REQUIRE(host.admin().Split(RowKey(KeyMode::kRaw, Keyspace(), "m"), child, soon).ok());
    WorkloadClient client{host.runtime(), host.kv(), 0, Random(1)};
    client.rpc = &host.rpc();
    client.transactions = &host.transactions();
    RegionChannel::Routes routes{.answered = StoreId(1)};
    RegionChannel channel(client, routes, {.mode = KeyMode::kRaw}, Random(2), host.DeadlineIn(seconds(10)));
    kvrpcpb::RawGetRequest request;
    request.set_key("a");
    const Bytes row = RowKey(KeyMode::kRaw, Keyspace(), "a");
    const auto delivery = channel.Send(ModelledMethodOf(StoreMethod::kRawGet), request, row, row + '\0');
    CHECK(delivery.answer.status().ToString() == "OK");
  }}));
}

}  // namespace
}  // namespace orrery::faults
