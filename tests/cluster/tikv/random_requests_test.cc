#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include "api/keys.h"
#include "runtime/base/random.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/tikv/tikv_scene.h"
#include "txn/coprocessor/testing/recorded.h"
#include "workloads/requests/message_filler.h"

// Every method of the protocol gets well-formed requests that make little sense: each is answered, and no store ends.
// Random bytes would hardly get past the parser, so requests are drawn from their types. Other seeds:
//
//   orrery_tikv_test --test-case='*random requests*' --rand-seed=7

namespace orrery::tikv_scene {
namespace {

namespace pb = google::protobuf;

constexpr int kRounds = 60;
constexpr int kRequestsInRound = 100;
constexpr int kDepthMax = 4;

/// Fills in messages with few different keys and timestamps, so that requests meet, and with the limits of numbers.
class RequestDraw final : public MessageFiller {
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
    std::unique_ptr<pb::Message> request(pb::MessageFactory::generated_factory()->GetPrototype(type)->New());
    v2_ = random_.Chance(0.2);
    oddness_ = Any(std::array{0.0, 0.05, 0.4});
    FillMessage(*request, 0);
    return request;
  }

 private:
  bool Odd() { return random_.Chance(oddness_); }

  uint64_t Number(const std::string& name) {
    constexpr uint64_t kLimits[] = {0,
                                    1,
                                    kKeyspaceMax,
                                    kKeyspaceMax + 1,
                                    INT32_MAX,
                                    UINT32_MAX,
                                    INT64_MAX / 1000,
                                    INT64_MAX,
                                    uint64_t{1} << 63,
                                    UINT64_MAX - 1,
                                    UINT64_MAX};
    if (Odd()) return Any(kLimits);
    if (name.ends_with("_ts") || name.ends_with("version") || name == "txn" || name == "status")
      return now_ - random_.Below(4);
    if (name == "tp") return 103 + random_.Below(2);
    return name == "cluster_id" ? 0 : random_.Below(6);
  }

  Bytes BytesOf(const Field& field, size_t /*index*/) override {
    if (field.type() == pb::FieldDescriptor::TYPE_STRING || field.name() == "cf")
      return Odd() ? Any(std::array{"lock", "DEFAULT", "gc_worker"}) : "";
    if (field.name() == "data") return Any(recorded_).data;
    const Bytes row = Bytes("t\x80\0\0\0\0\0\0\1_r\x80\0\0\0\0\0\0\1", 19);
    const Bytes key = Any(std::array<Bytes, 5>{"a", "b", "c", row, "u"});
    if (!Odd()) return v2_ ? PlainKey(mode_, Keyspace(), key) : key;
    return Any(std::array<Bytes, 9>{"", Bytes(1, '\0'), Bytes(9, '\xff'), Bytes(5000, 'k'), Memcomparable(key),
                                    RowKey(mode_, Keyspace(), key), PlainKey(mode_, Keyspace{kKeyspaceMax}, key),
                                    PlainKey(mode_, Keyspace{1}, ""), Bytes(1, static_cast<char>(mode_))});
  }

  void FillMessage(pb::Message& message, size_t index) override {
    const pb::Descriptor& type = *message.GetDescriptor();
    const bool is_context = &type == kvrpcpb::Context::descriptor();
    if (is_context) {
      region_.set_api_version(v2_ ? kvrpcpb::V2 : kvrpcpb::V1);
      message.CopyFrom(region_);
    }
    const bool has_oneof = type.real_oneof_decl_count() > 0;
    const Field* const only = has_oneof ? type.field(static_cast<int>(random_.Below(type.field_count()))) : nullptr;
    // Lists that belong together are mostly of one length.
    const uint64_t repeats = has_oneof ? 1 : 1 + random_.Below(3);
    const auto draw_count = [&](const Field& field) -> size_t {
      if (has_oneof) return &field == only ? 1 : 0;
      if (Odd() != is_context) return 0;
      return !field.is_repeated() ? 1 : Odd() ? random_.Below(5) : repeats;
    };
    const bool is_deepest = depth_++ == kDepthMax;
    FillFields(message, index, [&](const Field& field) -> size_t {
      const size_t count = draw_count(field);
      return is_deepest && field.cpp_type() == Field::CPPTYPE_MESSAGE ? 0 : count;
    });
    --depth_;
  }

  std::optional<uint64_t> NumberOf(const Field& field, size_t /*index*/) override {
    if (field.cpp_type() == Field::CPPTYPE_BOOL) return random_.Chance(0.3) ? 1 : 0;
    if (field.cpp_type() != Field::CPPTYPE_ENUM) return Number(field.name());
    if (random_.Chance(0.5)) return std::nullopt;
    return random_.Below(field.enum_type()->value_count() + 1);
  }

  Random random_;
  std::vector<cop::Recorded> recorded_;
  kvrpcpb::Context region_;
  uint64_t now_ = 0;
  KeyMode mode_ = KeyMode::kRaw;
  bool v2_ = false;
  double oddness_ = 0;
  int depth_ = 0;  ///< How many messages are being filled, one within the other.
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
