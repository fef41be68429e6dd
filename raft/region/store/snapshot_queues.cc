#include "raft/region/store/snapshot_queues.h"

#include <algorithm>
#include <iterator>

#include "raft/core/codec.h"
#include "raft/region/observer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery {

constexpr Duration kLatePin = milliseconds(20);

SnapshotQueues::SnapshotQueues(Store& store)
    : store_(store),
      parts_(store.parts()),
      messages_(parts_.options.inbox_bytes_max),
      sender_(parts_.runtime, parts_.options, parts_.cluster, parts_.self,
              std::bind_front(&SnapshotQueues::OnSendEnded, this)) {}

void SnapshotQueues::WantSent(Peer& peer, const raft::Message& request) {
  ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.wanted");
  wanted_.emplace_back(peer.region_id(), request);
}

void SnapshotQueues::BeginSends() {
  // Legal: Raft knows nothing of when its wish is fulfilled, and the next turn, which comes at once, is as good.
  if (!wanted_.empty() && parts_.runtime.probes.Buggify("region.snapshot.pin_late", 0.5)) {
    parts_.runtime.scheduler.SleepFor(kLatePin);
    return;
  }
  Requests wanted = std::exchange(postponed_, {});
  std::ranges::move(wanted_, std::back_inserter(wanted));
  wanted_.clear();
  for (auto& [region, message] : wanted) {
    Peer* peer = store_.Find(region);
    if (peer == nullptr || !peer->is_leader() || peer->term() != message.term) continue;
    if (!peer->settled() && peer->applies_in_portions()) {
      // Its readers see a state that was pinned without the deferred rows.
      ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.awaits_portions");
      postponed_.emplace_back(region, std::move(message));
      continue;
    }
    const raft::Member* member = peer->conf().Find(message.to);
    bool begun = false;
    // Past a split that is not settled a snapshot would take the children from the follower.
    const bool may_send = member != nullptr && peer->MaySkipSplit(message.to) && !peer->stopped();
    if (may_send && parts_.engine.Reveal(MachineRows(region)).ok()) {
      const Result<PeerAddress> address = DecodePeerAddress(member->context.view());
      auto& install = std::get<raft::InstallSnapshot>(message.body);
      install.meta = peer->AppliedMeta();
      const StoreLife to = address.value().life;
      SnapshotToSend snapshot{.region = region, .peer = message.to, .to = to};
      snapshot.state_of = peer->region();
      snapshot.in_parts = parts_.takes_snapshot_parts && parts_.takes_snapshot_parts(to.store);
      raft::EncodeMessage(message, snapshot.install);
      snapshot.state = peer->AppliedState();
      snapshot.ranges = AllRows(region, peer->region().begin, peer->region().end);
      begun = sender_.TryBegin(std::move(snapshot));
      if (begun && parts_.observer != nullptr) parts_.observer->OnSnapshotSending(region, to.store);
    }
    // Raft asks again.
    if (!begun && !sender_.Sending(region, message.to)) {
      ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.send_deferred");
      peer->ReportSnapshotStatus(message.to, false);
    }
  }
}

void SnapshotQueues::OnSendEnded(RegionId region, PeerId to, const SnapshotSender::Outcome& outcome) {
  if (!outcome.read.ok() && !(parts_.outlasts_damage && outcome.read.code() == StatusCode::kCorruption)) {
    return parts_.runtime.process.Exit(outcome.read);
  }
  if (outcome.delivered && parts_.observer != nullptr) {
    parts_.observer->OnSnapshotDelivered(region, outcome.chunk_bytes, outcome.sent_bytes);
  }
  Peer* sending = store_.Find(region);
  if (sending == nullptr) return;
  sending->ReportSnapshotStatus(to, outcome.delivered);
  if (outcome.read.ok() || !sending->is_leader()) return;
  // After an exit this replica would have the longest log, and be elected again.
  ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.source_damaged");
  const PeerId successor = sending->BestTransferTarget();
  if (successor.valid() && successor != to) sending->TransferLeader(successor).IgnoreError();  // Raft asks again.
}

}  // namespace orrery
