#include "workloads/requests/episode_runner.h"

namespace orrery {
namespace {

/// Leaves a record on each key that bars a late prewrite or lock. Suspends. kConflict: the transaction has committed on
/// one of the keys. kCancelled: they lie in several regions. Nothing has changed then. kCorruption: it was
/// rejected for another reason.
Status RollBackForGood(RegionChannel& channel, Keyspace keyspace, uint64_t start, const std::set<Bytes>& keys) {
  kvrpcpb::BatchRollbackRequest request;
  request.set_start_version(start);
  for (const Bytes& key : keys) request.add_keys(key);
  // On a secondary, the first rollback only removes the lock.
  for (int round = 0; round < 2; ++round) {
    const Result<StoreAnswer> answer = channel
                                           .Send(ModelledMethodOf(StoreMethod::kKvBatchRollback), request,
                                                 RowKey(KeyMode::kTransactional, keyspace, *keys.begin()),
                                                 RowKey(KeyMode::kTransactional, keyspace, *keys.rbegin()) + '\0')
                                           .answer;
    // Records that old are removed only once no lock of their age is left, and none can be taken.
    if (answer.code() == StatusCode::kNotFound) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(answer.status());
    if (!answer->rejection) continue;
    const bool has_committed = answer->rejection->find("is committed at") != std::string::npos;
    return {has_committed ? StatusCode::kConflict : StatusCode::kCorruption, "a rollback: " + *answer->rejection};
  }
  return Status::Ok();
}

}  // namespace

Status EpisodeRunner::Run(WorkloadClient& client, const EpisodePlan& plan, Random random, Deadline deadline) {
  ClientState& state = clients_[client.index];
  ORRERY_RETURN_IF_ERROR(RemoveLocks(client, state, random.Split("before"), deadline));
  state.area = plan.area;
  RegionChannel channel(client, state.routes, plan.area, random.Split("channel"), deadline);
  const Status status = Episode(client, channel, plan, random.Split("episode"), deadline, state.locks).Run();
  if (status.ok() || status.code() == StatusCode::kCancelled) {
    ORRERY_RETURN_IF_ERROR(RemoveLocks(client, state, random.Split("after"), deadline));
  }
  return status;
}

Status EpisodeRunner::Finish(WorkloadClient& client, Deadline deadline) {
  for (auto& [index, state] : clients_) {
    ORRERY_RETURN_IF_ERROR(RemoveLocks(client, state, client.random.Split(index), deadline));
  }
  return Status::Ok();
}

Status EpisodeRunner::RemoveLocks(WorkloadClient& client, ClientState& state, Random random, Deadline deadline) {
  if (state.locks.empty()) return Status::Ok();
  RegionChannel channel(client, state.routes, state.area, random, deadline);
  for (; !state.locks.empty(); state.locks.erase(state.locks.begin())) {
    const auto& [start, keys] = *state.locks.begin();
    if (keys.empty()) continue;
    const Status together = RollBackForGood(channel, state.area.keyspace, start, keys);
    if (together.code() != StatusCode::kConflict && together.code() != StatusCode::kCancelled) {
      ORRERY_RETURN_IF_ERROR(together);
      continue;
    }
    for (const Bytes& key : keys) {
      const Status alone = RollBackForGood(channel, state.area.keyspace, start, {key});
      if (alone.code() != StatusCode::kConflict) ORRERY_RETURN_IF_ERROR(alone);
    }
  }
  return Status::Ok();
}

}  // namespace orrery
