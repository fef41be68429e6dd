#pragma once

#include <optional>
#include <string>
#include <vector>

#include "faults/joining/drill_names.h"
#include "faults/joining/joined_cluster.h"
#include "faults/recovery/write_ledger.h"

namespace orrery::faults {

/// A scripted test phase that founds a cluster on blank machines while `ctl init` is interrupted and duplicated, and
/// then hides disks, removes stores and restarts them one by one, while clients write and the network is partitioned.
/// Names are slow or fail, and at the end stores move or advertise a wrong address.
/// docs/internals/simulated-workloads.md lists the invariants. Everything is drawn from `random`. Between events only.
class JoiningDrill {
 public:
  /// Ends all processes of `earlier`, which is healed. `earlier` outlives the drill, which outlives the world's
  /// processes.
  JoiningDrill(SimCluster& earlier, Random random);

  /// Runs the world to the end of the drill. `patience` limits each wait for the cluster. Call it once.
  std::optional<Failure> Run(Duration patience);

 private:
  // The steps. False: the drill has failed.
  bool Found(Random random);
  bool StartClients();
  bool HideDisks(Random random);
  bool RemoveAndRejoin(Random random);
  bool RestartInTurn(Random random);
  bool TryReplacedDisks(Random random);
  bool ChangeAddresses(Random random);
  bool MoveAll(Random& random);
  bool JoinMisaddressed(Random& random);
  bool Misaddress(Random& random);
  bool JudgeWrites();

  void DisturbFounding(Random& random);
  void StartInit(size_t slot, Random& random);
  void InitAlone(size_t machine);
  /// Only while another machine has a directory of the cluster.
  void Hide(size_t machine, Random& random);
  void Unhide(size_t machine);
  void Partition(Random& random);
  /// Ends the faults of the network and of names.
  void Heal();
  void SwitchAllOn();
  size_t MachinesOn() const;

  bool Settle(const char* step);
  /// Repeats `command` until it succeeds.
  bool Insist(const char* step, const JoinedCluster::Command& command);
  bool NoProgress(const char* step, const std::string& words);
  /// Calls `call` with a client of the placement driver. Suspends.
  Status WithDriver(joining::Dialer& dialer, const std::function<Status(PdClient&)>& call);

  sim::World& world_;
  Random random_;
  Duration patience_{};
  JoinedCluster machines_;
  DrillNames names_;
  std::vector<JoinedCluster::Disk> hidden_;    ///< By machine.
  std::vector<JoinedCluster::Disk> replaced_;  ///< Disks that were hidden until an empty disk replaced them.
  WriteLedger ledger_;
  ClientHost* client_ = nullptr;
  std::optional<Result<LawReport>> judged_;
};

}  // namespace orrery::faults
