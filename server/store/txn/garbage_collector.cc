#include "server/store/txn/garbage_collector.h"

#include <algorithm>
#include <tuple>

#include "api/pd/pd_admin_api.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/txn/messages.h"
#include "txn/garbage.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

constexpr Duration kBeat = seconds(5);
constexpr TunableDuration kPatience("timeout.server.garbage.step", seconds(5), milliseconds(3));
constexpr TunableSize kLocksAtOnce("size.server.garbage.locks", 64);
constexpr size_t kResolversMax = 16;
constexpr size_t kReportedBlockersMax = 8;

ClientOptions OptionsOf(std::vector<StoreId> stores) {
  ClientOptions options;
  options.stores = std::move(stores);
  return options;
}

/// kInvalidArgument unless the locked key and all keys that the lock names are in one keyspace.
Result<Keyspace> KeyspaceOfLock(const txn::OldLock& old) {
  if (const Result<RowKeyParts> parts = ParseRowKey(old.row_key); parts.ok()) {
    const auto inside = [keys = TxnKeys(parts->keyspace)](const Bytes& row_key) { return keys.Holds(row_key); };
    const std::vector<Bytes>& secondaries = old.lock.secondaries;
    if (inside(old.row_key) && inside(old.lock.primary) &&
        std::all_of(secondaries.begin(), secondaries.end(), inside)) {
      return parts->keyspace;
    }
  }
  return Status(StatusCode::kInvalidArgument,
                fmt::format("the lock of transaction {} on row {} names a key outside its keyspace",
                            old.lock.start.value(), Printable(old.row_key)));
}

/// Not with the code of `cause`: another store's answer never counts as corruption of this one.
Status UnresolvedLock(StatusCode code, const kvrpcpb::LockInfo& lock, Keyspace keyspace, const Status& cause) {
  return Status(code, fmt::format("cannot resolve the lock of transaction {} on key {} (keyspace {}, primary {}): {}",
                                  lock.lock_version(), Printable(lock.key()), keyspace.id,
                                  Printable(lock.primary_lock()), cause.message()));
}

}  // namespace

GarbageCollector::GarbageCollector(const Parts& parts)
    : parts_(parts),
      behind_(parts.runtime.domain, "garbage: resolvers", kResolversMax),
      regions_(parts.runtime, parts.rpc, OptionsOf(parts.stores)),
      sweeper_(parts.store, parts.leaders, parts.counts, [this] { return Soon(); }) {}

void GarbageCollector::Start() {
  loop_ = parts_.runtime.domain.Spawn("garbage collector", [this] { Run(); });
}

Deadline GarbageCollector::Soon() const {
  return Deadline::After(parts_.runtime.clock.Now(), kPatience.Get());
}

void GarbageCollector::Run() {
  WaitQueue between_rounds("next round");  // Nobody wakes it: the name tells this wait from those within a round.
  while (true) {
    const TunableDuration pause("timeout.server.garbage.round",
                                std::clamp<Duration>(parts_.retention / 2, seconds(1), kBeat), milliseconds(50));
    (void)between_rounds.WaitUntil(Deadline::After(parts_.runtime.clock.Now(), pause.Get()));
    const Result<Bytes> answer = parts_.pd.Ask(TxnDriverMethod::kGarbage, Encode(Report()), Soon());
    const Result<GarbageOrders> orders = answer.ok() ? DecodeGarbageOrders(*answer) : answer.status();
    if (!orders.ok()) continue;
    parts_.leaders.AdoptSafePoint(orders->safe);
    std::map<RegionId, Status> failures;
    for (const auto& [region, led] : parts_.leaders.led()) {
      if (Status resolved = ResolveRegion(region, *led, orders->safe); !resolved.ok())
        failures.emplace(region, std::move(resolved));
    }
    failures.merge(sweeper_.SweepRound(orders->removable, parts_.lacks_space()));
    std::map<RegionId, std::string> blockers;
    for (const auto& [region, failure] : failures) {
      if (failure.code() == StatusCode::kCorruption) {
        return parts_.runtime.process.Exit(failure.Wrap("removing old versions"));
      }
      // Whatever else went wrong, the next beat goes on from there.
      ORRERY_PROBE(parts_.runtime.probes, "server.garbage.put_off");
      if (parts_.leaders.Find(region).ok())
        blockers[region] = fmt::format("region {}: {}", region.value(), failure.message());
    }
    ReportBlockers(std::move(blockers));
  }
}

/// Tells the placement driver about regions that have failed twice in a row, and when there are none any more.
void GarbageCollector::ReportBlockers(std::map<RegionId, std::string> blockers) {
  const std::map<RegionId, std::string> before = std::exchange(blockers_, std::move(blockers));
  if (before.empty()) return;
  Sentences report;
  for (const auto& [region, why] : blockers_) {
    if (before.contains(region) && report.sentences.size() < kReportedBlockersMax) report.sentences.push_back(why);
  }
  // Repeated every round, and it expires there.
  parts_.pd.Ask(TxnDriverMethod::kReportGcBlockers, EncodePd(report), Soon()).status().IgnoreError();
}

