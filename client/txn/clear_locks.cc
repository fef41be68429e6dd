#include <algorithm>

#include "client/transaction.h"
#include "runtime/base/status_wire.h"
#include "runtime/base/tunable_size.h"

// Whoever wants no lock to be left: tests, and those who delete old versions.

namespace orrery {
namespace {

constexpr TunableSize kLocksMax("size.client.scanned_locks", 256);

std::string LeftoverIn(const kvrpcpb::MvccInfo& info, bool collected) {
  for (const kvrpcpb::MvccValue& value : info.values()) {
    const auto names = [&](const kvrpcpb::MvccWrite& write) {
      return write.type() == kvrpcpb::Put && write.start_ts() == value.start_ts() && write.short_value().empty();
    };
    const bool locked = info.has_lock() && info.lock().start_ts() == value.start_ts();
    if (locked || std::any_of(info.writes().begin(), info.writes().end(), names)) continue;
    return "the value that transaction " + std::to_string(value.start_ts()) + " wrote, which no record names";
  }
  if (!collected) return "";
  const bool one_value = info.writes_size() == 1 && info.writes(0).type() == kvrpcpb::Put;
  if (info.writes().empty() || one_value) return "";
  return std::to_string(info.writes_size()) + " records, the oldest as of " +
         std::to_string(info.writes().rbegin()->commit_ts());
}

}  // namespace

Result<size_t> TransactionClient::ClearLocks(Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, Now(deadline));
  size_t held = 0;
  const auto resolve = [&](const kvrpcpb::LockInfo& lock) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const bool clear, resolver_.ClearForWrite({lock}, deadline));
    held += clear ? 0 : 1;
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(VisitLocks(now, resolve, deadline));
  return held;
}

Status TransactionClient::VisitLocks(Timestamp newest, FunctionRef<Status(const kvrpcpb::LockInfo&)> visit,
                                     Deadline deadline) {
  std::optional<Bytes> next = Bytes();
  while (next) {
    kvrpcpb::ScanLockRequest request;
    request.set_max_version(newest.value());
    request.set_start_key(*next);
    request.set_limit(kLocksMax.Cap(UINT32_MAX));
    kvrpcpb::ScanLockResponse response;
    std::optional<Bytes> end;
    const auto ask = [&](const RegionCaller::Route& route) {
      end = UserKeyAt(route->region.end, regions_.keyspace());
      return regions_.Ask(route, StoreMethod::kKvScanLock, request, response, deadline);
    };
    ORRERY_RETURN_IF_ERROR(regions_.AtPlace(PlaceOf(*next, regions_.keyspace()), deadline, ask));
    if (response.has_error()) return FailureOf(response.error()).status;
    const std::vector<kvrpcpb::LockInfo> locks(response.locks().begin(), response.locks().end());
    for (const kvrpcpb::LockInfo& lock : locks) ORRERY_RETURN_IF_ERROR(visit(lock));
    next = locks.size() < request.limit() ? end : std::optional(locks.back().key() + '\0');
  }
  return Status::Ok();
}

Result<std::string> TransactionClient::FindLeftover(const Bytes& key, bool collected, Deadline deadline) {
  kvrpcpb::MvccGetByKeyResponse response;
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) -> Status {
    kvrpcpb::MvccGetByKeyRequest request;
    request.set_key(key);
    response.Clear();
    return regions_.Ask(route, StoreMethod::kMvccGetByKey, request, response, deadline);
  };
  ORRERY_RETURN_IF_ERROR(regions_.ForEachRegion({key}, ask, deadline));
  if (!response.error().empty()) return StatusFromWire(StatusCode::kInvalidArgument, response.error());
  return LeftoverIn(response.info(), collected);
}

}  // namespace orrery
