#include "pd/plan/store_sets.h"

#include <algorithm>
#include <set>
#include <span>

#include "pd/plan/placement.h"

namespace orrery {
namespace {

/// A cluster is large if it has more stores than this for each replica of a region.
constexpr size_t kSmallClusterSets = 3;
/// RegionsToGive names so many regions of each of so many peers.
constexpr size_t kPeersAsked = 4;
constexpr size_t kRegionsPerPeer = 4;

using FollowedRegions = std::span<const std::pair<StoreId, RegionId>>;

FollowedRegions RegionsFollowed(const Outlook& outlook, StoreId leader, StoreId follower) {
  outlook.Spend(1);
  const auto& followers = outlook.view().index().Of(leader).followers;
  constexpr auto kStore = &FollowedRegions::value_type::first;
  return {std::ranges::lower_bound(followers, follower, {}, kStore),
          std::ranges::upper_bound(followers, follower, {}, kStore)};
}

/// Whether `to` stands no closer to any of `others` than `from` does. Then no order of the steps does harm either.
bool StaysApart(const Outlook& outlook, const StoreOutlook& from, const StoreOutlook& to,
                const std::vector<StoreId>& others) {
  return !outlook.SharesHost(to, others) && std::ranges::all_of(others, [&](StoreId other) {
    Closeness before{};
    Closeness after{};
    AddPair(from.location, outlook.Find(other)->location, before);
    AddPair(to.location, outlook.Find(other)->location, after);
    return after <= before;
  });
}

}  // namespace

bool StoreSets::AreUseful(const Outlook& outlook) {
  const ClusterView& view = outlook.view();
  return view.replicas() > 1 && outlook.stores().size() > kSmallClusterSets * view.replicas() &&
         !view.index().topology().has_shards();
}

StoreSets::StoreSets(const Outlook& outlook) : outlook_(outlook) {
  for (const auto& [region, course] : outlook.under_way()) Note(course.what);
  for (const auto& [region, what] : outlook.made()) Note(what);
}

/// A region that is on its way is with old and new stores at once. It counts for the stores on which it will be.
void StoreSets::Note(const Operator& what) {
  const RegionReport* const report = outlook_.view().regions().Find(what.region);
  if (report == nullptr || report->Leader() == nullptr) return;
  if (std::ranges::count(what.steps, Step::Kind::kAddLearner, &Step::kind) == 0) return;
  const StoreId leader = report->Leader()->life.store;
  std::set<StoreId> then;
  for (const RegionMember& member : report->region.members) {
    then.insert(member.life.store);
    if (member.life.store != leader) --changes_[std::minmax(leader, member.life.store)];
  }
  for (const Step& step : what.steps) {
    if (step.kind == Step::Kind::kAddLearner) then.insert(step.store.store);
    if (step.kind == Step::Kind::kRemove) then.erase(step.store.store);
  }
  for (const StoreId a : then) {
    for (auto b = then.upper_bound(a); b != then.end(); ++b) ++changes_[{a, *b}];
  }
}

size_t StoreSets::Shared(StoreId a, StoreId b) const {
  const auto change = changes_.find(std::minmax(a, b));
  const int64_t now = std::ssize(RegionsFollowed(outlook_, a, b)) + std::ssize(RegionsFollowed(outlook_, b, a));
  return static_cast<size_t>(std::max<int64_t>(now + (change == changes_.end() ? 0 : change->second), 0));
}

size_t StoreSets::SharedWithAll(const StoreOutlook& store, const std::vector<ReplicaMove>& moves) const {
  size_t shared = 0;
  for (const ReplicaMove& move : moves) shared += Shared(store.life.store, move.to->life.store);
  return shared;
}

std::vector<RegionId> StoreSets::RegionsToGive(const StoreOutlook& from, const StoreOutlook& to) const {
  struct Partner {
    size_t shared_with_to;
    FollowedRegions followed;  ///< By `from`,
    FollowedRegions led;       ///< and those that it leads.

    size_t shared_with_from() const { return followed.size() + led.size(); }
  };
  std::vector<Partner> peers;
  for (const StoreOutlook& store : outlook_.stores()) {
    Partner peer{.shared_with_to = 0,
                 .followed = RegionsFollowed(outlook_, store.life.store, from.life.store),
                 .led = RegionsFollowed(outlook_, from.life.store, store.life.store)};
    if (peer.shared_with_from() == 0 || &store == &to) continue;
    peer.shared_with_to = Shared(store.life.store, to.life.store);
    peers.push_back(peer);
  }
  std::ranges::stable_sort(peers, [](const Partner& a, const Partner& b) {
    return std::pair(b.shared_with_to, a.shared_with_from()) < std::pair(a.shared_with_to, b.shared_with_from());
  });
  std::vector<RegionId> chosen;
  for (const Partner& peer : std::span(peers).first(std::min(peers.size(), kPeersAsked))) {
    const size_t enough = chosen.size() + kRegionsPerPeer;
    for (const FollowedRegions regions : {peer.followed, peer.led}) {
      for (auto each = regions.begin(); each != regions.end() && chosen.size() < enough; ++each) {
        outlook_.Spend(1);
        if (!outlook_.IsBusy(each->second)) chosen.push_back(each->second);
      }
    }
  }
  return chosen;
}

const StoreOutlook* StoreSets::PeerFor(const RegionReport& report, const StoreOutlook& from,
                                       const std::vector<ReplicaMove>& moves, Gains gains) const {
  std::vector<StoreId> others = VotersBut(report.region, report.region.MemberOn(from.life.store));
  for (const ReplicaMove& move : moves) others.push_back(move.to->life.store);
  const StoreOutlook* best = nullptr;
  size_t best_shared = SharedWithAll(from, moves);
  // A store that has no peers yet founds a set with others that have none.
  const bool is_new_set = moves.front().to->replicas == 0;
  outlook_.Spend(outlook_.stores().size());
  for (const StoreOutlook& store : outlook_.stores()) {
    if (!store.MayReceive() || store.is_low || !store.HasRoomFor(report) || !gains(from, store)) continue;
    if (std::ranges::count(others, store.life.store) > 0) continue;
    const size_t shared = SharedWithAll(store, moves);
    const bool is_better = shared > best_shared || (best == nullptr && is_new_set && store.replicas == 0);
    if (!is_better || !StaysApart(outlook_, from, store, others)) continue;
    best = &store;
    best_shared = shared;
  }
  return best;
}

std::optional<std::vector<ReplicaMove>> StoreSets::WithPeers(const RegionReport& report, ReplicaMove move,
                                                             Gains gains) const {
  std::vector<ReplicaMove> moves = {move};
  // Two followers are known as peers only through their leader, so each move may show another one its way.
  for (size_t known = 0; known < moves.size();) {
    known = moves.size();
    for (const RegionMember& member : report.region.members) {
      if (std::ranges::count(moves, &member, &ReplicaMove::leaving) > 0) continue;
      const StoreOutlook* const to = PeerFor(report, *outlook_.Find(member.life.store), moves, gains);
      if (to == nullptr) continue;
      if (!MayTake(outlook_, report, *to)) return std::nullopt;
      moves.push_back({&member, to});
    }
  }
  return moves;
}

}  // namespace orrery