GarbageReport GarbageCollector::Report() {
  GarbageReport report;
  std::map<RegionId, Progress> present;
  for (const auto& [region, led] : parts_.leaders.led()) {
    const Leadership& leadership = *led->leadership;
    if (!HoldsTransactions(leadership.region())) continue;
    Progress progress{.term = leadership.term(), .version = leadership.region().epoch.version};
    progress.resolved = resolved_.Least(leadership.region().begin, leadership.region().end);
    report.regions.push_back({.region = region, .version = progress.version, .resolved = progress.resolved});
    present.emplace(region, progress);
  }
  progress_ = std::move(present);
  return report;
}

/// The orders are as of the last report: what has changed since then waits for the next one.
Status GarbageCollector::ResolveRegion(RegionId region, const txn::Led& led, Timestamp safe) {
  const auto found = progress_.find(region);
  if (found == progress_.end() || led.leadership == nullptr) return Status::Ok();
  Progress& progress = found->second;
  const auto same = [&] {
    return led.leadership != nullptr && led.leadership->term() == progress.term &&
           led.leadership->region().epoch.version == progress.version;
  };
  if (!same() || safe <= progress.resolved) return Status::Ok();
  // A lock that was proposed before the safe point was adopted must be applied before Resolve looks for it.
  if (led.proposals > 0 || parts_.logs_safe_points()) {
    ORRERY_RETURN_IF_ERROR(txn::EnterSafePoint(parts_.leaders, region, safe, Soon()));
  } else {
    ORRERY_PROBE(parts_.runtime.probes, "server.garbage.safe_point_unlogged");
  }
  // It also confirms the leadership, so whoever leads these keys next learns of the safe point.
  ORRERY_RETURN_IF_ERROR(Resolve(region, safe));
  if (!same()) return Status::Ok();
  ORRERY_ASSERT(led.points().safe >= safe);  // Else an old transaction could still lock a key.
  progress.resolved = safe;
  resolved_.Raise(led.leadership->region().begin, led.leadership->region().end, safe);
  return Status::Ok();
}

/// Ends all locks of transactions that began at or before the safe point. An error names one that is left.
Status GarbageCollector::Resolve(RegionId region, Timestamp safe) {
  Bytes from;
  Status first_error;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<txn::OldLock> locks,
                            txn::FindOldLocks(parts_.leaders, region, safe, from, kLocksAtOnce.Get(), Soon()));
    if (locks.empty()) break;
    from = locks.back().row_key + '\0';
    Status resolved = ResolveBatch(locks);
    if (resolved.code() == StatusCode::kTimeout) return resolved;
    if (first_error.ok()) first_error = std::move(resolved);
  }
  ORRERY_RETURN_IF_ERROR(first_error);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<txn::OldLock> left,
                          txn::FindOldLocks(parts_.leaders, region, safe, "", 1, Soon()));
  return left.empty() ? Status::Ok() : Status(StatusCode::kBusy, "a lock older than the safe point remains");
}

/// Continues after a failure, since one lock may depend on a later one. Ends with kTimeout once timeouts have used up
/// its patience: other regions are waiting.
Status GarbageCollector::ResolveBatch(const std::vector<txn::OldLock>& locks) {
  Status first_error;
  const Deadline patience = Soon();
  // By keyspace, start, whether prewritten, and primary.
  std::map<std::tuple<uint32_t, Timestamp, bool, Bytes>, std::vector<kvrpcpb::LockInfo>> groups;
  for (const txn::OldLock& old : locks) {
    const Result<Keyspace> keyspace = KeyspaceOfLock(old);
    if (first_error.ok()) first_error = keyspace.status();
    if (!keyspace.ok()) continue;
    kvrpcpb::LockInfo info = ToProto(old.lock, old.row_key, TxnKeys(*keyspace));
    groups[{keyspace->id, old.lock.start, old.lock.prewritten(), old.lock.primary}].push_back(std::move(info));
  }
  for (const auto& [name, group] : groups) {
    const Keyspace keyspace{std::get<0>(name)};
    // Legal: the primary's region may be without a leader.
    const bool unreachable = parts_.runtime.probes.Buggify("server.garbage.primary_unreachable", 0.1);
    const Deadline deadline = unreachable ? Deadline::At(parts_.runtime.clock.Now()) : Soon();
    const Status resolved = LockResolver(regions_, parts_.pd, behind_, keyspace).ForceResolve(group, deadline);
    if (resolved.code() == StatusCode::kTimeout && patience.PassedAt(parts_.runtime.clock.Now())) {
      return UnresolvedLock(StatusCode::kTimeout, group.front(), keyspace, resolved);
    }
    if (!resolved.ok()) {
      if (first_error.ok()) first_error = UnresolvedLock(StatusCode::kBusy, group.front(), keyspace, resolved);
      continue;
    }
    ORRERY_PROBE(parts_.runtime.probes, "server.garbage.lock_resolved");
    if (keyspace != Keyspace()) ORRERY_PROBE(parts_.runtime.probes, "server.garbage.lock_in_other_keyspace");
    ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "gc",
               "the safe point passed transaction {}: resolved {} of its locks, from key {} (keyspace {})",
               group.front().lock_version(), group.size(), Printable(group.front().key()), keyspace.id);
  }
  return first_error;
}

}  // namespace orrery
