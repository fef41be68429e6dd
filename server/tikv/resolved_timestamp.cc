#include "server/tikv/resolved_timestamp.h"

#include <algorithm>
#include <tuple>

#include "api/pd/pd_admin_api.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableDuration kResolvedAgeMin("timeout.server.tikv.resolved_interval", seconds(1), milliseconds(10));
/// Measurements take at most about a tenth of the time, however many regions there are.
constexpr int kResolvedPauseFactor = 9;
constexpr TunableDuration kResolvedWait("timeout.server.tikv.resolved_wait", seconds(1), milliseconds(1));
constexpr Duration kResolvedTimestampTimeout = seconds(60);

}  // namespace

Timestamp ResolvedTimestamp::Get() {
  const Instant began = runtime_.clock.Now();
  if (!is_measuring_ && began >= next_measurement_) {
    is_measuring_ = true;
    measuring_ = runtime_.domain.Spawn("resolved timestamp", [this, began] {
      const Result<Timestamp> measured = Measure();
      const Instant now = runtime_.clock.Now();
      is_measuring_ = false;
      measured_.NotifyAll();
      next_measurement_ = now + kResolvedAgeMin.Get();
      if (!measured.ok()) return;
      ORRERY_PROBE(runtime_.probes, "server.tikv.resolved_timestamp_measured");
      resolved_ = std::max(resolved_, *measured);
      next_measurement_ = std::max(next_measurement_, now + (now - began) * kResolvedPauseFactor);
    });
  }
  std::ignore = measured_.AwaitUntil(Deadline::After(began, kResolvedWait.Get()), [this] { return !is_measuring_; });
  return resolved_;
}

Deadline ResolvedTimestamp::Soon() const {
  return Deadline::After(runtime_.clock.Now(), kResolvedTimestampTimeout);
}

/// The timestamp comes first: a keyspace that is created later has only later commits.
Result<Timestamp> ResolvedTimestamp::Measure() {
  ORRERY_ASSIGN_OR_RETURN(Timestamp resolved, pd_.GetTimestamp(Soon()));
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList list, pd_.Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), Soon()));
  for (const KeyspaceOverview& keyspace : list.keyspaces) {
    ORRERY_ASSIGN_OR_RETURN(resolved, LowerToLocks(Keyspace{keyspace.id}, resolved));
  }
  return resolved;
}

/// A scan of locks also makes the region choose later timestamps for one-phase and async commits.
Result<Timestamp> ResolvedTimestamp::LowerToLocks(Keyspace keyspace, Timestamp bound) {
  ClientOptions options{.stores = {store_, pd_.believed_leader()}};
  options.keyspace = keyspace;
  TransactionClient client(runtime_, rpc_, pd_, options);
  Timestamp lowest = bound;
  const auto lower = [&lowest](const kvrpcpb::LockInfo& lock) {
    if (lock.lock_type() != kvrpcpb::PessimisticLock) lowest = std::min(lowest, Timestamp(lock.lock_version()));
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(client.VisitLocks(bound, lower, Soon()));
  return lowest;
}

}  // namespace orrery
