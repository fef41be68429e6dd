#include "client/backup/cluster.h"

#include <fmt/core.h>

#include "api/keys/txn_value.h"
#include "api/pd/pd_admin_api.h"
#include "client/access_client.h"
#include "client/caller.h"
#include "client/keyspace_client.h"
#include "client/kv_client.h"
#include "client/upgrade_client.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"

namespace orrery::backup {
namespace {

constexpr size_t kResolvingMax = 64;
constexpr size_t kRegionsAskedAtOnce = 256;
constexpr TunableDuration kRegionBordersTimeout("timeout.backup.region_borders", seconds(3), milliseconds(1));
constexpr Duration kAccessSyncTimeout = seconds(5);

KeySpan RangeOf(KeyMode mode, std::optional<Keyspace> keyspace) {
  if (keyspace) return RowsOfKeyspace(mode, *keyspace);
  return {.begin = Bytes(1, static_cast<char>(mode)), .end = Bytes(1, static_cast<char>(mode) + 1)};
}

}  // namespace

std::vector<KeySpan> ScopeOf(std::optional<Keyspace> keyspace, bool transactional) {
  std::vector<KeySpan> scope = {RangeOf(KeyMode::kRaw, keyspace)};
  if (!transactional) return scope;
  KeySpan rest = RangeOf(KeyMode::kTransactional, keyspace);
  if (const Bytes cursor = TxnRow(kRedisSweepKey); rest.Contains(cursor)) {
    scope.push_back({.begin = rest.begin, .end = cursor});
    rest.begin = TxnRow(Bytes(kRedisSweepKey) + '\0');
  }
  scope.push_back(std::move(rest));
  return scope;
}

bool IsRawRange(const KeySpan& range) {
  return range.begin.starts_with(static_cast<char>(KeyMode::kRaw));
}

std::vector<KeySpan> DivideAt(const std::vector<KeySpan>& ranges, const std::vector<Bytes>& borders) {
  std::vector<KeySpan> pieces;
  for (const KeySpan& range : ranges) {
    Bytes at = range.begin;
    for (const Bytes& border : borders) {
      if (at < border && border < range.end) pieces.push_back({.begin = std::exchange(at, border), .end = border});
    }
    pieces.push_back({.begin = std::move(at), .end = range.end});
  }
  return pieces;
}

std::string DescribeRowKey(ByteView row_key) {
  const Result<RowKeyParts> parts = ParseRowKey(row_key);
  if (!parts.ok()) return "row " + Printable(row_key);
  return fmt::format("{} key {} of keyspace {}", parts->mode == KeyMode::kRaw ? "raw" : "transactional",
                     Printable(parts->user_key), parts->keyspace.id);
}

Cluster::Cluster(Runtime& runtime, RpcClient& rpc, KvClient& kv, PdClient* pd, ClientOptions options,
                 Duration step_timeout)
    : runtime_(runtime),
      rpc_(rpc),
      kv_(kv),
      pd_(pd),
      step_timeout_(step_timeout),
      ids_(runtime.random.Split("backup").Split(rpc.NextUser())),
      regions_(runtime, rpc, std::move(options)),
      resolving_(runtime.domain, "backup: resolvers", kResolvingMax) {}

Deadline Cluster::Soon() const {
  return Deadline::After(runtime_.clock.Now(), step_timeout_);
}

Bytes Cluster::EndWithin(const Route& route, const Bytes& end) {
  return route->region.end.empty() ? end : std::min(end, route->region.end);
}

Status Cluster::AtKey(const Bytes& row_key, Deadline deadline, FunctionRef<Status(const Route&)> attempt) {
  return regions_.AtPlace({.row_key = row_key}, deadline, attempt);
}

Status Cluster::Walk(const KeySpan& range, FunctionRef<Result<Bytes>(const Route&, const Bytes&)> step) {
  for (Bytes at = range.begin; at < range.end;) {
    Bytes next;
    ORRERY_RETURN_IF_ERROR(AtKey(at, Soon(), [&](const Route& route) -> Status {
      ORRERY_ASSIGN_OR_RETURN(next, step(route, at));
      return Status::Ok();
    }));
    if (next <= at) return {StatusCode::kCorruption, "a store's answer does not move on"};
    at = std::move(next);
  }
  return Status::Ok();
}

Status Cluster::StatusOf(const backuppb::Failure& failure) {
  if (failure.code() == 0) return Status::Ok();
  for (const StatusCode code : {StatusCode::kConflict, StatusCode::kCompacted, StatusCode::kVersionMismatch}) {
    if (failure.code() == static_cast<uint32_t>(code)) return {code, failure.message()};
  }
  return {StatusCode::kInvalidArgument, failure.message()};
}

Status Cluster::AskStore(uint64_t store, StoreMethod method, const google::protobuf::MessageLite& request,
                         google::protobuf::MessageLite& response, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(
      const Bytes answer,
      Caller(runtime_, rpc_).CallOnce(StoreId(store), {method, request.SerializeAsString()}, deadline).ToResult());
  if (response.ParseFromString(answer)) return Status::Ok();
  return {StatusCode::kCorruption, fmt::format("store {} sent a malformed answer", store)};
}

Status Cluster::ClearLocks(const backuppb::ExportResponse& response, Timestamp at, KnownLocks& known,
                           Deadline deadline) {
  if (pd_ == nullptr || response.locks().empty() || response.lock_keyspace() > kKeyspaceMax) {
    return {StatusCode::kCorruption, "a store's answer does not move on"};
  }
  const Keyspace keyspace{response.lock_keyspace()};
  LockResolver& resolver = resolvers_.try_emplace(keyspace.id, regions_, *pd_, resolving_, keyspace).first->second;
  const std::vector<kvrpcpb::LockInfo> locks(response.locks().begin(), response.locks().end());
  ORRERY_RETURN_IF_ERROR(resolver.ClearForRead(locks, at, known, deadline).status());
  // A committed lock is not read through: the resolver turns it into a version, and the next attempt finds that.
  known.committed.clear();
  return Status::Ok();
}

Result<RowSource::Page> Cluster::Read(const KeySpan& range, size_t bytes_max, Timestamp at, uint64_t job,
                                      Timestamp since) {
  const Deadline deadline = Soon();
  KnownLocks known;
  RowSource::Page page;
  const auto attempt = [&]() -> NextTry {
    backuppb::ExportRequest request;
    request.set_begin(range.begin);
    request.set_end(range.end);
    request.set_bytes_max(static_cast<uint32_t>(bytes_max));
    request.set_version(at.value());
    request.set_job(job);
    request.set_since(since.value());
    known.WriteTo(*request.mutable_context());
    backuppb::ExportResponse response;
    ORRERY_RETURN_IF_ERROR(AtKey(range.begin, deadline, [&](const Route& route) {
      return Ask(route, StoreMethod::kExport, request, response, deadline);
    }));
    if (range.begin < response.next() && response.next() <= range.end) {
      page = {.rows = std::move(*response.mutable_rows()),
              .next = response.next(),
              .is_difference = response.is_difference()};
      return Status::Ok();
    }
    const size_t ignored_before = known.ignored.size();
    ORRERY_RETURN_IF_ERROR(ClearLocks(response, at, known, deadline));
    const Status locked(StatusCode::kTimeout,
                        fmt::format("transaction {} still holds a lock on {}", response.locks(0).lock_version(),
                                    DescribeRowKey(response.next())));
    return known.ignored.size() == ignored_before ? NextTry::Later(locked) : NextTry::Now(locked);
  };
  ORRERY_RETURN_IF_ERROR(regions_.Retry(deadline, attempt));
  return page;
}

Result<Fences> Cluster::AskFences(const Route& route, const Fence* change) {
  backuppb::FenceRequest request;
  if (change != nullptr) {
    Encoder encoder(*request.mutable_change());
    EncodeFence(*change, encoder);
  }
  backuppb::FenceResponse response;
  ORRERY_RETURN_IF_ERROR(Ask(route, StoreMethod::kFence, request, response, Soon()));
  return Fences::Decode(response.fences());
}

std::vector<Bytes> Cluster::GuessBorders() {
  std::vector<Bytes> borders;
  if (pd_ == nullptr) return borders;
  const Result<PdOverview> known =
      pd_->Overview(Soon().Earlier(Deadline::After(runtime_.clock.Now(), kRegionBordersTimeout.Get())));
  if (!known.ok()) return borders;
  for (const RegionOverview& each : known->regions) borders.push_back(each.region.begin);
  return borders;
}

Result<std::vector<Fence>> Cluster::ListFences(const std::vector<KeySpan>& ranges, std::vector<Bytes>* borders) {
  std::map<uint64_t, Fence> latest;
  const std::vector<KeySpan> pieces = DivideAt(ranges, GuessBorders());
  ORRERY_RETURN_IF_ERROR(ForEachIndex(runtime_, pieces.size(), kRegionsAskedAtOnce, [&](size_t index) {
    const KeySpan& range = pieces[index];
    return Walk(range, [&](const Route& route, const Bytes& at) -> Result<Bytes> {
      Bytes end = EndWithin(route, range.end);
      ORRERY_ASSIGN_OR_RETURN(const Fences fences, AskFences(route, nullptr));
      for (const Fence& fence : fences.jobs()) {
        if (!fence.Overlaps(at, end)) continue;
        Fence& known = latest.try_emplace(fence.job, fence).first->second;
        if (fence.phase > known.phase) known = fence;
      }
      if (borders != nullptr) borders->push_back(end);
      return end;
    });
  }));
  if (borders != nullptr) std::ranges::sort(*borders);
  std::vector<Fence> fences;
  fences.reserve(latest.size());
  for (auto& [job, fence] : latest) fences.push_back(std::move(fence));
  return fences;
}

Result<std::map<uint32_t, std::string>> Cluster::Keyspaces() {
  std::map<uint32_t, std::string> names = {{Keyspace().id, kDefaultKeyspaceName}};
  if (pd_ == nullptr) return names;
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList list, pd_->Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), Soon()));
  for (const KeyspaceOverview& keyspace : list.keyspaces) names[keyspace.id] = keyspace.name;
  return names;
}

