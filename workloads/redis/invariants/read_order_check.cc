#include "workloads/redis/invariants/read_order_check.h"

#include <fmt/core.h>

#include <algorithm>

#include "client/manual_transaction.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/data/layout.h"

namespace orrery {
namespace {

constexpr int kOrderedReads = 6;
constexpr uint64_t kWriterDelayMicrosMax = 3000;
constexpr uint64_t kPushAheadMs = 50;

/// Its commit timestamp; zero if it has not committed, or nobody knows.
Timestamp CreateString(const ManualTransaction& writer, bool is_pushed, Deadline deadline) {
  if (is_pushed) {
    // A read pushes all commits at its store. One from the future is not repeatable across a change of leader, so it
    // asks for a neighbouring row that nobody writes.
    kvrpcpb::GetRequest ahead;
    ahead.set_key(writer.primary + "ahead");
    ahead.set_version(MakeTimestamp(PhysicalMs(writer.start) + kPushAheadMs, 0).value());
    writer.Send<kvrpcpb::GetResponse>(StoreMethod::kKvGet, ahead.key(), ahead, deadline).status().IgnoreError();
  }
  kvrpcpb::PrewriteRequest request;
  request.set_start_version(writer.start.value());
  request.set_primary_lock(writer.primary);
  request.set_try_one_pc(true);
  kvrpcpb::Mutation& put = *request.add_mutations();
  put.set_key(writer.primary);
  put.set_value(EncodeRedisRecord({.changed = writer.start.value(), .value = "created"}));
  const auto response = writer.Send<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, put.key(), request, deadline);
  if (response.ok() && response->one_pc_commit_ts() != 0) return Timestamp(response->one_pc_commit_ts());
  RollBack(writer.regions, writer.start, {writer.primary}, deadline).IgnoreError();  // A lock that is left has expired.
  return {};
}

}  // namespace

Result<std::string> CheckReadOrder(const CommandOperations::Access& access, const Bytes& key, Random& random) {
  Runtime& runtime = access.client.runtime;
  TransactionClient& client = *access.client.transactions;
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(random.Below(kOrderedReads)));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, client.Now(access.deadline));
  const ManualTransaction writer{.regions = client.regions(), .start = start, .primary = RedisPlace(0, key)};
  Timestamp commit;
  const Duration delay = microseconds(random.Below(kWriterDelayMicrosMax));
  Task writing = runtime.domain.Spawn({"late writer", start.value()}, [&, pushes = random.Chance(0.3)] {
    runtime.scheduler.SleepFor(delay);
    // While the cluster's time stands still, nothing could be committed at that store.
    const bool is_pushed = pushes && PhysicalMs(client.Now(access.deadline).value_or(start)) > PhysicalMs(start);
    commit = CreateString(writer, is_pushed, access.deadline);
  });
  Timestamp missed_after;
  Timestamp found_before(UINT64_MAX);
  const auto read = [&]() -> Status {
    ORRERY_ASSIGN_OR_RETURN(Timestamp before, client.Now(access.deadline));
    for (int i = 0; i < kOrderedReads; ++i) {
      ORRERY_ASSIGN_OR_RETURN(const RedisAnswer value, visit.Ask({"GET", key}, access.deadline));
      if (value.kind == RedisAnswer::Kind::kNothing) missed_after = before;
      ORRERY_ASSIGN_OR_RETURN(before, client.Now(access.deadline));
      if (value.kind != RedisAnswer::Kind::kNothing) found_before = std::min(found_before, before);
    }
    return Status::Ok();
  };
  const Status status = read();
  writing.Join();
  ORRERY_RETURN_IF_ERROR(status);
  if (commit == Timestamp()) return std::string();
  ORRERY_PROBE(runtime.probes, "redis.read_order.judged");
  if (commit > missed_after && commit <= found_before) return std::string();
  return fmt::format("{} was committed at {}, but GET missed it after {} and found it before {}", key, ToString(commit),
                     ToString(missed_after), ToString(found_before));
}

}  // namespace orrery
