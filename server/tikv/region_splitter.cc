#include "server/tikv/region_splitter.h"

#include <algorithm>

#include "client/pd_client.h"
#include "pd/id_pool.h"
#include "raft/region/store/store.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "server/tikv/tikv_keys.h"
#include "server/tikv/visible_errors.h"

namespace orrery {
namespace {

constexpr size_t kSplitsMax = 64;
constexpr Duration kPatience = seconds(10);
constexpr Duration kTryAgain = milliseconds(20);

/// The rows where `region` shall be split, in order.
Result<std::vector<Bytes>> BordersOf(const kvrpcpb::SplitRegionRequest& request, const Region& region) {
  const bool is_v2 = request.context().api_version() == kvrpcpb::APIVersion::V2;
  std::vector<Bytes> rows;
  for (const std::string& key : request.split_keys()) {
    // Raw clients send their region keys, transactional ones their plain keys.
    Bytes row;
    if (is_v2) {
      row = request.is_raw_kv() ? key : Memcomparable(key);
      if (!ParseRowKey(row).ok()) {
        return Status(StatusCode::kInvalidArgument, "split key " + Printable(key) + " is not a key of API V2");
      }
    } else {
      row = RowKey(request.is_raw_kv() ? KeyMode::kRaw : KeyMode::kTransactional, Keyspace(), key);
    }
    ORRERY_RETURN_IF_ERROR(CheckSplitRow(row));
    if (row > region.begin && region.Contains(row)) rows.push_back(std::move(row));
  }
  std::sort(rows.begin(), rows.end());
  rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
  if (rows.size() > IdPool::kBlock) {
    return Status(StatusCode::kInvalidArgument,
                  "a region is split at no more than " + std::to_string(IdPool::kBlock) + " keys at a time");
  }
  return rows;
}

}  // namespace

RegionSplitter::RegionSplitter(Runtime& runtime, Store& store, PdClient* pd)
    : runtime_(runtime), store_(store), pd_(pd), splits_(runtime.domain, "client's splits", kSplitsMax) {}

void RegionSplitter::SplitRegion(const CallContext& call, const kvrpcpb::SplitRegionRequest& request,
                                 Reply<kvrpcpb::SplitRegionResponse> reply) {
  struct Work {
    kvrpcpb::SplitRegionRequest request;
    Reply<kvrpcpb::SplitRegionResponse> reply;
  };
  auto work = std::make_shared<Work>(Work{.request = request, .reply = std::move(reply)});
  const Deadline deadline = call.deadline.Earlier(Deadline::After(runtime_.clock.Now(), kPatience));
  const bool spawned = splits_.TrySpawn({"split", ++begun_}, [this, deadline, work] {
    kvrpcpb::SplitRegionResponse response;
    Status status = Split(work->request, deadline, response);
    if (status.code() == StatusCode::kInvalidArgument) {
      *response.mutable_region_error() = FinalRegionError(std::string(status.message()));
    } else if (!status.ok()) {
      response.Clear();
      if (!IsRegionError(status.code())) status = Status(StatusCode::kUnavailable, std::string(status.message()));
      errorpb::Error& error = *response.mutable_region_error();
      error = RegionErrorOf(store_, RegionId(work->request.context().region_id()), status, "");
      if (work->request.context().api_version() != kvrpcpb::APIVersion::V2) {
        TikvKeys(work->request.is_raw_kv() ? TikvApi::kRaw : TikvApi::kTransactional).Translate(error);
      }
    }
    work->reply(response);
  });
  if (spawned) return;
  kvrpcpb::SplitRegionResponse response;
  response.mutable_region_error()->mutable_server_is_busy()->set_reason("too many concurrent splits");
  work->reply(response);
}

Status RegionSplitter::Split(const kvrpcpb::SplitRegionRequest& request, Deadline deadline,
                             kvrpcpb::SplitRegionResponse& response) {
  if (pd_ == nullptr) return Status(StatusCode::kUnavailable, "splitting regions requires a placement driver");
  ORRERY_ASSIGN_OR_RETURN(Peer * peer, FindAddressed(store_, request.context()));
  if (!peer->is_leader()) return peer->NotLeader();
  const Region before = peer->region();
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> borders, BordersOf(request, before));
  if (!borders.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const uint64_t first, pd_->GetIds(static_cast<uint32_t>(borders.size()), deadline));
    ORRERY_RETURN_IF_ERROR(Retry(runtime_, Backoff::Every(kTryAgain), deadline, [&]() -> NextTry {
      ORRERY_ASSIGN_OR_RETURN(peer, FindAddressed(store_, request.context()));
      std::vector<SplitPart> parts;
      for (const Bytes& border : borders) parts.push_back({.region = RegionId(first + parts.size()), .end = border});
      Promise<ApplyOutcome> promise;
      Future<ApplyOutcome> future = promise.GetFuture();
      peer->Split(std::move(parts), [promise = std::move(promise)](Result<ApplyOutcome> outcome) mutable {
        promise.Set(std::move(outcome));
      });
      const Result<ApplyOutcome> outcome = future.Get(deadline);
      if (outcome.ok() && outcome->code == StatusCode::kOk) return Status::Ok();
      // An earlier split, or a change of members, has to settle first.
      const bool settles = outcome.ok() || outcome.code() == StatusCode::kConflict;
      return settles ? NextTry::Later({StatusCode::kTimeout, "the region is still changing"}) : outcome.status();
    }));
  }
  const TikvApi api = request.context().api_version() == kvrpcpb::APIVersion::V2 ? TikvApi::kV2
                      : request.is_raw_kv()                                      ? TikvApi::kRaw
                                                                                 : TikvApi::kTransactional;
  const TikvKeys keys(api);
  for (const Region& region : store_.RegionsIn(before.begin, before.end))
    *response.add_regions() = keys.ToProto(region);
  return Status::Ok();
}

}  // namespace orrery
