#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"

/// Reports to TiKV clients that the GC safe point has passed their transaction's start. They retry write conflicts and
/// region errors and drop the message of both, so the refusal has to be an abort. Nothing here suspends.
namespace orrery {

/// Replaces `error` by a "too old" abort of the transaction that started at `start`, with `txn_not_found` set too.
inline void SetTooOldAbort(uint64_t start, kvrpcpb::KeyError& error) {
  error.Clear();
  error.set_abort("transaction " + std::to_string(start) +
                  " is too old: the GC safe point has passed its start (see placement.versions_kept_ms)");
  error.mutable_txn_not_found()->set_start_ts(start);
}

/// Turns into aborts the conflicts that mean "too old", which the store reports as a rollback with no rollback record.
inline void AbortTooOldConflicts(google::protobuf::RepeatedPtrField<kvrpcpb::KeyError>& errors) {
  for (kvrpcpb::KeyError& error : errors) {
    const kvrpcpb::WriteConflict& conflict = error.conflict();
    if (conflict.reason() == kvrpcpb::WriteConflict::SelfRolledBack && conflict.conflict_commit_ts() == 0) {
      SetTooOldAbort(conflict.start_ts(), error);
    }
  }
}

/// Wraps the reply to a request that takes locks, so that "too old" becomes an abort. Other replies stay unchanged.
template <class Request, class Response>
Reply<Response> ExplainTooOld(const Request&, Reply<Response> reply) {
  return reply;
}

inline Reply<kvrpcpb::PessimisticLockResponse> ExplainTooOld(const kvrpcpb::PessimisticLockRequest&,
                                                             Reply<kvrpcpb::PessimisticLockResponse> reply) {
  return [reply = std::move(reply)](kvrpcpb::PessimisticLockResponse response) mutable {
    AbortTooOldConflicts(*response.mutable_errors());
    reply(std::move(response));
  };
}

inline Reply<kvrpcpb::PrewriteResponse> ExplainTooOld(const kvrpcpb::PrewriteRequest& request,
                                                      Reply<kvrpcpb::PrewriteResponse> reply) {
  // A two-phase transaction cannot have committed while its client still waits for a prewrite, even if its records
  // would be gone by now. A client that fell back from one phase still sends the min_commit_ts that it fetched for it.
  const bool two_phase = !request.use_async_commit() && !request.try_one_pc() &&
                         request.min_commit_ts() <= std::max(request.start_version(), request.for_update_ts()) + 1;
  return [reply = std::move(reply), two_phase,
          start = request.start_version()](kvrpcpb::PrewriteResponse response) mutable {
    if (two_phase && response.region_error().undetermined_result().forgotten()) {
      response.Clear();
      SetTooOldAbort(start, *response.add_errors());
    }
    AbortTooOldConflicts(*response.mutable_errors());
    reply(std::move(response));
  };
}

}  // namespace orrery
