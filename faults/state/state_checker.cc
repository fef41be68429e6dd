#include "faults/state/state_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "faults/invariants/oracles.h"
#include "faults/state/component_checks.h"
#include "faults/state/lease_checks.h"
#include "faults/state/read_cache_checks.h"
#include "faults/trace/promise_ledger.h"
#include "server/node/store_data.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// A store with up to so many replicas has them all visited after each of its events, a larger one less often.
constexpr size_t kReplicaVisitsPerEvent = 4;
/// Leaders are compared with their followers after so many visits. A wrong lease lasts for many more.
constexpr uint64_t kVisitsPerComparison = 4;
/// Caches and indexes are rebuilt after so many visits.
constexpr uint64_t kVisitsPerRebuild = 64;

}  // namespace

class StateChecker::State {
 public:
  State(sim::World& world, ViolationSink report, PromiseLedger* ledger)
      : world_(world),
        rules_([this, report = std::move(report)](std::string invariant, const std::string& words, std::string kind) {
          report(std::move(invariant), words + DescribeEarlierLooks(), std::move(kind));
        }),
        ledger_(ledger) {}

  void Watch(StoreId store) { processes_.try_emplace(store); }
  void OnHealed() { is_healed_ = true; }

  void OnReplicaChange(StoreId store, RegionId region) {
    const auto process = processes_.find(store);
    if (process == processes_.end()) return;
    std::vector<RegionId>& changed = process->second.changed;
    if (changed.empty() || changed.back() != region) changed.push_back(region);
    // At once, because the process may tell others what it has applied and then crash within the same event.
    if (region == kPdRegion) NoteDriverLogOf(store);
  }

  void Look(bool at_everything) {
    cluster_.next_timestamp_before = cluster_.next_timestamp;
    cluster_.resolved_before = cluster_.resolved;
    // First, because a store that runs without an observer reports no change of its replicas.
    for (const auto& [store, process] : processes_) {
      if (world_.LoopBusyUntil(NodeIdOf(store)) != process.busy_until) NoteDriverLogOf(store);
    }
    if (world_.events() > std::exchange(looked_at_event_, world_.events()) + 1) AssumeAdopted();
    const auto layers_of = [this](StoreId store) {
      return processes_.contains(store) ? LayersOfStore(store) : std::nullopt;
    };
    for (auto& [store, process] : processes_) {
      const Duration busy_until = world_.LoopBusyUntil(NodeIdOf(store));
      const bool has_run = std::exchange(process.busy_until, busy_until) != busy_until;
      if (!has_run && process.changed.empty() && !at_everything) continue;
      const std::optional<NodeLayers> layers = LayersOfStore(store);
      if (!layers) continue;
      const uint64_t boot = world_.BootCount(NodeIdOf(store));
      const bool has_started = std::exchange(process.boot, boot) != boot;
      if (has_started) {
        process.history = {};
        process.leases = {};
        process.first_look = process.last_full_look = world_.events();
        // A lease may count on what this store has promised before, and ends soon.
        for (auto& [other, its] : processes_) its.has_news_of_followers = true;
      }
      PromiseLedger* const ledger = layers->data.store().parts().observer == nullptr ? nullptr : ledger_;
      if (ledger == nullptr) AssumeAdopted();
      looking_at_ = store;
      Check({store, *layers, rules_, cluster_, process.history, world_, ledger, layers_of}, process,
            at_everything || has_started);
    }
  }

 private:
  struct Process {
    uint64_t boot = 0;
    Duration busy_until{0};         ///< Moves whenever the process runs.
    std::vector<RegionId> changed;  ///< In no order, and some several times.
    bool has_news_of_followers = false;
    size_t visit_credit = 0;
    uint64_t visits = 0;
    uint64_t first_look = 0;      ///< The event after which this boot was first checked.
    uint64_t last_full_look = 0;  ///< The last event after which all checks ran.
    ProcessHistory history;
    EtcdLeaseWatch leases;
    RedisCacheWatch redis_caches;
  };

