#include "client/testing/fake_store.h"

#include <algorithm>
#include <optional>

#include "api/kv_api.h"
#include "api/pd/pd_api.h"
#include "api/timestamp.h"
#include "client/txn/region_caller.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery::testing {
namespace {

constexpr StoreId kStore{1};
constexpr uint64_t kFirstRegionId = 100;
constexpr uint64_t kEpochMs = 1'800'000'000'000;  // Any year will do.

/// What the store says to a request that names a region that is none, or another one now.
std::optional<errorpb::Error> RoutingError(const FakeCluster& cluster, const kvrpcpb::Context& context) {
  errorpb::Error error;
  for (const Region& region : cluster.Regions()) {
    if (region.id.value() != context.region_id()) continue;
    if (region.epoch.version == context.region_epoch().version()) return std::nullopt;
    error.mutable_epoch_not_match();
    return error;
  }
  error.mutable_region_not_found()->set_region_id(context.region_id());
  return error;
}

}  // namespace

void FakeCluster::Split(Bytes border) {
  borders.insert(std::upper_bound(borders.begin(), borders.end(), border), std::move(border));
  ++version_;
}

std::vector<Region> FakeCluster::Regions() const {
  std::vector<Region> regions;
  for (size_t i = 0; i <= borders.size(); ++i) {
    regions.push_back(Region{.id = RegionId(kFirstRegionId + i),
                             .epoch = {.version = version_, .conf_version = 1},
                             .begin = i == 0 ? Bytes() : TxnRow(borders[i - 1]),
                             .end = i == borders.size() ? Bytes() : TxnRow(borders[i]),
                             .members = {{.peer = PeerId(i + 1), .life = {.store = kStore}}}});
  }
  return regions;
}

template <class Request, class Response>
void FakeStore::Serve(StoreMethod method, void (FakeRows::*call)(const Request&, Response&)) {
  server_.Register(method, "fake", [this, method, call](const RpcContext&, ByteView bytes) {
    Request request;
    if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return RpcReply(Status(StatusCode::kInvalidArgument, "malformed"));
    }
    ++cluster_.requests[method];
    if (cluster_.before_request) cluster_.before_request(method);
    Response response;
    if (std::optional<errorpb::Error> error = RoutingError(cluster_, request.context())) {
      *response.mutable_region_error() = *std::move(error);
      return RpcReply(response.SerializeAsString());
    }
    if (cluster_.forgotten.contains(method)) {
      response.mutable_region_error()->mutable_undetermined_result()->set_forgotten(true);
      return RpcReply(response.SerializeAsString());
    }
    (cluster_.rows.*call)(request, response);
    int& lost = cluster_.lost_answers[method];
    if (lost == 0) return RpcReply(response.SerializeAsString());
    --lost;
    return RpcReply(Status(StatusCode::kUnknownOutcome, "the answer is lost"));
  });
}

FakeStore::FakeStore(Runtime& runtime, FakeCluster& cluster)
    : runtime_(runtime), cluster_(cluster), transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
  server_.Register(KvMethod::kRegions, "regions", [this](const RpcContext&, ByteView) {
    RegionsResponse response;
    for (Region& region : cluster_.Regions()) {
      response.regions.push_back({.region = std::move(region), .leader = kStore});
    }
    return RpcReply(Encode(response));
  });
  server_.Register(PdMethod::kTimestamps, "timestamps", [this](const RpcContext&, ByteView bytes) {
    const Result<TakeRequest> request = DecodePd<TakeRequest>(bytes);
    const uint64_t now_ms = kEpochMs + static_cast<uint64_t>(runtime_.clock.Now().nanos() / 1'000'000);
    last_timestamp_ = std::max(last_timestamp_, MakeTimestamp(now_ms, 0).value()) + request->count;
    return RpcReply(EncodePd(last_timestamp_));
  });
  Serve(StoreMethod::kKvGet, &FakeRows::Get);
  Serve(StoreMethod::kKvBatchGet, &FakeRows::BatchGet);
  Serve(StoreMethod::kKvScan, &FakeRows::Scan);
  Serve(StoreMethod::kKvPrewrite, &FakeRows::Prewrite);
  Serve(StoreMethod::kKvCommit, &FakeRows::Commit);
  Serve(StoreMethod::kKvBatchRollback, &FakeRows::BatchRollback);
  Serve(StoreMethod::kKvCheckTxnStatus, &FakeRows::CheckTxnStatus);
  Serve(StoreMethod::kKvCheckSecondaryLocks, &FakeRows::CheckSecondaryLocks);
  Serve(StoreMethod::kKvResolveLock, &FakeRows::ResolveLock);
  Serve(StoreMethod::kKvTxnHeartBeat, &FakeRows::HeartBeat);
  Serve(StoreMethod::kKvPessimisticLock, &FakeRows::PessimisticLock);
  Serve(StoreMethod::kKvPessimisticRollback, &FakeRows::PessimisticRollback);
}

}  // namespace orrery::testing
