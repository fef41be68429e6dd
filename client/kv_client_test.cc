#include "client/kv_client.h"

#include <doctest/doctest.h>

#include <optional>
#include <set>
#include <vector>

#include "api/keys/keys.h"
#include "client/request_sender.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

constexpr uint64_t kStore = 1;
constexpr uint64_t kClient = 2;
constexpr uint64_t kOtherStore = 3;
constexpr uint64_t kSplitVersion = 2;

/// Answers writes as it was told, in turn; one region holds all keys.
struct Script {
  std::vector<Status> answers;  ///< Further writes succeed.
  uint64_t member = kStore;     ///< Whom the store believes to hold the region.
  Duration write_time = {};     ///< Of each write; they take turns.
  uint64_t clock_ms = 0;        ///< The time that it tells.
  Duration scan_time = {};
  size_t writes = 0;
  size_t scans = 0;
  std::vector<WriteSession> sessions = {};  ///< Of each write.
  /// The first batch gets an unknown outcome, and the region is split at "m" right after it.
  std::vector<uint64_t> batch_numbers = {};
};

errorpb::Error ErrorOf(const Status& status) {
  errorpb::Error error;
  switch (status.code()) {
    case StatusCode::kNotFound: error.mutable_undetermined_result()->set_forgotten(true); break;
    case StatusCode::kUnknownOutcome: error.mutable_undetermined_result(); break;
    case StatusCode::kNotLeader: error.mutable_not_leader()->set_region_id(kFirstRegion.value()); break;
    case StatusCode::kBusy: error.mutable_server_is_busy(); break;
    case StatusCode::kUnavailable: error.set_message(std::string(status.message())); break;
    default: ORRERY_UNREACHABLE(status.ToString());
  }
  return error;
}

