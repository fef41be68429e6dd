#include "pd/plan/outlook.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// Where a region will stand.
struct Future {
  std::vector<StoreId> replicas;
  StoreId leader;
  std::vector<StoreId> arriving;
};

void Follow(const Step& step, const RegionReport& report, Future& future) {
  const StoreId store = step.store.store;
  switch (step.kind) {
    case Step::Kind::kAddLearner:
      if (Judge(step, report) == StepState::kToDo) future.arriving.push_back(store);
      if (std::count(future.replicas.begin(), future.replicas.end(), store) == 0) future.replicas.push_back(store);
      return;
    case Step::Kind::kRemove:
      future.replicas.erase(std::remove(future.replicas.begin(), future.replicas.end(), store), future.replicas.end());
      return;
    case Step::Kind::kTransferLeader: future.leader = store; return;
    case Step::Kind::kPromote:
    case Step::Kind::kSplit:
    case Step::Kind::kMerge: return;
  }
}

Future FutureOf(const RegionReport& report, const Operator* what) {
  Future future;
  future.replicas.reserve(report.region.members.size());
  for (const RegionMember& member : report.region.members) future.replicas.push_back(member.life.store);
  if (const RegionMember* leader = report.Leader()) future.leader = leader->life.store;
  if (what == nullptr) return future;
  for (const Step& step : what->steps) Follow(step, report, future);
  return future;
}

bool IsLeaderMove(const Operator& what) {
  return what.purpose == Purpose::kBalance && what.steps.size() == 1 &&
         what.steps.front().kind == Step::Kind::kTransferLeader;
}

}  // namespace

Outlook::Outlook(const ClusterView& view, const std::map<RegionId, Operators::Course>& under_way)
    : view_(view), under_way_(under_way) {
  double capacity = 0;
  double known = 0;
  for (const auto& [id, store] : view.stores()) {
    if (store.record.state == StoreState::kTombstone) continue;
    Look(store);
    capacity += static_cast<double>(store.report.capacity_bytes);
    known += store.report.capacity_bytes > 0 ? 1 : 0;
  }
  const double average = capacity / std::max(known, 1.0);
  uint32_t best_rank = UINT32_MAX;
  for (const StoreOutlook& store : stores_) {
    if (store.TakesLeaders()) best_rank = std::min(best_rank, store.leader_rank);
  }
  for (StoreOutlook& store : stores_) {
    store.is_outranked = store.leader_rank > best_rank;
    const auto own = static_cast<double>(view.stores().at(store.life.store).report.capacity_bytes);
    if (own > 0) store.share = own / average;
  }
  least_closeness_ = FindLeastCloseness();
  Spend(stores_.size() + under_way.size() * kStepsPerRegion);
  for (const auto& [id, course] : under_way) {
    if (const RegionReport* report = view.regions().Find(id)) {
      Count(*report, nullptr, -1);
      Count(*report, &course.what, 1);
    }
    leader_moves_ += IsLeaderMove(course.what) ? 1 : 0;
    if (course.what.partner.valid()) partners_.insert(course.what.partner);
  }
}

void Outlook::Look(const StoreView& store) {
  const PdConfig& config = view_.config();
  const StoreReport& report = store.report;
  const auto used = static_cast<double>(report.capacity_bytes - std::min(report.free_bytes, report.capacity_bytes));
  const double allowed = static_cast<double>(report.capacity_bytes) * config.full_percent / 100;
  stores_.push_back(StoreOutlook{.life = store.record.life,
                                 .address = store.record.address,
                                 .host = std::string(HostOf(store.record, config)),
                                 .location = *view_.index().topology().Find(store.record.life.store),
                                 .is_up = store.record.state == StoreState::kUp && report.space < SpaceLevel::kCritical,
                                 .is_heard = (store.silent < config.silent_after),
                                 .is_down = store.silent >= config.down_after,
                                 .is_full = (report.capacity_bytes > 0 && used >= allowed),
                                 .is_slow = report.disk_slow,
                                 .is_low = report.space != SpaceLevel::kOk,
                                 .is_in_doubt = report.address_in_doubt,
                                 .has_full_loop = report.loop_full,
                                 .leader_rank = report.leader_rank});
  StoreOutlook& added = stores_.back();
  if (report.capacity_bytes > 0) added.room = allowed - used;
  const RegionIndex::Holdings& holdings = view_.index().Of(added.life.store);
  added.replicas = holdings.replicas;
  added.leaders = holdings.leaders;
  added.bytes = static_cast<double>(holdings.weight);
}

const RegionReport& Outlook::ReportOf(RegionId region) const {
  Spend(kStepsPerRegion);
  const RegionReport* report = view_.regions().Find(region);
  ORRERY_ASSERT(report != nullptr);
  return *report;
}

const StoreOutlook* Outlook::Find(StoreId store) const {
  const size_t place = PlaceOf(store);
  return place == stores_.size() ? nullptr : &stores_[place];
}