  /// Tells a reader of the witness what the checks cannot have seen, and since when the state may have been wrong.
  std::string DescribeEarlierLooks() const {
    const Process& process = processes_.at(looking_at_);
    if (process.first_look == world_.events()) return "\nThis process had not been checked before.";
    return fmt::format("\nThe checks of this process began at event {}, and all of them last held at event {}.",
                       process.first_look, process.last_full_look);
  }

  /// Nothing unless the store serves.
  std::optional<NodeLayers> LayersOfStore(StoreId store) {
    Node* const node = world_.NodeOf(NodeIdOf(store));
    const std::optional<NodeLayers> layers = node == nullptr ? std::nullopt : LayersOf(*node);
    // Its machine may have joined again under a new id.
    return layers && layers->data.config().store == store ? layers : std::nullopt;
  }

  /// Adopting a safe point leaves no trace in a log. Where nobody has looked, any leader may have adopted the latest.
  void AssumeAdopted() {
    if (ledger_ != nullptr) ledger_->OnSafePoint("", "", cluster_.logged.AdoptableSafePoint());
  }

  void NoteDriverLogOf(StoreId store) {
    if (const std::optional<NodeLayers> layers = LayersOfStore(store)) NoteDriverLog(layers->data, cluster_.logged);
  }

  void Check(const Inspection& at, Process& process, bool everything) const {
    Store& store = at.layers.data.store();
    if (everything) {
      for (const auto& [region, peer] : store.peers()) process.changed.push_back(region);
    }
    CheckPlacementDriver(at);
    std::ranges::sort(process.changed);
    process.changed.erase(std::unique(process.changed.begin(), process.changed.end()), process.changed.end());
    for (const RegionId region : process.changed) {
      if (const Peer* peer = store.Find(region)) CheckReplica(at, *peer);
      NoteLeadership(at, region);
    }
    process.changed.clear();
    if (store.parts().observer == nullptr) {
      for (const auto& [region, peer] : store.peers()) NoteLeadership(at, region);
    }
    CheckTransactions(at);
    CheckServices(at);
    if (std::exchange(process.has_news_of_followers, false)) CheckLeaders(at);

    process.visit_credit += kReplicaVisitsPerEvent;
    if (!everything && process.visit_credit < store.peers().size()) return;
    process.visit_credit = 0;
    const bool rebuilds = everything || ++process.visits % kVisitsPerRebuild == 0;
    CheckRegions(at, rebuilds);
    CheckLedRegions(at);
    CheckResolvedMarks(at);
    CheckRedis(at);
    process.redis_caches.Look(at);
    process.leases.Look(at);

    if (!everything && process.visits % kVisitsPerComparison != 0) return;
    CheckLeaders(at);
    CheckLeaderships(at);
    CheckRegionReports(at);

    if (!rebuilds) return;
    CheckLogCache(at);
    CheckPlacementIndex(at);
    CheckEtcdAttachments(at);
    if (is_healed_) CheckProgress(at);
    process.last_full_look = world_.events();
  }

  sim::World& world_;
  StateRules rules_;
  PromiseLedger* ledger_;
  bool is_healed_ = false;
  uint64_t looked_at_event_ = 0;
  StoreId looking_at_;
  ClusterHistory cluster_;
  std::map<StoreId, Process> processes_;
};

StateChecker::StateChecker(sim::World& world, ClusterOracle& oracle, PromiseLedger* ledger)
    : state_(std::make_unique<State>(world, std::bind_front(&ClusterOracle::Break, &oracle), ledger)) {
  oracle.OnReplicaChange(std::bind_front(&State::OnReplicaChange, state_.get()));
}

StateChecker::~StateChecker() = default;

void StateChecker::Watch(StoreId store) {
  state_->Watch(store);
}

void StateChecker::OnHealed() {
  state_->OnHealed();
}

void StateChecker::Look() {
  state_->Look(false);
}

void StateChecker::LookAtEverything() {
  state_->Look(true);
}

}  // namespace orrery::faults
