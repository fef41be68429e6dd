#include "pd/plan/operator_safety.h"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// The replicas of one region, while the steps of an operator are tried on them.
class Rehearsal {
 public:
  Rehearsal(const RegionReport& report, const ClusterView& view) : report_(report), view_(view) {
    for (const RegionMember& member : report.region.members) {
      const StoreView* const store = Find(member.life);
      const auto is_silent_for = [&](seconds span) {
        return store == nullptr || store->silent >= span || report.SilentSince(member.peer) >= span;
      };
      const bool is_leaving =
          store == nullptr || store->record.state != StoreState::kUp || store->report.space >= SpaceLevel::kCritical;
      seats_[member.life.store] = {.life = member.life,
                                   .votes = !member.learner,
                                   .answers = !is_silent_for(view.config().silent_after),
                                   .is_behind = report.IsPending(member.peer),
                                   .is_gone = store == nullptr,
                                   .must_leave = is_leaving || is_silent_for(view.config().down_after)};
      if (member.peer == report.leader) leader_ = member.life.store;
    }
  }

  bool IsConsistent() const {
    std::set<PeerId> peers;
    for (const RegionMember& member : report_.region.members) peers.insert(member.peer);
    const size_t members = report_.region.members.size();
    return peers.size() == members && seats_.size() == members && (!leader_.valid() || seats_.at(leader_).votes);
  }

  /// Whether it has the configured number of voters and no other replica, and all of them keep up.
  bool IsHealthy() const {
    const auto is_fine = [](const Seat& seat) { return seat.votes && seat.answers && !seat.is_behind; };
    return seats_.size() == view_.replicas() && Count(is_fine) == seats_.size();
  }

  std::string_view Run(const Operator& what) {
    if (!leader_.valid() || !seats_.at(leader_).answers)
      return "a region is changed only through a leader that answers";
    const bool moves =
        std::ranges::count(what.steps, Step::Kind::kTransferLeader, &Step::kind) < std::ssize(what.steps);
    if (moves && what.purpose == Purpose::kBalance && !IsHealthy()) return "repairs come before balance";
    const size_t voters = Voters();
    const size_t lasting = Count([](const Seat& seat) { return seat.votes && !seat.is_gone; });
    const size_t learners = seats_.size() - voters;
    const size_t neighbors = VotersOnOneHost();
    const Closeness closeness = ClosenessOfVoters();
    for (const Step& step : what.steps) {
      if (const std::string_view rule = Take(step, what); !rule.empty()) return rule;
      if (moves && !HasMajority()) return "the voters that answer stay a majority";
    }
    if (Voters() < std::min<size_t>(lasting, view_.replicas())) return "a region keeps its number of voters";
    if (Voters() > std::max<size_t>(voters, view_.replicas())) return "a region gets no voter too many";
    if (seats_.size() - Voters() > learners) return "a new learner becomes a voter";
    // Replicas that follow to another shard stay on their hosts, whatever else their labels say.
    const bool keeps_labels = what.purpose == Purpose::kBalance && !view_.index().topology().has_shards();
    if (keeps_labels && ClosenessOfVoters() > closeness) return "labels come before balance";
    return VotersOnOneHost() > neighbors ? "no voter joins another one on its host" : "";
  }

 private:
  struct Seat {
    StoreLife life;
    bool votes = false;
    bool answers = true;
    bool is_behind = false;
    bool is_gone = false;     ///< Its store was removed, or has lost its disk.
    bool must_leave = false;  ///< It is gone or down, or its store drains or has run out of space.
  };

  /// Returns null if the store is unknown, was removed, or now has another incarnation.
  const StoreView* Find(StoreLife life) const {
    const auto store = view_.stores().find(life.store);
    if (store == view_.stores().end() || store->second.record.life != life) return nullptr;
    return store->second.record.state == StoreState::kTombstone ? nullptr : &store->second;
  }
  Seat* SeatOf(StoreLife life) {
    const auto seat = seats_.find(life.store);
    return seat != seats_.end() && seat->second.life == life ? &seat->second : nullptr;
  }
  template <class Counts>
  size_t Count(Counts counts) const {
    return static_cast<size_t>(std::ranges::count_if(seats_, [&](const auto& seat) { return counts(seat.second); }));
  }
  size_t Voters() const {
    return Count([](const Seat& seat) { return seat.votes; });
  }
  size_t SilentVoters() const {
    return Count([](const Seat& seat) { return seat.votes && !seat.answers; });
  }
  bool HasMajority() const { return 2 * SilentVoters() < Voters(); }
  /// Pairs of them.
  size_t VotersOnOneHost() const {
    std::map<std::string_view, size_t> voters;
    size_t pairs = 0;
    for (const auto& [id, seat] : seats_) {
      if (!seat.votes || seat.is_gone) continue;
      const std::string_view host = HostOf(Find(seat.life)->record, view_.config());
      if (!host.empty()) pairs += voters[host]++;
    }
    return pairs;
  }

  Closeness ClosenessOfVoters() const {
    Closeness closeness{};
    std::vector<const Location*> earlier;
    for (const auto& [id, seat] : seats_) {
      const Location* const location = view_.index().topology().Find(id);
      if (!seat.votes || location == nullptr) continue;
      for (const Location* other : earlier) AddPair(*location, *other, closeness);
      earlier.push_back(location);
    }
    return closeness;
  }

