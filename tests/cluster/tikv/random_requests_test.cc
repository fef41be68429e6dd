#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include "api/keys/keys.h"
#include "runtime/base/random.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/tikv/tikv_scene.h"
#include "txn/coprocessor/testing/recorded.h"
#include "workloads/requests/modelled_methods.h"
#include "workloads/requests/request_generator.h"

// Every method of the protocol gets well-formed requests that make little sense: each is answered, and no store ends.
// Random bytes would hardly get past the parser, so requests are drawn from their types. Other seeds:
//
//   orrery_tikv_test --test-case='*random requests*' --rand-seed=7

namespace orrery::tikv_scene {
namespace {

namespace pb = google::protobuf;

constexpr int kRounds = 60;
constexpr int kRequestsInRound = 100;

/// Fills in messages with few different keys and timestamps, so that requests meet, and with the limits of numbers.
class RequestDraw {
 public:
  explicit RequestDraw(uint64_t seed) : random_(seed), recorded_(cop::ReadRecorded()) {}

  template <class Values>
  auto Any(const Values& values) {
    return DrawOneOf(random_, values);
  }

  /// What most requests of a round are about.
  void Aim(const kvrpcpb::Context& region, uint64_t now, KeyMode mode) {
    region_ = region;
    now_ = now;
    mode_ = mode;
  }

  std::unique_ptr<pb::Message> Draw(const pb::Descriptor* type) {
    const bool v2 = random_.Chance(0.2);
    region_.set_api_version(v2 ? kvrpcpb::V2 : kvrpcpb::V1);
    std::vector<Bytes> keys = {"a", "b", "c", Bytes("t\x80\0\0\0\0\0\0\1_r\x80\0\0\0\0\0\0\1", 19), "u"};
    const Bytes key = Any(keys);
    for (Bytes& each : keys) each = v2 ? PlainKey(mode_, Keyspace(), each) : each;
    const std::vector<Bytes> odd = {"",
                                    Bytes(1, '\0'),
                                    Bytes(9, '\xff'),
                                    Bytes(5000, 'k'),
                                    Memcomparable(key),
                                    RowKey(mode_, Keyspace(), key),
                                    PlainKey(mode_, Keyspace{kKeyspaceMax}, key),
                                    PlainKey(mode_, Keyspace{1}, ""),
                                    Bytes(1, static_cast<char>(mode_))};
    const std::vector<Bytes> names = {"", "", "", "", "lock", "DEFAULT", "gc_worker"};
    const RequestVocabulary vocabulary{
        .keys = keys,
        .boundary_keys = odd,
        .begin = keys.front(),
        .end = keys.back(),
        .boundary_begins = odd,
        .boundary_ends = odd,
        .timestamps = {now_ - Any(std::array{2, 3}), now_ - 1, now_},
        .route = region_,
        .numbers = {{"tp", {103, 104}}, {"cluster_id", {0}}, {"ttl", {0, 1, 5}}, {"ttls", {0, 1, 5}}},
        .texts = {{"data", {Any(recorded_).data}},
                  {"cf", names},
                  {"name", names},
                  {"service_id", names},
                  {"barrier_id", names}},
        .boundary_numbers = {0, 1, kKeyspaceMax, kKeyspaceMax + 1, INT32_MAX, UINT32_MAX, INT64_MAX / 1000, INT64_MAX,
                             uint64_t{1} << 63, UINT64_MAX - 1, UINT64_MAX},
        .forges = true};
    std::unique_ptr<pb::Message> request = NewMessage(type);
    RequestGenerator generator(Random(random_.NextU64()), vocabulary);
    generator.Fill(*request, {}, Any(std::array{0.0, 0.05, 0.4}));
    return request;
  }

