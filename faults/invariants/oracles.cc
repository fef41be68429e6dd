#include "faults/invariants/oracles.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "faults/invariants/log_durability.h"
#include "faults/run/violation.h"
#include "raft/core/raft.h"
#include "sim/world.h"

namespace orrery::faults {

class ClusterOracle::Eyes final : public StoreObserver {
 public:
  Eyes(ClusterOracle& oracle, StoreId store) : oracle_(oracle), store_(store) {}

  void OnApplied(RegionId region, PeerId, LogIndex index, Term term, uint64_t entry_hash) override {
    replicas_[region].applied = index;
    oracle_.on_replica_change_(store_, region);
    oracle_.OnApplied(store_, {region, index}, term, entry_hash);
    if (led_.contains(region)) oracle_.read_law_.OnLeaderApplied(region, index);
  }
  void OnCommand(RegionId region, LogIndex, Term, size_t, ByteView, StatusCode) override {
    oracle_.on_replica_change_(store_, region);
  }
  void OnSnapshotInstalled(RegionId region, PeerId, LogIndex index, Term term) override {
    replicas_[region].applied = index;
    ++oracle_.installs_;
    const auto known = oracle_.entries_.find({region, index});
    if (known == oracle_.entries_.end() || known->second.term == term) return;
    oracle_.Break(
        "state-machine-safety",
        fmt::format(
            "region {} index {}: store {} installed a snapshot of term {}, store {} applied an entry of term {}",
            region.value(), index.value(), store_.value(), term.value(), known->second.first_seen.value(),
            known->second.term.value()));
  }
  void OnSnapshotSending(RegionId region, StoreId to) override {
    oracle_.Note(Moment::kSend, store_, region);
    oracle_.Note(Moment::kReceive, to, region);
    ++oracle_.snapshots_since_healing_[{to, region}];
  }
  void OnSnapshotDelivered(RegionId region, uint64_t chunk_bytes, uint64_t sent_bytes) override {
    SnapshotCost& worst = oracle_.costliest_snapshot_;
    if (sent_bytes * worst.chunk_bytes > worst.sent_bytes * chunk_bytes) worst = {region, chunk_bytes, sent_bytes};
  }
  void OnRegion(const Region& region, PeerId peer) override {
    oracle_.on_replica_change_(store_, region.id);
    const std::optional<RaftLaws::Moment> now = oracle_.clocks_(store_);
    if (now && std::exchange(life_, now->life) != now->life) oracle_.region_laws_.OnDown(store_);
    const std::map<RegionId, Region>& regions = oracle_.region_laws_.regions();
    const auto before = regions.find(region.id);
    if (before != regions.end() && region.epoch.version > before->second.epoch.version &&
        region.begin < before->second.begin) {
      for (const auto& [id, other] : regions) {
        if (id == region.id || other.begin == region.begin) CheckMergeIsDurable(other);
      }
    }
    oracle_.region_laws_.OnRegion(store_, region, peer);
  }
  void CheckMergeIsDurable(const Region& region) const {
    for (const RegionMember& member : region.members) {
      const auto eyes = oracle_.eyes_.find(member.life.store);
      const std::optional<RaftLaws::Moment> now = oracle_.clocks_(member.life.store);
      if (eyes == oracle_.eyes_.end() || !eyes->second->durability || !now) continue;
      if (!eyes->second->durability->IsMergeLosable(region.id, now->life)) continue;
      oracle_.Break("merge-durable", fmt::format("{} is merged, but store {} has not synced its part in that",
                                                 ToString(region), member.life.store.value()));
    }
  }
  void OnMerging(RegionId region, bool merging) override {
    if (durability) durability->OnMerging(region, merging, life_);
    if (oracle_.region_laws_.OnMerging(store_, region, merging)) oracle_.Note(Moment::kMerge, store_, region);
  }
  void OnDestroyed(RegionId region, PeerId) override {
    oracle_.Note(Moment::kDestroy, store_, region);
    oracle_.region_laws_.OnDestroyed(store_, region);
    led_.erase(region);
    if (region != kFirstRegion) replicas_.erase(region);
  }
  void OnLeader(RegionId region, PeerId peer, Term term) override { oracle_.OnLeader(store_, region, peer, term); }
  void OnStarted(RegionId region, const raft::RaftView& view) override {
    if (durability) durability->OnStarted(region, view);
    oracle_.raft_laws_.OnStarted(store_, region, view);
  }
  void OnLease(RegionId region, PeerId peer, Term term, Instant until) override {
    oracle_.raft_laws_.OnLease(store_, region, peer, term, until);
  }
  void OnReadAsked(RegionId region, PeerId, uint64_t context) override {
    oracle_.raft_laws_.OnReadAsked(region, context);
  }
  void OnReadServed(RegionId region, PeerId peer, uint64_t context, LogIndex applied) override {
    oracle_.raft_laws_.OnReadServed(region, peer, context, applied);
    oracle_.read_law_.OnConfirmed(store_, region);
  }
  void OnLeaseRead(RegionId region, PeerId peer, Term term, LogIndex applied) override {
    oracle_.raft_laws_.OnLeaseRead(region, peer, term, applied);
    oracle_.region_laws_.OnLeaseRead(store_, region);
    oracle_.read_law_.OnConfirmed(store_, region);
  }
  ReadArrival OnReadCame(RegionId region) override { return oracle_.read_law_.Arrival(store_, region); }
  void OnReadAnswered(RegionId region, ReadArrival came, LogIndex applied) override {
    std::string words = oracle_.read_law_.Check(store_, region, came, applied);
    if (!words.empty()) oracle_.Break("read-sees-acknowledged", std::move(words));
  }
  void OnView(RegionId region, const raft::RaftView& view, const raft::ConfState& conf) override {
    oracle_.raft_laws_.OnView(store_, region, view, conf);
    if (const std::string words = durability ? durability->OnView(region, view) : ""; !words.empty()) {
      oracle_.Break("durable-on-disk", fmt::format("store {}, {}", store_.value(), words));
    }
    if (may_not_run) oracle_.OnDamagedRan(store_);
    if (view.role == raft::Role::kLeader) {
      led_.insert(region);
    } else {
      led_.erase(region);
    }
    Replica& replica = replicas_[region];
    if (view.in_joint != replica.in_joint) oracle_.Note(Moment::kChange, store_, region);
    replica.in_joint = view.in_joint;
    if (!SameRoles(replica.roles, conf.members)) {
      replica.electorate = faults::ElectorateOf(conf);
      oracle_.OnConf(region, view.applied, replica.electorate);
    }
    replica.standing = {.leads = view.role == raft::Role::kLeader,
                        .installing = view.installing,
                        .commit = view.commit,
                        .applied = view.applied};
    // A snapshot moves the position in one step, past what was applied here. A split founds a child with a state.
    const bool founded = view.applied == raft::kBootstrapIndex;
    if (view.applied > replica.applied && !founded) oracle_.Note(Moment::kInstall, store_, region);
    replica.applied = view.applied;
  }
  void OnStateHash(RegionId region, PeerId, LogIndex index, const StateHash& state) override {
    oracle_.OnStateHash(store_, {region, index}, state);
  }

