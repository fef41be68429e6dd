// Lists every stream and subscription of every protocol, and takes its user's rights away while it is open. A stream
// that is not listed here fails the test.

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/reflection.pb.h"
#include "api/proto/tikvpb.pb.h"
#include "api/proto/tipb.pb.h"
#include "api/proto/watchpb.pb.h"
#include "api/protocol/resp/redis_visit.h"
#include "client/manual_transaction.h"
#include "client/transaction.h"
#include "runtime/process.h"
#include "server/redis/session/all_commands.h"
#include "server/store/access/method_rules.h"
#include "tests/cluster/secured_scene.h"
#include "txn/coprocessor/dag.h"

namespace orrery::revocation_test {
namespace {

using tikv_scene::Visitor;

constexpr char kNews[] = "written-later";
constexpr char kHealthCheck[] = "/grpc.health.v1.Health/Check";
constexpr std::string_view kDenied = "7";
constexpr std::string_view kUnavailable = "14";

enum class Loss : uint8_t { kUser, kRole, kOtherRole };

/// The user "ops" has the role "other", and a role of its own that administers "app/" or the whole cluster. The scene's
/// client is root between the functions; a connection keeps the user that opened it.
class Stage {
 public:
  explicit Stage(SecuredScene& secured)
      : scene(secured), transactions(scene.runtime, scene.rpc, scene.pd, {.stores = SecuredScene::kAllStores}) {}
  ~Stage() { CHECK(transactions.Settle(Soon())); }
  Stage(const Stage&) = delete;
  Stage& operator=(const Stage&) = delete;

  Deadline Soon() const { return scene.In(seconds(30)); }
  void Sleep(Duration span) const { scene.runtime.scheduler.SleepFor(span); }
  std::string AddressOf(uint64_t store, const char* port) const {
    return scene.cluster.world().NameOf(NodeIdOf(StoreId(store))) + port;
  }

  void Grant(bool administers) {
    accesspb::Change change;
    change.set_kind(accesspb::Change::IMPORT);
    accesspb::Role& role = *change.mutable_imported()->add_roles();
    role.set_name("ops");
    accesspb::Grant& grant = *role.add_grants();
    grant.set_permission(accesspb::ADMIN);
    grant.set_keyspace(administers ? "*" : kDefaultKeyspaceName);
    grant.set_prefix(administers ? "" : "app/");
    accesspb::User& user = *change.mutable_imported()->add_users();
    user.set_name("ops");
    user.add_roles("ops");
    user.add_roles("other");
    scene.Apply(change);
  }

  void Revoke(Loss loss) {
    accesspb::Change change;
    change.set_kind(loss == Loss::kUser ? accesspb::Change::DELETE_USER : accesspb::Change::REVOKE_ROLES);
    change.set_name("ops");
    if (loss != Loss::kUser) change.add_roles(loss == Loss::kRole ? "ops" : "other");
    scene.Apply(change);
  }

  std::unique_ptr<Visitor> Visit(const std::string& user, uint64_t store, const char* port) const {
    scene.Become(user);
    auto visitor = std::make_unique<Visitor>(scene.cluster, AddressOf(store, port));
    REQUIRE(visitor->Await(visitor->client.Ask(kHealthCheck, "")));
    scene.Become("root");
    return visitor;
  }

  RedisVisit VisitRedis(const std::string& user) const {
    scene.Become(user);
    RedisVisit visit = RedisVisit::Open(scene.runtime, AddressOf(1, SecuredScene::kRedisPort), Soon()).value();
    REQUIRE(visit.Ask({"HELLO", "3"}, Soon()).ok());
    scene.Become("root");
    return visit;
  }

  void Commit(const Bytes& key, const Bytes& value) {
    const std::unique_ptr<Transaction> writer = transactions.Begin({}, Soon()).value();
    REQUIRE(writer->Put(key, value, Soon()).ok());
    REQUIRE(writer->Commit(Soon()).ok());
  }

