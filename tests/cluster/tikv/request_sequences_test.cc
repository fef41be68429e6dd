#include <google/protobuf/descriptor.h>

#include <array>
#include <nlohmann/json.hpp>
#include <set>

#include "api/keys/txn_key.h"
#include "api/limits.h"
#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/reflection.pb.h"
#include "api/proto/tikvpb.pb.h"
#include "api/protocol/http/http_fetch.h"
#include "api/region.h"
#include "api/timestamp.h"
#include "tests/cluster/tikv/routing_client.h"
#include "txn/coprocessor/testing/recorded.h"
#include "workloads/requests/modelled_methods.h"
#include "workloads/requests/request_generator.h"

// Concurrent clients run transactions in several keyspaces, abandon some, and mix in every gRPC method that the cluster
// serves, with boundary values. Then background jobs run, and all stores restart. Properties:
//   - every request gets a well-formed response, and no store exits;
//   - every method succeeds at least once, so that the test gets past its validation;
//   - a keyspace that no request names keeps its data.
// Other seeds: --test-case='gRPC sequences*' --rand-seed=7

namespace orrery::tikv_scene {
namespace {

namespace pb = google::protobuf;

constexpr Keyspace kBystanderKeyspace{2};
constexpr std::array kSequenceKeyspaces = {Keyspace{0}, Keyspace{1}, Keyspace{kKeyspaceMax - 1}};

std::vector<Bytes> SequenceKeys() {
  return {Bytes(1, '\0'), "a", "abcd", "\xff\xfe", Bytes(kKeyBytesMax, 'k')};
}

/// The names under which requests hold back garbage collection. The generator adds others.
std::vector<Bytes> ServiceNames() {
  return {"backup", "gc_worker", Bytes(1, '\0'), Bytes(256, 'n'), "\xff\xfe\"\n", "raft"};
}

/// What consecutive requests have in common, so that they form a valid transaction.
struct RequestSubject {
  Keyspace keyspace;
  bool v2 = false;          ///< Required for any keyspace but the default one.
  std::vector<Bytes> keys;  ///< Without prefixes. The first is the primary.
  uint64_t start = 0;
  uint64_t for_update = 0;  ///< Zero: optimistic.
};

/// A gRPC method, or one command of BatchCommands.
struct ServedMethod {
  const pb::MethodDescriptor* method = nullptr;
  const pb::FieldDescriptor* command = nullptr;
  bool at_pd = false;

  std::string Path() const { return "/" + method->service()->full_name() + "/" + method->name(); }
  const pb::Descriptor& Input() const { return command == nullptr ? *method->input_type() : *command->message_type(); }
};

/// By name. Stores assert at start that reflection describes every method that they register.
std::map<std::string, ServedMethod> ListServedMethods(RoutingClient& client) {
  std::map<std::string, ServedMethod> methods;
  grpc::reflection::v1::ServerReflectionRequest list;
  list.set_list_services("");
  for (const std::string port : {faults::kStorePort, faults::kPdTxnPort, faults::kPdRawPort, faults::kPdV2Port}) {
    const auto listed =
        client
            .Send(1, port, "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", {list.SerializeAsString()})
            .As<grpc::reflection::v1::ServerReflectionResponse>();
    for (const auto& entry : listed.list_services_response().service()) {
      const pb::ServiceDescriptor& service = *pb::DescriptorPool::generated_pool()->FindServiceByName(entry.name());
      for (int i = 0; i < service.method_count(); ++i) {
        methods.emplace(service.method(i)->full_name(),
                        ServedMethod{.method = service.method(i), .at_pd = port != faults::kStorePort});
      }
    }
  }
  ServedMethod batch = methods.at("tikvpb.Tikv.BatchCommands");
  methods.erase(batch.method->full_name());
  const pb::Descriptor& commands = *tikvpb::BatchCommandsRequest::Request::descriptor();
  for (int i = 0; i < commands.field_count(); ++i) {
    batch.command = commands.field(i);
    methods.emplace(batch.command->full_name(), batch);
  }
  return methods;
}

bool HasAnyErrorField(const pb::Message& message) {
  const pb::Reflection& fields = *message.GetReflection();
  std::vector<const pb::FieldDescriptor*> present;
  fields.ListFields(message, &present);
  return std::any_of(present.begin(), present.end(), [&](const pb::FieldDescriptor* field) {
    if (field->name().find("error") != std::string::npos) return true;
    if (field->message_type() == nullptr || field->is_map()) return false;
    return HasAnyErrorField(field->is_repeated() ? fields.GetRepeatedMessage(message, field, 0)
                                                 : fields.GetMessage(message, field));
  });
}

/// The state that the clients of one seed share.
class SequenceRun {
 public:
  SequenceRun(Cluster& cluster, uint64_t seed, Bytes plan) : cluster_(cluster), random_(seed), plan_(std::move(plan)) {}

