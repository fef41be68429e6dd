#include "server/store/merge_driver.h"

#include <algorithm>

#include "client/caller.h"
#include "client/pd_client.h"
#include "raft/region/store/store.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/store/merge_service.h"
#include "server/store/orphan_remover.h"

namespace orrery {
namespace {

/// Also the longest that a source stays frozen for a member that does not answer.
constexpr TunableDuration kMergeTimeout("timeout.server.merge", milliseconds(1500), milliseconds(3));
constexpr Duration kMergeRetry = milliseconds(20);
constexpr TunableDuration kMergePollInterval("timeout.server.merge_interval", milliseconds(200), milliseconds(10));
constexpr size_t kMergesPerStore = 64;

bool IsReadyToMerge(const Result<clusterpb::MergeResponse>& answer) {
  return answer.ok() && answer->ready();
}

}  // namespace

MergeDriver::MergeDriver(Runtime& runtime, Store& store, RpcClient& rpc, PdClient& pd)
    : runtime_(runtime), store_(store), rpc_(rpc), pd_(pd), drives_(runtime.domain, "merges", kMergesPerStore) {
  loop_ = runtime_.domain.Spawn("merge driver", [this] {
    while (true) {
      runtime_.scheduler.SleepFor(kMergePollInterval.Get());
      for (const RegionId region : store_.merging()) {
        const MergeRole role = StateOf(region).role;
        if (role == MergeRole::kExpecting || role == MergeRole::kAbandoning) Spawn(region, std::nullopt);
      }
    }
  });
}

Deadline MergeDriver::Soon() const {
  return Deadline::After(runtime_.clock.Now(), kMergeTimeout.Get());
}

MergeState MergeDriver::StateOf(RegionId target) {
  const Peer* peer = store_.Find(target);
  return peer != nullptr && peer->is_leader() ? peer->merge() : MergeState();
}

std::vector<RegionMember> MergeDriver::MembersOf(RegionId region) {
  const Peer* peer = store_.Find(region);
  return peer == nullptr ? std::vector<RegionMember>() : peer->region().members;
}

void MergeDriver::Begin(RegionId target, ByteView source_begin) {
  const Peer* right = store_.Find(target);
  const Peer* left = store_.FindByKey(source_begin);
  if (right == nullptr || left == nullptr) return;
  const Region& source = left->region();
  if (source.begin != source_begin || source.end != right->region().begin || !MayMergeAt(source.end)) return;
  if (!HaveSameVoters(source, right->region())) return;
  Spawn(target, MergeAttempt{.source = source.id,
                             .target = target,
                             .source_epoch = source.epoch,
                             .target_epoch = right->region().epoch,
                             .source_begin = source.begin,
                             .number = LogIndex()});
}

void MergeDriver::Spawn(RegionId target, std::optional<MergeAttempt> fresh) {
  if (drives_.full() || !driven_.insert(target).second) return;
  std::ignore = drives_.TrySpawn(FiberName("merge", target.value()), [this, target, fresh = std::move(fresh)] {
    // Asking first spares the source a freeze that could only end in a timeout.
    if (fresh &&
        std::ranges::all_of(Ask(MembersOf(target), clusterpb::MergeRequest::CHECK, *fresh, Soon()), IsReadyToMerge)) {
      AwaitMergeStep(store_, target, MergeStep::kExpect, *fresh, Soon()).IgnoreError();  // The state tells.
    }
    Drive(target);
    driven_.erase(target);
  });
}

/// Until the target is free, or led elsewhere. A step that fails is made again from the state that it has left.
void MergeDriver::Drive(RegionId target) {
  while (true) {
    const MergeState state = StateOf(target);
    Status stepped(StatusCode::kUnavailable, "the source region is still frozen");
    if (state.role == MergeRole::kExpecting) {
      const bool frozen = AwaitFrozen(state.attempt);
      if (!frozen) {
        ORRERY_LOG(runtime_.log, LogLevel::kWarn, "region", "region {} cannot absorb region {}: a member is not ready",
                   target.value(), state.attempt.source.value());
      }
      stepped =
          AwaitMergeStep(store_, target, frozen ? MergeStep::kAbsorb : MergeStep::kAbandon, state.attempt, Soon());
    } else if (state.role != MergeRole::kAbandoning) {
      return;
    } else if (Thaw(state.attempt)) {
      stepped = AwaitMergeStep(store_, target, MergeStep::kRelease, state.attempt, Soon());
    }
    if (!stepped.ok()) runtime_.scheduler.SleepFor(kMergePollInterval.Get());
  }
}

/// True once every member has both entries on its disk.
bool MergeDriver::AwaitFrozen(const MergeAttempt& attempt) {
  const Deadline deadline = Soon();
  // They cannot change while the target expects, and `absorb` has an effect only then.
  const std::vector<RegionMember> members = MembersOf(attempt.target);
  return PollUntil(runtime_, kMergeRetry, deadline, [&] {
    return std::ranges::all_of(Ask(members, clusterpb::MergeRequest::FREEZE, attempt, deadline), IsReadyToMerge);
  });
}

/// True once the source is past the version at which it could freeze.
bool MergeDriver::Thaw(const MergeAttempt& attempt) {
  const auto thaw_at = [&](const std::vector<RegionMember>& members) {
    return std::ranges::any_of(Ask(members, clusterpb::MergeRequest::THAW, attempt, Soon()), [&](const auto& answer) {
      return answer.ok() && answer->source_version() > attempt.source_epoch.version;
    });
  };
  if (thaw_at(MembersOf(attempt.target))) return true;
  // A source that never froze may have moved, and this store's replica of it may have been an orphan.
  const Peer* target = store_.Find(attempt.target);
  if (target == nullptr) return false;
  const Bytes border = target->region().begin;
  const Result<std::vector<Region>> known = RegionsKnownToDriver(pd_, attempt.source_begin, border, Soon());
  if (!known.ok() || StateOf(attempt.target).attempt != attempt) return false;
  const auto source = std::ranges::find(*known, border, &Region::end);
  return source != known->end() && (source->epoch.version > attempt.source_epoch.version || thaw_at(source->members));
}

MergeDriver::Answers MergeDriver::Ask(const std::vector<RegionMember>& members, clusterpb::MergeRequest::Step step,
                                      const MergeAttempt& attempt, Deadline deadline) {
  clusterpb::MergeRequest request;
  request.set_step(step);
  request.set_attempt(EncodeMergeAttempt(attempt));
  std::vector<PendingCall> calls;
  for (const RegionMember& member : members) {
    request.set_incarnation(member.life.incarnation.value());
    calls.push_back(Caller(runtime_, rpc_)
                        .Start(member.life.store, {ClusterMethod::kMerge, request.SerializeAsString()}, deadline));
  }
  Answers answers;
  for (PendingCall& call : calls) {
    const RpcReply reply = call.Get();
    answers.push_back(reply.status.ok() ? ParseClusterMessage<clusterpb::MergeResponse>(reply.payload) : reply.status);
  }
  return answers;
}

}  // namespace orrery