Result<KeyspaceLives> Cluster::KeyspaceLivesSince(Timestamp since) {
  if (pd_ != nullptr) {
    auto history = pd_->Call<KeyspaceHistory>(PdAdminMethod::kKeyspaceHistory, EncodePd(since.value()), Soon());
    if (history.ok()) return KeyspaceLives{.lives = std::move(history->lives), .numbers_below = 0};
    if (history.code() != StatusCode::kVersionMismatch) return history.status();
    Result<KeyspaceLives> known =
        pd_->Call<KeyspaceLives>(PdAdminMethod::kKeyspaceLives, EncodePd(since.value()), Soon());
    if (known.code() != StatusCode::kVersionMismatch) return known;
  }
  ORRERY_ASSIGN_OR_RETURN(const auto names, Keyspaces());
  KeyspaceLives all{.lives = {}, .numbers_below = names.rbegin()->first + 1};
  for (const auto& [id, name] : names) all.lives.push_back({.id = id, .name = name});
  return all;
}

Result<std::optional<std::set<uint32_t>>> Cluster::DeletedKeyspaces() {
  std::optional<std::set<uint32_t>> deleted;
  if (pd_ == nullptr) return deleted;
  const auto history =
      pd_->Call<KeyspaceHistory>(PdAdminMethod::kKeyspaceHistory, EncodePd(uint64_t{UINT64_MAX}), Soon());
  if (history.code() == StatusCode::kVersionMismatch) return deleted;
  ORRERY_RETURN_IF_ERROR(history.status());
  deleted.emplace(history->deleted.begin(), history->deleted.end());
  return deleted;
}