  void Discover(RoutingClient& client) {
    methods_ = ListServedMethods(client);
    for (const auto& [name, method] : methods_) names_.push_back(name);
  }

  /// One transaction, with other methods between its steps.
  void RunTransaction(RoutingClient& client) {
    RequestSubject subject = NewSubject(client);
    if (last_start_ != 0 && random_.Chance(0.15)) subject.start = last_start_;  // Perhaps in another keyspace.
    last_start_ = subject.start;
    if (random_.Chance(0.8)) RollBackLocks(client, subject);
    for (const std::string step : {"KvPessimisticLock", "KvPrewrite", "KvTxnHeartBeat", "KvCommit"}) {
      if (step == "KvPessimisticLock" && subject.for_update == 0) continue;
      for (const Bytes& key : subject.keys) Ask(client, "tikvpb.Tikv." + step, subject, key, 0.01);
      for (int i = 0; i < 3; ++i) {
        const std::string name = DrawOneOf(random_, names_);
        const Bytes key = DrawOneOf(random_, subject.keys);
        Ask(client, name, subject, key, DrawOneOf(random_, std::array{0.05, 0.3}));
      }
      if (random_.Chance(0.1)) return;  // The client dies.
    }
  }

  /// Sends every method with boundary values, then without until it has succeeded.
  void CoverEveryMethod(RoutingClient& client) {
    for (const std::string& name : names_) {
      RequestSubject subject = NewSubject(client);
      for (const double chance : {0.2, 0.6}) Ask(client, name, subject, subject.keys.front(), chance);
      for (int attempt = 0; attempt < 100 && !succeeded_.contains(name); ++attempt) {
        subject = NewSubject(client);
        subject.keys = {"unused " + std::to_string(subject.start)};
        const char* before = name.ends_with("GetOperator") ? "pdpb.PD.SplitRegions" : "tikvpb.Tikv.KvPrewrite";
        if (name.ends_with("LeaseRevoke")) before = "etcdserverpb.Lease.LeaseGrant";
        if (name.ends_with("KV.Compact")) before = "etcdserverpb.KV.Put";
        if (attempt % 2 == 1) Ask(client, before, subject, subject.keys.front(), 0);
        Ask(client, name, subject, subject.keys.front(), 0);
        client.Sleep(milliseconds(attempt));
      }
      CHECK_MESSAGE(succeeded_.contains(name), name);
    }
  }

 private:
  RequestSubject NewSubject(RoutingClient& client) {
    RequestSubject subject;
    subject.keyspace = DrawOneOf(random_, kSequenceKeyspaces);
    subject.v2 = subject.keyspace.id != 0 || random_.Chance(0.3);
    std::set<Bytes> keys;
    for (uint64_t n = 1 + random_.Below(3); n > 0; --n) keys.insert(DrawOneOf(random_, SequenceKeys()));
    subject.keys.assign(keys.begin(), keys.end());
    subject.start = client.Now();
    if (random_.Chance(0.5)) subject.for_update = subject.start;
    return subject;
  }

  /// Otherwise abandoned locks would soon make every transaction fail at its first step.
  void RollBackLocks(RoutingClient& client, RequestSubject owner) {
    for (const Bytes& key : owner.keys) {
      kvrpcpb::MvccGetByKeyRequest request;
      request.mutable_context()->set_api_version(kvrpcpb::V2);
      request.set_key(PlainKey(KeyMode::kTransactional, owner.keyspace, key));
      owner.start =
          client.AskStore<kvrpcpb::MvccGetByKeyResponse>("MvccGetByKey", Memcomparable(request.key()), request)
              .info()
              .lock()
              .start_ts();
      if (owner.start != 0) Ask(client, "tikvpb.Tikv.KvBatchRollback", owner, key, 0);
    }
  }

