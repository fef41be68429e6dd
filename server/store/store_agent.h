#pragma once

#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "client/pd_client.h"
#include "raft/kv/known_time.h"
#include "raft/region/store/store.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"
#include "server/store/disk_watch.h"
#include "server/store/known_cluster.h"
#include "server/store/merge_driver.h"
#include "server/store/orphan_remover.h"
#include "server/store/request_controls.h"
#include "server/store/settings/settings_keeper.h"
#include "server/store/space_watch.h"
#include "server/store/store_fitness.h"
#include "server/store/store_reporter.h"
#include "server/store/traffic/load_meter.h"
#include "server/store_config.h"

namespace orrery {

/// A store's side of placement: registers it, reports it and the regions that it leads, creates the replicas that the
/// placement driver names, and carries out what their leaders are told. What is told twice or late does nothing: each
/// instruction names the epoch that it is meant for. Regions are reported by a fiber of their own, so that thousands of
/// them delay no heartbeat. Owned by the node; what it is given outlives it.
class StoreAgent {
 public:
  struct Parts {
    Runtime& runtime;
    Store& store;
    PdClient& pd;
    KnownTime& time;
    const StoreConfig& config;
    VersionGate& gate;
    SettingsKeeper& settings;
    const DiskWatch& disk;
    const SpaceWatch& space;
    const StoreFitness& fitness;
    LoadMeter& loads;
    MergeDriver& merges;
    KnownCluster known;  ///< What the last life of the process knew.
  };

  explicit StoreAgent(const Parts& parts);

  void Start();
  /// Ok while the placement driver accepts this store; otherwise, why not.
  const Status& registration() const { return registration_; }
  /// Halves the region of a read that has exhausted a limit of one request, if a smaller region would help. `outcome`
  /// is kTooLarge for every limit on bytes, rows or memory, and the limit on time is `deadline`. Ok: the read's own
  /// outcome stands. Otherwise the client is to ask again: kEpochNotMatch once the region is split, kNotLeader or
  /// kTimeout. Suspends only for kTooLarge.
  Status SplitForRead(const ReadProgress& read, StatusCode outcome, Deadline deadline);

 private:
  struct LastReport {
    RegionEpoch epoch;
    Term term;
    LogIndex applied;
    bool asleep = false;
    std::vector<PeerId> pending = {};
    Term heard_by = {};     ///< The placement driver's; none until it has answered.
    Instant next;           ///< When to report again though nothing has changed, unless the region sleeps.
    Instant next_measure;   ///< When to look at the size of the sleeping region again.
    uint64_t reclaims = 0;  ///< Engine::Reclaims when its size was last looked at.
    uint64_t size_bytes = 0;
  };

  /// Why a region is to be halved, in bytes. Both are 0 if its size does not matter.
  struct Oversize {
    uint64_t estimate = 0;  ///< The engine's.
    uint64_t limit = 0;
  };
  struct Weighing {
    uint64_t estimate = 0;
    Instant at;  ///< Its end.
  };
  struct LoggedStep {
    Term term;
    RegionEpoch epoch;
    Step step;

    friend bool operator==(const LoggedStep&, const LoggedStep&) = default;
  };

  void Run();
  bool Register();
  void ExitIfAddressIsTaken();
  void ReportStore();
  void Learn(const StoreOrders& orders);
  void Found(const Region& region);
  void ReclaimDriver(const StoreOrders& orders);
  Result<bool> AskForDriver();
  void RunReports();
  void ReportRegions();
  bool Send(std::span<const RegionReport> reports);
  bool IsDue(const Peer& peer);
  void CheckShrinking(RegionId region);
  RegionReport ReportOf(const Peer& peer) const;
  bool IsLarge(RegionId region, const Oversize& size);

  void Obey(const Instruction& instruction);
  void ChangeMembers(Peer& peer, const Step& step);
  void Split(RegionId region, std::vector<Bytes> keys, const Oversize& size);
  std::vector<Bytes> Halve(RegionId region, const Oversize& size);

  Parts parts_;
  StoreReporter reporter_;
  OrphanRemover orphans_;
  std::map<RegionId, LastReport> reported_;
  /// The last instruction that was logged for each region. The placement driver repeats it until it is carried out.
  std::map<RegionId, LoggedStep> logged_steps_;
  std::set<RegionId> at_work_;  ///< What the jobs are about: one for a region at a time.
  /// By region and limit: when the region last proved to be below that limit, or to hold a single key.
  std::map<std::pair<RegionId, uint64_t>, Weighing> left_whole_;
  TaskGroup jobs_;     ///< Splits, and what else takes longer than a beat.
  bool busy_ = false;  ///< A region was told to do something since the last beat.
  Status registration_{StatusCode::kUnavailable, "no response yet"};
  uint32_t refusals_ = 0;  ///< Registrations refused because the id or the address is taken.
  Duration beat_;          ///< Until the next heartbeat: short after a start, then growing.
  uint64_t beats_ = 0;
  uint64_t reported_beats_ = 0;  ///< The regions have been reported after so many.
  Condition beats_changed_{"store agent: beats"};
  Task reports_;
  Task loop_;
};

}  // namespace orrery
