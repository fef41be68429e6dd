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

/// Executes the requests of etcd's clients while this process leads the placement driver. One fiber evaluates a batch
/// of them on the applied state, and answers once its changes are applied, or the leadership is confirmed if it has
/// none. Reads and renewals take the same path, so all are linearizable, and timestamps never queue behind more than
/// one entry. Each batch begins with the renewals that wait. Owned by the node. No public function suspends.
class EtcdLeader final : public LeadershipListener {
 public:
  /// Finds this process's replica.
  using MachineOf = std::function<const PdMachine&()>;
  /// A serialized etcdcallpb.Reply. Or kNotLeader, kBusy or kTimeout: this copy of the call had no effect. Or
  /// kUnknownOutcome. Destroyed without a call if the leadership ends midway, which leaves the outcome unknown.
  using Done = Callback<void(Result<Bytes>)>;

  EtcdLeader(Runtime& runtime, StoreId self, MachineOf machine_of);

  void OnLeadershipBegins(Leadership& leadership) override;
  void OnRegionChanged(const Region& /*region*/) override {}
  void OnLeadershipEnds(RegionId region) override;

  /// `call` is a serialized etcdcallpb.Call. `done` may be called from within, and must not suspend.
  void Submit(Bytes call, Deadline deadline, Done done);

 private:
  struct Request {
    Bytes call;
    Instant arrived;
    Deadline deadline;
    Done done;
  };
  /// The numbers of one sender's latest writes.
  struct SeenWrites {
    static constexpr size_t kWindow = 8192;

    /// False if it was seen before, or is too old to tell.
    bool Add(uint64_t number);

    uint64_t highest = 0;
    std::bitset<kWindow> below;  ///< Bit i: `highest` - i.
  };

  bool leads() const { return leadership_ != nullptr; }
  /// Of the first renewal that waits, or else of the first request. Only leases that were due by then expire, so a
  /// renewal that has waited still counts.
  Instant OldestArrival() const;
  // These suspend.
  void Run();
  /// False: there was nothing to do. After an error the lessor is out of date.
  Result<bool> RunBatch(EtcdLessor& lessor);
  Result<Bytes> Evaluate(const Request& request, EtcdDraft& draft, EtcdLessor& lessor);
  Status Execute(const etcdcallpb::Call& call, EtcdDraft& draft, EtcdLessor& lessor, etcdcallpb::Reply& reply) const;
  Status Commit(const EtcdDraft& draft);

  Runtime& runtime_;
  const StoreId self_;
  const MachineOf machine_of_;
  const Instant started_;
  uint64_t cold_start_ms_ = 0;  ///< As ColdStartMs. It counts even before the timeline has recorded it.
  Leadership* leadership_ = nullptr;
  Term term_;
  std::deque<Request> renewals_;
  std::deque<Request> queue_;  ///< All other requests.
  size_t queued_bytes_ = 0;
  std::map<uint64_t, SeenWrites> seen_;  ///< By sender, in this term.
  Condition submitted_{"etcd requests"};
  std::optional<EtcdLessor> lessor_;  ///< Of the latest leadership, once its fiber has begun.
  Task loop_;
};

}  // namespace orrery
