#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "workloads/feed/feed_position.h"
#include "workloads/feed/feed_workload.h"
#include "workloads/values.h"

// The client that keeps a copy.

namespace orrery {
namespace {

constexpr size_t kFeedSizeInRowsMax = 1000;
constexpr double kForgetShare = 0.1;
constexpr double kNewSnapshotShare = 0.03;
constexpr Duration kComparisonPatience = milliseconds(200);

}  // namespace

Status FeedWorkload::CheckNoneMissed(const Copy& copy, const Bytes& key, Timestamp up_to) {
  const Timestamp newest = ledger().NewestCommit(LedgerKey(Keyspace(), key), up_to);
  const auto changed = copy.changed.find(key);
  if (changed == copy.changed.end() || newest <= changed->second) return Status::Ok();
  return Violation(
      fmt::format("a feed has reached {} without the commit {} of {}", up_to.value(), newest.value(), key));
}

Status FeedWorkload::ApplyEvent(const FeedEvent& event, Copy& copy) {
  const Bytes key = UserKeyAt(event.row_key, Keyspace()).value_or("");
  if (event.kind == FeedEvent::Kind::kReset) {
    const Bytes end = UserKeyAt(event.end, Keyspace()).value_or("");
    if (end <= key) return Violation("a feed has delivered an empty reset");
    copy.rows.erase(copy.rows.lower_bound(key), copy.rows.lower_bound(end));
    for (uint64_t shared = 0; shared < options().keys; ++shared) {
      const Bytes name = options().key_prefix + NumberedKey(kName, shared);
      if (key <= name && name < end) copy.changed[name] = event.commit;
    }
    return Status::Ok();
  }
  if (!key.starts_with(Prefix())) return Violation("a feed has delivered the foreign key " + Printable(key));
  const bool is_judged = !IsErasable(key);
  if (is_judged && event.start != Timestamp()) {
    if (event.commit <= copy.changed[key])
      return Violation(fmt::format("a feed has repeated or reordered commit {} of {}", event.commit.value(), key));
    ORRERY_RETURN_IF_ERROR(CheckNoneMissed(copy, key, event.commit.Previous()));
    ORRERY_RETURN_IF_ERROR(Observe(copy.rows, key, event.commit.Previous()));
    copy.changed[key] = event.commit;
  }
  if (event.kind == FeedEvent::Kind::kPut) {
    copy.rows[key] = event.value;
  } else {
    copy.rows.erase(key);
  }
  return is_judged ? Observe(copy.rows, key, event.commit) : Status::Ok();
}

Status FeedWorkload::CompareWithCluster(Step& step, const Copy& copy) {
  std::vector<Bytes> keys;
  for (uint64_t key = 0; key < options().keys; ++key) keys.push_back(options().key_prefix + NumberedKey(kName, key));
  const Deadline soon = Deadline::After(step.client.runtime.clock.Now(), kComparisonPatience);
  ProtocolClient protocol(step.client, Keyspace(), soon, nullptr);
  const Timestamp checkpoint = copy.cursor.at;
  bool is_issued = true;
  const auto choose = [&](Timestamp now) {
    is_issued = checkpoint <= now;
    return std::min(checkpoint, now);
  };
  const Result<ProtocolClient::Rows> rows = Read(protocol, keys, {.shape = ProtocolRead::Shape::kBatchGet}, choose);
  if (!is_issued) return Violation(fmt::format("a feed's checkpoint {} lies in the future", checkpoint.value()));
  if (!rows.ok()) return rows.code() == StatusCode::kCorruption ? rows.status() : Status::Ok();
  ORRERY_PROBE(step.client.runtime.probes, "workload.feed.checkpoint_compared");
  for (const Bytes& key : keys) {
    const bool exists = rows->contains(key);
    if (exists == copy.rows.contains(key) && (!exists || rows->at(key) == copy.rows.at(key))) continue;
    return Violation(fmt::format("at a feed's checkpoint {}, {} differs from the cluster's", checkpoint.value(), key));
  }
  return Status::Ok();
}

Status FeedWorkload::Consume(Step& step, uint64_t batches, Timestamp until) {
  WorkloadClient& client = step.client;
  const bool is_final = until != Timestamp();
  if (!is_final && step.draw.Chance(kNewSnapshotShare)) copy_.cursor = Moment();
  const auto draw_size = [&] {
    const size_t row_bytes = options().value_bytes + 200;
    if (is_final) return row_bytes * kFeedSizeInRowsMax;
    return step.boundaries().NumberOr<size_t>(row_bytes * (1 + step.draw.Skewed(kFeedSizeInRowsMax)));
  };
  const bool needs_snapshot = copy_.cursor == Moment();
  ORRERY_ASSIGN_OR_RETURN(const Timestamp began, is_final ? until : client.transactions->Now(step.deadline));
  const bool is_ordered = step.draw.Chance(0.8);
  const size_t buffer_bytes = draw_size();
  const size_t page_bytes = draw_size();
  const FeedOptions wanted{.scope = {.prefix = Prefix()},
                           .from = needs_snapshot ? began : copy_.cursor.at,
                           .cursor = needs_snapshot ? std::nullopt : std::optional(copy_.cursor),
                           .until = until,
                           .snapshot = needs_snapshot,
                           .ordered = is_ordered,
                           .buffer_bytes = buffer_bytes,
                           .page_bytes = page_bytes,
                           .poll = milliseconds(1 + step.draw.Below(60)),
                           .idle_poll = milliseconds(300)};
  ChangeFeed feed(client.transactions->regions(), *client.rpc, *client.pd, wanted);
  Copy copy = copy_;
  Timestamp checkpoint = wanted.from;
  FeedPosition position({.from = wanted.from, .until = until, .snapshot = needs_snapshot, .ordered = is_ordered});
  // Only the end of an operation shows that its client is served, so many idle rounds must not hold that back.
  constexpr Duration kConsumingMax = milliseconds(3300);
  const Deadline enough = is_final ? Deadline::Never() : Deadline::After(client.runtime.clock.Now(), kConsumingMax);
  for (bool has_moved = false; !feed.has_ended() && (batches > 0 || !has_moved); batches -= batches > 0 ? 1 : 0) {
    if (has_moved && enough.PassedAt(client.runtime.clock.Now())) break;
    const Result<FeedBatch> batch = feed.Next(step.deadline);
    if (batch.code() == StatusCode::kCompacted) {
      const Status own = CheckMoment(*client.pd, copy.cursor, step.deadline).status();
      if (own.code() == StatusCode::kCompacted)
        return Violation("a cursor of this history is refused: " + own.ToString());
      ORRERY_PROBE(client.runtime.probes, "workload.feed.too_old");
      copy_.cursor = Moment();
      ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(step.deadline));
      if (milliseconds(PhysicalMs(now) - PhysicalMs(checkpoint)) >= client.retention) {
        return client.Explain(RefusalCause::kTooOld, batch.status());
      }
      return Violation("a feed within the retention was refused: " + batch.status().ToString());
    }
    if (batch.code() == StatusCode::kInvalidArgument)
      return Violation("a feed was refused: " + batch.status().ToString());
    if (!batch.ok())
      return has_moved && !is_final && batch.code() == StatusCode::kTimeout ? Status::Ok() : batch.status();
    for (const FeedEvent& event : batch->events) {
      if (const std::string wrong = position.OnEvent(event.commit); !wrong.empty()) return Violation(wrong);
      ORRERY_RETURN_IF_ERROR(ApplyEvent(event, copy));
    }
    if (batch->checkpoint == Timestamp()) continue;
    const bool is_first = !std::exchange(has_moved, true);
    checkpoint = batch->checkpoint;
    copy.cursor = feed.cursor();
    const std::string wrong = position.OnCheckpoint(checkpoint, copy.cursor.at, feed.has_ended());
    if (!wrong.empty()) return Violation(wrong);
    // In the end the feed has to do without the help of readers.
    if (is_first && !is_final) ORRERY_RETURN_IF_ERROR(CompareWithCluster(step, copy));
    ORRERY_RETURN_IF_ERROR(ObserveAll(client, copy.rows, checkpoint, ErasableKeys::Past::kLost));
    for (const auto& [key, changed] : copy.changed) ORRERY_RETURN_IF_ERROR(CheckNoneMissed(copy, key, checkpoint));
    ORRERY_PROBE(client.runtime.probes, "workload.feed.copy_compared");
    if (is_final || !step.draw.Chance(kForgetShare)) copy_ = copy;
  }
  return Status::Ok();
}

}  // namespace orrery