  /// For requests to the region of `key`. They never name a key of another keyspace than the subject's.
  RequestGenerator GeneratorFor(RoutingClient& client, bool for_pd, KeyMode mode, const RequestSubject& subject,
                                const Bytes& key) {
    const auto spelled = [&](const Bytes& bare, uint32_t keyspaces_on = 0) {
      const Bytes plain = subject.v2 ? PlainKey(mode, Keyspace{subject.keyspace.id + keyspaces_on}, bare) : bare;
      return for_pd && (subject.v2 || mode == KeyMode::kTransactional) ? Memcomparable(plain) : plain;
    };
    const pdpb::GetRegionResponse found = client.Locate(RowKey(mode, subject.keyspace, key));
    kvrpcpb::Context route = ContextOf(found);
    route.set_api_version(subject.v2 ? kvrpcpb::V2 : kvrpcpb::V1);
    route.set_keyspace_id(subject.keyspace.id);
    const bool at_follower = random_.Chance(0.05);
    if (at_follower) *route.mutable_peer() = found.region().peers(0);
    std::vector<Bytes> all;
    std::vector<Bytes> in_region;
    for (const Bytes& each : subject.keys) {
      const Bytes row = RowKey(mode, subject.keyspace, each);
      all.push_back(spelled(each));
      if (RangesOverlap(found.region().start_key(), found.region().end_key(), row, row + '\0'))
        in_region.push_back(all.back());
    }
    const size_t longest = mode == KeyMode::kRaw ? kKeyBytesMax : kTxnKeyBytesMax;
    const std::vector<Bytes> odd = {"", spelled(""), spelled(key) + '\x80', spelled(Bytes(longest, '\xff')),
                                    spelled(Bytes(longest + 1, '\xff'))};
    const uint64_t start = subject.start;
    const uint64_t now = client.Now();
    const uint64_t second = MakeTimestamp(1000, 0).value();
    const std::vector<uint64_t> past = {now - 5 * second, now - 3600 * second};
    const std::vector<uint64_t> region = {route.region_id()};
    const std::vector<uint64_t> lock_ttls = {0, 3000, UINT64_MAX};
    RequestGenerator generator(
        Random(random_.NextU64()),
        {.keys = in_region,
         .boundary_keys = odd,
         .begin = spelled(key),
         .end = subject.v2 ? spelled("", 1) : Bytes(),
         .boundary_begins = odd,
         .boundary_ends = odd,
         .timestamps = {start, start + 1, now, now},
         .route = route,
         .numbers = {{"replica_read", {at_follower ? 1U : 0U}},
                     {"commit_version", {now, now, start + 1}},
                     {"max_commit_ts", {0}},
                     {"assertion", {kvrpcpb::None}},
                     {"lock_ttl", lock_ttls},
                     {"advise_lock_ttl", lock_ttls},
                     {"ttl", {1, 3}},
                     {"ttls", {1, 3}},
                     {"cluster_id", {0}},
                     {"lease", {0}},
                     {"safe_point", past},
                     {"target", past},
                     {"region_id", region},
                     {"regions_id", region},
                     {"ids", region},
                     {"tp", {103}},
                     {"table_regions", {0}}},
         .texts = {{"data", {plan_}},
                   {"service_id", ServiceNames()},
                   {"barrier_id", ServiceNames()},
                   {"name", {"DEFAULT"}},
                   {"resource_group_name", {"default"}},
                   {"value", {"", "\xff", Bytes(255, '\xff'), Bytes(256, '\xff'), Bytes(3000, '\xff')}}},
         .boundary_numbers = {0, 1, 1000, kLogicalMax + 1, INT32_MAX, UINT32_MAX, INT64_MAX / 1000 - 1, INT64_MAX,
                              uint64_t{1} << 63, UINT64_MAX - 1, UINT64_MAX, start - 1, start, start + 1,
                              now + second}});
    generator.Impose(all, subject.for_update);
    return generator;
  }

  std::unique_ptr<pb::Message> NewRequest(const ServedMethod& served, RequestGenerator& generator,
                                          double boundary_chance) {
    std::unique_ptr<pb::Message> request = NewMessage(&served.Input());
    generator.Fill(*request, {}, boundary_chance);
    if (served.command == nullptr) return request;
    auto batch = std::make_unique<tikvpb::BatchCommandsRequest>();
    batch->add_request_ids(DrawOneOf(random_, std::array<uint64_t, 2>{0, UINT64_MAX}));
    pb::Message& entry = *batch->add_requests();
    entry.GetReflection()->MutableMessage(&entry, served.command)->CopyFrom(*request);
    return batch;
  }