size_t Outlook::PlaceOf(StoreId store) const {
  Spend(1);
  // Stores are usually numbered from 1 without gaps.
  if (const uint64_t guess = store.value() - 1; guess < stores_.size() && stores_[guess].life.store == store) {
    return guess;
  }
  const auto found = std::lower_bound(stores_.begin(), stores_.end(), store,
                                      [](const StoreOutlook& a, StoreId b) { return a.life.store < b; });
  if (found == stores_.end() || found->life.store != store) return stores_.size();
  return static_cast<size_t>(found - stores_.begin());
}

const Operator* Outlook::OperatorOf(RegionId region) const {
  if (const auto made = made_.find(region); made != made_.end()) return &made->second;
  const auto found = under_way_.find(region);
  return found == under_way_.end() ? nullptr : &found->second.what;
}

void Outlook::Add(Operator what) {
  const RegionId region = what.region;
  const RegionReport* report = view_.regions().Find(region);
  ORRERY_ASSERT(report != nullptr);
  Spend(kStepsPerOperator);
  Count(*report, OperatorOf(region), -1);
  leader_moves_ += IsLeaderMove(what) ? 1 : 0;
  if (what.partner.valid()) partners_.insert(what.partner);
  made_[region] = std::move(what);
  Count(*report, OperatorOf(region), 1);
}

void Outlook::Count(const RegionReport& report, const Operator* what, int sign) {
  const Future future = FutureOf(report, what);
  const double bytes = sign * WeightOf(report);
  const auto times = static_cast<uint32_t>(sign);  // Unsigned numbers wrap, and so come out right.
  const auto add = [&](StoreId id, auto&& change) {
    if (const size_t place = PlaceOf(id); place < stores_.size()) change(stores_[place]);
  };
  for (const StoreId id : future.replicas) {
    add(id, [&](StoreOutlook& store) {
      store.replicas += times;
      store.bytes += bytes;
    });
  }
  add(future.leader, [&](StoreOutlook& store) { store.leaders += times; });
  const RegionMember* leader = report.Leader();
  for (const StoreId id : future.arriving) {
    add(id, [&](StoreOutlook& store) {
      store.arriving += times;
      store.room -= sign * static_cast<double>(report.size_bytes);
    });
    if (leader != nullptr) add(leader->life.store, [&](StoreOutlook& store) { store.sending += times; });
  }
}

Health Outlook::HealthOf(const RegionReport& report, const RegionMember& member) const {
  const StoreOutlook* store = Find(member.life.store);
  if (store == nullptr || store->life != member.life) return Health::kGone;
  const seconds silent = report.SilentSince(member.peer);
  if (store->is_down || silent >= view_.config().down_after) return Health::kDown;
  if (!store->is_heard || silent >= view_.config().silent_after) return Health::kSilent;
  return Health::kGood;
}

double Outlook::WeightOf(const RegionReport& report) const {
  return static_cast<double>(BalanceWeight(report));
}

uint64_t Outlook::LoadOf(const RegionReport& report) const {
  const auto& loads = view_.activity().loads();
  const auto found = loads.find(report.region.id);
  const bool is_current = found != loads.end() && found->second.load.version == report.region.epoch.version;
  return is_current ? found->second.load.per_second : 0;
}

bool Outlook::SharesHost(const StoreOutlook& store, const std::vector<StoreId>& others) const {
  return !store.host.empty() && std::ranges::any_of(others, [&](StoreId id) {
    const StoreOutlook* other = Find(id);
    return other != nullptr && other != &store && other->host == store.host;
  });
}

Closeness Outlook::ClosenessOf(const std::vector<StoreId>& stores) const {
  Closeness closeness{};
  for (size_t i = 0; i < stores.size(); ++i) {
    for (size_t j = i + 1; j < stores.size(); ++j) {
      const size_t a = PlaceOf(stores[i]);
      const size_t b = PlaceOf(stores[j]);
      if (a == stores_.size() || b == stores_.size()) continue;
      AddPair(stores_[a].location, stores_[b].location, closeness);
    }
  }
  return closeness;
}

/// Taking the best store one by one finds the best set: location labels form a tree, and the cost of each branch grows
/// ever faster with what it holds. (For the same reason a set that no single exchange betters is the best.)
Closeness Outlook::FindLeastCloseness() const {
  std::vector<StoreId> chosen;
  Closeness least{};
  for (uint32_t i = 0; i < view_.replicas(); ++i) {
    StoreId best;
    Closeness best_closeness{};
    for (const StoreOutlook& store : stores_) {
      if (!store.MayReceive() || std::count(chosen.begin(), chosen.end(), store.life.store) > 0) continue;
      chosen.push_back(store.life.store);
      const Closeness closeness = ClosenessOf(chosen);
      chosen.pop_back();
      if (best.valid() && closeness >= best_closeness) continue;
      best = store.life.store;
      best_closeness = closeness;
    }
    if (!best.valid()) break;
    chosen.push_back(best);
    least = best_closeness;
  }
  return least;
}

}  // namespace orrery
