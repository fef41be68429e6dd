// Walks every native and gRPC method that a cluster serves with no, wrong and right credentials. What is expected is
// stated here, apart from the table. Redis commands and HTTP pages: tests/operations/access_test.py.

#include <doctest/doctest.h>

#include <algorithm>

#include "api/access/access_denied.h"
#include "api/pd/pd_admin_api.h"
#include "api/proto/tikvpb.pb.h"
#include "client/manual_transaction.h"
#include "client/transaction.h"
#include "server/store/access/method_rules.h"
#include "tests/cluster/secured_scene.h"

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::MethodDescriptor;

/// Whether `name` is one of the words in `names`.
bool IsAmong(std::string_view name, std::string_view names) {
  return (" " + std::string(names) + " ").find(" " + std::string(name) + " ") != std::string::npos;
}

bool SaysDenied(std::string_view answer) {
  return answer.find("access denied") != std::string_view::npos || answer.find("access%20denied") != std::string::npos;
}

/// Gives every key field a key in "app/", except the one numbered `outside`. Counts them in `count`.
void FillAppKeys(Message& message, int outside, int& count) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* field = message.GetDescriptor()->field(i);
    if (IsAmong(field->name(), "mutations pairs ranges regions")) {
      FillAppKeys(*reflection.AddMessage(&message, field), outside, count);
    } else if (IsAmong(field->name(), "end end_key")) {
      reflection.SetString(&message, field, count++ == outside ? "b" : "app/z");
    } else if (IsAmong(field->name(), "key keys start start_key primary_lock secondaries")) {
      const std::string key = count++ == outside ? "a" : "app/k";
      field->is_repeated() ? reflection.AddString(&message, field, key) : reflection.SetString(&message, field, key);
    }
  }
}

/// Empty if it has no key field with that number.
std::unique_ptr<Message> AppRequestFor(const MethodDescriptor& method, int outside = -1) {
  std::unique_ptr<Message> request(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(method.input_type())->New());
  int count = 0;
  FillAppKeys(*request, outside, count);
  return outside < count ? std::move(request) : nullptr;
}

const MethodDescriptor& TikvMethodNamed(std::string name) {
  if (name == "KvPessimisticRollback") name = "KVPessimisticRollback";
  if (name == "RawMutate") name = "KvPrewrite";
  const auto* service = tikvpb::BatchCommandsRequest::descriptor()->file()->FindServiceByName("Tikv");
  REQUIRE(service->FindMethodByName(name) != nullptr);
  return *service->FindMethodByName(name);
}

using IsDenied = std::function<bool(const std::string& user, const Message& request)>;

void CheckDataMethod(const std::string& name, const MethodDescriptor& method, const IsDenied& is_denied) {
  const bool for_all = IsAmong(name, "GetStoreSafeTS IsAlive");
  const bool beyond_prefix = IsAmong(name, "MvccGetByStartTs GetLockWaitInfo ReadIndex SplitRegion KvGC");
  const bool resolves = IsAmong(name, "KvCleanup KvCheckTxnStatus KvCheckSecondaryLocks KvResolveLock");
  const bool reads = IsAmong(name,
                             "RawGet RawBatchGet RawScan RawBatchScan RawGetKeyTTL RawChecksum KvGet KvBatchGet KvScan "
                             "KvScanLock MvccGetByKey Coprocessor CoprocessorStream BatchCoprocessor");
  const std::unique_ptr<Message> request = AppRequestFor(method);
  if (name == "CoprocessorStream") static_cast<coprocessor::Request&>(*request).set_tp(103);
  CHECK(is_denied("", *request));
  CHECK(is_denied("unknown", *request));
  CHECK(is_denied("idle", *request) == !for_all);
  CHECK(is_denied("other", *request) == !(for_all || resolves));
  CHECK(is_denied("reader", *request) == !(for_all || resolves || reads));
  CHECK(is_denied("app", *request) == beyond_prefix);
  CHECK_FALSE(is_denied("root", *request));
  // One key outside the grant is enough, whichever it is.
  for (int outside = 0; !resolves && !IsAmong(name, "RawMutate CoprocessorStream"); ++outside) {
    const std::unique_ptr<Message> straying = AppRequestFor(method, outside);
    if (straying == nullptr) break;
    CAPTURE(outside);
    CHECK(is_denied("app", *straying));
  }
}