  /// Sends one call to the region of `key`.
  void Ask(RoutingClient& client, const std::string& name, RequestSubject subject, const Bytes& key,
           double boundary_chance) {
    const ServedMethod& served = methods_.at(name);
    KeyMode mode = KeyMode::kTransactional;
    if (served.Path().starts_with("/schedulerpb")) {  // Only for transactional clients of API V1.
      subject.v2 = false;
      subject.keyspace = Keyspace();
    } else if (served.at_pd ? random_.Chance(0.3) : served.Input().name().starts_with("Raw")) {
      mode = KeyMode::kRaw;
    }
    RequestGenerator generator = GeneratorFor(client, served.at_pd, mode, subject, key);
    const std::unique_ptr<pb::Message> request = NewRequest(served, generator, boundary_chance);
    std::vector<Bytes> messages = {request->SerializeAsString()};
    if (served.method->client_streaming())
      messages.push_back(NewRequest(served, generator, boundary_chance)->SerializeAsString());
    if (name == "etcdserverpb.Watch.Watch") {
      etcdserverpb::WatchRequest answered;  // Not every request of this stream is.
      answered.mutable_create_request()->set_key("a");
      messages.push_back(answered.SerializeAsString());
    }
    const size_t answers = name.ends_with(".Watch") ? 1 : SIZE_MAX;
    const char* v1_port = mode == KeyMode::kRaw ? faults::kPdRawPort : faults::kPdTxnPort;
    const RoutingClient::Answer answer =
        served.at_pd ? client.AskPd(served.Path(), messages, subject.v2 ? faults::kPdV2Port : v1_port, answers)
                     : client.Send(generator.vocabulary().route->peer().store_id(), faults::kStorePort, served.Path(),
                                   messages, answers);
    const auto fail = [&](const std::string& why) {
      FAIL(Bytes(why + ": " + name + " " + request->ShortDebugString().substr(0, 2000)));
    };
    if (!cluster_.world().exits().empty()) fail(cluster_.world().exits().front().reason.ToString());
    if (answer.status.empty() || (answer.status == "0" && answer.messages.empty())) fail("no response");
    const bool sets_quota = name.starts_with("resource_manager.") && !served.method->name().starts_with("Get") &&
                            name.ends_with("ResourceGroup");
    if (sets_quota && answer.status == "12") succeeded_.insert(name);
    for (const Bytes& message : answer.messages) {
      const std::unique_ptr<pb::Message> response = NewMessage(served.method->output_type());
      if (!response->ParseFromString(message)) fail("malformed response");  // Also text that is not UTF-8.
      const bool unsupported = &served.Input() == tikvpb::AnyRequest::descriptor();
      if (unsupported || !HasAnyErrorField(*response)) succeeded_.insert(name);
    }
  }

