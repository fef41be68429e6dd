// What the audit log says of gRPC calls, native calls and pages. Redis commands: tests/operations/access_test.py.

#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>

#include "api/kv_api.h"
#include "runtime/log.h"
#include "server/page_access.h"
#include "server/store/access/access_control.h"
#include "server/tikv/declared_methods.h"
#include "server/tikv/guarded_methods.h"
#include "tests/cluster/secured_scene.h"

namespace orrery::audit_test {
namespace {

/// The access control of a store, in the client's process, with a log that the test can read.
class AuditedStore final : private Log {
 public:
  explicit AuditedStore(SecuredScene& scene)
      : runtime_{.scheduler = scene.runtime.scheduler,
                 .domain = scene.runtime.domain,
                 .clock = scene.runtime.clock,
                 .random = scene.runtime.random,
                 .network = scene.runtime.network,
                 .streams = scene.runtime.streams,
                 .disk = scene.runtime.disk,
                 .offload = scene.runtime.offload,
                 .rocks = scene.runtime.rocks,
                 .addresses = scene.runtime.addresses,
                 .probes = scene.runtime.probes,
                 .log = *this,
                 .process = scene.runtime.process},
        policy_(runtime_, ClusterId(1), true),
        following_(policy_.Follow(scene.pd)),
        access_(runtime_, AuthConfig(), policy_) {
    runtime_.scheduler.SleepFor(seconds(1));
  }

  AccessControl& access() { return access_; }
  std::string TakeRecords() { return std::exchange(records_, {}); }

 private:
  bool Enabled(LogLevel /*level*/) const override { return true; }
  void Write(LogLevel /*level*/, std::string_view /*component*/, std::string_view message) override {
    records_ += message;
  }

  std::string records_;
  Runtime runtime_;
  PolicyKeeper policy_;
  Task following_;
  AccessControl access_;
};

class CallOfUser final : public GrpcServerCall {
 public:
  explicit CallOfUser(std::string user) : caller_{.store = {}, .user = std::move(user)} {}

  bool gone() const override { return false; }
  Deadline deadline() const override { return Deadline::Never(); }
  const PeerIdentity* caller() const override { return &caller_; }
  void Send(const google::protobuf::MessageLite& /*message*/) override {}
  void Finish(GrpcCode /*code*/, std::string_view /*message*/) override {}
  void AskBeforeWrite() override {}
  void AskWhenSent() override {}

 private:
  PeerIdentity caller_;
};

class SilentHandler final : public GrpcHandler {
 public:
  void OnMessage(GrpcServerCall& /*call*/, ByteView /*message*/) override {}
};

/// Sets all of its plain numbers and strings, and a field that it does not declare. Returns the names of the former.
std::vector<std::string> FillArguments(google::protobuf::Message& request) {
  using google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& reflection = *request.GetReflection();
  std::vector<std::string> names;
  for (int i = 0; i < request.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* field = request.GetDescriptor()->field(i);
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      field->is_repeated() ? reflection.AddString(&request, field, "text")
                           : reflection.SetString(&request, field, "text");
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_UINT64 && !field->is_repeated()) {
      reflection.SetUInt64(&request, field, 7);
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_INT64 && !field->is_repeated()) {
      reflection.SetInt64(&request, field, 7);
    } else {
      continue;
    }
    names.push_back(field->name());
  }
  reflection.MutableUnknownFields(&request)->AddLengthDelimited(999, "a secret");
  return names;
}

GrpcMethods AuditedGrpcMethods() {
  GrpcMethods methods;
  for (const std::string name : {"pdpb.PD", "tikvpb.Tikv", "etcdserverpb.KV"}) {
    const auto* service = google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
    for (int i = 0; i < service->method_count(); ++i) {
      const std::string path = "/" + name + "/" + service->method(i)->name();
      const MethodRule* rule = RuleOfGrpc(path);
      if (rule != nullptr && rule->is_audited) methods.Add(path, [] { return std::make_unique<SilentHandler>(); });
    }
  }
  return methods;
}

TEST_CASE("Audit: the record of a gRPC call holds its arguments, whether it is admitted or refused") {
  SecuredScene::Tell([](SecuredScene& scene) {
    AuditedStore store(scene);
    GrpcMethods methods = AuditedGrpcMethods();
    GuardMethods(store.access(), methods);
    CHECK(methods.Paths().size() >= 11);
    for (const std::string& path : methods.Paths()) {
      const std::unique_ptr<google::protobuf::Message> request(
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(DeclarationOf(path).input_type())->New());
      const std::vector<std::string> arguments = FillArguments(*request);
      CAPTURE(path);
      CHECK_FALSE(arguments.empty());
      for (const char* user : {"root", "app"}) {
        CallOfUser call(user);
        (*methods.Find(path))()->OnMessage(call, request->SerializeAsString());
        const std::string record = store.TakeRecords();
        CAPTURE(record);
        for (const std::string& name : arguments) CHECK(record.find(name + ": ") != std::string::npos);
        CHECK(record.find("secret") == std::string::npos);
      }
    }
  });
}

TEST_CASE("Audit: every audited native method describes its arguments") {
  for (const MethodInfo& method : kMethodTable) {
    const MethodRule& rule = *RuleOfRpc(RpcMethod(method.number));
    CHECK_MESSAGE((rule.needs == Needs::kGrants) == (rule.check_keys != nullptr), std::string(method.name));
    CHECK_MESSAGE(rule.is_audited == (rule.describe != nullptr), method.name);
  }
  const TransferLeaderRequest transfer{.region = RegionId(5), .to_store = StoreId(3)};
  CHECK(RuleOfRpc(KvMethod::kTransferLeader)->describe(Encode(transfer)) == "region 5 to store 3");
  const RegionWish move{
      .kind = RegionWish::Kind::kMove, .region = RegionId(5), .from = StoreId(1), .to = StoreId(4), .keys = {}};
  CHECK(RuleOfRpc(PdMethod::kChangeRegion)->describe(EncodePd(move)) == "region 5: move from store 1 to store 4");
}

TEST_CASE("Audit: a page is recorded with a known query only, and withheld from a user who is deleted meanwhile") {
  SecuredScene::Tell([](SecuredScene& scene) {
    AuditedStore store(scene);
    const auto ask = [&](const char* user, const char* path, const char* query, FunctionRef<void()> meanwhile) {
      const PeerIdentity holder{.store = {}, .user = user};
      const HttpRequest request{.method = "GET", .path = path, .query = query, .body = {}, .certificate = &holder};
      return GuardPage(&store.access(), request,
                       [&] {
                         meanwhile();
                         return HttpResponse{.body = "page"};
                       })
          .status;
    };
    CHECK(ask("root", "/debug/pprof/profile", "seconds=5", [] {}) == 200);
    CHECK(store.TakeRecords() == "user root: /debug/pprof/profile seconds=5");
    CHECK(ask("root", "/debug/pprof/profile", "seconds=5&token=abc", [] {}) == 200);
    CHECK(store.TakeRecords() == "user root: /debug/pprof/profile (redacted)");
    CHECK(ask("app", "/status", "", [] {}) == 200);
    const auto delete_user = [&] {
      accesspb::Change change;
      change.set_kind(accesspb::Change::DELETE_USER);
      change.set_name("app");
      scene.Apply(change);
      scene.runtime.scheduler.SleepFor(seconds(2));
    };
    CHECK(ask("app", "/status", "", delete_user) == 403);
    CHECK(store.TakeRecords() == "the answer to /status: access denied: there is no user app");
  });
}

}  // namespace
}  // namespace orrery::audit_test