  /// Nothing if no replica of the region ever ran here, or, but for the first region, if it was given up.
  std::optional<Standing> StandingOf(RegionId region) const {
    const auto found = replicas_.find(region);
    return found == replicas_.end() ? std::nullopt : found->second.standing;
  }

  /// Whether the replica counted votes by `electorate` when it was last seen.
  bool CountsBy(RegionId region, const Electorate& electorate) const {
    const auto found = replicas_.find(region);
    return found != replicas_.end() && found->second.electorate == electorate;
  }

  /// What was known of replicas went with the disk.
  void OnDiskLost() {
    replicas_.clear();
    led_.clear();
  }

  std::optional<LogDurability> durability;
  bool may_not_run = false;

 private:
  using Roles = std::vector<std::pair<PeerId, raft::MemberRole>>;
  struct Replica {
    std::optional<Standing> standing;
    Roles roles;
    Electorate electorate;
    bool in_joint = false;
    LogIndex applied;
  };

  /// False for the members of another configuration than at the last call.
  static bool SameRoles(Roles& roles, const std::vector<raft::Member>& members) {
    const auto same = [](const auto& known, const raft::Member& member) {
      return known.first == member.peer && known.second == member.role;
    };
    if (std::equal(roles.begin(), roles.end(), members.begin(), members.end(), same)) return true;
    roles.clear();
    for (const raft::Member& member : members) roles.emplace_back(member.peer, member.role);
    return false;
  }