/// A deletion marks the region with the keyspace's first row before any other, and removes the name last.
Status Cluster::DropDeletedKeyspaces(std::map<uint32_t, std::string>& names) {
  if (names.upper_bound(Keyspace().id) == names.end()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const auto present, Keyspaces());
  std::erase_if(names, [&present](const auto& keyspace) { return !present.contains(keyspace.first); });
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions unfinished, ListKeyspaceDeletions(*pd_, Soon()));
  for (const KeyspaceDeletion& deletion : unfinished.deletions) names.erase(deletion.keyspace.id);
  const Bytes end = RangeOf(KeyMode::kRaw, std::nullopt).end;
  Bytes asked_up_to;
  for (const auto& [id, name] : std::map(names)) {
    const Bytes first_row = RowsOfKeyspace(KeyMode::kRaw, Keyspace{id}).begin;
    if (id == Keyspace().id || first_row < asked_up_to) continue;
    backuppb::FenceResponse response;
    ORRERY_RETURN_IF_ERROR(AtKey(first_row, Soon(), [&](const Route& route) {
      asked_up_to = EndWithin(route, end);
      backuppb::FenceRequest request;
      return Ask(route, StoreMethod::kFence, request, response, Soon());
    }));
    for (const uint32_t deleted : response.deleted_keyspaces()) names.erase(deleted);
  }
  return Status::Ok();
}

Result<Bytes> Cluster::ExportAccess() {
  return pd_ == nullptr ? Bytes() : AccessClient(runtime_, rpc_, *pd_).Export(Soon());
}

Result<std::vector<StoreId>> Cluster::ImportAccess(ByteView exported) {
  AccessClient access(runtime_, rpc_, *pd_);
  ORRERY_RETURN_IF_ERROR(access.Import(exported, Soon()));
  ORRERY_ASSIGN_OR_RETURN(const accesspb::Policy policy, access.Read(Soon()));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> stores, access.Processes(Soon()));
  return access.Sync(policy.revision(), stores, Deadline::After(runtime_.clock.Now(), kAccessSyncTimeout)).unreached;
}

Status Cluster::CheckUpgraded(Feature needed) {
  AdminClient admin(runtime_, rpc_, kv_);
  ORRERY_ASSIGN_OR_RETURN(const UpgradeStatus status, UpgradeClient(runtime_, admin, pd_).Show(Soon()));
  if (Has(status.version, needed)) return Status::Ok();
  return {StatusCode::kVersionMismatch,
          fmt::format("this needs cluster version {}: run `orrery ctl upgrade finalize`", FirstVersionWith(needed))};
}

}  // namespace orrery::backup
