#include "raft/region/observer.h"
#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

// The peer's part in snapshots. Their content travels by snapshot_sender and snapshot_receiver.

namespace orrery {

void Peer::ReportSnapshotStatus(PeerId peer, bool delivered) {
  if (stopped_) return;
  if (!delivered) retention_.claims().End(peer);
  raft_->ReportSnapshotStatus(peer, delivered);
  AfterStep();
}

void Peer::PutInstalled(WriteBatch& batch, const raft::Ready& ready, const Region& state_of) {
  const RegionRecord record{.self = id(),
                            .epoch = state_of.epoch,
                            .begin = state_of.begin,
                            .end = state_of.end,
                            .conf = ready.snapshot->conf};
  storage_.ResetTo(batch, *ready.snapshot, record);
  storage_.Put(batch, ready);
}

Status Peer::OnInstalled(const raft::Ready& ready) {
  ORRERY_ASSERT(installing_);
  ORRERY_ASSERT(!apply_queue_.has_entries());
  std::unique_ptr<StateMachine> machine = context_.make_machine(region_id());
  ORRERY_RETURN_IF_ERROR(machine->Load(context_.engine));
  ORRERY_RETURN_IF_ERROR(LoadMerge());
  ORRERY_RETURN_IF_ERROR(LoadFill());
  machine_ = std::move(machine);
  ORRERY_PROBE(context_.runtime.probes, "region.snapshot.installed");
  record_ = storage_.record();
  applied_ = ready.snapshot->index;
  applied_term_ = ready.snapshot->term;
  retention_.OnInstalled(applied_, log_.LastIndex());
  installing_ = false;
  if (context_.observer != nullptr) {
    context_.observer->OnSnapshotInstalled(region_id(), id(), applied_, applied_term_);
  }
  AdoptConf(applied_);
  SetRegion();
  applied_waiters_.NotifyAll();
  OnPersisted(ready.number);
  host_.MarkDirty(*this);
  return Status::Ok();
}

}  // namespace orrery
