#include "faults/history/feed_copy.h"

#include "client/feed/change_feed.h"
#include "client/keyspace_client.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/history/application.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

void ApplyToCopy(const FeedEvent& event, Keyspace keyspace, Lineage::Keys& keys) {
  const Bytes key = UserKeyAt(event.row_key, keyspace).value_or("");
  if (event.kind == FeedEvent::Kind::kPut) {
    keys[key] = event.value;
  } else {
    const Bytes end = event.kind == FeedEvent::Kind::kReset ? UserKeyAt(event.end, keyspace).value_or("") : key + '\0';
    keys.erase(keys.lower_bound(key), keys.lower_bound(end));
  }
}

}  // namespace

void FeedCopy::Run(ClientHost& host, Random random) {
  while (true) {
    const Status ended = Follow(host, host.DeadlineIn(milliseconds(random.Between(500, 15'000))));
    host.runtime().scheduler.SleepFor(milliseconds(random.Between(100, ended.ok() ? 8000 : 500)));
  }
}

Status FeedCopy::Follow(ClientHost& host, Deadline until) {
  Runtime& runtime = host.runtime();
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview found, FindKeyspace(host.pd(), keyspace_, until));
  const Keyspace keyspace{found.id};
  FeedOptions options{.scope = {.keyspace = keyspace, .prefix = Bytes(Lineage::kPrefix)},
                      .snapshot = cursor_.empty(),
                      .poll = milliseconds(150),
                      .idle_poll = milliseconds(300)};
  if (!cursor_.empty()) options.cursor = ParseFeedCursor(SimCluster::Id(), cursor_).value();
  ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(), options);
  Lineage::Keys keys = keys_;
  while (!until.PassedAt(runtime.clock.Now())) {
    const Result<FeedBatch> batch = feed.Next(host.DeadlineIn(HistoryScene::kPatience));
    if (batch.code() == StatusCode::kTimeout) continue;
    if (batch.code() == StatusCode::kCompacted || batch.code() == StatusCode::kNotFound) {
      ORRERY_PROBE(runtime.probes, "faults.history.copy_begins_again");
      cursor_.clear();
    }
    ORRERY_RETURN_IF_ERROR(batch.status());
    for (const FeedEvent& event : batch->events) ApplyToCopy(event, keyspace, keys);
    if (batch->checkpoint == Timestamp()) continue;
    keys_ = keys;
    reached_ = batch->checkpoint;
    cursor_ = FeedCursor(SimCluster::Id(), feed.cursor());
    scene_.Check("copy", "the copy of " + keyspace_ + " at " + cursor_,
                 scene_.lineage.Judge(keyspace_, keys, reached_));
  }
  return Status::Ok();
}

Result<std::string> FeedCopy::CatchUpAndCompare(ClientHost& host, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Lineage::Keys present, HistoryApplication::Read(host, keyspace_, deadline));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, host.transactions().Now(deadline));
  // A checkpoint of another history may be later than `now`.
  reached_ = Timestamp();
  const auto catch_up = [&]() -> Status {
    ORRERY_RETURN_IF_ERROR(Follow(host, host.DeadlineIn(seconds(1))));
    return reached_ >= now ? Status::Ok() : Status(StatusCode::kTimeout, "the copy of " + keyspace_ + " is behind");
  };
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, catch_up));
  return std::string(keys_ == present ? "" : "it has caught up, and differs from the cluster");
}

}  // namespace orrery::faults
