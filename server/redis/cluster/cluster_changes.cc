#include "server/redis/cluster/cluster_changes.h"

#include "client/feed/change_feed.h"
#include "runtime/fiber/long_work.h"
#include "server/redis/data/dead_rows.h"
#include "server/redis/data/large_containers.h"

namespace orrery {
namespace {

class ClusterChanges final : public RedisChanges {
 public:
  ClusterChanges(RegionCaller& regions, RpcClient& rpc, PdClient& pd, FeedOptions options)
      : feed_(regions, rpc, pd, std::move(options)) {}

  Result<RedisChangeBatch> Next(Deadline deadline) override {
    ORRERY_ASSIGN_OR_RETURN(FeedBatch fed, feed_.Next(deadline));
    RedisChangeBatch batch{.checkpoint = fed.checkpoint};
    // The feed has the rows of a transaction in the order of their keys.
    std::map<std::tuple<Timestamp, Timestamp, uint64_t>, RedisEvent> events;
    for (const FeedEvent& change : fed.events) {
      YieldAfterWork(1 + WorkOfBytes(4 * change.row_key.size()));
      batch.has_gap |= change.kind == FeedEvent::Kind::kReset;
      Result<RowKeyParts> row = ParseRowKey(change.row_key);
      if (!row.ok() || change.start == Timestamp()) continue;
      if (RedisRecordPlace(row->user_key) == row->user_key) {
        PushInSlices(batch.records, {std::move(row->user_key), change.commit});
      } else if (std::optional<RedisEvent> event = ParseRedisEventRow(row->user_key)) {
        events.emplace(std::tuple(change.commit, change.start, event->number), *event);
      }
    }
    for (auto& [order, event] : events) PushInSlices(batch.events, std::move(event));
    ClearInSlices(events);
    ClearInSlices(fed.events);
    return batch;
  }

 private:
  ChangeFeed feed_;
};

}  // namespace

std::unique_ptr<RedisChanges> NewClusterRedisChanges(RegionCaller& regions, RpcClient& rpc, PdClient& pd,
                                                     Timestamp from) {
  FeedOptions options{.scope = {.prefix = "redis/"}, .from = from, .keys_only = true};
  options.buffer_bytes = size_t{8} << 20;
  options.idle_poll = seconds(1);
  return std::make_unique<ClusterChanges>(regions, rpc, pd, std::move(options));
}

}  // namespace orrery