  /// Keeps readers and writers of the key waiting until Release.
  ManualTransaction Lock(const Bytes& key, const Bytes& value, bool is_async = false) {
    ManualTransaction writer{
        .regions = transactions.regions(), .keyspace = {}, .start = Now(), .primary = key, .ttl_ms = 60'000};
    if (is_async) writer.secondaries = {key + "/second"};  // No feed can push such a lock.
    REQUIRE(writer.Prewrite(key, value, Soon()).ok());
    for (const Bytes& other : writer.secondaries) REQUIRE(writer.Prewrite(other, value, Soon()).ok());
    return writer;
  }
  void Release(const ManualTransaction& writer) { REQUIRE(writer.Commit(writer.primary, Now(), Soon()).ok()); }
  Timestamp Now() { return transactions.Now(Soon()).value(); }

  /// Of the region that holds all keys of these tests.
  kvrpcpb::Context Context() const {
    Visitor pd(scene.cluster, tikv_scene::LeaderOf(scene.cluster, faults::kPdTxnPort));
    return tikv_scene::ContextOf(tikv_scene::RegionAt(pd, Memcomparable("app/")));
  }

  SecuredScene& scene;
  TransactionClient transactions;
};

void WithStage(const std::function<void(Stage&)>& story, bool serves_redis = false) {
  const auto tell = [&](SecuredScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(20));  // The placement driver spreads the leaders.
    Stage stage(scene);
    story(stage);
  };
  SecuredScene::Tell(tell, serves_redis);
}

/// A call of "ops" that stays open.
class OpenCall {
 public:
  OpenCall(Stage& stage, uint64_t store, const char* port, const std::string& path)
      : visitor_(stage.Visit("ops", store, port)), call_(visitor_->client.Open(path)) {}

  void Send(const Bytes& message) { visitor_->client.Send(call_, message); }
  /// Returns once the server has all that was sent.
  void Flush() { REQUIRE(visitor_->Await(visitor_->client.Ask(kHealthCheck, ""))); }
  void AwaitMessages(size_t count) {
    REQUIRE(visitor_->Await(call_, count));
    REQUIRE(messages().size() >= count);
  }
  void AwaitNews() {
    while (!HasNews()) AwaitMessages(messages().size() + 1);
  }
  /// Its gRPC status.
  std::string AwaitEnd() {
    const std::map<std::string, std::string>& headers = visitor_->client[call_].headers;
    visitor_->client.HalfClose(call_);
    while (!headers.contains("grpc-status") && !HasNews()) REQUIRE(visitor_->Await(call_, messages().size() + 1));
    return HasNews() ? "it has delivered the news" : headers.at("grpc-status");
  }
  const std::vector<Bytes>& messages() const { return visitor_->client[call_].messages; }

 private:
  bool HasNews() const {
    return std::ranges::any_of(messages(), [](const Bytes& message) { return message.find(kNews) != Bytes::npos; });
  }

