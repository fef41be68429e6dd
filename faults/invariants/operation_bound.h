#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"
#include "faults/invariants/judged_share.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Checks the invariant "unavailable": once the faults have stopped changing, each operation ends within bound() with a
/// success or a proved refusal. One that fails sooner is repeated, and its repetitions share that time. Only what a
/// client waits of its own accord is not counted. Times are on the simulator's clock.
class OperationBound final : public Invariant {
 public:
  /// Whose operations are judged.
  enum class Scope : uint8_t {
    kNobody,
    kQuorum,  ///< Only the operations of clients that do not need every store are judged.
    kAll,
  };
  /// A phase lasts until each client that it judges has been served this often.
  static constexpr uint32_t kServedMin = 3;

  /// One client. The fields behind `state` belong to the invariant.
  struct Client {
    std::string name;
    NodeId process;
    bool needs_every_store = false;
    const WorkloadClient* state = nullptr;  ///< Tells when it waits of its own accord. May be null.

    Operation operation = {};  ///< The present one, or the first of those that have failed in a row.
    Duration began{};          ///< Of `operation`.
    Duration counted_from{};
    Duration ended{};                     ///< Of the last operation.
    Instant idle_until = Instant::Min();  ///< As `state` had it when the present operation began.
    uint32_t failures = 0;                ///< In a row, in this phase.
    uint32_t served = 0;                  ///< In this phase.
    bool is_waiting = false;
    bool has_left = false;
  };

  /// `cluster` outlives it.
  explicit OperationBound(SimCluster& cluster) : cluster_(cluster), world_(cluster.world()) {}

  /// 15 s, or 15 election timeouts if that is longer.
  Duration bound() const;
  /// Begins a phase, in which the time of every operation begins anew. `circumstances` complete the sentence of a
  /// violation after "although".
  void Judge(Scope scope, std::string circumstances);
  /// The time of every operation begins anew, within the phase.
  void RestartTime();
  bool IsJudged(const Client& client) const;

  /// The result lives as long as the invariant. Set its `has_left` before `state` is destroyed.
  Client& Add(Client client) { return clients_.emplace_back(std::move(client)); }
  void OnBegin(Client& client, const Operation& operation);
  /// `has_failed`: it had neither a success nor a proved refusal, and was not skipped.
  void OnEnd(Client& client, bool has_failed);

  /// Whether every client that is judged has been served kServedMin times in this phase, or has left.
  bool AreAllServed() const;
  /// Reports a violation if a client that is judged still waits, or has failed last.
  void RequireAllServed();
  /// The operations of workloads that ended while they were judged, among all.
  const JudgedShare& share() const { return share_; }

  void AfterEvent() override;

 private:
  void Accuse(const Client& client);
  /// At the one place that refuses writes for space, so that it holds for every protocol.
  void CheckSpaceRefusals();

  SimCluster& cluster_;
  sim::World& world_;
  Scope scope_ = Scope::kNobody;
  std::string circumstances_;
  std::deque<Client> clients_;
  Duration next_look_{};
  uint64_t space_refusals_ = 0;
  bool was_space_low_ = false;
  JudgedShare share_;
};

}  // namespace orrery::faults
