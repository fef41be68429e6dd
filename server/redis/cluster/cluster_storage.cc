#include "server/redis/cluster/cluster_storage.h"

#include <algorithm>
#include <utility>

#include "api/limits.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/cluster_changes.h"
#include "server/redis/cluster/cluster_transaction.h"
#include "server/redis/data/large_containers.h"

namespace orrery {
namespace {

class ClusterStorage final : public RedisStorage, public RedisOpenTransactions {
 public:
  ClusterStorage(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options, RedisLocalLeaders* leaders)
      : runtime_(runtime), rpc_(rpc), pd_(pd), client_(runtime, rpc, pd, std::move(options)), leaders_(leaders) {
    client_.regions().set_local_store(leaders);
  }

  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline deadline) override {
    const ScopedStage stage("timestamp");
    ORRERY_ASSIGN_OR_RETURN(const Timestamp start,
                            leaders_ != nullptr ? leaders_->TakeTimestamp(deadline) : client_.Now(deadline));
    auto transaction = std::make_unique<RedisClusterTransaction>(client_, leaders_, start);
    open_transactions.PushBack(transaction.get());
    return std::unique_ptr<RedisStorageTransaction>(std::move(transaction));
  }
  std::unique_ptr<RedisStorageTransaction> BeginUntimed() override {
    return leaders_ == nullptr ? nullptr : leaders_->BeginUntimed();
  }
  Status Settle(const RedisCommitId& commit, Deadline deadline) override {
    return SettleRedisCommit(client_, commit, deadline);
  }
  std::unique_ptr<RedisChanges> Follow(Timestamp from) override {
    return NewClusterRedisChanges(client_.regions(), rpc_, pd_, from);
  }
  RedisHome HomeOf(std::span<const Bytes> places) override;
  StoreId FindLeader(const RedisHome& home) override;
  void NoteUse(FunctionRef<std::vector<Bytes>()> places, bool writes, StoreId origin) override {
    if (leaders_ != nullptr) leaders_->NoteUse(places, writes, origin);
  }
  bool replicated() const override { return true; }
  bool PrefetchPays(const RedisHome& home) const override {
    // Legal: reads may have waited for the disk.
    return !home.is_here || !home.region.valid() || leaders_->WaitsForDisk() ||
           runtime_.probes.Buggify("redis.prefetch_here", 0.5);
  }
  uint32_t HeadBytes() override {
    // Legal: any record may be longer than its head.
    return runtime_.probes.Buggify("redis.short_heads", 0.5) ? kShortHeadBytes : RedisStorage::HeadBytes();
  }

 private:
  static constexpr uint32_t kShortHeadBytes = 18;
  static constexpr TunableDuration kLocateTimeout{"timeout.redis.locate", milliseconds(250), milliseconds(1)};

  Runtime& runtime_;
  RpcClient& rpc_;
  PdClient& pd_;
  TransactionClient client_;
  RedisLocalLeaders* const leaders_;
};

RedisHome ClusterStorage::HomeOf(std::span<const Bytes> places) {
  const auto is_valid = [](const Bytes& place) { return place.size() <= kKeyBytesMax; };
  if (leaders_ == nullptr || places.empty() || places.size() > kRedisSmallContainer) return {};
  if (!std::ranges::all_of(places, is_valid)) return {};
  Bytes first = TxnRow(places.front());
  const auto id_if_all = [&places](const Region& region) {
    if (places.size() == 1) return region.id;
    const auto [least, greatest] = std::ranges::minmax_element(places);
    return region.Contains(TxnRow(*least)) && region.Contains(TxnRow(*greatest)) ? region.id : RegionId();
  };
  if (const std::optional<RedisLocalLeaders::Replica> replica = leaders_->Find(first)) {
    return {.region = id_if_all(replica->region),
            .leader = replica->leader,
            .is_here = replica->leads,
            .row = std::move(first)};
  }
  const Result<RegionCaller::Route> route =
      client_.regions().Locate({.row_key = first}, Deadline::After(runtime_.clock.Now(), kLocateTimeout.Get()));
  if (!route.ok()) return {};
  return {.region = id_if_all((*route)->region),
          .leader = (*route)->router.Target(),
          .is_guess = true,
          .row = std::move(first)};
}

StoreId ClusterStorage::FindLeader(const RedisHome& home) {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kLocateTimeout.Get());
  StoreId leader;
  const auto ask = [&](const RegionCaller::Route& route) -> Status {
    kvrpcpb::ReadIndexRequest request;  // The least that only a leader answers.
    kvrpcpb::ReadIndexResponse response;
    ORRERY_RETURN_IF_ERROR(client_.regions().Ask(route, StoreMethod::kReadIndex, request, response, deadline));
    leader = StoreId(request.context().peer().store_id());
    return Status::Ok();
  };
  client_.regions().AtPlace({.row_key = home.row}, deadline, ask).IgnoreError();
  return leader;
}

}  // namespace

std::unique_ptr<RedisStorage> NewClusterRedisStorage(Runtime& runtime, RpcClient& rpc, PdClient& pd,
                                                     std::vector<StoreId> stores, RedisLocalLeaders* leaders) {
  ClientOptions options;
  options.stores = std::move(stores);
  options.attempt_timeout_max = seconds(4);  // A short request may make a store read hundreds of large values.
  return std::make_unique<ClusterStorage>(runtime, rpc, pd, std::move(options), leaders);
}

}  // namespace orrery
