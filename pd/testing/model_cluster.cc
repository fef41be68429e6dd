#include "pd/testing/model_cluster.h"

#include <algorithm>

#include "api/pd/labels.h"
#include "pd/decisions.h"
#include "runtime/base/assert.h"

namespace orrery::testing {
namespace {

constexpr ClusterId kCluster{7};
constexpr Duration kHeartbeat = seconds(5);
constexpr uint64_t kRegionBytes = 64 << 20;

bool Passes(Instant now, Duration period) {
  return now.nanos() % period.count() == 0;
}

}  // namespace

ModelCluster::ModelCluster(uint64_t seed, const Options& options) : random_(seed) {
  Record(DecideInitialise(state_, kCluster, options.replicas).value());
  // Minutes instead of half an hour, so that a test is about many events and not about waiting.
  PdConfig config;
  config.down_after = seconds(120);
  Record(DecideConfig(state_, config).value());
  coordinator_.emplace(state_, now_);
  if (options.shards) shards_.emplace();
  for (uint64_t i = 0; i < options.stores; ++i) AddStore(i % options.hosts);
  // Everything begins on the first stores.
  RegionReport first{.region = {.id = RegionId(2), .epoch = {.version = 1, .conf_version = 1}},
                     .size_bytes = kRegionBytes};
  for (uint64_t i = 1; i <= options.replicas; ++i) AddMember(first, stores_.at(StoreId(i)).record.life);
  for (RegionMember& member : first.region.members) member.learner = false;
  Elect(first);
  regions_[RegionId(2)] = first;
  bytes_[RegionId(2)] = kRegionBytes;
  for (uint64_t i = 1; i < options.regions; ++i) {
    const Bytes key{static_cast<char>('a' + i / 26), static_cast<char>('a' + i % 26)};
    SplitAt(std::prev(regions_.end())->second, key);
  }
}

StoreId ModelCluster::AddStore(uint64_t host) {
  const StoreId id(stores_.size() + 1);
  Registration registration{.cluster = kCluster, .life = {id, Incarnation(1)}, .address = "store " + ToString(id)};
  registration.labels["host"] = "host " + std::to_string(host);
  if (shards_) registration.labels[kShardLabel] = std::to_string((*shards_)[host]++);
  Record(DecideRegister(state_, registration, {}).value());
  stores_[id].record = state_.stores().at(id);
  return id;
}

void ModelCluster::Record(PdCommand command) {
  state_.Apply(++index_, command, [](ByteView, std::optional<ByteView>) {});
  if (coordinator_) coordinator_->Learn(state_);
}

void ModelCluster::Lose(StoreId store) {
  stores_.at(store).is_alive = false;
  stores_.at(store).is_lost = true;
}

void ModelCluster::LoseDisk(StoreId store) {
  StoreRecord& record = stores_.at(store).record;
  const StoreLife life{store, Incarnation(record.life.incarnation.value() + 1)};
  Record(DecideRegister(state_, {.cluster = kCluster, .life = life, .address = record.address, .labels = record.labels},
                        {})
             .value());
  record = state_.stores().at(store);
}

void ModelCluster::Drain(StoreId store) {
  Record(DecideDrain(state_, store).value());
}

std::string ModelCluster::HostOf(StoreId store) const {
  return stores_.at(store).record.labels.at("host");
}

bool ModelCluster::IsAlive(StoreLife life) const {
  const auto store = stores_.find(life.store);
  return store != stores_.end() && store->second.is_alive && store->second.record.life == life;
}

bool ModelCluster::HasMajority(const Region& region) const {
  int voters = 0;
  int alive = 0;
  for (const RegionMember& member : region.members) {
    if (member.learner) continue;
    ++voters;
    alive += IsAlive(member.life) ? 1 : 0;
  }
  return alive > voters / 2;
}

void ModelCluster::Run(int steps, bool rough) {
  for (int i = 0; i < steps; ++i) NextSecond(rough);
}

bool ModelCluster::Settle(int steps) {
  for (auto& [id, store] : stores_) store.is_alive = !store.is_lost;
  constexpr int kQuiet = 600;
  int quiet = 0;
  for (int i = 0; i < steps && quiet < kQuiet; ++i) {
    NextSecond(false);
    quiet = coordinator_->operators().under_way().empty() ? quiet + 1 : 0;
  }
  return quiet == kQuiet;
}

void ModelCluster::NextSecond(bool rough) {
  rough_ = rough;
  now_ += seconds(1);
  if (rough) Disturb();
  for (auto& [id, store] : stores_) {
    if (!store.is_alive && !store.is_lost && now_ >= store.back_at) store.is_alive = true;
  }
  for (auto& [id, region] : regions_) {
    CatchUp(region);
    // While there are writes, what it holds changes a little all the time.
    const uint64_t bytes = bytes_.at(id);
    region.size_bytes = rough ? bytes - bytes / 20 + random_.Below(bytes / 10) : bytes;
    const RegionMember* leader = region.Leader();
    if ((leader == nullptr || !IsAlive(leader->life)) && random_.Chance(0.1)) Elect(region);
  }
  Report();
  Deliver();
  coordinator_->Tick(now_);
}

void ModelCluster::Disturb() {
  const uint64_t what = random_.Below(600);
  const StoreId store(1 + random_.Below(stores_.size()));
  auto region = regions_.begin();
  std::advance(region, random_.Below(regions_.size()));
  if (what < 3) {
    stores_.at(store).is_alive = false;
    stores_.at(store).back_at = now_ + seconds(random_.Below(300));
  } else if (what < 10) {
    Elect(region->second);
  } else if (what < 12) {
    ChangePdLeader();
  } else if (what < 14) {
    Bytes key = region->second.region.begin;
    key.push_back(static_cast<char>('a' + random_.Below(26)));
    if (region->second.region.Contains(key)) SplitAt(region->second, key);
  }
}

void ModelCluster::ChangePdLeader() {
  ended_before_ += coordinator_->operators().history().size() + coordinator_->operators().under_way().size();
  coordinator_.emplace(state_, now_);
}

void ModelCluster::Send(std::variant<StoreReport, RegionReport, Told> content) {
  if (rough_ && random_.Chance(0.1)) return;
  const bool twice = rough_ && random_.Chance(0.1);
  for (int copy = 0; copy < (twice ? 2 : 1); ++copy) {
    const uint64_t delay = rough_ ? random_.Skewed(60) : 0;
    messages_.push_back({.at = now_ + seconds(delay), .content = content});
  }
}

void ModelCluster::Report() {
  if (!Passes(now_, kHeartbeat)) return;
  for (const auto& [id, store] : stores_) {
    if (store.is_alive) Send(StoreReport{.life = store.record.life, .capacity_bytes = 1 << 30, .free_bytes = 1 << 29});
  }
  for (auto& [id, region] : regions_) {
    const RegionMember* leader = region.Leader();
    if (leader == nullptr || !IsAlive(leader->life) || !HasMajority(region.region)) continue;
    ++region.applied;
    Send(region);
  }
}

void ModelCluster::Deliver() {
  std::vector<Message> due;
  const auto is_due = [this](const Message& message) { return message.at <= now_; };
  std::copy_if(messages_.begin(), messages_.end(), std::back_inserter(due), is_due);
  messages_.erase(std::remove_if(messages_.begin(), messages_.end(), is_due), messages_.end());
  for (const Message& message : due) {
    std::visit([this](const auto& content) { Receive(content); }, message.content);
  }
}

void ModelCluster::Receive(const StoreReport& report) {
  coordinator_->HearStore(report).IgnoreError();  // A late one of an earlier life.
}

void ModelCluster::Receive(const RegionReport& report) {
  const Result<std::optional<Instruction>> next = coordinator_->HearRegion(report, now_);
  if (!next.ok()) return;  // A late one.
  if (state_.regions().Judge(report.region) == RegionMap<Region>::News::kNew) Record({.records = {report.region}});
  if (next.value()) Send(Told{.instruction = *next.value(), .leader = report.Leader()->life.store});
}

void ModelCluster::Receive(const Told& told) {
  RegionReport& region = regions_.at(told.instruction.region);
  const RegionMember* leader = region.Leader();
  if (leader == nullptr || leader->life.store != told.leader || !IsAlive(leader->life)) return;
  if (region.region.epoch != told.instruction.epoch || !HasMajority(region.region)) return;
  Do(told.instruction.step, region);
}

void ModelCluster::Do(const Step& step, RegionReport& region) {
  auto& members = region.region.members;
  const auto on = [&members](StoreLife life) {
    return std::find_if(members.begin(), members.end(),
                        [&](const RegionMember& member) { return member.life == life; });
  };
  const auto member = on(step.store);
  ++region.applied;
  switch (step.kind) {
    case Step::Kind::kMerge: ORRERY_UNREACHABLE("the model is not finalized, so nothing is merged");
    case Step::Kind::kAddLearner:
      if (region.region.MemberOn(step.store.store) == nullptr) AddMember(region, step.store);
      return;
    case Step::Kind::kPromote: {
      if (member == members.end() || region.IsPending(member->peer)) return;
      const auto other = on(step.instead_of);
      member->learner = false;
      if (other != members.end()) other->learner = true;
      ++region.region.epoch.conf_version;
      if (region.Leader()->learner) Elect(region);
      return;
    }
    case Step::Kind::kRemove:
      if (member == members.end()) return;
      ORRERY_ASSERT_THAT(members.size() > 1, "the last replica of " + ToString(region.region) + " would go");
      if (member->peer == region.leader) return Elect(region);  // Told again, its successor removes it.
      members.erase(member);
      ++region.region.epoch.conf_version;
      return;
    case Step::Kind::kTransferLeader:
      if (member == members.end() || member->learner || region.IsPending(member->peer) || !IsAlive(member->life))
        return;
      region.leader = member->peer;
      ++region.term;
      return;
    case Step::Kind::kSplit: return;
  }
}

void ModelCluster::AddMember(RegionReport& region, StoreLife life) {
  const PeerId peer(++next_peer_);
  region.region.members.push_back({.peer = peer, .life = life, .learner = true});
  ++region.region.epoch.conf_version;
  caught_up_at_[peer] = now_ + seconds(1 + random_.Below(60));
}

void ModelCluster::CatchUp(RegionReport& region) {
  region.pending.clear();
  region.silent.clear();
  for (const RegionMember& member : region.region.members) {
    if (!IsAlive(member.life)) {
      region.silent.push_back({.peer = member.peer, .since = seconds(30)});
      region.pending.push_back(member.peer);
    } else if (now_ < caught_up_at_[member.peer]) {
      region.pending.push_back(member.peer);
    }
  }
}

void ModelCluster::Elect(RegionReport& region) {
  if (!HasMajority(region.region)) return;
  std::vector<PeerId> able;
  for (const RegionMember& member : region.region.members) {
    if (!member.learner && IsAlive(member.life) && member.peer != region.leader) able.push_back(member.peer);
  }
  if (able.empty()) return;
  region.leader = able[random_.Below(able.size())];
  ++region.term;
}

void ModelCluster::SplitAt(RegionReport& region, const Bytes& key) {
  RegionReport child = region;
  child.region.id = RegionId(next_region_++);
  child.region.begin = key;
  region.region.end = key;
  child.region.epoch.version = ++region.region.epoch.version;
  bytes_[child.region.id] = kRegionBytes / 2 + random_.Below(kRegionBytes);
  regions_[child.region.id] = child;
}

}  // namespace orrery::testing