 private:
  Random random_;
  std::vector<cop::Recorded> recorded_;
  kvrpcpb::Context region_;
  uint64_t now_ = 0;
  KeyMode mode_ = KeyMode::kRaw;
};

std::vector<const pb::MethodDescriptor*> MethodsOf(const std::vector<std::string>& services) {
  std::vector<const pb::MethodDescriptor*> methods;
  for (const std::string& name : services) {
    const pb::ServiceDescriptor* service = pb::DescriptorPool::generated_pool()->FindServiceByName(name);
    REQUIRE_MESSAGE(service != nullptr, name);
    for (int i = 0; i < service->method_count(); ++i) methods.push_back(service->method(i));
  }
  return methods;
}

/// A few at once, so that they meet. False: one was not answered, or a store has ended.
bool AskSome(Cluster& cluster, Visitor& door, const std::vector<const pb::MethodDescriptor*>& methods,
             RequestDraw& draw) {
  std::map<int32_t, std::unique_ptr<pb::Message>> asked;
  for (int left = draw.Any(std::array{1, 1, 4}); left > 0; --left) {
    const pb::MethodDescriptor& method = *draw.Any(methods);
    std::unique_ptr<pb::Message> request = draw.Draw(method.input_type());
    const std::string path = "/" + method.service()->full_name() + "/" + method.name();
    const int32_t call = door.client.Ask(path, request->SerializeAsString(), {{"grpc-timeout", "300m"}});
    asked.emplace(call, std::move(request));
  }
  for (const auto& [call, request] : asked) {
    if (door.Await(call) && cluster.world().exits().empty()) continue;
    FAIL_CHECK(Bytes(request->GetTypeName() + ": " + request->ShortDebugString()));
    return false;
  }
  return true;
}

void AskAtRandom(uint64_t seed) {
  const auto of_stores = MethodsOf({"tikvpb.Tikv", "tinykvpb.TinyKv"});
  const auto of_pd = MethodsOf({"pdpb.PD", "keyspacepb.Keyspace", "etcdserverpb.KV", "etcdserverpb.Lease",
                                "meta_storagepb.MetaStorage", "resource_manager.ResourceManager"});
  RequestDraw draw(seed);
  Tell(
      [&](Cluster& cluster, KvClient& kv) {
        cluster.ExpectForgedRequests();
        for (int round = 0; round < kRounds; ++round) {
          Visitor pd(cluster, LeaderOf(cluster, faults::kPdV2Port));
          const KeyMode mode = round % 3 == 0 ? KeyMode::kRaw : KeyMode::kTransactional;
          const auto found = RegionAt(pd, RowKey(mode, Keyspace(), draw.Any(std::array{"a", "b", "u"})));
          draw.Aim(ContextOf(found), NowAt(pd), mode);
          // Splits come late: among many small regions few requests would name the right one.
          const bool late = round >= kRounds * 2 / 3;
          const bool to_pd = late && round % 2 == 0;
          auto methods = to_pd ? of_pd : of_stores;
          std::erase_if(methods, [late](const auto* method) { return !late && method->name() == "SplitRegion"; });
          std::erase_if(methods, [](const auto* method) { return method->name() == "Watch"; });  // It never ends.
          const uint64_t leader = found.leader().store_id();
          Visitor door(
              cluster,
              to_pd ? LeaderOf(cluster, draw.Any(std::array{faults::kPdTxnPort, faults::kPdRawPort, faults::kPdV2Port}))
                    : DoorOf(cluster, leader == 0 || round % 7 == 0 ? leader % kStores + 1 : leader));
          for (int i = 0; i < kRequestsInRound; ++i) {
            if (!AskSome(cluster, door, methods, draw)) return;
          }
        }
        // Sweepers and the planner get to see what was left.
        cluster.world().RuntimeOf(kClientNode).scheduler.SleepFor(seconds(70));
        CHECK(kv.Put("last", "1", Deadline::After(cluster.Now(), seconds(30))).ToString() == "OK");
        CHECK(cluster.world().exits().empty());
      },
      minutes(30));
}

}  // namespace

TEST_CASE("TiKV's clients: random requests are answered, and end no store") {
  constexpr uint64_t kSeeds = 6;
  for (uint64_t i = 0; i < kSeeds; ++i) AskAtRandom(doctest::getContextOptions()->rand_seed * kSeeds + i);
}

}  // namespace orrery::tikv_scene
