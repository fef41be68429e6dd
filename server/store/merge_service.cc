#include "server/store/merge_service.h"

#include "raft/region/store/store.h"
#include "runtime/fiber/future.h"
#include "runtime/rpc/rpc_server.h"

namespace orrery {
namespace {

bool CouldMerge(const Peer* peer, const RegionEpoch& epoch) {
  return peer != nullptr && peer->initialised() && !peer->installing() && peer->region().epoch == epoch &&
         peer->merge().role == MergeRole::kNone && peer->SplitSettled();
}

bool HasMergeRole(const Peer* peer, MergeRole role, const MergeAttempt& attempt) {
  return peer != nullptr && peer->merge() == MergeState{.role = role, .attempt = attempt};
}

/// Whether both replicas have applied their entries, durably. Suspends.
bool PrepareMerge(Store& store, const MergeAttempt& attempt, Deadline deadline) {
  const Peer* source = store.Find(attempt.source);
  if (source != nullptr && source->is_leader() && !source->frozen()) {
    AwaitMergeStep(store, attempt.source, MergeStep::kFreeze, attempt, deadline).IgnoreError();  // Asked again.
  }
  if (!HasMergeRole(store.Find(attempt.source), MergeRole::kFrozen, attempt) ||
      !HasMergeRole(store.Find(attempt.target), MergeRole::kExpecting, attempt)) {
    return false;
  }
  WriteBatch barrier;
  barrier.Put(ColumnFamily::kMeta, "u/barrier", "");
  return store.parts().committer.Commit(barrier, Durability::kSync).ok();
}

Result<clusterpb::MergeResponse> AnswerMerge(Store& store, ByteView bytes, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const auto request, ParseClusterMessage<clusterpb::MergeRequest>(bytes));
  const Result<MergeAttempt> attempt = DecodeMergeAttempt(request.attempt());
  if (!attempt.ok() || attempt->source == kPdRegion)
    return Status(StatusCode::kInvalidArgument, "malformed merge attempt");
  const bool is_meant = Incarnation(request.incarnation()) == store.parts().self.incarnation;
  const Peer* source = store.Find(attempt->source);
  clusterpb::MergeResponse response;
  if (request.step() == clusterpb::MergeRequest::CHECK) {
    response.set_ready(is_meant && CouldMerge(source, attempt->source_epoch) &&
                       CouldMerge(store.Find(attempt->target), attempt->target_epoch));
  } else if (request.step() == clusterpb::MergeRequest::FREEZE) {
    response.set_ready(is_meant && PrepareMerge(store, *attempt, deadline));
  } else if (request.step() == clusterpb::MergeRequest::THAW && source != nullptr && source->is_leader() &&
             source->region().epoch.version == attempt->source_epoch.version) {
    AwaitMergeStep(store, attempt->source, MergeStep::kThaw, *attempt, deadline).IgnoreError();  // Asked again.
  }
  source = store.Find(attempt->source);
  if (source != nullptr && source->initialised()) response.set_source_version(source->region().epoch.version);
  return response;
}

}  // namespace

Status AwaitMergeStep(Store& store, RegionId region, MergeStep step, const MergeAttempt& attempt, Deadline deadline) {
  Peer* peer = store.Find(region);
  if (peer == nullptr)
    return Status(StatusCode::kNotMember, "no replica of region " + ToString(region) + " is on this store");
  Promise<ApplyOutcome> promise;
  Future<ApplyOutcome> future = promise.GetFuture();
  peer->ProposeMerge(step, attempt, [promise = std::move(promise)](Result<ApplyOutcome> outcome) mutable {
    promise.Set(std::move(outcome));
  });
  ORRERY_ASSIGN_OR_RETURN(const ApplyOutcome outcome, future.Get(deadline));
  return outcome.code == StatusCode::kOk ? Status::Ok() : Status(outcome.code, "the region has changed");
}

void ServeMerges(RpcServer& server, Store& store) {
  server.Register(ClusterMethod::kMerge, MethodName(ClusterMethod::kMerge),
                  [&store](const RpcContext& context, ByteView request) -> RpcReply {
                    const auto response = AnswerMerge(store, request, context.deadline);
                    return response.ok() ? RpcReply(response->SerializeAsString()) : RpcReply(response.status());
                  });
}

}  // namespace orrery
