#pragma once

#include "pd/etcd/etcd_state.h"
#include "pd/state/pd_state.h"
#include "raft/region/state_machine.h"

namespace orrery {

/// The placement driver's Raft group (kPdRegion) replicates a PdState and an EtcdState. Each record is a row of its own
/// below MachineKey(kPdRegion, ...), so a change costs as much as what changed.
class PdMachine final : public StateMachine {
 public:
  /// Load and Apply fail with kVersionMismatch once the cluster's version is above `version_max`.
  explicit PdMachine(uint32_t version_max = kClusterVersion) : version_max_(version_max) {}

  /// As of the last entry applied.
  const PdState& state() const { return state_; }
  const EtcdState& etcd() const { return etcd_; }

  Status Load(EngineReader& engine) override;
  /// What Apply answers: see PdState::Apply and EtcdState::Apply.
  Result<ApplyOutcome> Apply(const LogPosition& at, ByteView command, WriteBatch& out) override;
  void FinishBatch(LogIndex last, WriteBatch& out) override;
  void AppendReplicated(Bytes& out) const override;
  /// Never called: the group has no key range to give away.
  std::unique_ptr<StateMachine> Split(const Region& child, WriteBatch& out) const override;

 private:
  Status CheckVersion() const;

  uint32_t version_max_;
  PdState state_;
  EtcdState etcd_;
};

}  // namespace orrery