class ScriptedStore final : public Node {
 public:
  ScriptedStore(Runtime& runtime, Script& script) : transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
    server_.Register(KvMethod::kRegions, "regions", [&script](const RpcContext&, ByteView) {
      const StoreId member(script.member);
      const Region region{.id = kFirstRegion, .members = {{.peer = PeerId(1), .life = {.store = member}}}};
      RegionsResponse response{.regions = {{.region = region, .leader = member}}, .clock_ms = script.clock_ms};
      response.regions.front().region.epoch.conf_version = script.member;
      if (script.batch_numbers.empty()) return RpcReply(Encode(response));
      response.regions.front().region.epoch.version = kSplitVersion;
      response.regions.push_back(response.regions.front());
      response.regions.front().region.id = RegionId(100);
      response.regions.front().region.end = response.regions.back().region.begin =
          RowKey(KeyMode::kRaw, Keyspace(), "m");
      return RpcReply(Encode(response));
    });
    server_.Register(StoreMethod::kRawBatchPut, "batch", [&script](const RpcContext&, ByteView bytes) {
      kvrpcpb::RawBatchPutRequest request;
      REQUIRE(request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
      kvrpcpb::RawBatchPutResponse response;
      if (script.batch_numbers.empty()) {
        response.mutable_region_error()->mutable_undetermined_result();
      } else if (request.context().region_epoch().version() != kSplitVersion) {
        response.mutable_region_error()->mutable_epoch_not_match();
      }
      script.batch_numbers.push_back(request.context().write_name().number());
      return RpcReply(response.SerializeAsString());
    });
    server_.Register(StoreMethod::kRawPut, "write", [this, &runtime, &script](const RpcContext&, ByteView bytes) {
      const MutexLock one_at_a_time(writing_);
      if (script.write_time > Duration()) runtime.scheduler.SleepFor(script.write_time);
      kvrpcpb::RawPutRequest request;
      REQUIRE(request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
      const kvrpcpb::WriteName& name = request.context().write_name();
      script.sessions.push_back({.opened_ms = name.opened_ms(), .random = name.random()});
      const size_t turn = script.writes++;
      kvrpcpb::RawPutResponse response;
      if (turn < script.answers.size()) *response.mutable_region_error() = ErrorOf(script.answers[turn]);
      return RpcReply(response.SerializeAsString());
    });
    server_.Register(StoreMethod::kRawScan, "scan", [&runtime, &script](const RpcContext&, ByteView) {
      ++script.scans;
      runtime.scheduler.SleepFor(script.scan_time);
      return RpcReply(kvrpcpb::RawScanResponse().SerializeAsString());
    });
    server_.Register(StoreMethod::kRawDeleteRange, "delete",
                     [this, &runtime, &script](const RpcContext&, ByteView bytes) {
                       kvrpcpb::RawDeleteRangeRequest request;
                       REQUIRE(request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
                       kvrpcpb::RawDeleteRangeResponse response;
                       if (deletions_.insert(request.context().write_name().number()).second) {
                         ++script.writes;
                         runtime.scheduler.SleepFor(script.write_time);
                       } else {
                         response.set_more(true);
                         response.set_next_key(request.start_key());
                       }
                       return RpcReply(response.SerializeAsString());
                     });
  }
  void RequestStop() override {}

 private:
  Mutex writing_;
  std::set<uint64_t> deletions_;  ///< By their numbers.
  RpcTransport transport_;
  RpcServer server_;
};

/// Who writes before the put in question: nobody, another client that shares all a process has, or the same one.
enum class EarlierWriter : uint8_t { kNone, kOther, kSame };

class Writer final : public Node {
 public:
  Writer(Runtime& runtime, EarlierWriter earlier, std::vector<StoreId> stores, std::optional<Status>& outcome)
      : transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        client_(runtime, rpc_, ClientOptions{.stores = stores}),
        other_client_(runtime, rpc_, ClientOptions{.stores = stores}) {
    writer_ = runtime.domain.Spawn("writer", [this, &runtime, &outcome, earlier] {
      if (earlier == EarlierWriter::kSame) {
        client_.Put("key", "first", Deadline::After(runtime.clock.Now(), seconds(4))).IgnoreError();
      }
      if (earlier == EarlierWriter::kOther) {
        CHECK(other_client_.Put("key", "other", Deadline::After(runtime.clock.Now(), seconds(5))).ok());
      }
      outcome = client_.Put("key", "value", Deadline::After(runtime.clock.Now(), seconds(5)));
    });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  KvClient client_;
  KvClient other_client_;
  Task writer_;
};

/// Many fibers of one client that write large values without a pause.
class LargeWriters final : public Node {
 public:
  LargeWriters(Runtime& runtime, size_t count, size_t& acknowledged)
      : transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        client_(runtime, rpc_, ClientOptions{.stores = {StoreId(kStore)}}) {
    while (writers_.size() < count) {
      writers_.push_back(runtime.domain.Spawn("writer", [this, &runtime, &acknowledged] {
        while (true) {
          if (client_.Put("key", Bytes(256 << 10, 'v'), Deadline::After(runtime.clock.Now(), seconds(10))).ok())
            ++acknowledged;
        }
      }));
    }
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  KvClient client_;
  std::vector<Task> writers_;
};

/// Makes calls that have 30 s together.
class PatientCaller final : public Node {
 public:
  PatientCaller(Runtime& runtime, const std::function<Status(KvClient&, Deadline)>& calls,
                std::optional<Status>& outcome)
      : transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        client_(runtime, rpc_, ClientOptions{.stores = {StoreId(kStore)}}) {
    caller_ = runtime.domain.Spawn("caller", [this, &runtime, &outcome, calls] {
      outcome = calls(client_, Deadline::After(runtime.clock.Now(), seconds(30)));
    });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  KvClient client_;
  Task caller_;
};

/// Looks up the region at the other store, lets `move` change it, and then sends a request by the old route.
class StaleRouteCaller final : public Node {
 public:
  StaleRouteCaller(Runtime& runtime, const std::function<void()>& move, std::optional<Status>& outcome)
      : transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        sender_(runtime, rpc_, ClientOptions{.stores = {StoreId(kOtherStore)}}, Random(1)) {
    caller_ = runtime.domain.Spawn("caller", [this, &runtime, &outcome, move] {
      const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(30));
      const RequestSender::Route route = sender_.Locate({.row_key = "key"}, deadline).value();
      move();
      const auto encode = [](const RequestSender::Attempt&) { return std::optional(Bytes()); };
      outcome = sender_.SendToRegion(route, {.method = StoreMethod::kRawScan, .encode = encode}, deadline).status;
    });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  RequestSender sender_;
  Task caller_;
};

/// What a put ends with whose attempts are answered so; by `other`, if the client asks the other store.
StatusCode PutAnswered(Script& script, EarlierWriter earlier = EarlierWriter::kNone, Script* other = nullptr) {
  sim::WorldOptions options;
  options.choices.buggify_active = 0;  // Calls may be refused at such sites.
  sim::World world(options);
  std::optional<Status> outcome;
  world.AddNode(NodeId(kStore), [&](Runtime& r) { return std::make_unique<ScriptedStore>(r, script); },
                {.has_engine = false});
  std::vector<StoreId> stores = {StoreId(kStore)};
  if (other != nullptr) {
    stores.emplace_back(kOtherStore);
    world.AddNode(NodeId(kOtherStore), [&](Runtime& r) { return std::make_unique<ScriptedStore>(r, *other); },
                  {.has_engine = false});
  }
  world.AddNode(NodeId(kClient), [&](Runtime& r) { return std::make_unique<Writer>(r, earlier, stores, outcome); },
                {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(10));
  REQUIRE(outcome.has_value());
  return outcome->code();
}

TEST_CASE("KvClient: once the session is forgotten nobody can tell what became of the write") {
  // Not even at the first attempt: the network may have delivered a copy of it before.
  Script script{.answers = {Status(StatusCode::kNotFound, "no such session")}};
  CHECK(PutAnswered(script) == StatusCode::kUnknownOutcome);
  CHECK(script.writes == 1);  // A second would take effect beside the first.
}

TEST_CASE("KvClient: the session after a forgotten one begins at the leader's time") {
  Script behind{.member = kOtherStore, .clock_ms = 1000};
  Script leader{
      .answers = {Status(StatusCode::kNotFound, "no such session")}, .member = kOtherStore, .clock_ms = 900'000};
  CHECK(PutAnswered(behind, EarlierWriter::kSame, &leader) == StatusCode::kOk);
  REQUIRE(leader.sessions.size() == 2);
  CHECK(leader.sessions[0].opened_ms == behind.clock_ms);
  CHECK(leader.sessions[1].opened_ms == leader.clock_ms);
}

TEST_CASE("KvClient: a refused write is sent again under its name until it is answered") {
  Script script{.answers = {Status(StatusCode::kNotLeader, ""), Status(StatusCode::kBusy, ""),
                            Status(StatusCode::kUnknownOutcome, "")}};
  CHECK(PutAnswered(script) == StatusCode::kOk);
  CHECK(script.writes == 4);
}

TEST_CASE("KvClient: a write that is refused until its deadline has an unknown outcome") {
  // The network may deliver a refused request again, to a store that leads by then.
  Script script{.answers = std::vector<Status>(1000, Status(StatusCode::kNotLeader, ""))};
  CHECK(PutAnswered(script) == StatusCode::kUnknownOutcome);
  CHECK(script.writes < script.answers.size());
}

TEST_CASE("KvClient: if no known member of a region serves, other stores are asked who holds it") {
  // The only member was replaced, lost its disk, and says merely that it cannot serve.
  Script replaced{.answers = std::vector<Status>(1000, Status(StatusCode::kUnavailable, "not initialised"))};
  Script successor{.member = kOtherStore};
  CHECK(PutAnswered(replaced, EarlierWriter::kNone, &successor) == StatusCode::kOk);
  CHECK(successor.writes == 1);
}

TEST_CASE(
    "RequestSender: once every voter has been silent, a route is looked up again, and left only for a newer one") {
  for (const bool has_moved : {true, false}) {
    Script silent{.scan_time = seconds(100)};
    Script other;
    const auto move = [&] { other.member = has_moved ? kOtherStore : kStore; };
    sim::World world({.choices = {.buggify_active = 0}});
    std::optional<Status> outcome;
    const sim::NodeOptions no_engine{.has_engine = false};
    world.AddNode(
        NodeId(kStore), [&](Runtime& r) { return std::make_unique<ScriptedStore>(r, silent); }, no_engine);
    world.AddNode(
        NodeId(kOtherStore), [&](Runtime& r) { return std::make_unique<ScriptedStore>(r, other); }, no_engine);
    world.AddNode(
        NodeId(kClient), [&](Runtime& r) { return std::make_unique<StaleRouteCaller>(r, move, outcome); }, no_engine);
    world.BootAll();
    world.RunFor(seconds(30));
    CHECK(outcome.value().code() == StatusCode::kEpochNotMatch);
    CHECK(silent.scans == (has_moved ? 1 : 2));
  }
}

TEST_CASE("KvClient: under overload a store spends its time on large writes that are still awaited") {
  sim::WorldOptions options;
  options.choices.buggify_active = 0;
  sim::World world(options);
  Script script{.write_time = milliseconds(20)};
  size_t acknowledged = 0;
  world.AddNode(NodeId(kStore), [&](Runtime& r) { return std::make_unique<ScriptedStore>(r, script); },
                {.has_engine = false});
  world.AddNode(NodeId(kClient), [&](Runtime& r) { return std::make_unique<LargeWriters>(r, 600, acknowledged); },
                {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(25));
  CHECK(script.writes > 1000);
  CHECK(acknowledged >= script.writes * 9 / 10);
}

/// What `calls` end with at a store that follows `script`.
Status CallPatiently(Script& script, const std::function<Status(KvClient&, Deadline)>& calls) {
  sim::WorldOptions options;
  options.choices.buggify_active = 0;
  sim::World world(options);
  std::optional<Status> outcome;
  world.AddNode(NodeId(kStore), [&](Runtime& r) { return std::make_unique<ScriptedStore>(r, script); },
                {.has_engine = false});
  world.AddNode(NodeId(kClient), [&](Runtime& r) { return std::make_unique<PatientCaller>(r, calls, outcome); },
                {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(40));
  REQUIRE(outcome.has_value());
  return *outcome;
}

TEST_CASE("KvClient: a batch that may have taken effect keeps its number in both parts of a split") {
  Script script;
  const auto calls = [](KvClient& client, Deadline deadline) {
    return client.BatchPut({{"a", "1"}, {"z", "1"}}, deadline);
  };
  CHECK(CallPatiently(script, calls).ok());
  REQUIRE(script.batch_numbers.size() >= 3);  // The whole, and each part.
  for (const uint64_t number : script.batch_numbers) CHECK(number == script.batch_numbers.front());
}

TEST_CASE("KvClient: a range deletion ends although the store is slower than an attempt") {
  Script script{.write_time = seconds(3)};
  const auto calls = [](KvClient& client, Deadline deadline) { return client.DeleteRange("a", "z", deadline); };
  CHECK(CallPatiently(script, calls).ok());
  CHECK(script.writes == 3);
}

TEST_CASE("KvClient: only the first page of a scan finds out that the store is slower than an attempt") {
  Script script{.scan_time = ClientOptions().attempt_timeout * 3 / 2};
  const auto calls = [&script](KvClient& client, Deadline deadline) {
    const ScanRequest page{.start = "a", .end = "z", .limit = 10};
    ORRERY_RETURN_IF_ERROR(client.Scan(page, deadline).status());
    CHECK(std::exchange(script.scans, 0) > 1);
    return client.Scan(page, deadline).status();
  };
  CHECK(CallPatiently(script, calls).ok());
  CHECK(script.scans == 1);
}

TEST_CASE("KvClient: two clients of one process have different sessions") {
  // In one session the second write would count as a repetition of the first, and be lost.
  Script script;
  CHECK(PutAnswered(script, EarlierWriter::kOther) == StatusCode::kOk);
  REQUIRE(script.sessions.size() == 2);
  CHECK(script.sessions[0] != script.sessions[1]);
}

}  // namespace
}  // namespace orrery