TEST_CASE("Access: every native method, with no, wrong and right credentials") {
  SecuredScene::Tell([](SecuredScene& scene) {
    size_t served = 0;
    for (uint16_t number = 0; number < 1024; ++number) {
      const RpcMethod method(number);
      const Status anonymous = scene.CallAs("", method, "");
      if (anonymous.code() == StatusCode::kVersionMismatch) continue;
      ++served;
      const std::string name = FindMethod(number) == nullptr ? "Echo" : FindMethod(number)->name;
      CAPTURE(name);
      if (number >= static_cast<uint16_t>(StoreMethod::kRawGet) &&
          number <= static_cast<uint16_t>(StoreMethod::kCoprocessor)) {
        CheckDataMethod(name, TikvMethodNamed(name), [&](const std::string& user, const Message& request) {
          return IsAccessDenied(scene.CallAs(user, method, request.SerializeAsString()));
        });
        continue;
      }
      const auto is_refused = [&](const std::string& user) {
        const Status status = scene.CallAs(user, method, "");
        return IsAccessDenied(status) || status.message().find("needs a store's certificate") != std::string::npos;
      };
      const bool for_stores = name.starts_with("redis: ") ||
                              IsAmong(name,
                                      "Register StoreHeartbeat RegionHeartbeat Wait Garbage ReportGcBlockers "
                                      "RegisterStore ReportStore ReportRegions Space Merge Forward ConfirmTerms "
                                      "Admit CheckAddress");
      CHECK(IsAccessDenied(anonymous));
      CHECK(is_refused("unknown"));
      CHECK(is_refused("app") ==
            !IsAmong(name,
                     "Echo Regions Identify Members Status Timestamps Ids Keyspaces KeyspaceDeletions JudgeMoment"));
      CHECK(is_refused("root") == for_stores);
    }
    // Echo is not in that table, and "redis: tell" and "redis: forward" are served only with a Redis address.
    CHECK(served == std::size(kMethodTable) - 1);
  });
}

void CheckBatchedMethod(SecuredScene& scene, const MethodDescriptor& method, size_t& batched) {
  const google::protobuf::Descriptor& commands = *tikvpb::BatchCommandsRequest::Request::descriptor();
  for (int i = 0; i < commands.field_count(); ++i) {
    const FieldDescriptor* field = commands.field(i);
    if (field->message_type() != method.input_type() || method.server_streaming()) continue;
    ++batched;
    INFO("in a batch");
    CheckDataMethod(method.name(), method, [&](const std::string& user, const Message& request) {
      tikvpb::BatchCommandsRequest batch;
      batch.add_request_ids(1);
      tikvpb::BatchCommandsRequest::Request& command = *batch.add_requests();
      command.GetReflection()->MutableMessage(&command, field)->CopyFrom(request);
      return SaysDenied(scene.AskAs(user, faults::kStorePort, "/tikvpb.Tikv/BatchCommands", batch.SerializeAsString()));
    });
  }
}

void CheckGrpcMethod(SecuredScene& scene, const char* port, const MethodDescriptor& method, const std::string& path) {
  const std::string& name = method.name();
  const auto is_denied = [&](const std::string& user, const Bytes& request = Bytes()) {
    return SaysDenied(scene.AskAs(user, port, path, request));
  };
  if (path.starts_with("/grpc.health.")) {
    CHECK_FALSE(is_denied(""));
    return;
  }
  CHECK(scene.AskAs("", port, path, "").starts_with("7 "));
  CHECK(is_denied("unknown"));
  CHECK_FALSE(is_denied("root"));
  if (path == "/tinykvpb.TinyKv/RawScan") {
    CHECK(is_denied("app"));  // It has no end.
  } else if ((path.starts_with("/tikvpb.") || path.starts_with("/tinykvpb.")) && name != "BatchCommands") {
    CheckDataMethod(name, method, [&](const std::string& user, const Message& request) {
      return is_denied(user, request.SerializeAsString());
    });
  } else {
    CHECK(is_denied("app") ==
          (!path.starts_with("/meta_storagepb.") &&
           IsAmong(
               name,
               "GetOperator ScatterRegion SplitRegions UpdateGCSafePoint SetGCBarrier "
               "UpdateServiceGCSafePoint AdvanceTxnSafePoint AdvanceGCSafePoint DeleteGCBarrier "
               "Put DeleteRange Txn Compact LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases Watch")));
  }
}

