#include <algorithm>

#include "raft/region/observer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/base/counted.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

// The store receives and installs snapshots, and hashes its replicas.

namespace orrery {
namespace {

/// Checksums for clients at a time; more are refused.
constexpr size_t kChecksumsMax = 4;

}  // namespace

/// A snapshot takes the place of all that the replica holds, and of nothing that another one here does: it claims its
/// range from now on.
std::optional<KeyRange> Store::MayReceive(const Region& state_of, PeerId to) {
  const Peer* peer = Find(state_of.id);
  if (peer == nullptr || peer->id() != to || peer->installing() || peer->stopped()) return std::nullopt;
  KeyRange keys{.begin = state_of.begin, .end = state_of.end};
  if (peer->initialised()) {
    // A late copy from before a split. Raft has no use for it, and nobody would give back the keys that it claims.
    if (state_of.epoch.version < peer->region().epoch.version) {
      ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.before_split");
      return std::nullopt;
    }
    keys.begin = std::min(keys.begin, peer->region().begin);
    keys.end = keys.end.empty() || peer->region().end.empty() ? Bytes() : std::max(keys.end, peer->region().end);
  }
  // A source that it has absorbed is replaced as a whole, and holds its keys until then.
  const Peer* source = SourceWithin(*peer, keys.begin);
  const Bytes claimed = source == nullptr ? keys.begin : peer->region().begin;
  if (source != nullptr) keys.begin = source->region().begin;
  if (ranges_.IsTaken(claimed, keys.end, state_of.id)) {
    ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.range_taken");
    return std::nullopt;
  }
  ranges_.Set(state_of.id, claimed, keys.end);
  return keys;
}

void Store::OnStaged(RegionId region, const StoreLife& from, const raft::Message& install) {
  snapshots_.AddStaged({.region = region, .from = from, .install = install});
  Wake();
}

/// A split or a merge that was applied since the snapshot began may have changed who holds its keys.
bool Store::MayInstall(const Peer& peer, const KeyRange& keys) {
  if (IsBeingAbsorbed(peer) || (peer.initialised() && keys.begin > peer.region().begin)) return false;
  const Peer* source = SourceWithin(peer, keys.begin);
  if (source != nullptr && source->installing()) return false;
  return !ranges_.IsTaken(source == nullptr ? keys.begin : peer.region().begin, keys.end, peer.region_id());
}

void Store::StepStaged() {
  for (const SnapshotQueues::Staged& snapshot : snapshots_.TakeStaged()) {
    Peer* peer = Find(snapshot.region);
    if (peer == nullptr || peer->installing()) continue;
    if (unsubmitted_) {
      snapshots_.AddStaged(snapshot);
      continue;
    }
    // Raft must not accept what is no longer there to be installed.
    const raft::SnapshotMeta& meta = std::get<raft::InstallSnapshot>(snapshot.install.body).meta;
    if (!receiver_.HasStaged(snapshot.region, meta.index, meta.term)) continue;
    if (peer->fill().importing || !MayInstall(*peer, receiver_.StagedKeys(snapshot.region))) {
      ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.outdated_range");
      receiver_.Drop(snapshot.region);
      continue;
    }
    peer->Step(snapshot.from, snapshot.install);
    Submission submission;
    submission.batch.Append(carried_);
    carried_.Clear();
    peer->CollectReady(submission.batch, submission.tickets);
    (void)Submit(std::move(submission));
    dirty_.push_back(snapshot.region);
    if (!peer->installing()) {
      ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.not_wanted");
      receiver_.Drop(snapshot.region);
    }
  }
}

void Store::WantInstalled(Peer& peer, raft::Ready ready) {
  const RegionId region = peer.region_id();
  auto shared = std::make_shared<raft::Ready>(std::move(ready));
  RegionId absorbed;
  if (Peer* source = SourceWithin(peer, receiver_.StagedKeys(region).begin)) {
    ORRERY_PROBE(parts_.runtime.probes, "region.merge.absorbed_by_snapshot");
    absorbed = source->region_id();
    RetireSource(*source);
  }
  helpers_.Run(FiberName("install", region.value()),
               [this, region, shared, absorbed] { Install(region, *shared, absorbed); });
}

void Store::WantImportRun(Peer& peer, std::function<void()> import) {
  helpers_.Run(FiberName("import", peer.region_id().value()), std::move(import));
}

/// The replica rests meanwhile: nothing of it is collected or applied.
void Store::Install(RegionId region, raft::Ready ready, RegionId absorbed) {
  const Region state_of = receiver_.StagedRegion(region);
  std::unique_ptr<RangeImport> import = receiver_.TakeStaged(region, ready.snapshot->index, ready.snapshot->term);
  ORRERY_ASSERT(import != nullptr);
  // Everything handed in for this region before must be in the engine before its ranges are replaced.
  WriteBatch barrier;
  barrier.Put(ColumnFamily::kMeta, "u/barrier", "");
  Status status = parts_.committer.Commit(barrier, Durability::kSync);
  Peer* peer = Find(region);
  ORRERY_ASSERT(peer != nullptr);
  if (status.ok()) {
    WriteBatch final_batch;
    peer->PutInstalled(final_batch, ready, state_of);
    if (absorbed.valid()) ORRERY_ASSERT(PrepareAbsorb(peer->merge().attempt, final_batch) != nullptr);
    status = import->Finish(final_batch);
  }
  import.reset();
  if (status.ok() && absorbed.valid()) OnAbsorbed(absorbed, region, state_of.begin, state_of.end);
  if (status.ok()) status = peer->OnInstalled(ready);
  pending_.RemoveWaiting(region);
  receiver_.Drop(region);
  if (!status.ok()) {
    parts_.runtime.process.Exit(status.Wrap("installing a snapshot of region " + ToString(region)));
    return;
  }
  ranges_.Set(region, state_of.begin, state_of.end);
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "snapshot", "{}: installed as of {}", ToString(state_of),
             ready.snapshot->index.value());
  Touch(region);
  Wake();
}