  Cluster& cluster_;
  Random random_;
  Bytes plan_;
  std::map<std::string, ServedMethod> methods_;
  std::vector<std::string> names_;
  std::set<std::string> succeeded_;
  uint64_t last_start_ = 0;
};

/// By now region boundaries and service names are arbitrary bytes.
void CheckPdPagesAreJson(Cluster& cluster) {
  for (const char* port : {faults::kPdTxnPort, faults::kPdRawPort, faults::kPdV2Port}) {
    for (const std::string name : {"regions", "stores", "members", "health", "status"}) {
      const Result<HttpResponse> page =
          FetchPage(cluster.world().RuntimeOf(kClientNode), cluster.world().NameOf(NodeIdOf(StoreId(2))) + port,
                    "/pd/api/v1/" + name + "?name=%ff", kAnswerBytesMax, Deadline::After(cluster.Now(), seconds(20)));
      REQUIRE(page.ok());
      CHECK_MESSAGE(nlohmann::json::accept(page->body), name);
    }
  }
}

/// Moves the safe point past everything that the clients left, and waits for the stores to act on it.
void CollectAllGarbage(RoutingClient& client) {
  pdpb::GetGCStateResponse state;
  CHECK(state.ParseFromString(client.AskPd("/pdpb.PD/GetGCState", {Bytes()}).messages.at(0)));
  std::vector<Bytes> names = ServiceNames();
  for (const pdpb::GCBarrierInfo& barrier : state.gc_state().gc_barriers()) names.push_back(barrier.barrier_id());
  for (const Bytes& name : names) {
    pdpb::DeleteGCBarrierRequest release;
    release.set_barrier_id(name);
    client.AskPd("/pdpb.PD/DeleteGCBarrier", {release.SerializeAsString()});
  }
  client.Sleep(seconds(3));               // Some timestamps were ahead.
  const uint64_t old = client.Now() - 1;  // Stores still serve the timestamp just before the safe point.
  pdpb::UpdateGCSafePointRequest advance;
  advance.set_safe_point(client.Now());
  const RoutingClient::Answer advanced = client.AskPd("/pdpb.PD/UpdateGCSafePoint", {advance.SerializeAsString()});
  CHECK(advanced.status == "0");
  pdpb::UpdateGCSafePointResponse response;
  CHECK(response.ParseFromString(advanced.messages.at(0)));
  CHECK_MESSAGE(response.new_safe_point() > old, response.ShortDebugString());
  while (!client.ReadKey(kBystanderKeyspace, "a", old).has_error()) client.Sleep(seconds(5));
  client.Sleep(seconds(70));
}

void CheckDataAfterSequences(RoutingClient& client) {
  CHECK(client.ReadKey(kBystanderKeyspace, "a", client.Now()).value() == "untouched");
  for (const Keyspace keyspace : kSequenceKeyspaces) {
    for (const Bytes& key : SequenceKeys()) CHECK(client.ReadKey(keyspace, key, client.Now()).error().abort() == "");
    const Bytes key = "new " + std::to_string(client.Now());
    client.CommitKey(keyspace, key, "written");
    CHECK(client.ReadKey(keyspace, key, client.Now()).value() == "written");
  }
}

void RunSequences(uint64_t seed, const Bytes& plan) {
  constexpr int kTransactionsPerClient = 30;
  CAPTURE(seed);
  Cluster cluster({.seed = seed, .placement = true, .tikv_doors = true});
  cluster.ExpectForgedRequests();
  SequenceRun run(cluster, seed, plan);
  const auto with_clients = [&](size_t count, const std::function<void(RoutingClient&)>& story) {
    const Cluster::Story one = [&](KvClient&, AdminClient&) {
      RoutingClient client(cluster);
      story(client);
    };
    const bool ended = cluster.RunAll(std::vector(count, one), minutes(20));
    for (const sim::NodeExit& exit : cluster.world().exits()) FAIL(exit.reason.ToString());
    REQUIRE(ended);
  };
  REQUIRE(cluster.Initialise().ok());
  with_clients(1, [&](RoutingClient& client) {
    client.CommitKey(kBystanderKeyspace, "a", "untouched");
    run.Discover(client);
  });
  with_clients(3, [&](RoutingClient& client) {
    for (int i = 0; i < kTransactionsPerClient; ++i) run.RunTransaction(client);
  });
  REQUIRE(cluster.Finalize().ok());  // Change feeds need it.
  with_clients(1, [&](RoutingClient& client) {
    run.CoverEveryMethod(client);
    CheckPdPagesAreJson(cluster);
    CollectAllGarbage(client);
    CheckDataAfterSequences(client);
  });
  for (uint64_t store = 1; store <= kStores; ++store) cluster.Crash(StoreId(store));
  for (uint64_t store = 1; store <= kStores; ++store) cluster.Boot(StoreId(store));
  with_clients(1, [&](RoutingClient& client) {
    client.Sleep(seconds(30));
    CheckDataAfterSequences(client);
  });
  CHECK(cluster.watch().violations().empty());
}

}  // namespace

TEST_CASE("gRPC sequences: boundary values in every method stop no store and harm no other keyspace") {
  constexpr uint64_t kSeeds = 4;
  std::vector<cop::Recorded> plans = cop::ReadRecorded();
  std::erase_if(plans, [](const cop::Recorded& plan) { return plan.type != 103; });
  for (uint64_t i = 0; i < kSeeds; ++i) {
    const uint64_t seed = doctest::getContextOptions()->rand_seed * kSeeds + i;
    RunSequences(seed, plans[seed % plans.size()].data);
  }
}

}  // namespace orrery::tikv_scene