TEST_CASE("Access: every gRPC method, alone and in batches, with no, wrong and right credentials") {
  SecuredScene::Tell([](SecuredScene& scene) {
    size_t served = 0;
    size_t batched = 0;
    // Stores assert at their start that all of their methods are declared in api/proto.
    for (const std::string file : {"tikvpb", "tinykvpb", "pdpb", "schedulerpb", "keyspacepb", "etcdserverpb",
                                   "meta_storagepb", "resource_manager", "health", "reflection"}) {
      const auto* declared =
          google::protobuf::DescriptorPool::generated_pool()->FindFileByName("api/proto/" + file + ".proto");
      REQUIRE(declared != nullptr);
      for (int s = 0; s < declared->service_count(); ++s) {
        for (int m = 0; m < declared->service(s)->method_count(); ++m) {
          const MethodDescriptor& method = *declared->service(s)->method(m);
          const std::string path = "/" + method.service()->full_name() + "/" + method.name();
          CAPTURE(path);
          for (const char* port : {faults::kStorePort, faults::kPdTxnPort, faults::kPdRawPort, faults::kPdV2Port}) {
            if (scene.AskAs("", port, path, "").starts_with("12 ")) continue;
            ++served;
            CheckGrpcMethod(scene, port, method, path);
            if (file == "tikvpb" && method.name() != "BatchCommands") CheckBatchedMethod(scene, method, batched);
          }
        }
      }
    }
    CHECK(served > 150);
    CHECK(batched == 26);
  });
}

TEST_CASE("Access: what has no rule is refused") {
  CHECK(RuleOfRpc(RpcMethod(16)) == nullptr);
  CHECK(RuleOfGrpc("/tikvpb.Tikv/Regions") == nullptr);
  CHECK(RuleOfGrpc("/pdpb.PD/RawGet") == nullptr);
  CHECK(RuleOfPage("/metrics/") == nullptr);
}

TEST_CASE("Access: grants name keyspaces, and an export restores users before their keyspace exists") {
  SecuredScene::Tell([](SecuredScene& scene) {
    accesspb::Change change;
    change.set_kind(accesspb::Change::ADD_GRANTS);
    change.set_name("other");
    change.add_grants()->set_permission(accesspb::READ);
    change.mutable_grants(0)->set_keyspace("shop");
    CHECK(scene.access.Change(change, scene.In(seconds(30))).status().message() == "there is no keyspace \"shop\"");
    accesspb::Change import;
    import.set_kind(accesspb::Change::IMPORT);
    import.mutable_imported()->add_roles()->set_name("other");
    *import.mutable_imported()->mutable_roles(0)->add_grants() = change.grants(0);
    scene.Apply(import);
    const Bytes exported = scene.access.Export(scene.In(seconds(30))).value();
    change.set_kind(accesspb::Change::DELETE_USER);
    scene.Apply(change);
    CHECK(scene.access.Import(exported.substr(0, exported.size() - 1), scene.In(seconds(30))).code() ==
          StatusCode::kCorruption);
    for (int again = 0; again < 2; ++again) CHECK(scene.access.Import(exported, scene.In(seconds(30))).ok());
    CHECK(scene.access.Export(scene.In(seconds(30))).value() == exported);
    const auto created = scene.pd.Call<KeyspaceList>(PdAdminMethod::kCreateKeyspace,
                                                     EncodePd(KeyspaceOverview{.name = "shop"}), scene.In(seconds(30)));
    const Keyspace shop{created.value().keyspaces.back().id};
    scene.runtime.scheduler.SleepFor(seconds(3));
    for (const Keyspace keyspace : {Keyspace(), shop, Keyspace{shop.id + 1}}) {
      kvrpcpb::RawGetRequest raw;
      raw.mutable_context()->set_api_version(kvrpcpb::APIVersion::V2);
      raw.set_key(PlainKey(KeyMode::kRaw, keyspace, "k"));
      CHECK(IsAccessDenied(scene.CallAs("other", StoreMethod::kRawGet, raw.SerializeAsString())) == (keyspace != shop));
      kvrpcpb::GetRequest get;  // The key's prefix decides, whatever the context says.
      SetKeyspace(shop, *get.mutable_context());
      get.set_key(PlainKey(KeyMode::kTransactional, keyspace, "k"));
      CHECK(SaysDenied(scene.AskAs("other", faults::kStorePort, "/tikvpb.Tikv/KvGet", get.SerializeAsString())) ==
            (keyspace != shop));
    }
    CHECK(IsAccessDenied(scene.access.Export(scene.In(seconds(30))).status()));
  });
}