  ClusterOracle& oracle_;
  StoreId store_;
  uint64_t life_ = 0;
  std::map<RegionId, Replica> replicas_;
  std::set<RegionId> led_;  ///< Regions whose leader is here, as far as it knows.
};

RaftLaws::Clocks ClocksOf(const sim::World& world) {
  return [&world](StoreId store) -> std::optional<RaftLaws::Moment> {
    const std::optional<Instant> clock = world.ClockOf(NodeIdOf(store));
    if (!clock) return std::nullopt;
    return RaftLaws::Moment{.clock = *clock, .life = world.BootCount(NodeIdOf(store))};
  };
}

std::string_view DivergenceKind(const StateHash& state, const StateHash& leading) {
  if (state.pairs < leading.pairs) return "fewer-pairs";
  if (state.pairs > leading.pairs) return "more-pairs";
  return state.pairs_hash != leading.pairs_hash ? "pairs" : "beside-data";
}

ClusterOracle::ClusterOracle(RaftLaws::Clocks clocks)
    : clocks_(clocks),
      raft_laws_(std::move(clocks),
                 [this](std::string law, std::string words, std::string kind) {
                   Break(std::move(law), std::move(words), std::move(kind));
                 }),
      region_laws_([this](std::string law, std::string words, std::string kind) {
        Break(std::move(law), std::move(words), std::move(kind));
      }) {}
ClusterOracle::~ClusterOracle() = default;

StoreObserver* ClusterOracle::ObserverOf(StoreId store) {
  std::unique_ptr<Eyes>& eyes = eyes_[store];
  if (eyes == nullptr) eyes = std::make_unique<Eyes>(*this, store);
  return eyes.get();
}

void ClusterOracle::WatchDisk(StoreId store, const sim::SimDisk& disk) {
  ObserverOf(store);
  // It outlives a boot, so that it can tell a merge that begins from one that the store has loaded.
  if (std::optional<LogDurability>& durability = eyes_.at(store)->durability; !durability) durability.emplace(disk);
}

void ClusterOracle::OnDiskLost(StoreId store) {
  raft_laws_.OnDiskLost(store);
  region_laws_.OnDown(store);
  ObserverOf(store);
  eyes_.at(store)->OnDiskLost();
}

size_t ClusterOracle::EntriesOf(RegionId region) const {
  const auto of_region = [region](const auto& entry) { return entry.first.first == region; };
  return static_cast<size_t>(std::count_if(entries_.begin(), entries_.end(), of_region));
}

PeerId ClusterOracle::LeadingPeerOf(RegionId region) const {
  const auto found = led_.find(region);
  return found == led_.end() ? PeerId() : found->second.peer;
}

ClusterOracle::Seen ClusterOracle::SnapshotsSinceHealing() const {
  Seen most;
  for (const auto& [receiver, count] : snapshots_since_healing_) {
    if (count > most.count) most = {count, receiver.first, receiver.second};
  }
  return most;
}

uint64_t ClusterOracle::LeadershipsOf(StoreId store) const {
  const auto found = leaderships_.find(store);
  return found == leaderships_.end() ? 0 : found->second;
}

std::optional<ClusterOracle::Standing> ClusterOracle::StandingOf(StoreId store, RegionId region) const {
  const auto found = eyes_.find(store);
  return found == eyes_.end() ? std::nullopt : found->second->StandingOf(region);
}

StoreId ClusterOracle::LeaderOf(RegionId region) const {
  const auto found = led_.find(region);
  return found == led_.end() ? StoreId() : found->second.leader;
}

void ClusterOracle::OnConf(RegionId region, LogIndex applied, const Electorate& electorate) {
  Voters& voters = voters_[region];
  if (applied < voters.at || electorate.members.empty()) return;
  if (electorate != voters.electorate) voters.previous = std::exchange(voters.electorate, electorate);
  voters.at = applied;
}

bool ClusterOracle::CanElect(RegionId region, const std::set<StoreId>& stores) const {
  const auto found = voters_.find(region);
  if (found == voters_.end()) return false;
  const Voters& voters = found->second;
  std::set<StoreId> informed;
  for (const auto& [store, eyes] : eyes_) {
    if (eyes->CountsBy(region, voters.electorate)) informed.insert(store);
  }
  return voters.electorate.CanElect(stores, voters.previous, informed);
}

const Electorate& ClusterOracle::ElectorateOf(RegionId region) const {
  static const Electorate kNobody;
  const auto found = voters_.find(region);
  return found == voters_.end() ? kNobody : found->second.electorate;
}

void ClusterOracle::ForbidToRun(StoreId store, bool forbidden) {
  ObserverOf(store);
  eyes_.at(store)->may_not_run = forbidden;
}

void ClusterOracle::OnDamagedRan(StoreId store) {
  Break("damaged-replica-ran",
        fmt::format("store {} opened a log with damage that its own check can see, and a replica runs on it",
                    store.value()));
}

void ClusterOracle::OnLeader(StoreId store, RegionId region, PeerId peer, Term term) {
  ++leaderships_[store];
  const auto [known, first] = leaders_.emplace(std::pair(region, term), peer);
  if (!first && known->second != peer) {
    Break("election-safety", fmt::format("region {}: peers {} and {} both lead in term {}", region.value(),
                                         known->second.value(), peer.value(), term.value()));
  }
  if (Led& led = led_[region]; term >= led.term) led = {.term = term, .leader = store, .peer = peer};
  if (region == kFirstRegion && term >= highest_term_) {
    highest_term_ = term;
    if (leader_.valid() && leader_ != store) deposed_ = leader_;
    leader_ = store;
  }
  Note(Moment::kElection, store, region);
}

void ClusterOracle::Note(Moment moment, StoreId store, RegionId region) {
  Seen& seen = seen_[static_cast<size_t>(moment)];
  ++seen.count;
  seen.where = store;
  seen.region = region;
  if (region != kPdRegion) latest_region_ = region;
}

void ClusterOracle::OnApplied(StoreId store, Place place, Term term, uint64_t hash) {
  const auto [known, first] = entries_.emplace(place, Entry{term, hash, store});
  if (first) return;
  const Entry& entry = known->second;
  if (entry.term == term && entry.hash == hash) return;
  Break("state-machine-safety",
        fmt::format("region {} index {}: store {} applied an entry of term {} (hash {:016x}), store {} one of term {} "
                    "(hash {:016x})",
                    place.first.value(), place.second.value(), entry.first_seen.value(), entry.term.value(), entry.hash,
                    store.value(), term.value(), hash));
}

void ClusterOracle::OnStateHash(StoreId store, Place place, const StateHash& state) {
  ++hashes_;
  const auto [known, first] = states_.emplace(place, std::pair(state, store));
  const auto& [other, other_store] = known->second;
  if (first || other.hash == state.hash) return;
  const std::string_view kind = store == leader_ ? DivergenceKind(other, state) : DivergenceKind(state, other);
  Break(
      "replica-divergence",
      fmt::format("region {} index {}: the state of store {} has {} pairs and hash {:016x}, that of store {} {} pairs "
                  "and hash {:016x}{}",
                  place.first.value(), place.second.value(), other_store.value(), other.pairs, other.hash,
                  store.value(), state.pairs, state.hash,
                  kind == "beside-data" ? "; the pairs are equal, so the state beside them differs, such as that of "
                                          "retries, garbage collection or a merge"
                                        : ""),
      std::string(kind));
}

void ClusterOracle::Break(std::string law, std::string words, std::string kind) {
  if (verdict_.verdict != LawReport::Verdict::kHolds) return;
  verdict_ = LawReport::Broken(std::move(law), std::move(words), std::move(kind));
  orrery_violation();
}

}  // namespace orrery::faults
