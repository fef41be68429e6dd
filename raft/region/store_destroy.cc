#include "raft/region/observer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "storage/snapshot_chunk.h"

// Replicas that end, and those that a split begins.
//
// Destroying one is a durable tombstone first: from then on the replica is gone. Its rows go afterwards, in portions
// and off the loop, and its range stays closed until they are: nothing may begin there before.

namespace orrery {
namespace {

constexpr uint8_t kTombstoneFormat = 1;

/// Replaces the rows by nothing, crash-safely, and writes `final_batch` with it. Suspends.
Status ReplaceByNothing(Engine& engine, RegionId region, const std::vector<KeyRange>& rows,
                        const WriteBatch& final_batch) {
  Bytes name = "clear/";
  Encoder(name).BigEndian64(region.value());
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RangeImport> import, engine.BeginImport(name, rows));
  ORRERY_RETURN_IF_ERROR(import->AddChunk(SnapshotChunkBuilder(0, 0).Finish(true)));
  return import->Finish(final_batch);
}

}  // namespace

Bytes EncodeTombstone(const Tombstone& tombstone) {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kTombstoneFormat).Varint(tombstone.peer.value()).Fixed8(tombstone.clearing ? 1 : 0);
  if (tombstone.clearing) encoder.LengthPrefixed(tombstone.begin).LengthPrefixed(tombstone.end);
  return bytes;
}

Result<Tombstone> DecodeTombstone(ByteView bytes) {
  Decoder decoder(bytes);
  if (decoder.Fixed8() != kTombstoneFormat) {
    return Status(StatusCode::kVersionMismatch, "tombstone of a replica has an unknown format");
  }
  Tombstone tombstone;
  tombstone.peer = PeerId(decoder.Varint());
  tombstone.clearing = decoder.Fixed8() != 0;
  if (tombstone.clearing) {
    tombstone.begin = Bytes(decoder.LengthPrefixed());
    tombstone.end = Bytes(decoder.LengthPrefixed());
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("tombstone"));
  return tombstone;
}

void Store::WantDestroyed(Peer& peer) {
  to_destroy_.insert(peer.region_id());
  Wake();
}

void Store::DestroyPeers() {
  std::set<RegionId> regions;
  regions.swap(to_destroy_);
  for (const RegionId region : regions) {
    const Peer* peer = Find(region);
    if (peer == nullptr || peer->installing()) continue;  // Told again later.
    if (WasMerged(region)) {
      DestroyMerged(region);
    } else if (!peer->stopped()) {  // Else its target's snapshot is taking its place.
      DestroyPeer(region);
    }
  }
}

void Store::DestroyPeer(RegionId region) {
  Peer& peer = *peers_.at(region);
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "{}: peer {} is removed here", ToString(peer.region()),
             peer.id().value());
  // One that waited for a snapshot leaves no rows. Others may hold by now what it once claimed.
  const bool held = peer.initialised();
  Tombstone tombstone{.peer = peer.id(), .clearing = held};
  if (held) tombstone.begin = peer.region().begin;
  if (held) tombstone.end = peer.region().end;
  if (parts_.observer != nullptr) parts_.observer->OnDestroyed(region, peer.id());
  if (parts_.on_removed && held) parts_.on_removed(peer.region());
  peer.Retire();
  receiver_.Drop(region);
  WriteBatch batch;
  batch.Put(ColumnFamily::kMeta, TombstoneKey(region), EncodeTombstone(tombstone));
  peers_.erase(region);
  parts_.logs.Destroy(batch, region);
  // A snapshot that was accepted may have claimed more than the replica held.
  ranges_.Remove(region);
  if (held) ranges_.Set(region, tombstone.begin, tombstone.end);
  tombstones_[region] = tombstone;
  leaving_.insert(region);
  Touch(region);
  helpers_.Run(FiberName("destroy", region.value()), [this, region, tombstone, batch] {
    if (!parts_.committer.Commit(batch, Durability::kSync).ok()) return;
    if (tombstone.clearing) return ClearRows(region, tombstone);
    leaving_.erase(region);
    Wake();
  });
}

/// Hands the work to a helper. Requires: the tombstone is durable, or will be before a helper begins.
void Store::ClearRows(RegionId region, const Tombstone& tombstone) {
  leaving_.insert(region);
  ranges_.Set(region, tombstone.begin, tombstone.end);
  helpers_.Run(FiberName("clear", region.value()), [this, region, tombstone] {
    const Tombstone cleared{.peer = tombstone.peer};
    WriteBatch final_batch;
    final_batch.Put(ColumnFamily::kMeta, TombstoneKey(region), EncodeTombstone(cleared));
    const Status done =
        ReplaceByNothing(parts_.engine, region, AllRows(region, tombstone.begin, tombstone.end), final_batch);
    if (!done.ok()) return parts_.runtime.process.Exit(done.Wrap("clearing region " + ToString(region)));
    tombstones_[region] = cleared;
    leaving_.erase(region);
    ranges_.Remove(region);
    Wake();
  });
}

bool Store::MayFound(const Region& child, WriteBatch& batch) {
  const auto given_up = tombstones_.find(child.id);
  if (given_up == tombstones_.end()) {
    ORRERY_ASSERT_THAT(parts_.logs.Find(child.id) == nullptr, ToString(child));  // The parent held its range.
    return true;
  }
  const Tombstone again{.peer = given_up->second.peer, .clearing = true, .begin = child.begin, .end = child.end};
  batch.Put(ColumnFamily::kMeta, TombstoneKey(child.id), EncodeTombstone(again));
  return false;
}

bool Store::Knows(RegionId region) const {
  return parts_.logs.Find(region) != nullptr || tombstones_.contains(region);
}

bool Store::IsSettled(RegionId child) const {
  const auto found = peers_.find(child);
  return found == peers_.end() || found->second->raft().commit() > raft::kBootstrapIndex;
}

void Store::OnSplit(Peer& parent, const std::vector<Region>& children,
                    std::vector<std::unique_ptr<StateMachine>> machines) {
  ranges_.Set(parent.region_id(), parent.region().begin, parent.region().end);
  for (size_t i = 0; i < children.size(); ++i) {
    const Region& child = children[i];
    if (machines[i] == nullptr) {
      // Given up earlier: what stands in its range came back with an old state of the parent.
      ClearRows(child.id, Tombstone{.peer = tombstones_.at(child.id).peer, .begin = child.begin, .end = child.end});
      continue;
    }
    auto peer = std::make_unique<Peer>(context_, static_cast<PeerHost&>(*this), *parts_.logs.Find(child.id));
    if (const Status loaded = peer->LoadChild(std::move(machines[i])); !loaded.ok()) {
      return parts_.runtime.process.Exit(loaded.Wrap("founding a replica of region " + ToString(child.id)));
    }
    ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "{}: split off region {}", ToString(peer->region()),
               parent.region_id().value());
    ranges_.Set(child.id, child.begin, child.end);
    Peer& founded = *(peers_[child.id] = std::move(peer));
    if (parent.is_leader()) founded.CampaignAsFounder();
    if (const auto early = early_.find(child.id); early != early_.end()) {
      ORRERY_PROBE(parts_.runtime.probes, "region.split.early_vote");
      founded.Step(early->second.from, early->second.message);
      early_.erase(early);
    }
    Touch(child.id);
  }
  Wake();
}

}  // namespace orrery
