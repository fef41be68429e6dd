#pragma once

#include <utility>
#include <vector>

#include "raft/region/snapshot/fills.h"
#include "raft/region/snapshot/snapshot_sender.h"
#include "raft/region/store/inbox.h"

namespace orrery {

class Peer;
class Store;
struct StoreParts;

/// The snapshot work that waits for the store's loop: messages from other stores, snapshots that have arrived whole,
/// and Raft's requests to send one, which this class also carries out. Only BeginSends may suspend.
class SnapshotQueues {
 public:
  /// A snapshot that has arrived completely and waits for its replica to accept it.
  struct Staged {
    RegionId region;
    StoreLife from;
    raft::Message install;
  };

  /// `store` must outlive it, and Store::parts() must be valid already.
  explicit SnapshotQueues(Store& store);

  /// Returns whether the event loop should run another iteration. Postponed send requests do not count.
  bool HasWork() const { return !messages_.empty() || !staged_.empty() || !wanted_.empty(); }
  Inbox& messages() { return messages_; }
  void AddStaged(Staged snapshot) { staged_.push_back(std::move(snapshot)); }
  std::vector<Staged> TakeStaged() { return std::exchange(staged_, {}); }

  void WantSent(Peer& peer, const raft::Message& request);
  /// Starts sending the requested snapshots. Call it at the end of an event-loop iteration, when the engine holds
  /// exactly what the replicas have applied.
  void BeginSends();
  void OnAnswer(const SnapshotMessage& message) { sender_.OnAnswer(message); }
  Fills& fills() { return fills_; }

 private:
  using Requests = std::vector<std::pair<RegionId, raft::Message>>;

  void OnSendEnded(RegionId region, PeerId to, const SnapshotSender::Outcome& outcome);

  Store& store_;
  const StoreParts& parts_;
  Inbox messages_;
  std::vector<Staged> staged_;
  Requests wanted_;
  Requests postponed_;  ///< These wait until their region has written the last portion of a batch.
  SnapshotSender sender_;
  Fills fills_{store_};
};

}  // namespace orrery
