#pragma once

#include <cstdint>

#include "raft/region/state_hash.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery::raft {
struct ConfState;
struct RaftView;
}  // namespace orrery::raft

namespace orrery {

class RequestObserver;
struct Region;

/// What a StoreObserver knew when a read came. The store only hands it back with the answer.
struct ReadArrival {
  LogIndex acknowledged;       ///< Up to where writes may have been acknowledged.
  uint64_t confirmations = 0;  ///< How often a lease or a quorum had confirmed that the replica leads.
};

/// Watches one store from outside: for oracles that compare replicas. Must not change anything, nor suspend.
/// Outlives the node. Production has none.
class StoreObserver {
 public:
  virtual ~StoreObserver() = default;

  /// The entry at `index` took effect in this store's replica. `entry_hash` covers kind and payload. Called in order
  /// of index within one life of a peer; after a restart it may begin again anywhere at or below where it was.
  virtual void OnApplied(RegionId region, PeerId peer, LogIndex index, Term term, uint64_t entry_hash) = 0;
  /// Command number `place` of the committed entry at `index` went through the state machine, with `outcome` as in
  /// ApplyOutcome. Called before OnApplied, and again by every replica and after restarts.
  virtual void OnCommand(RegionId /*region*/, LogIndex /*index*/, Term /*term*/, size_t /*place*/, ByteView /*command*/,
                         StatusCode /*outcome*/) {}
  /// Who sees the store's requests (api/protocol/request_observer.h); may be null.
  virtual RequestObserver* requests() { return nullptr; }
  /// The replica's state was replaced by a snapshot as of `index`.
  virtual void OnSnapshotInstalled(RegionId region, PeerId peer, LogIndex index, Term term) = 0;
  /// This store begins to send its replica's state to the replica on store `to`. Nothing of it has left yet.
  virtual void OnSnapshotSending(RegionId region, StoreId to) = 0;
  /// A snapshot that this store sent was delivered. Its chunks had `chunk_bytes`; `sent_bytes` also counts repetitions.
  virtual void OnSnapshotDelivered(RegionId /*region*/, uint64_t /*chunk_bytes*/, uint64_t /*sent_bytes*/) {}
  /// `peer`, which lives on this store, became leader of `term`.
  virtual void OnLeader(RegionId region, PeerId peer, Term term) = 0;
  /// A peer starts from what the store has kept.
  virtual void OnStarted(RegionId region, const raft::RaftView& view) = 0;
  /// The replica holds this range, at this epoch and with these members, as far as it has applied; told when it starts
  /// and whenever one of them changes.
  virtual void OnRegion(const Region& region, PeerId peer) = 0;
  /// Whether the replica takes part in a merge; told after OnRegion, and whenever it changes.
  virtual void OnMerging(RegionId /*region*/, bool /*merging*/) {}
  /// The store gives the replica up.
  virtual void OnDestroyed(RegionId region, PeerId peer) = 0;
  /// After every step of a peer. `conf` is the configuration that it counts by.
  virtual void OnView(RegionId region, const raft::RaftView& view, const raft::ConfState& conf) = 0;
  /// The peer may read by its lease until the store's clock shows `until`, while its view says it may at all.
  virtual void OnLease(RegionId region, PeerId peer, Term term, Instant until) = 0;
  /// The peer asks a quorum to confirm reads; `context` is a number no other question of the region has.
  virtual void OnReadAsked(RegionId region, PeerId peer, uint64_t context) = 0;
  /// The reads of that question are answered from the state as of `applied`.
  virtual void OnReadServed(RegionId region, PeerId peer, uint64_t context, LogIndex applied) = 0;
  /// A read is to be answered from the state as of `applied`, and no quorum was asked: by the lease of `term`.
  virtual void OnLeaseRead(RegionId region, PeerId peer, Term term, LogIndex applied) = 0;
  /// A client's read has come to this store. What is returned goes to OnReadAnswered, and nowhere else.
  virtual ReadArrival OnReadCame(RegionId region) = 0;
  /// The answer to it leaves the store, read from the state as of `applied`.
  virtual void OnReadAnswered(RegionId region, ReadArrival came, LogIndex applied) = 0;
  /// The hash of the replicated state as of `index`, whenever the replica computed it.
  virtual void OnStateHash(RegionId region, PeerId peer, LogIndex index, const StateHash& state) = 0;
};

}  // namespace orrery
