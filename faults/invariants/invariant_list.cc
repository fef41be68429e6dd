#include "faults/invariants/invariant_list.h"

#include "faults/invariants/clock_watch.h"
#include "faults/invariants/disk_invariants.h"
#include "faults/invariants/memory_invariant.h"
#include "faults/invariants/operation_bound.h"
#include "faults/invariants/outcome_watch.h"
#include "faults/invariants/settings_invariant.h"
#include "faults/invariants/slow_store_invariant.h"
#include "faults/invariants/snapshot_cost_invariant.h"
#include "faults/invariants/store_inspection.h"
#include "faults/invariants/trouble_log.h"

namespace orrery::faults {
namespace {

struct InvariantRow {
  /// Null if the rules are checked by whoever takes the step that they are about, such as the simulated operator.
  std::unique_ptr<Invariant> (*make)(SimCluster&);
  std::vector<InvariantRule> rules;
};

template <class Class>
std::unique_ptr<Invariant> MakeInvariant(SimCluster& cluster) {
  return std::make_unique<Class>(cluster);
}

std::vector<InvariantRule> ReplicaRules() {
  return {
      {"election-safety", "A term has at most one leader"},
      {"elected-by-quorum", "A leader has the durable votes of a majority"},
      {"vote-for-full-log", "A vote goes only to a candidate whose log is at least as new as the voter's"},
      {"leader-complete", "A new leader's log has every committed entry"},
      {"durable-quorum", "An entry that a leader commits is durable on a majority"},
      {"commit-from-leader", "No replica commits further than a leader has"},
      {"durable-vote-kept", "A durable term or vote is never taken back"},
      {"durable-log-kept", "A log that was reported as durable is there after a restart"},
      {"durable-on-disk", "An entry or vote that is reported as durable would survive a power loss"},
      {"state-machine-safety", "All replicas apply the same entry at one index"},
      {"replica-divergence", "All replicas have the same state at one index"},
      {"damaged-replica-ran", "A store does not open a log whose damage it can detect"},
      {"lease-exclusive", "Nobody is elected while an earlier leader may still read by its lease"},
      {"lease-read-current", "A read by a lease sees the first entry of the leader's term"},
      {"read-index-current", "A read that a quorum has confirmed sees all that was committed before it"},
      {"read-sees-acknowledged", "A read sees every write that was acknowledged before it began"},
      {"region-map", "Regions do not overlap, and change their ranges only by splits and merges"},
      {"region-merge", "A region grows only by the whole of its neighbour, which then never changes again"},
      {"region-epoch", "An epoch never goes back, and names one range and one set of members"},
      {"region-lease", "A replica that reads by its lease has applied every split of its region"},
      {"region-store", "A store that the placement driver has removed has no vote in any region"},
      {"merge-durable", "A merge takes effect only when every member's part in it is durable"},
      {"transaction-protocol", "Every lock, version and read fits the history of its transaction"},
      {"promise-kept", "An answer about a transaction agrees with the locks and records in the logs"},
      {"unasked-change", "A row changes only as a request has asked, or because it has expired or is garbage"},
      {"write-repeated", "A raw write takes effect at most once"},
      {"late-request", "A store does not serve a request that has waited through a long pause"},
      {"state-derived", "A cache, an index or a count equals the result of computing it again"},
      {"state-monotonic", "A value that must never fall does not, across restarts, splits and snapshots"},
      {"state-held", "The use of a budget equals the sum of its holders' shares"},
      {"state-claimed", "A promise, such as a lease or a safe point, is within the bound that the true state sets"},
      {"state-stalled", "In a healed cluster, a value reaches the one that it follows"},
  };
}

std::vector<InvariantRow> InvariantRows() {
  return {
      {MakeInvariant<StoreInspection>, ReplicaRules()},
      {MakeInvariant<DiskInvariants>,
       {{"promise-not-durable", "A write that a store acknowledges as durable would survive a power loss"},
        {"failed-write-ends-store", "A store exits soon after its disk has failed a write"},
        {"stored-row", "The storage engine returns exactly the rows that were written to it"},
        {"stored-prefix", "An opened engine has all writes up to some point, including every synced one"},
        {"stored-leftover", "An opened engine has no file or row without an owner"},
        {"only-ciphertext", "An encrypted store writes no plain text"},
        {"keystream-used-once", "No key encrypts two writes at the same offset"},
        {"wrong-key-refused", "A wrong key neither opens nor changes a directory"}}},
      {MakeInvariant<ClockWatch>,
       {{"time-moved-by-minority", "The cluster's time gets no further ahead than a majority of the clocks"}}},
      {MakeInvariant<MemoryInvariant>, {{"memory-limit", "A store stays within 120 % of its memory limit"}}},
      {MakeInvariant<SettingsInvariant>,
       {{"requirement-met",
         "No store serves clients or holds data against a requirement that the cluster has recorded"},
        {"settings-followed", "In a healed cluster, every store uses the cluster's settings"}}},
      {MakeInvariant<SlowStoreInvariant>, {{"slow-leader", "A slow store hands its leaderships over"}}},
      {MakeInvariant<SnapshotCostInvariant>,
       {{"snapshot-sent-once", "Without losses, a snapshot takes at most 1.1 times its size in traffic"}}},
      {MakeInvariant<TroubleLog>, {}},
      {MakeInvariant<OutcomeWatch>,
       {{"needless-unknown", "An outcome is called unknown only for a write that was sent, and only at its deadline"}}},
      {MakeInvariant<OperationBound>,
       {{"unavailable", "Once the faults stop changing, every operation succeeds or is rightly refused within 15 s"}}},
      {nullptr,
       {{"not-caught-up", "While the faults are frozen, healthy replicas apply all that was committed before"},
        {"membership-kept", "A completed change of members stands until the operator begins another"},
        {"sound-store-kept", "A store gives up its data only if that is damaged"},
        {"joining-keeps-place", "A machine that joins again gets the cluster and the id that it had"},
        {"repair-keeps-majority", "No store leaves for a repair while a region needs it"},
        {"stop-keeps-majority", "A store is allowed to stop only if every group has a majority without it"},
        {"unexplained-exit", "A store exits only if a fault has given it a reason"},
        {"no-progress", "A healed cluster becomes whole, and its final reads succeed"},
        {"regions-unsettled", "In a healed cluster, regions cover all keys and have all their replicas"},
        {"work-left", "In a healed cluster, no store keeps a row or a log entry that is due for removal"},
        {"no-rest", "Idle regions sleep, and drop their indexes of changes once no feed follows them"}}},
  };
}

}  // namespace

std::vector<InvariantRule> AllInvariantRules() {
  std::vector<InvariantRule> rules;
  for (const InvariantRow& row : InvariantRows()) rules.insert(rules.end(), row.rules.begin(), row.rules.end());
  return rules;
}

Invariants::Invariants(SimCluster& cluster) {
  for (const InvariantRow& row : InvariantRows()) {
    if (row.make != nullptr) all_.push_back(row.make(cluster));
  }
}

void Invariants::OnStoreAdded(StoreId store) {
  for (const auto& each : all_) each->OnStoreAdded(store);
}

void Invariants::OnBoot(StoreId store, Runtime& runtime, StoreConfig& config) {
  for (const auto& each : all_) each->OnBoot(store, runtime, config);
}

void Invariants::OnFault(const FaultEntry& fault) {
  for (const auto& each : all_) each->OnFault(fault);
}

void Invariants::OnHealed() {
  for (const auto& each : all_) each->OnHealed();
}

void Invariants::AfterEvent() {
  for (const auto& each : all_) each->AfterEvent();
}

void Invariants::AtEnd() {
  for (const auto& each : all_) each->AtEnd();
}

}  // namespace orrery::faults