bool Store::WantStateHashed(Peer& peer, LogIndex index, Bytes replicated_extras,
                            std::unique_ptr<EngineSnapshot> snapshot) {
  auto state = std::make_shared<std::unique_ptr<EngineSnapshot>>(std::move(snapshot));
  const RegionId region = peer.region_id();
  const PeerId id = peer.id();
  const std::vector<KeyRange> rows = ReplicatedRows(peer.region().begin, peer.region().end);
  // Legal: a replica may leave out any comparison.
  const bool no_room = parts_.runtime.probes.Buggify("region.consistency.no_room", 0.1);
  const bool spawned =
      !no_room && hashes_.TrySpawn(FiberName("hash", HashCombine(region.value(), index.value())),
                                   [this, region, id, index, rows, extras = std::move(replicated_extras), state] {
                                     HashInBackground({region, id, index}, rows, extras, std::move(*state));
                                   });
  if (!spawned) ORRERY_PROBE(parts_.runtime.probes, "region.consistency.skipped");
  return spawned;
}

void Store::HashInBackground(const Hashed& what, const std::vector<KeyRange>& rows, const Bytes& extras,
                             std::unique_ptr<EngineSnapshot> snapshot) {
  const Result<StateHash> hash = HashRegionState(*snapshot, rows, extras);
  snapshot.reset();
  if (!hash.ok() && !(parts_.outlasts_damage && hash.code() == StatusCode::kCorruption)) {
    return parts_.runtime.process.Exit(hash.status().Wrap("hashing region " + ToString(what.region)));
  }
  Peer* hashed = Find(what.region);
  if (hashed == nullptr || hashed->id() != what.peer) return;
  hashed->OnStateHashed(what.index, hash);
  if (hash.ok() && parts_.on_hashed) parts_.on_hashed(*hashed, what.index);
}

Result<Store::Checksum> Store::ComputeChecksum(RegionId region) {
  Peer* peer = Find(region);
  if (peer == nullptr) return Status(StatusCode::kNotMember, "no replica of region " + ToString(region) + " here");
  if (!peer->settled() || peer->installing() || peer->fill().importing || peer->fill().unsealed) {
    return Status(StatusCode::kBusy, "the replica is between two states");
  }
  if (checksums_ >= kChecksumsMax) return Status(StatusCode::kBusy, "too many checksums are under way");
  const Counted counted(checksums_);
  Checksum checksum{.applied = peer->applied()};
  const Bytes extras = peer->ReplicatedExtras();
  const std::vector<KeyRange> rows = ReplicatedRows(peer->region().begin, peer->region().end);
  const std::unique_ptr<EngineSnapshot> snapshot = peer->AppliedState();
  ORRERY_ASSIGN_OR_RETURN(checksum.state, HashRegionState(*snapshot, rows, extras));
  return checksum;
}

}  // namespace orrery
