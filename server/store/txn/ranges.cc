#include "server/store/txn/ranges.h"

#include <algorithm>

#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "txn/remove_rows.h"

namespace orrery {
namespace {

constexpr Duration kPause = milliseconds(20);
constexpr Duration kPortionPatience = seconds(1);

Status CheckRange(const std::string& start, const std::string& end) {
  if (end.empty() || start <= end) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "the range ends before it begins");
}

}  // namespace

/// A portion that has begun may outlast `deadline`. Otherwise requests whose time is spent on reading remove nothing,
/// however often they are repeated.
Result<bool> RangeDeletion::RemoveSomeRows(RegionId region, const KeySpan& range, Deadline deadline) {
  const Instant now = runtime_.clock.Now();
  if (deadline.PassedAt(now)) return Status(StatusCode::kTimeout, "the range is not empty yet");
  return txn::RemoveSomeRows(leaders_, region, range.begin, range.end, serves_feeds_ && serves_feeds_(),
                             std::max(deadline, Deadline::After(now, kPortionPatience)));
}

/// In one region.
Status RangeDeletion::DeleteRange(TxnCall& call, const kvrpcpb::DeleteRangeRequest& request,
                                  kvrpcpb::DeleteRangeResponse&) {
  ORRERY_RETURN_IF_ERROR(CheckRange(request.start_key(), request.end_key()));
  const KeySpan range{.begin = call.keys.Row(request.start_key()), .end = call.keys.End(request.end_key())};
  call.row_key = range.begin;
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  if (request.notify_only() || range.begin == range.end) return Status::Ok();
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const bool empty, RemoveSomeRows(call.region(), range, call.deadline));
    if (empty)
      return FindAddressed(store_, call.context).status();  // Else a part of the range may be elsewhere by now.
  }
}

/// Clients ask every store. Each removes what it leads, and answers once its other replicas, too, hold nothing any
/// more.
Status RangeDeletion::DestroyRange(TxnCall& call, const kvrpcpb::UnsafeDestroyRangeRequest& request,
                                   kvrpcpb::UnsafeDestroyRangeResponse&) {
  ORRERY_RETURN_IF_ERROR(CheckRange(request.start_key(), request.end_key()));
  const KeySpan range{.begin = call.keys.Row(request.start_key()), .end = call.keys.End(request.end_key())};
  if (range.begin == range.end) return Status::Ok();
  return Retry(runtime_, Backoff::Every(kPause), call.deadline, [&]() -> NextTry {
    bool empty = true;
    for (const Region& region : store_.RegionsIn(range.begin, range.end)) {
      ORRERY_ASSIGN_OR_RETURN(const bool here, DestroyHere(region, range, call.deadline));
      empty &= here;
    }
    return empty ? Status::Ok() : NextTry::Later({StatusCode::kTimeout, "the range is not empty yet"});
  });
}

/// True: the local replica holds nothing of the range. Suspends.
Result<bool> RangeDeletion::DestroyHere(const Region& region, const KeySpan& range, Deadline deadline) {
  Peer* peer = store_.Find(region.id);
  if (peer == nullptr || !peer->initialised()) return true;
  if (!peer->is_leader()) {
    const RegionSnapshot snapshot = peer->Snapshot();
    ORRERY_ASSIGN_OR_RETURN(const bool any, txn::HasRows(snapshot, range.begin, range.end));
    return !any;
  }
  while (true) {
    const Result<bool> empty = RemoveSomeRows(region.id, range, deadline);
    if (!empty.ok() && !IsRetryable(empty.code()) && empty.code() != StatusCode::kUnknownOutcome) return empty.status();
    if (!empty.ok()) return false;  // The region was moved or split: the caller looks again.
    if (*empty) return true;
  }
}

}  // namespace orrery