  std::unique_ptr<Visitor> visitor_;
  int32_t call_;
};

using StreamCheck = void (*)(Stage& stage, const char* port, const std::string& path);

void CheckNeedsNoRights(Stage& /*stage*/, const char* /*port*/, const std::string& path) {
  CHECK(RuleOfGrpc(path)->needs == Needs::kNothing);
}

/// For a stream that sends only what it is asked for.
void CheckNextRequestIsRefused(Stage& stage, const char* port, const std::string& path) {
  pdpb::TsoRequest one;
  one.set_count(1);
  const Bytes request = path.ends_with("/Tso") ? one.SerializeAsString() : "";
  stage.Grant(true);
  const std::string leader = tikv_scene::LeaderOf(stage.scene.cluster, faults::kPdTxnPort);
  uint64_t store = 1;
  while (stage.AddressOf(store, faults::kPdTxnPort) != leader) ++store;
  OpenCall call(stage, store, port, path);
  call.Send(request);
  call.AwaitMessages(1);
  stage.Revoke(Loss::kUser);
  call.Send(request);
  CHECK(call.AwaitEnd() == kDenied);
  CHECK(call.messages().size() == 1);
}

/// A stream ends when it loses the rights that it needs, and only then.
void CheckSubscription(Stage& stage, const char* port, const std::string& path, bool administers, const Bytes& request,
                       const std::function<void()>& write) {
  for (const Loss loss : {Loss::kUser, Loss::kRole, Loss::kOtherRole}) {
    CAPTURE(loss);
    stage.Grant(administers);
    OpenCall call(stage, 2, port, path);
    call.Send(request);
    call.AwaitMessages(1);
    stage.Revoke(loss);
    write();
    if (loss == Loss::kOtherRole) {
      call.AwaitNews();
    } else {
      CHECK(call.AwaitEnd() == kDenied);
    }
  }
}

void CheckEtcdWatch(Stage& stage, const char* port, const std::string& path) {
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("key");
  CheckSubscription(stage, port, path, true, watch.SerializeAsString(), [&] {
    etcdserverpb::PutRequest put;
    put.set_key("key");
    put.set_value(kNews);
    REQUIRE(stage.scene.AskAs("root", port, "/etcdserverpb.KV/Put", put.SerializeAsString()).starts_with("0 "));
  });
}

void CheckFeed(Stage& stage, const char* port, const std::string& path) {
  watchpb::WatchRequest watch;
  watch.set_prefix("app/");
  CheckSubscription(stage, port, path, false, watch.SerializeAsString(), [&] { stage.Commit("app/key", kNews); });
  // After a while, a feed that a lock holds back ends with an error that names the key.
  stage.Grant(false);
  OpenCall call(stage, 2, port, path);
  stage.Lock("app/held", "value", /*is_async=*/true);
  call.Send(watch.SerializeAsString());
  call.Flush();
  stage.Sleep(seconds(3));
  stage.Revoke(Loss::kRole);
  stage.Sleep(seconds(30));
  CHECK(call.AwaitEnd() == kDenied);
}

/// It waits for the holder of the lock, and then returns what that has written.
kvrpcpb::PessimisticLockRequest WaitingRequest(Stage& stage, const Bytes& key) {
  kvrpcpb::PessimisticLockRequest request;
  *request.mutable_context() = stage.Context();
  request.add_mutations()->set_key(key);
  request.mutable_mutations(0)->set_op(kvrpcpb::Op::PessimisticLock);
  request.set_primary_lock(key);
  request.set_start_version(stage.Now().value());
  request.set_for_update_ts(request.start_version());
  request.set_lock_ttl(100);
  request.set_wait_timeout(10'000);
  request.set_return_values(true);
  request.set_wake_up_mode(kvrpcpb::WakeUpModeForceLock);
  return request;
}

void CheckWaitingRequest(Stage& stage, const char* port, const std::string& path) {
  for (const bool revokes : {false, true}) {
    stage.Grant(false);
    const Bytes key = "app" + path + std::to_string(static_cast<int>(revokes));
    const ManualTransaction holder = stage.Lock(key, kNews);
    tikvpb::BatchCommandsRequest batch;
    batch.add_request_ids(1);
    const auto& request = *batch.add_requests()->mutable_pessimistic_lock() = WaitingRequest(stage, key);
    OpenCall call(stage, request.context().peer().store_id(), port, path);
    call.Send(path.ends_with("/BatchCommands") ? batch.SerializeAsString() : request.SerializeAsString());
    call.Flush();
    if (revokes) stage.Revoke(Loss::kRole);
    stage.Release(holder);
    if (revokes) {
      CHECK(call.AwaitEnd() == kUnavailable);
    } else {
      call.AwaitNews();
    }
  }
}

/// Each page is larger than the client's window, so the server stops until the client reads on.
void CheckCoprocessorPages(Stage& stage, const char* port, const std::string& path) {
  constexpr uint64_t kRows = 4;
  const auto key_of = [](uint64_t row) {
    Bytes key = "t12345678_r";
    Encoder(key).BigEndian64(row);
    return key;
  };
  for (uint64_t row = 0; row < kRows; ++row) {
    Bytes value;
    cop::AppendDatum(cop::Value::Int(1), cop::DatumForm::kCompact, value);
    cop::AppendDatum(cop::Value::Of(Bytes(200'000, 'x') + (row == kRows - 1 ? kNews : "")), cop::DatumForm::kCompact,
                     value);
    stage.Commit(key_of(row), value);
  }
  REQUIRE(stage.transactions.Settle(stage.Soon()));
  tipb::DAGRequest dag;
  tipb::ColumnInfo& column = *dag.add_executors()->mutable_tbl_scan()->add_columns();
  column.set_column_id(1);
  column.set_tp(15);  // VARCHAR.
  dag.add_output_offsets(0);
  coprocessor::Request request;
  *request.mutable_context() = stage.Context();
  request.set_tp(cop::kDagRequest);
  request.set_data(dag.SerializeAsString());
  request.set_start_ts(stage.Now().value());
  request.set_paging_size(1);
  request.add_ranges()->set_start(key_of(0));
  request.mutable_ranges(0)->set_end(key_of(kRows));
  tikvpb::BatchCoprocessorRequest batch;
  batch.set_tp(request.tp());
  batch.set_data(request.data());
  batch.set_start_ts(request.start_ts());
  // A page of a batch ends after 1,024 ranges.
  for (uint64_t row = 0; row < kRows; ++row) {
    tikvpb::RegionRanges& region = *batch.add_regions();
    for (uint64_t part = 0; part < 1024; ++part) {
      Bytes start = key_of(row);
      if (part > 0) Encoder(start).BigEndian64(part);
      region.add_ranges()->set_start(start);
      region.mutable_ranges()->rbegin()->set_end(start + '\0');
    }
  }
  const bool is_batch = path.ends_with("/BatchCoprocessor");
  for (const Loss loss : {Loss::kUser, Loss::kRole, Loss::kOtherRole}) {
    CAPTURE(loss);
    stage.Grant(true);
    OpenCall call(stage, request.context().peer().store_id(), port, path);
    call.Send(is_batch ? batch.SerializeAsString() : request.SerializeAsString());
    call.AwaitMessages(1);
    stage.Revoke(loss);
    if (loss == Loss::kOtherRole) {
      call.AwaitNews();
    } else {
      CHECK(call.AwaitEnd() == (is_batch || loss == Loss::kUser ? kDenied : kUnavailable));
    }
  }
}

/// The methods with a stream of responses that are served at `port`, as reflection tells them.
std::set<std::string> StreamsServedAt(Stage& stage, const char* port) {
  grpc::reflection::v1::ServerReflectionRequest list;
  list.set_list_services("");
  const auto listed = stage.Visit("root", 1, port)
                          ->Ask<grpc::reflection::v1::ServerReflectionResponse>(
                              "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", list);
  std::set<std::string> paths;
  for (const auto& named : listed.list_services_response().service()) {
    const auto* service = google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(named.name());
    for (int i = 0; i < service->method_count(); ++i) {
      if (service->method(i)->server_streaming()) paths.insert("/" + named.name() + "/" + service->method(i)->name());
    }
  }
  return paths;
}

TEST_CASE("Revocation: every gRPC stream") {
  const std::map<std::string, StreamCheck> known = {
      {"/etcdserverpb.Lease/LeaseKeepAlive", CheckNextRequestIsRefused},
      {"/etcdserverpb.Watch/Watch", CheckEtcdWatch},
      {"/grpc.health.v1.Health/Watch", CheckNeedsNoRights},
      {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", CheckNextRequestIsRefused},
      {"/meta_storagepb.MetaStorage/Watch", CheckNextRequestIsRefused},
      {"/pdpb.PD/QueryRegion", CheckNextRequestIsRefused},
      {"/pdpb.PD/Tso", CheckNextRequestIsRefused},
      {"/resource_manager.ResourceManager/AcquireTokenBuckets", CheckNextRequestIsRefused},
      {"/schedulerpb.Scheduler/Tso", CheckNextRequestIsRefused},
      {"/tikvpb.Tikv/BatchCommands", CheckWaitingRequest},
      {"/tikvpb.Tikv/BatchCoprocessor", CheckCoprocessorPages},
      {"/tikvpb.Tikv/CoprocessorStream", CheckCoprocessorPages},
      {"/watchpb.Feed/Watch", CheckFeed}};
  WithStage([&](Stage& stage) {
    std::set<std::string> served;
    for (const char* port : {faults::kStorePort, faults::kPdTxnPort, faults::kPdRawPort, faults::kPdV2Port}) {
      for (const std::string& path : StreamsServedAt(stage, port)) {
        if (!served.insert(path).second) continue;
        CAPTURE(path);
        REQUIRE_MESSAGE(known.contains(path), "list this stream, with a check that a revocation ends it");
        known.at(path)(stage, port, path);
      }
    }
    CHECK(served.size() == known.size());
  });
}

TEST_CASE("Revocation: a single request that waits is not answered with what was written meanwhile") {
  WithStage([](Stage& stage) {
    CheckWaitingRequest(stage, faults::kStorePort, "/tikvpb.Tikv/KvPessimisticLock");
    stage.Grant(false);
    const ManualTransaction holder = stage.Lock("app/native", kNews);
    const kvrpcpb::PessimisticLockRequest request = WaitingRequest(stage, "app/native");
    stage.scene.Become("ops");
    RpcCall call =
        stage.scene.rpc.CallAsync(Endpoint{NodeIdOf(StoreId(request.context().peer().store_id()))},
                                  StoreMethod::kKvPessimisticLock, request.SerializeAsString(), stage.Soon());
    stage.Sleep(milliseconds(100));
    stage.scene.Become("root");
    stage.Revoke(Loss::kRole);
    stage.Release(holder);
    const RpcReply reply = call.Get();
    CHECK(reply.status.code() == StatusCode::kUnknownOutcome);
    CHECK(reply.payload.empty());
    CHECK(stage.scene.cluster.ProbeCount("server.access.answer_withheld") == 2);
  });
}

TEST_CASE("Revocation: only these native methods are answered without another check") {
  std::string unchecked;
  for (const MethodInfo& method : kMethodTable) {
    const MethodRule& rule = *RuleOfRpc(RpcMethod(method.number));
    if (rule.only_acknowledges || rule.needs == Needs::kNothing) unchecked += std::string(method.name) + " ";
  }
  CHECK(unchecked ==
        "ChangeAccess SyncAccess RawPut RawBatchPut RawDelete RawBatchDelete RawDeleteRange RawMutate KvCommit "
        "KvBatchRollback ");
}

struct RedisStreamCase {
  RedisCommands opening;  ///< The reply to the last one is the first message, if it is a blocking command.
  RedisCommands writes;
};

/// All keys and channels hold kNews in their names.
std::map<std::string, RedisStreamCase> RedisStreamCases(const Bytes& key) {
  const RedisCommands push = {{"RPUSH", key, "element"}};
  const RedisCommands add = {{"ZADD", key, "1", "member"}};
  const RedisCommands append = {{"XADD", key, "*", "field", "value"}};
  const RedisCommands set = {{"SET", key, "value"}};
  const RedisCommands push_news = {{"RPUSH", key, kNews}};
  return {{"blmove", {{{"BLMOVE", key, "app/target", "LEFT", "LEFT", "0"}}, push_news}},
          {"blmpop", {{{"BLMPOP", "0", "1", key, "LEFT"}}, push}},
          {"blpop", {{{"BLPOP", key, "0"}}, push}},
          {"brpop", {{{"BRPOP", key, "0"}}, push}},
          {"brpoplpush", {{{"BRPOPLPUSH", key, "app/target", "0"}}, push_news}},
          {"bzmpop", {{{"BZMPOP", "0", "1", key, "MIN"}}, add}},
          {"bzpopmax", {{{"BZPOPMAX", key, "0"}}, add}},
          {"bzpopmin", {{{"BZPOPMIN", key, "0"}}, add}},
          {"xread", {{{"XREAD", "BLOCK", "0", "STREAMS", key, "$"}}, append}},
          {"xreadgroup",
           {{{"XGROUP", "CREATE", key, "group", "$", "MKSTREAM"},
             {"XREADGROUP", "GROUP", "group", "reader", "BLOCK", "0", "STREAMS", key, ">"}},
            append}},
          {"monitor", {{{"MONITOR"}}, set}},
          {"psubscribe", {{{"PSUBSCRIBE", "app/*"}}, {{"PUBLISH", key, "text"}}}},
          {"ssubscribe", {{{"SSUBSCRIBE", key}}, {{"SPUBLISH", key, "text"}}}},
          {"subscribe", {{{"SUBSCRIBE", key}}, {{"PUBLISH", key, "text"}}}},
          {"notifications", {{{"SUBSCRIBE", "__keyevent@0__:set"}}, set}},
          {"tracking", {{{"CLIENT", "TRACKING", "ON"}, {"GET", key}}, set}},
          {"broadcast", {{{"CLIENT", "TRACKING", "ON", "BCAST"}}, set}}};
}

/// What arrives within some seconds, except errors, which repeat the client's own words.
std::string HeardBy(Stage& stage, RedisVisit& visit, Duration span) {
  std::string heard;
  const Deadline deadline = stage.scene.In(span);
  while (heard.find(kNews) == std::string::npos) {
    const Result<RedisAnswer> message = visit.TakeAnswer(deadline);
    if (!message.ok()) break;
    heard += message->kind == RedisAnswer::Kind::kError ? "(error)" : message->ToString();
  }
  return heard;
}

TEST_CASE("Revocation: every Redis subscription and blocking command") {
  const std::set<std::string_view> sends_no_data = {"discard", "exec",  "multi",        "punsubscribe",
                                                    "quit",    "reset", "sunsubscribe", "unsubscribe",
                                                    "unwatch", "wait",  "watch"};
  const RedisCommandTable table = AllRedisCommands();
  for (const auto& [name, command] : table.by_name()) {
    if ((command->flags & (kRedisBlocks | kRedisControl)) == 0 || sends_no_data.contains(name)) continue;
    const std::string stream(name);
    CHECK_MESSAGE(RedisStreamCases("").contains(stream), stream, " needs a case that a revocation silences it");
  }
  const auto story = [](Stage& stage) {
    RedisVisit root = stage.VisitRedis("root");
    REQUIRE(root.Ask({"CONFIG", "SET", "notify-keyspace-events", "EA"}, stage.Soon()).ok());
    for (const Loss loss : {Loss::kOtherRole, Loss::kRole, Loss::kUser}) {
      CAPTURE(loss);
      stage.Grant(true);
      std::map<std::string, std::pair<RedisVisit, RedisCommands>> open;
      for (const auto& [name, unused] : RedisStreamCases("")) {
        const RedisStreamCase each =
            RedisStreamCases(fmt::format("app/{}/{}/{}", static_cast<int>(loss), name, kNews)).at(name);
        RedisVisit visit = stage.VisitRedis("ops");
        REQUIRE(visit.Send(each.opening, stage.Soon()).ok());
        open.try_emplace(name, std::move(visit), each.writes);
      }
      stage.Sleep(seconds(1));
      for (auto& [name, stream] : open) {
        while (stream.first.TakeAnswer(stage.scene.In(milliseconds(1))).ok()) continue;
      }
      stage.Revoke(loss);
      for (const auto& [name, stream] : open) REQUIRE(root.Ask(stream.second.front(), stage.Soon()).ok());
      stage.Sleep(seconds(3));
      for (auto& [name, stream] : open) {
        const std::string heard = name + ": " + HeardBy(stage, stream.first, milliseconds(10));
        CAPTURE(heard);
        CHECK((heard.find(kNews) != std::string::npos) == (loss == Loss::kOtherRole));
        // The cached key must not be used again.
        const bool caches = name == "tracking" || name == "broadcast";
        if (caches && loss != Loss::kOtherRole) CHECK(heard == name + ": [invalidate nil]");
      }
    }
  };
  WithStage(story, true);
}

TEST_CASE("Revocation: a cache is emptied when a password changes, at the next login, and when rights return") {
  const auto story = [](Stage& stage) {
    const auto set_password = [&](const std::string& password) {
      accesspb::Change change;
      change.set_kind(accesspb::Change::SET_PASSWORD);
      change.set_name("ops");
      accesspb::PasswordHash& hash = *change.mutable_password();
      hash.set_salt("salt of " + password);
      hash.set_iterations(2);
      hash.set_key("unused key");  // The scene derives this from every password.
      stage.scene.Apply(change);
    };
    stage.Grant(false);
    set_password("the first password");
    RedisVisit cached = stage.VisitRedis("ops");
    REQUIRE(cached.Ask({"AUTH", "ops", "the first password"}, stage.Soon()).ok());
    REQUIRE(cached.Ask({"CLIENT", "TRACKING", "ON", "BCAST"}, stage.Soon()).ok());
    CHECK(HeardBy(stage, cached, seconds(3)).empty());
    set_password("the second password");
    CHECK(HeardBy(stage, cached, seconds(3)) == "[invalidate nil]");
    REQUIRE(cached.Ask({"AUTH", "ops", "the second password"}, stage.Soon()).value().Is("OK"));
    CHECK(HeardBy(stage, cached, seconds(3)) == "[invalidate nil]");
    stage.Revoke(Loss::kRole);
    CHECK(HeardBy(stage, cached, seconds(3)) == "[invalidate nil]");
    accesspb::Change change;
    change.set_kind(accesspb::Change::GRANT_ROLES);
    change.set_name("ops");
    change.add_roles("ops");
    stage.scene.Apply(change);
    CHECK(HeardBy(stage, cached, seconds(3)) == "[invalidate nil]");
  };
  WithStage(story, true);
}

TEST_CASE("Revocation: a long Redis reply ends with its user's rights") {
  const auto story = [](Stage& stage) {
    RedisVisit root = stage.VisitRedis("root");
    for (int i = 0; i < 24; ++i) REQUIRE(root.Ask({"RPUSH", "app/list", Bytes(250'000, 'x')}, stage.Soon()).ok());
    stage.Grant(false);
    RedisVisit reader = stage.VisitRedis("ops");
    REQUIRE(reader.Send({{"LRANGE", "app/list", "0", "-1"}}, stage.Soon()).ok());
    stage.Sleep(seconds(2));
    stage.Revoke(Loss::kRole);
    CHECK(reader.TakeAnswer(stage.Soon()).status().message().ends_with("the store closed the connection"));
  };
  WithStage(story, true);
}

TEST_CASE("Streams: those that hold nothing are charged nothing") {
  WithStage([](Stage& stage) {
    const MemoryAccount& memory = stage.scene.cluster.world().RuntimeOf(NodeIdOf(StoreId(1))).process.memory();
    stage.Grant(false);
    watchpb::WatchRequest watch;
    watch.set_prefix("app/");
    OpenCall feed(stage, 1, faults::kStorePort, "/watchpb.Feed/Watch");
    feed.Send(watch.SerializeAsString());
    feed.AwaitMessages(1);
    // A batch without commands is never answered.
    tikvpb::BatchCommandsRequest padded;
    tikvpb::BatchCommandsRequest::GetReflection()->MutableUnknownFields(&padded)->AddLengthDelimited(
        99, Bytes(30'000, 'x'));
    OpenCall batches(stage, 1, faults::kStorePort, "/tikvpb.Tikv/BatchCommands");
    batches.Send(padded.SerializeAsString());
    batches.Flush();
    CHECK(memory.charged() < 10'000);
    // A client that does not read is charged for what waits for it.
    stage.Commit("app/large", Bytes(500'000, 'x'));
    stage.Sleep(seconds(3));
    CHECK(memory.charged() >= 500'000);
    CHECK(memory.charged() < 510'000);
  });
}

}  // namespace
}  // namespace orrery::revocation_test