TEST_CASE("Access: a reader gets past the locks of a committed transaction, and cannot roll it back") {
  SecuredScene::Tell([](SecuredScene& scene) {
    TransactionClient client(scene.runtime, scene.rpc, scene.pd, {.stores = SecuredScene::kAllStores});
    for (const std::string attempt : {"resolve", "resolve-region", "cleanup", "force-sync"}) {
      CAPTURE(attempt);
      scene.Become("root");
      const Deadline deadline = scene.In(seconds(60));
      const Bytes secondary = "app/" + attempt;
      const Timestamp start = client.Now(deadline).value();
      const ManualTransaction writer{.regions = client.regions(),
                                     .keyspace = {},
                                     .start = start,
                                     .primary = "secret/" + attempt,
                                     .ttl_ms = 100,
                                     .min_commit = Timestamp(start.value() + 1),
                                     .secondaries = {secondary}};
      // With both keys locked, an async commit is committed.
      for (const Bytes& key : {writer.primary, secondary}) REQUIRE(writer.Prewrite(key, "new", deadline).value());
      scene.runtime.scheduler.SleepFor(seconds(1));
      scene.Become("reader");
      if (attempt == "cleanup") {
        kvrpcpb::CleanupRequest request;
        request.set_key(writer.primary);
        request.set_start_version(start.value());
        CHECK(writer.Send<kvrpcpb::CleanupResponse>(StoreMethod::kKvCleanup, writer.primary, request, deadline)
                  ->commit_version() > start.value());
      } else if (attempt == "force-sync") {
        kvrpcpb::CheckTxnStatusRequest request;
        request.set_primary_key(writer.primary);
        request.set_lock_ts(start.value());
        request.set_current_ts(UINT64_MAX);
        request.set_force_sync_commit(true);
        CHECK(writer
                  .Send<kvrpcpb::CheckTxnStatusResponse>(StoreMethod::kKvCheckTxnStatus, writer.primary, request,
                                                         deadline)
                  ->commit_version() > start.value());
      } else {
        kvrpcpb::ResolveLockRequest request;
        request.set_start_version(start.value());
        if (attempt == "resolve") request.add_keys(secondary);
        CHECK(
            writer.Send<kvrpcpb::ResolveLockResponse>(StoreMethod::kKvResolveLock, secondary, request, deadline).ok());
        CHECK_FALSE(writer.Inspect(secondary, deadline)->has_lock());
      }
      CHECK(client.Begin({}, deadline).value()->Get(secondary, deadline).value() == "new");
    }
    CHECK(client.Settle(scene.In(seconds(60))));
  });
}

TEST_CASE("Access: without the placement driver a restarted store keeps its users, and an empty one admits only root") {
  SecuredScene::Tell([](SecuredScene& scene) {
    accesspb::Change change;
    change.set_kind(accesspb::Change::DELETE_USER);
    change.set_name("other");
    scene.Apply(change);
    sim::World& world = scene.cluster.world();
    const uint64_t revision = scene.access.Read(scene.In(seconds(30)))->revision();
    world.Schedule(world.Now(), "power cut", [&] {
      for (const StoreId store : SecuredScene::kAllStores) scene.cluster.Crash(store);
      scene.cluster.WipeDisk(StoreId(2));
      scene.cluster.Boot(StoreId(1));
      scene.cluster.Boot(StoreId(2));
    });
    scene.runtime.scheduler.SleepFor(seconds(30));
    CHECK(scene.access.Sync(revision + 1, {StoreId(3)}, scene.In(seconds(1))).unreached.size() == 1);
    CHECK(scene.CallAs("app", RpcOwnMethod::kEcho, "").ok());
    CHECK(scene.CallAs("other", RpcOwnMethod::kEcho, "").message() == "access denied: there is no user other");
    CHECK(scene.CallAs("app", RpcOwnMethod::kEcho, "", StoreId(2)).code() == StatusCode::kUnavailable);
    CHECK(scene.CallAs("root", RpcOwnMethod::kEcho, "", StoreId(2)).ok());
  });
}

}  // namespace
}  // namespace orrery
