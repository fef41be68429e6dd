#include "server/store/disk_watch.h"

#include <algorithm>

#include "client/inspect.h"
#include "raft/region/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kDiskLookInterval = milliseconds(500);
constexpr Duration kDiskInquiryTimeout = seconds(1);

}  // namespace

PeerId HealthySuccessor(const Peer& peer, const HealthyStores& healthy) {
  const auto is_healthy = [&](PeerId id) {
    return std::ranges::any_of(peer.region().members, [&](const RegionMember& member) {
      const auto store = healthy.find(member.life.store);
      return member.peer == id && store != healthy.end() &&
             (!store->second.valid() || store->second == member.life.incarnation);
    });
  };
  for (const auto votes : {raft::VotesInNew, raft::VotesInOld}) {
    size_t voters = 0;
    size_t available = 0;
    for (const raft::Member& member : peer.conf().members) {
      voters += votes(member.role) ? 1 : 0;
      available += votes(member.role) && is_healthy(member.peer) ? 1 : 0;
    }
    if (available <= voters / 2) return PeerId();
  }
  const raft::Progress* best = nullptr;
  for (const raft::Progress& progress : peer.raft().progress()) {
    const raft::Member* member = peer.conf().Find(progress.peer);
    if (member == nullptr || !raft::VotesInNew(member->role) || !is_healthy(progress.peer)) continue;
    if (best == nullptr || progress.match > best->match) best = &progress;
  }
  return best == nullptr ? PeerId() : best->peer;
}

DiskWatch::DiskWatch(Runtime& runtime, Store& store, RpcClient& rpc, Duration timeout)
    : runtime_(runtime), store_(store), rpc_(rpc), timeout_(timeout) {
  loop_ = runtime_.domain.Spawn("disk watch", [this] { Run(); });
}

void DiskWatch::Run() {
  const Duration interval = std::min(kDiskLookInterval, timeout_ / 4);
  while (true) {
    runtime_.scheduler.SleepFor(interval);
    Look(interval);
    if (waiting_ < timeout_ || hand_over_.running()) continue;
    hand_over_ = runtime_.domain.Spawn("slow disk", [this] { HandOver(); });
  }
}

void DiskWatch::Look(Duration passed) {
  const Committer& committer = store_.parts().committer;
  const bool stands_still = was_waiting_ && committer.awaits_sync() && committer.stats().syncs == syncs_;
  waiting_ = stands_still ? waiting_ + passed : Duration(0);
  was_waiting_ = committer.awaits_sync();
  syncs_ = committer.stats().syncs;
  const bool was_slow = slow();
  slow_left_ = waiting_ >= timeout_ ? kSlowFor : std::max(slow_left_ - passed, Duration(0));
  if (slow() == was_slow) return;
  if (was_slow) {
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "disk", "the disk has recovered");
    return;
  }
  ORRERY_PROBE(runtime_.probes, "server.disk.slow");
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "disk",
             "the disk is slow: writes have waited {} ms for an fsync; handing over leaderships",
             waiting_ / milliseconds(1));
}

/// Suspends.
void DiskWatch::HandOver() {
  std::set<StoreId> others;
  for (const auto& [region, peer] : store_.peers()) {
    if (!peer->is_leader()) continue;
    for (const RegionMember& member : peer->region().members) others.insert(member.life.store);
  }
  others.erase(store_.parts().self.store);
  HealthyStores healthy;
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kDiskInquiryTimeout);
  for (const auto& [store, info] : InspectProcesses(rpc_, others, deadline)) {
    if (info.code() == StatusCode::kVersionMismatch) healthy[store] = Incarnation();
    // Half the timeout: where disks hang together, the others are about to notice as well.
    if (info.ok() && info->sync_waiting_ms() < static_cast<uint64_t>(timeout_ / 2 / milliseconds(1))) {
      healthy[store] = Incarnation(info->incarnation());
    }
  }
  if (waiting_ < timeout_) return;
  for (const auto& [region, peer] : store_.peers()) {
    const PeerId successor = peer->is_leader() ? HealthySuccessor(*peer, healthy) : PeerId();
    if (!successor.valid() || !peer->TransferLeader(successor).ok()) continue;
    ORRERY_PROBE(runtime_.probes, "server.disk.leadership_handed_over");
  }
}

}  // namespace orrery
