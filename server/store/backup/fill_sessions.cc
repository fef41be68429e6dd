#include "server/store/backup/fill_sessions.h"

#include <algorithm>
#include <string>
#include <utility>

#include "raft/region/fill.h"
#include "raft/region/snapshot/fill_stream.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "txn/leaders.h"

namespace orrery {
namespace {

/// Ended sessions are kept for repeated requests until there are this many.
constexpr size_t kSessionsKept = 64;

Status CheckFilling(const Fences* fences, const Fence& fence, const KeySpan& keys) {
  const Fence* const present = fences == nullptr ? nullptr : fences->Find(fence.job);
  if (present == nullptr || *present != fence || fence.phase != FencePhase::kFilling) {
    return {StatusCode::kConflict, fence.ToString() + " is not filling"};
  }
  return fences->CheckKeyspace(keys.begin);
}

}  // namespace

Status FillSessions::Take(const backuppb::FillStep& step, std::span<const RowChange> rows, const RegionSnapshot& state,
                          const Fence& fence) {
  const RegionId region = state.region().id;
  const auto find = [&]() -> Session* {
    const auto found = sessions_.find(region);
    const bool is_known = found != sessions_.end() && found->second.id == step.id() && found->second.job == fence.job;
    return is_known ? &found->second : nullptr;
  };
  if (find() == nullptr && step.sequence() == 0) ORRERY_RETURN_IF_ERROR(Begin(step, state, fence));
  Session* const session = find();
  if (session == nullptr || step.sequence() > session->taken) return {StatusCode::kConflict, "the fill is unknown"};
  if (session->is_busy) return {StatusCode::kBusy, "an earlier request of the fill is under way"};
  if (step.sequence() < session->taken || !session->status.ok()) return session->status;
  if (session->stream->has_ended()) return {StatusCode::kConflict, "the fill has ended"};
  session->is_busy = true;
  const Status status = Advance(*session, region, rows, step.is_last(), fence);
  session->is_busy = false;
  ++session->taken;
  if (status.ok()) return status;
  session->stream->Fail(status);
  // No repetition can continue this fill, so the error must not be one that callers retry.
  const bool is_invalid = status.code() == StatusCode::kInvalidArgument;
  session->status = is_invalid ? status : Status(StatusCode::kConflict, std::string(status.message()));
  return session->status;
}

Status FillSessions::Begin(const backuppb::FillStep& step, const RegionSnapshot& state, const Fence& fence) {
  const RegionId region = state.region().id;
  const KeySpan keys{.begin = step.begin(), .end = step.end()};
  ORRERY_RETURN_IF_ERROR(CheckFilling(state.fences(), fence, keys));
  Peer* const peer = store_.Find(region);
  if (peer == nullptr) return {StatusCode::kNotLeader, "the replica has been removed"};
  ORRERY_RETURN_IF_ERROR(CheckFillable(*peer->AppliedState(), keys));
  const auto is_over = [](const auto& entry) { return !entry.second.is_busy && entry.second.stream->has_ended(); };
  if (const auto earlier = sessions_.find(region); earlier != sessions_.end() && !is_over(*earlier)) {
    // Its client has probably given up or died. The fibers of that fill need a moment to end.
    earlier->second.stream->Fail({StatusCode::kCancelled, "another fill takes its place"});
    return {StatusCode::kBusy, "another fill of the region is ending"};
  }
  if (sessions_.size() >= kSessionsKept) std::erase_if(sessions_, is_over);
  ORRERY_ASSIGN_OR_RETURN(std::shared_ptr<FillStream> stream, store_.fills().Begin(region, keys));
  sessions_[region] = {.id = step.id(), .job = fence.job, .status = {}, .stream = std::move(stream)};
  return Status::Ok();
}

Status FillSessions::Advance(Session& session, RegionId region, std::span<const RowChange> rows, bool is_last,
                             const Fence& fence) {
  FillStream& stream = *session.stream;
  if (session.taken == 0) ORRERY_RETURN_IF_ERROR(stream.AwaitMembers());
  for (const RowChange& row : rows) {
    const ByteView value = row.value ? ByteView(*row.value) : ByteView();
    ORRERY_RETURN_IF_ERROR(stream.Add({.family = row.family, .key = row.key, .value = value}));
    YieldAfterWork(WorkOfBytes(value.size()));
  }
  session.has_rows |= !rows.empty();
  if (!is_last) return Status::Ok();
  if (!session.has_rows) {
    stream.Fail({StatusCode::kCancelled, "it has no rows"});
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<txn::Led> led, leaders_.Find(region));
  led->newest_version = std::max(led->newest_version, fence.commit);
  const Status sealed =
      stream.Seal([&](const Peer& peer) { return CheckFilling(peer.fences(), fence, stream.keys()); });
  // The index of recent commits has not seen the rows. Feeds wait at the fence, and then build it again.
  led->changes.Drop();
  if (sealed.ok()) ORRERY_PROBE(store_.parts().runtime.probes, "server.backup.filled");
  return sealed;
}

}  // namespace orrery
