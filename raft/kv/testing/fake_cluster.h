#pragma once

#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "raft/kv/data_machine.h"
#include "raft/kv/raw_store.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/test_loop.h"
#include "runtime/process.h"
#include "storage/testing/model_engine.h"

/// Regions on three stores with logs in memory instead of Raft: what RegionWrites may meet, down to the ugliest order
/// that the contract of Leadership allows. Nothing happens by itself; a test takes each step, or lets a seed take it.
namespace orrery::testing {

class FakeCluster;

struct FakeEntry {
  Term term;
  uint64_t version = 0;  ///< Of the region for which it was proposed.
  Bytes command;         ///< Empty: the first entry of a term, or a split.
  Bytes split_key;       ///< Not empty: what is at or behind it goes to a new region.
};

/// One replica. It may believe that it leads though another one does by now.
class FakePeer final : public Leadership {
 public:
  FakePeer(FakeCluster& cluster, size_t store, Region region, std::unique_ptr<StateMachine> machine);

  const Region& region() const override { return region_; }
  Term term() const override { return term_; }
  RegionSnapshot Snapshot() override;
  const Fences* fences() const override { return machine_->fences().get(); }
  void Propose(Bytes command, ProposeDone done) override;
  void Confirm(Deadline deadline, Callback<void(Status)> done) override;

  const DataMachine& machine() const { return *machine_; }
  size_t store() const { return store_; }
  /// It has told its store that it leads, and not yet that this has ended.
  bool leading() const { return leading_; }

  // Steps. Each does nothing if there is nothing to do, and says so by false.

  /// The next command that waits goes into the log; or is refused, if it was proposed for another version.
  bool Flush();
  /// There is no room: everything that waits is refused.
  bool RefuseWaiting();
  bool ProposeSplit(Bytes key);
  /// Applies the next entries that it may know to be committed.
  bool Apply(size_t count = 1);
  /// A quorum is asked, and answers if this is the leader of the newest term.
  bool AnswerConfirms();
  /// Learns that its term is over.
  void StepDown();

 private:
  friend class FakeGroup;

  struct Waiting {
    uint64_t version;
    Bytes command;
    ProposeDone done;
  };
  struct InLog {
    size_t place;  ///< In log_.
    ProposeDone done;
  };

  bool MayApplyNext() const;
  ApplyOutcome ApplyEntry(const FakeEntry& entry, WriteBatch& batch);
  void ApplySplit(const Bytes& key, WriteBatch& batch);

  FakeCluster& cluster_;
  size_t store_;
  Region region_;
  std::unique_ptr<DataMachine> machine_;
  Term term_;
  bool leading_ = false;
  bool splitting_ = false;
  size_t applied_ = 0;  ///< So many entries of the log.
  std::vector<FakeEntry> log_;
  std::deque<Waiting> waiting_;
  std::deque<InLog> in_log_;
  std::vector<Callback<void(Status)>> confirms_;
};

/// The replicas of one region.
class FakeGroup {
 public:
  FakePeer* peer(size_t store) { return peers_[store].get(); }
  /// Of the newest term; null before the first election.
  FakePeer* leader() { return leader_; }
  bool Committed(size_t place) const { return place < committed_.size(); }

  /// `store` leads from now on. Of what the last leader has in its log and is not committed, it has the first
  /// `inherited` entries. Requires: a replica there.
  void Elect(size_t store, size_t inherited);
  /// All that the leader has in its log is committed.
  bool Commit();
  size_t uncommitted() const { return leader_ == nullptr ? 0 : leader_->log_.size() - committed_.size(); }

 private:
  friend class FakeCluster;
  friend class FakePeer;

  std::array<std::unique_ptr<FakePeer>, 3> peers_;
  FakePeer* leader_ = nullptr;
  std::vector<FakeEntry> committed_;
};

class FakeCluster {
 public:
  static constexpr size_t kStores = 3;
  static constexpr RegionId kFirstRegion{2};

  /// The first region holds every key and is led by store 0.
  explicit FakeCluster(uint64_t seed);
  ~FakeCluster();

  FakeGroup& group(RegionId region) { return groups_.at(region); }
  std::map<RegionId, FakeGroup>& groups() { return groups_; }
  RawStore& raw(size_t store) { return stores_[store]->raw; }
  KnownTime& time(size_t store) { return stores_[store]->time; }
  ModelEngine& engine(size_t store) { return stores_[store]->engine; }
  /// Everybody who believes to lead the region of `row_key`, and the newest leader first.
  std::vector<RegionWrites*> LeadersOf(ByteView row_key);

  /// One step of any kind, drawn from `random`.
  void Step(Random& random);
  /// Everything that is under way comes to its end: old leaders learn of it, logs are committed and applied.
  void Settle();

  struct CountedProbes final : Probes {
    void Hit(const char* name) override { ++hits[name]; }
    bool Buggify(const char*, double) override { return false; }
    std::map<std::string, uint64_t> hits;
  };
  CountedProbes probes;
  TestLoop loop;
  /// How likely a row is not in memory.
  double cold = 0;
  Random dice;

 private:
  friend class FakePeer;

  struct NoExit final : Process {
    void Exit(Status reason) override { AssertionFailed("the store goes on", reason.ToString(), __FILE__, __LINE__); }
  };
  struct Store {
    Store(FakeCluster& cluster, size_t index);
    ModelEngine engine;
    KnownTime time;
    TaskGroup reads;
    RawStore raw;
  };

  void StepPeer(FakeGroup& group, FakePeer& peer, Random& random);

  NoExit process_;
  std::vector<std::unique_ptr<Store>> stores_;
  std::map<RegionId, FakeGroup> groups_;
};

}  // namespace orrery::testing