  std::string_view Take(const Step& step, const Operator& what) {
    switch (step.kind) {
      case Step::Kind::kAddLearner: return Add(step.store);
      case Step::Kind::kPromote: return GiveVote(step);
      case Step::Kind::kRemove: return Drop(step.store);
      case Step::Kind::kTransferLeader: return Lead(step.store);
      case Step::Kind::kSplit: return Divide(step);
      case Step::Kind::kMerge: return Merge(view_.regions().Find(what.partner));
    }
    ORRERY_UNREACHABLE("kind of step");
  }

  std::string_view Add(StoreLife life) {
    const StoreView* const store = Find(life);
    if (store == nullptr || store->record.state != StoreState::kUp) return "only a store that is up gets a replica";
    const StoreReport& own = store->report;
    if (store->silent >= view_.config().silent_after || own.disk_slow) return "a silent or slow store gets no replica";
    if (own.address_in_doubt) return "a store whose address is in doubt gets no replica";
    const auto used = static_cast<double>(own.capacity_bytes - std::min(own.free_bytes, own.capacity_bytes));
    const bool is_full = used > static_cast<double>(own.capacity_bytes) * view_.config().full_percent / 100;
    if (own.space >= SpaceLevel::kCritical || (is_full && !own.refilling)) return "a full store gets no replica";
    const auto [seat, is_new] = seats_.try_emplace(life.store);
    if (!is_new && (seat->second.votes || seat->second.life != life)) return "a store holds one replica of a region";
    seat->second = {.life = life};  // The step ends when it has caught up.
    return "";
  }

  std::string_view GiveVote(const Step& step) {
    Seat* const coming = SeatOf(step.store);
    if (coming == nullptr || coming->votes || coming->is_behind) return "only a learner that has caught up is promoted";
    coming->votes = true;
    if (!step.instead_of.store.valid()) return "";
    Seat* const going = SeatOf(step.instead_of);
    if (going == nullptr || !going->votes || step.instead_of.store == leader_)
      return "only a follower gives up its vote";
    going->votes = false;
    return going->answers || going->must_leave ? "" : "a silent replica is replaced only once it is down";
  }

  std::string_view Drop(StoreLife life) {
    const Seat* const seat = SeatOf(life);
    if (seat == nullptr || life.store == leader_) return "only a follower or a learner is removed";
    const bool is_useful = seat->votes && seat->answers && !seat->must_leave;
    if (is_useful && SilentVoters() > 0) return "a silent voter is removed before one that answers";
    seats_.erase(life.store);
    return "";
  }

  std::string_view Lead(StoreLife life) {
    const Seat* const seat = SeatOf(life);
    leader_ = life.store;
    return seat != nullptr && seat->votes && seat->answers && !seat->is_behind ? ""
                                                                               : "only a voter that keeps up leads";
  }

  std::string_view Divide(const Step& step) const {
    const Region& region = report_.region;
    if (!view_.policy().adapt_raw && !HoldsTransactions(region)) return "raw data is split for load only if allowed";
    const auto is_inside = [&](const Bytes& key) { return key != region.begin && region.Contains(key); };
    return std::ranges::all_of(step.keys, is_inside) ? "" : "a region is split at a key within it";
  }

  std::string_view Merge(const RegionReport* source) const {
    if (source == nullptr || source->region.end != report_.region.begin || !MayMergeAt(source->region.end)) {
      return "a region absorbs only its left neighbor, and only data of its own kind";
    }
    const PdPolicy& policy = view_.policy();
    if (!view_.may_merge() || policy.merge_bytes == 0 || (!policy.adapt_raw && !HoldsTransactions(source->region))) {
      return "regions are merged only if the cluster version and the policy allow it";
    }
    const Rehearsal other(*source, view_);
    const auto is_here = [this](const RegionMember& member) {
      return std::ranges::count(report_.region.members, member.life, &RegionMember::life) > 0;
    };
    if (other.IsConsistent() && !(other.IsHealthy() && std::ranges::all_of(source->region.members, is_here))) {
      return "both regions of a merge are healthy, and on the same stores";
    }
    if (std::min(source->size_bytes, report_.size_bytes) > policy.merge_bytes ||
        source->size_bytes + report_.size_bytes > view_.split_bytes()) {
      return "only small regions are merged";
    }
    const RegionActivity& activity = view_.activity();
    const Duration cold = std::min(activity.ColdFor(source->region.id), activity.ColdFor(report_.region.id));
    return cold >= policy.merge_after ? "" : "only cold regions are merged";
  }

  const RegionReport& report_;
  const ClusterView& view_;
  std::map<StoreId, Seat> seats_;
  StoreId leader_;
};

}  // namespace

std::string_view BrokenRuleOf(const Operator& what, const ClusterView& view) {
  const RegionReport* const report = view.regions().Find(what.region);
  ORRERY_ASSERT(report != nullptr);
  Rehearsal rehearsal(*report, view);
  return rehearsal.IsConsistent() ? rehearsal.Run(what) : "";
}

}  // namespace orrery
