#include "server/store/feed/lock_pusher.h"

#include "client/txn/lock_resolver.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/store/txn/messages.h"

namespace orrery {
namespace {

constexpr size_t kPushesMax = 32;
constexpr size_t kPushedRememberedMax = 1024;
constexpr size_t kRemovalsPerPushMax = 64;
constexpr TunableDuration kLockPushTimeout("timeout.server.feed.lock_push", seconds(5), milliseconds(1));

}  // namespace

LockPusher::LockPusher(Runtime& runtime, RpcClient& rpc, PdClient& pd, std::vector<StoreId> stores)
    : runtime_(runtime),
      pd_(pd),
      regions_(runtime, rpc, {.stores = std::move(stores)}),
      pushing_(runtime.domain, "feed: pushes", kPushesMax) {}

void LockPusher::Push(const std::vector<txn::BlockingLock>& locks, Timestamp now) {
  std::map<Name, std::vector<kvrpcpb::LockInfo>> transactions;
  for (const txn::BlockingLock& blocker : locks) {
    const Result<RowKeyParts> primary = ParseRowKey(blocker.lock.primary);
    if (!primary.ok() || !TxnKeys(primary->keyspace).Holds(blocker.row_key)) continue;
    transactions[{blocker.lock.start, blocker.lock.primary}].push_back(
        ToProto(blocker.lock, blocker.row_key, TxnKeys(primary->keyspace)));
  }
  if (known_.size() >= kPushedRememberedMax) {
    std::erase_if(known_, [](const auto& known) { return !known.second.is_pushing; });
  }
  for (auto& transaction : transactions) {
    Known& known = known_[transaction.first];
    if (known.is_pushing) continue;
    known.is_pushing =
        pushing_.TrySpawn({"push", ++pushes_}, [this, &known, transaction = std::move(transaction), now] {
          if (Clear(ParseRowKey(transaction.first.second)->keyspace, transaction.second, now)) known.passed = now;
          known.is_pushing = false;
        });
  }
}

bool LockPusher::Clear(Keyspace keyspace, const std::vector<kvrpcpb::LockInfo>& locks, Timestamp now) {
  ORRERY_PROBE(runtime_.probes, "server.feed.lock_pushed");
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kLockPushTimeout.Get());
  std::optional<LockResolver> resolver;  // Outlives the fibers that use it.
  TaskGroup removals(runtime_.domain, {"feed: removals", ++pushes_}, kRemovalsPerPushMax);
  KnownLocks outcome;
  // Whatever fails is tried again with the next question.
  resolver.emplace(regions_, pd_, removals, keyspace)
      .ClearForRead(locks, now, outcome, deadline)
      .status()
      .IgnoreError();
  std::ignore = removals.JoinAllUntil(deadline);
  return !outcome.ignored.empty();
}

Timestamp LockPusher::Passed(const txn::LockRecord& lock) const {
  const auto known = known_.find({lock.start, lock.primary});
  return known == known_.end() ? Timestamp() : known->second.passed;
}

}  // namespace orrery
