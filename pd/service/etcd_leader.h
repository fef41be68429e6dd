#pragma once

#include <bitset>
#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "api/proto/etcdcallpb.pb.h"
#include "pd/etcd/etcd_lessor.h"
#include "raft/region/leadership.h"
#include "runtime/base/callback.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"

namespace orrery {

class PdMachine;
struct Runtime;

/// Executes the requests of etcd's clients while this process leads PD. One fiber evaluates a batch of them on the
/// applied state, and answers once the batch's changes are applied or, if it has none, the leadership is confirmed.
/// Reads and lease renewals take the same path, so all are linearizable, and timestamp requests never queue behind more
/// than one entry. Each batch begins with the waiting renewals. Owned by the node. No public function suspends.
class EtcdLeader final : public LeadershipListener {
 public:
  /// Returns the state machine of this process's PD replica.
  using MachineOf = std::function<const PdMachine&()>;
  /// Receives a serialized etcdcallpb.Reply or an error. After kNotLeader, kBusy or kTimeout this attempt had no
  /// effect; after kUnknownOutcome it may have. If the leadership ends during the batch, the callback is destroyed
  /// without being called, and the outcome is unknown.
  using Done = Callback<void(Result<Bytes>)>;

  EtcdLeader(Runtime& runtime, StoreId self, MachineOf machine_of);

  void OnLeadershipBegins(Leadership& leadership) override;
  void OnRegionChanged(const Region& /*region*/) override {}
  void OnLeadershipEnds(RegionId region) override;

  /// Queues `call`, a serialized etcdcallpb.Call. `done` may be called before Submit returns, and must not suspend.
  void Submit(Bytes call, Deadline deadline, Done done);

 private:
  /// A submitted call that waits for its batch.
  struct Request {
    Bytes call;
    Instant arrived;
    Deadline deadline;
    Done done;
  };
  /// A sliding window over the sequence numbers of one sender's latest writes, which detects duplicates.
  struct SeenWrites {
    static constexpr size_t kWindow = 8192;

    /// Records a write's number. Returns false if it was seen before, or is too old for the window.
    bool Add(uint64_t number);

    uint64_t highest = 0;
    std::bitset<kWindow> below;  ///< Bit i is set if the write numbered `highest - i` has been seen.
  };

  bool leads() const { return leadership_ != nullptr; }
  /// Returns when the first waiting renewal arrived, or else the first other request, or else the present time. Only
  /// leases that were due by then expire, so a renewal that has waited in the queue still counts.
  Instant OldestArrival() const;
  // The following functions suspend.
  void Run();
  /// Evaluates and commits one batch. Returns false if there was nothing to do. After an error `lessor` is out of date.
  Result<bool> RunBatch(EtcdLessor& lessor);
  Result<Bytes> Evaluate(const Request& request, EtcdDraft& draft, EtcdLessor& lessor);
  Status Execute(const etcdcallpb::Call& call, EtcdDraft& draft, EtcdLessor& lessor, etcdcallpb::Reply& reply) const;
  Status Commit(const EtcdDraft& draft);

  Runtime& runtime_;
  const StoreId self_;
  const MachineOf machine_of_;
  const Instant started_;
  /// The result of ColdStartMs when the leadership began. It is a floor for revisions even before PD has recorded it.
  uint64_t cold_start_ms_ = 0;
  Leadership* leadership_ = nullptr;
  Term term_;
  std::deque<Request> renewals_;
  std::deque<Request> queue_;  ///< The waiting requests other than lease renewals.
  size_t queued_bytes_ = 0;
  std::map<uint64_t, SeenWrites> seen_;  ///< The writes seen in this term, by sender.
  Condition submitted_{"etcd requests"};
  std::optional<EtcdLessor> lessor_;  ///< The leases of the latest leadership; empty until its fiber has begun.
  Task loop_;
};

}  // namespace orrery
