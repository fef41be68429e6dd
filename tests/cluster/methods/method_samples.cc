#include "tests/cluster/methods/method_samples.h"

#include <fmt/core.h>
#include <google/protobuf/text_format.h>

#include "api/backup_rows.h"
#include "api/cluster_api.h"
#include "api/fence.h"
#include "api/pd/moment.h"
#include "api/pd/pd_admin_api.h"
#include "api/proto/accesspb.pb.h"
#include "api/proto/backuppb.pb.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/etcdcallpb.pb.h"
#include "api/proto/feedpb.pb.h"
#include "api/traffic_api.h"
#include "api/txn_driver_api.h"
#include "faults/cluster/sim_cluster.h"
#include "raft/region/merge.h"
#include "server/redis/cluster/forward_message.h"
#include "server/redis/cluster/push_log.h"
#include "server/redis/cluster/relay_message.h"
#include "server/redis/session/forwarded_work.h"
#include "workloads/requests/message_fields.h"
#include "workloads/requests/modelled_methods.h"

namespace orrery {
namespace {

namespace kv = kvrpcpb;
using enum MethodScene::Stage;
using google::protobuf::Descriptor;
using Make = MethodSample::Make;
using Samples = std::vector<MethodSample>;

constexpr RegionId kRawRegion = kFirstRawRegion;
constexpr RegionId kTxnRegion = kFirstTransactionalRegion;
constexpr StoreLife kCaller = MethodScene::kCaller;
/// Names a backup's cut and a restore's job.
constexpr uint64_t kJob = 7;

// ---- Ways to write a request. ----

Make Fixed(Bytes bytes = {}) {
  return [bytes = std::move(bytes)](MethodScene&) { return SampleRequest{bytes}; };
}

/// Makes a call that must succeed before the request of `then` is made.
Make After(RpcMethod method, Make first, Make then) {
  return [method, first = std::move(first), then = std::move(then)](MethodScene& scene) {
    scene.Ask(method, first(scene));
    return then(scene);
  };
}

/// As a string of protobuf's text format.
std::string Quoted(ByteView bytes) {
  std::string text = "'";
  for (const char byte : bytes) text += fmt::format("\\{:03o}", static_cast<uint8_t>(byte));
  return text + "'";
}

/// Parses protobuf's text format, and addresses the request to `region`, if there is one.
SampleRequest Parsed(const Descriptor* type, const Descriptor* response, const std::string& text,
                     const Region* region = nullptr) {
  const std::unique_ptr<google::protobuf::Message> request = NewMessage(type);
  ORRERY_ASSERT_THAT(google::protobuf::TextFormat::ParseFromString(text, request.get()), text);
  if (kv::Context* const context = region == nullptr ? nullptr : MutableContextOf(*request)) {
    context->set_region_id(region->id.value());
    context->mutable_region_epoch()->set_version(region->epoch.version);
    context->mutable_region_epoch()->set_conf_ver(region->epoch.conf_version);
  }
  return {request->SerializeAsString(), response};
}

/// The response to `XRequest` is `XResponse`, if there is such a type.
template <class Request>
SampleRequest Message(const std::string& text, const Region* region = nullptr) {
  const Descriptor* const type = Request::descriptor();
  const std::string stem = type->full_name().substr(0, type->full_name().rfind("Request"));
  return Parsed(type, type->file()->pool()->FindMessageTypeByName(stem + "Response"), text, region);
}

/// In `text`, {now} stands for a new timestamp.
template <class Request>
Make Text(std::string text = "", RegionId region = kTxnRegion) {
  return [text = std::move(text), region](MethodScene& scene) {
    return Message<Request>(fmt::format(fmt::runtime(text), fmt::arg("now", scene.Now().value())),
                            &scene.RegionOf(region));
  };
}

// ---- Raw and transactional data. ----

SampleRequest Modelled(MethodScene& scene, StoreMethod method, const std::string& text) {
  const ModelledMethod& types = ModelledMethodOf(method);
  const Region& region = scene.RegionOf(types.mode == KeyMode::kRaw ? kRawRegion : kTxnRegion);
  return Parsed(types.request, types.response, text, &region);
}

/// The key "old" has the value "1". The request has a name, as those of KvClient have.
MethodSample Raw(StoreMethod method, const char* text) {
  return {method, [=](MethodScene& scene) {
            static constexpr char kName[] =
                "context <write_name <opened_ms: {} random: 1 number: 1 lowest_unanswered: 1>> ";
            return Modelled(scene, method, fmt::format(kName, PhysicalMs(scene.Now())) + text);
          }};
}

/// The key "old" is committed. The transaction {start} has prewritten "locked", and has a pessimistic lock on "held".
/// {now} is a later timestamp.
MethodSample Txn(StoreMethod method, const char* text) {
  return {method, [=](MethodScene& scene) {
            const auto make = [&scene](StoreMethod of, const char* format, Timestamp start) {
              const Timestamp now = scene.Now();
              return Modelled(
                  scene, of,
                  fmt::format(fmt::runtime(format), fmt::arg("start", start.value()), fmt::arg("now", now.value())));
            };
            const auto ask = [&](StoreMethod of, const char* format, Timestamp start) {
              scene.Ask(of, make(of, format, start));
            };
            ask(StoreMethod::kKvPrewrite,
                "mutations <key: 'old' value: '1'> primary_lock: 'old' start_version: {now} try_one_pc: true", {});
            const Timestamp start = scene.Now();
            ask(StoreMethod::kKvPrewrite,
                "mutations <key: 'locked' value: '1'> primary_lock: 'locked' start_version: {start} lock_ttl: 60000",
                start);
            ask(StoreMethod::kKvPessimisticLock,
                "mutations <op: PessimisticLock key: 'held'> primary_lock: 'locked' start_version: {start} "
                "for_update_ts: {start} lock_ttl: 60000",
                start);
            return make(method, text, start);
          }};
}

Samples RawSamples() {
  using enum StoreMethod;
  return {
      Raw(kRawGet, "key: 'old'"),
      Raw(kRawBatchGet, "keys: 'old'"),
      Raw(kRawPut, "key: 'new' value: '2'"),
      Raw(kRawBatchPut, "pairs <key: 'new' value: '2'> pairs <key: 'old' value: '2'>"),
      Raw(kRawDelete, "key: 'old'"),
      Raw(kRawBatchDelete, "keys: 'new' keys: 'old'"),
      Raw(kRawScan, "start_key: 'a' limit: 10"),
      Raw(kRawBatchScan, "ranges <start_key: 'a' end_key: 'z'> each_limit: 10"),
      Raw(kRawDeleteRange, "start_key: 'a' end_key: 'z'"),
      Raw(kRawGetKeyTtl, "key: 'old'"),
      Raw(kRawCompareAndSwap, "key: 'old' previous_value: '1' value: '2'"),
      Raw(kRawChecksum, "ranges <start_key: 'a' end_key: 'z'>"),
      Raw(kRawMutate, "mutations <key: 'new' value: '2'> mutations <op: Del key: 'old'>"),
  };
}

Samples TransactionSamples() {
  using enum StoreMethod;
  return {
      Txn(kKvGet, "key: 'old' version: {now}"),
      Txn(kKvBatchGet, "keys: 'old' version: {now}"),
      Txn(kKvScan, "start_key: 'm' limit: 10 version: {now}"),
      Txn(kKvPrewrite, "mutations <op: Insert key: 'new' value: '2'> primary_lock: 'new' start_version: {now}"),
      Txn(kKvPrewrite,
          "mutations <op: Insert key: 'new' value: '2'> primary_lock: 'new' start_version: {now} try_one_pc: true"),
      Txn(kKvPrewrite,
          "mutations <key: 'held' value: '2'> pessimistic_actions: DO_PESSIMISTIC_CHECK primary_lock: 'locked' "
          "start_version: {start} for_update_ts: {start} lock_ttl: 60000 use_async_commit: true"),
      Txn(kKvCommit, "keys: 'locked' start_version: {start} commit_version: {now}"),
      Txn(kKvCleanup, "key: 'locked' start_version: {start}"),
      Txn(kKvBatchRollback, "keys: 'locked' start_version: {start}"),
      Txn(kKvCheckTxnStatus, "primary_key: 'new' lock_ts: {start} current_ts: {now} rollback_if_not_exist: true"),
      Txn(kKvCheckSecondaryLocks, "keys: 'new' start_version: {start}"),
      Txn(kKvResolveLock, "start_version: {start} commit_version: {now}"),
      Txn(kKvScanLock, "max_version: {now} limit: 10"),
      Txn(kKvTxnHeartBeat, "primary_lock: 'locked' start_version: {start} advise_lock_ttl: 90000"),
      Txn(kKvPessimisticLock,
          "mutations <op: PessimisticLock key: 'new'> primary_lock: 'new' start_version: {now} for_update_ts: {now}"),
      Txn(kKvPessimisticRollback, "keys: 'held' start_version: {start} for_update_ts: {start}"),
      Txn(kKvDeleteRange, "start_key: 'm' end_key: 'z'"),
      Txn(kUnsafeDestroyRange, "start_key: 'm' end_key: 'z'"),
      Txn(kMvccGetByKey, "key: 'old'"),
      Txn(kMvccGetByStartTs, "start_ts: {start}"),
      {kReadIndex, Text<kv::ReadIndexRequest>("start_ts: {now}")},
      {kGetStoreSafeTs, Text<kv::StoreSafeTSRequest>()},
      {kGetLockWaitInfo, Text<kv::GetLockWaitInfoRequest>()},
      {kCoprocessor, Text<coprocessor::Request>("tp: 105 start_ts: {now} ranges <start: 'a' end: 'z'>")},
  };
}

// ---- Backups, restores and feeds. ----

Bytes RawRow(ByteView key) {
  return RowKey(KeyMode::kRaw, Keyspace(), key);
}

std::string RowsText(KeyMode mode, ByteView begin, ByteView end) {
  return fmt::format(" begin: {} end: {} ", Quoted(RowKey(mode, Keyspace(), begin)),
                     Quoted(RowKey(mode, Keyspace(), end)));
}

/// Of the raw keys from "a" to "b".
Make FenceChange(FencePhase phase) {
  return [phase](MethodScene& scene) {
    const Timestamp start = scene.Now();
    Bytes change;
    Encoder encoder(change);
    EncodeFence(
        {.job = kJob, .phase = phase, .ranges = {{RawRow("a"), RawRow("b")}}, .start = start, .commit = scene.Now()},
        encoder);
    return Message<backuppb::FenceRequest>("change: " + Quoted(change), &scene.RegionOf(kRawRegion));
  };
}

Samples BackupSamples() {
  using enum StoreMethod;
  const std::string job = fmt::format("job: {} ", kJob);
  const std::string cut = fmt::format("cut: {} ", kJob);
  const Make pin = Text<backuppb::PinRequest>(cut + "hold_ms: 30000", kRawRegion);
  const Make confirm = [=](MethodScene& scene) {
    const uint64_t id = ParseClusterMessage<backuppb::PinResponse>(scene.Ask(kPin, pin(scene))).value().pin();
    return Text<backuppb::PinRequest>(fmt::format("{} hold_ms: 30000 confirm: {}", cut, id), kRawRegion)(scene);
  };
  Bytes rows;
  AppendBackupRow({.key = RawRow("a1"), .value = "1"}, rows);
  const Make close = FenceChange(FencePhase::kClosed);
  const Make ingest = After(kFence, After(kFence, close, FenceChange(FencePhase::kFilling)),
                            Text<backuppb::IngestRequest>(job + "rows: " + Quoted(rows), kRawRegion));
  const Make step = Text<backuppb::FencedStepRequest>(job + RowsText(KeyMode::kRaw, "a", "b"), kRawRegion);
  const Make abort = After(kIngest, ingest, FenceChange(FencePhase::kAborted));
  return {
      {kExport, Text<backuppb::ExportRequest>("bytes_max: 1000" + RowsText(KeyMode::kRaw, "a", "z"), kRawRegion)},
      {kPin, pin},
      {kPin, confirm},
      {kHoldPins, After(kPin, pin, Text<backuppb::HoldPinsRequest>(cut, kRawRegion))},
      {kFence, close},
      {kFence, After(kFence, abort, FenceChange(FencePhase::kOpen))},
      {kIngest, ingest},
      {kFindOccupied, After(kFence, close, step)},
      {kEraseIngested, After(kFence, abort, step)},
      {kChanges, Text<feedpb::ChangesRequest>("to: {now} bytes_max: 1000 questions <region: 3 from: 1" +
                                              RowsText(KeyMode::kTransactional, "a", "z") + ">")},
      {kConfirmTerms, Text<feedpb::ConfirmTermsRequest>("claims <region: 3 term: 1>")},
  };
}

// ---- A store and its regions. ----

Member FounderOf(MethodScene& scene, StoreId store) {
  Member member = scene.cluster().AsMember(store);
  member.incarnation = scene.cluster().StatusOf(store).value().incarnation;
  member.peer = PeerId(store.value());
  return member;
}

SampleRequest InitialiseSample(MethodScene& scene) {
  return {Encode(InitialiseRequest{faults::SimCluster::Id(), {FounderOf(scene, StoreId(1))}})};
}

SampleRequest AddMemberSample(MethodScene& scene) {
  const Bytes members = scene.Ask(KvMethod::kMembers, {Encode(ChecksumRequest{kFirstRegion})});
  return {Encode(ChangeMembersRequest{.region = kFirstRegion,
                                      .add = {FounderOf(scene, StoreId(2))},
                                      .as_of = Decode<MembersResponse>(members).value().applied})};
}

SampleRequest TransferSample(MethodScene& scene) {
  return {Encode(TransferLeaderRequest{kFirstRegion, StoreId(3 - scene.cluster().AwaitLeader().value())})};
}

SampleRequest SplitSample(MethodScene& scene) {
  const RegionId id(DecodePd<uint64_t>(scene.Ask(PdMethod::kIds, {EncodePd(TakeRequest())})).value());
  return {Encode(SplitRequest{kRawRegion, {{RawRow("m"), id}}})};
}

/// Raises the region's version, so that a late request to freeze it has no effect.
SampleRequest ThawSample(MethodScene& scene) {
  const MergeAttempt attempt{
      .source = kRawRegion, .target = kTxnRegion, .source_epoch = scene.RegionOf(kRawRegion).epoch};
  return Message<clusterpb::MergeRequest>("step: THAW attempt: " + Quoted(EncodeMergeAttempt(attempt)));
}

SampleRequest PrepareSample(MethodScene& scene) {
  return Message<clusterpb::PrepareVersionRequest>(
      fmt::format("incarnation: {} version: {}", scene.incarnation().value(), kClusterVersion));
}

SampleRequest ForwardedPutSample(MethodScene& scene) {
  const Bytes put = Modelled(scene, StoreMethod::kRawPut, "key: 'new' value: '2'").bytes;
  return Message<clusterpb::ForwardRequest>(
      fmt::format("listener: '{}' path: '/tikvpb.Tikv/RawPut' message: {}", kTikvDoor, Quoted(put)));
}

Bytes ForwardedRedisSet() {
  const RedisOrder order{.words = {"SET", "new", "2"}};
  return RedisForwardRequest{.id = 1, .work = EncodeRedisWork({.orders = {&order, 1}}, 2, 0)}.Encode();
}

Samples StoreSamples() {
  const Make of_region = Fixed(Encode(ChecksumRequest{kRawRegion}));
  const std::string adoption = fmt::format("step: BEGIN cluster: {} store: 1", faults::SimCluster::Id().value());
  const auto message = std::make_shared<RedisMessage>(RedisMessage{.channel = "news", .text = "1"});
  return {
      {KvMethod::kRegions, Fixed(Encode(RegionsRequest()))},
      {KvMethod::kIdentify, Fixed()},
      {KvMethod::kInitialise, InitialiseSample, kUninitialised},
      {KvMethod::kMembers, of_region},
      {KvMethod::kChangeMembers, AddMemberSample, kOneSpare},
      {KvMethod::kTransferLeader, TransferSample, kTwoVoters},
      {KvMethod::kChecksum, of_region},
      {KvMethod::kStatus, Fixed()},
      {KvMethod::kCompactLog, of_region},
      {KvMethod::kSplit, SplitSample},
      {TrafficMethod::kReport, Fixed()},
      {TrafficMethod::kLimit, Fixed(EncodeKeyLimit({RawRow("old"), 10}))},
      {ClusterMethod::kInspect, Text<clusterpb::InspectRequest>("activity: true")},
      {ClusterMethod::kPrepareVersion, PrepareSample, kFirstVersion},
      {ClusterMethod::kSpace, Text<clusterpb::SpaceNotice>("incarnation: 9 level: 1")},
      {ClusterMethod::kMerge, ThawSample},
      {ClusterMethod::kCompact, Text<clusterpb::CompactRequest>("start: true")},
      {.method = ClusterMethod::kLogLevel,
       .make = Text<clusterpb::LogLevelRequest>("level: 'warn'"),
       .unobservable = "the simulator decides the level of a node's log, and ignores Log::SetLevel"},
      {ClusterMethod::kMaintenance, Text<clusterpb::MaintenanceRequest>("on: true")},
      {ClusterMethod::kForward, ForwardedPutSample},
      {ClusterMethod::kHistory, Fixed()},
      {ClusterMethod::kAnnounceStop, Fixed()},
      {ClusterMethod::kStateHash, Text<clusterpb::StateHashRequest>("region: 2")},
      {ClusterMethod::kCheckAddress, Text<clusterpb::CheckAddressRequest>("address: 'store1:1' node: 1")},
      {ClusterMethod::kAdopt, Fixed(Message<clusterpb::AdoptRequest>(adoption).bytes), kUninitialised},
      {RedisMethod::kTell, Fixed(RedisRelayMessage{.sender = 1, .sequence = 1, .message = message}.Encode())},
      {RedisMethod::kPushes, Fixed(RedisPushes().Encode())},
      {RedisMethod::kForward, Fixed(ForwardedRedisSet())},
  };
}

// ---- The placement driver. ----

Bytes RegionReportOf(MethodScene& scene) {
  const Region& region = scene.RegionOf(kRawRegion);
  const StatusResponse status = scene.cluster().StatusOf(StoreId(1)).value();
  return EncodePd(RegionReport{.region = region,
                               .leader = region.members[0].peer,
                               .term = status.term,
                               .applied = status.applied,
                               .keys = 1000});
}

/// Reports the locks of the transactional region as resolved up to the smallest timestamp.
SampleRequest GarbageSample(MethodScene& scene) {
  return {Encode(GarbageReport{{{kTxnRegion, scene.RegionOf(kTxnRegion).epoch.version, Timestamp(1)}}})};
}

/// The calling process registers as a store, which then holds no replica.
Samples PlacementSamples() {
  using enum PdMethod;
  const Bytes registration = EncodePd(Registration{faults::SimCluster::Id(), kCaller, "store9:1"});
  const Bytes report = EncodePd(StoreReport{.life = kCaller, .capacity_bytes = 1 << 30, .free_bytes = 1 << 29});
  const auto registered = [&](Make then) { return After(kRegister, Fixed(registration), std::move(then)); };
  const Make of_caller = Fixed(EncodePd(kCaller.store.value()));
  const Make drained = After(kDrainStore, registered(of_caller), of_caller);
  // This move never ends, because its target serves nothing.
  const Make move = After(kStoreHeartbeat, registered(Fixed(report)),
                          Fixed(EncodePd(RegionWish{RegionWish::Kind::kMove, kRawRegion, StoreId(1), kCaller.store})));
  const Make admit = Text<clusterpb::AdmitRequest>(
      fmt::format("process <store: {} incarnation: {} settings <name: 'tls' value: 'true'>>", kCaller.store.value(),
                  kCaller.incarnation.value()));
  const Make of_region = Fixed(EncodePd(kRawRegion.value()));
  const std::string program = fmt::format("version_max: {0} prepared_version: {0} registration: ", kClusterVersion);
  return {
      {kRegister, Fixed(registration), kFirstVersion},
      {kStoreHeartbeat, After(kRegister, Fixed(registration), Fixed(report)), kFirstVersion},
      {kRegionHeartbeat, [](MethodScene& scene) { return SampleRequest{RegionReportOf(scene)}; }},
      {kTimestamps, Fixed(EncodePd(TakeRequest()))},
      {kIds, Fixed(EncodePd(TakeRequest()))},
      {kOverview, Fixed()},
      {kDrainStore, registered(of_caller), kFirstVersion},
      {kKeepStore, drained, kFirstVersion},
      {kRemoveStore, drained, kFirstVersion},
      {kChangeRegion, Fixed(EncodePd(RegionWish{.region = kRawRegion, .keys = {RawRow("m")}}))},
      {PdAdminMethod::kCancel, After(kChangeRegion, move, of_region), kFirstVersion},
      {PdAdminMethod::kOperators, Fixed()},
      {PdAdminMethod::kWhy, of_region},
      {PdAdminMethod::kShowStore, Fixed(EncodePd(uint64_t{1}))},
      {ClusterMethod::kAdmit, admit},
      {ClusterMethod::kRegisterStore,
       After(ClusterMethod::kAdmit, admit, Text<clusterpb::RegisterStoreRequest>(program + Quoted(registration)))},
      {ClusterMethod::kReportStore, registered(Text<clusterpb::ReportStoreRequest>("report: " + Quoted(report))),
       kFirstVersion},
      {ClusterMethod::kReportRegions,
       [](MethodScene& scene) {
         return Message<clusterpb::ReportRegionsRequest>("reports: " + Quoted(RegionReportOf(scene)));
       }},
  };
}

SampleRequest FinalizeSample(MethodScene& scene) {
  scene.Ask(ClusterMethod::kPrepareVersion, PrepareSample(scene));
  return Message<clusterpb::FinalizeVersionRequest>(
      fmt::format("version: {} prepared <store: 1 incarnation: {}>", kClusterVersion, scene.incarnation().value()));
}

SampleRequest SettingsSample(MethodScene& scene) {
  const auto present = ParseClusterMessage<clusterpb::Settings>(scene.Ask(ClusterMethod::kSettings));
  return Parsed(clusterpb::Settings::descriptor(), clusterpb::Settings::descriptor(),
                fmt::format("settings <name: 'leader_moves' value: '3'> revision: {}", present.value().revision()));
}

SampleRequest EtcdPutSample(MethodScene& scene) {
  const uint64_t term = ParseClusterMessage<etcdcallpb::Reply>(scene.Ask(ClusterMethod::kEtcd)).value().term();
  return Parsed(etcdcallpb::Call::descriptor(), etcdcallpb::Reply::descriptor(),
                fmt::format("term: {} sender: 1 number: 1 put <key: 'new' value: '2'>", term));
}

Samples MetadataSamples() {
  using enum PdAdminMethod;
  const auto of_now = [](auto encode) -> Make {
    return [encode](MethodScene& scene) { return SampleRequest{encode(scene.Now())}; };
  };
  const Make safe_point = of_now([](Timestamp now) { return EncodePd(now.value()); });
  const Make keyspace = Fixed(EncodePd(KeyspaceOverview{"tenant", 1}));
  const Make new_user = Text<accesspb::ChangeRequest>("change <kind: CREATE_USER name: 'app'> id: 1");
  return {
      {kGc, Fixed()},
      {kServiceSafePoint, of_now([](Timestamp now) {
         return EncodePd(ServiceOrder{"backup", now, 60'000});
       })},
      {kGcSafePoint, safe_point},
      {kKeyspaces, Fixed()},
      {kCreateKeyspace, keyspace},
      {kAdvanceTime, of_now([](Timestamp now) { return EncodePd(PhysicalMs(now) + 120'000); })},
      {kDeleteKeyspace, After(kCreateKeyspace, keyspace, keyspace)},
      {kJudgeMoment, of_now([](Timestamp now) { return EncodePd(Moment{.at = now}); })},
      {kKeyspaceLives, Fixed(EncodePd(uint64_t{0}))},
      {kSkipRevisions, Fixed()},
      {kKeyspaceHistory, Fixed(EncodePd(uint64_t{0}))},
      {kBeginKeyspaceDeletion, After(kCreateKeyspace, keyspace, keyspace)},
      {kKeyspaceDeletions, Fixed()},
      {kNewestFollower, Fixed()},
      {TxnDriverMethod::kWait, Fixed(Encode(WaitReport{{Timestamp(2), Timestamp(1), "key"}, false, 60'000}))},
      {TxnDriverMethod::kGarbage, After(kGcSafePoint, safe_point, GarbageSample)},
      {TxnDriverMethod::kReportGcBlockers, Fixed(EncodePd(Sentences{{"a lock is in the way"}}))},
      {TxnDriverMethod::kGcBlockers, Fixed()},
      {ClusterMethod::kFinalizeVersion, FinalizeSample, kFirstVersion},
      {ClusterMethod::kSettings, SettingsSample},
      {ClusterMethod::kEtcd, EtcdPutSample},
      {AccessMethod::kRead, Fixed()},
      {AccessMethod::kChange, new_user},
      {AccessMethod::kSync, After(AccessMethod::kChange, new_user, Text<accesspb::SyncRequest>("revision: 1"))},
  };
}

}  // namespace

std::vector<MethodSample> MethodSamples() {
  Samples all;
  for (const Samples& part :
       {StoreSamples(), PlacementSamples(), MetadataSamples(), RawSamples(), TransactionSamples(), BackupSamples()}) {
    all.insert(all.end(), part.begin(), part.end());
  }
  return all;
}

}  // namespace orrery
