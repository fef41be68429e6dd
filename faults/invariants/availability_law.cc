#include "faults/invariants/availability_law.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery::faults {
namespace {

/// Between two operations a client pauses; whoever pauses for longer did not ask all the time.
constexpr Duration kPauseMax = seconds(2);

double Seconds(Duration span) {
  return static_cast<double>(span.count()) / 1e9;
}

/// Why a leader that the others rightly keep cannot serve the client; empty if there is none.
std::string_view Obstruction(const TroubleLog& log, const ClusterSight& sight, NodeId client) {
  for (const ClusterSight::Store& store : sight.stores) {
    if (!store.leads || !store.awake || store.must_hand_over) continue;
    if (store.ails.empty() && !log.Between(client, NodeIdOf(store.id)).ill) continue;
    if (sight.electorate.IsQuorum(sight.Around(store.id))) return store.ails.empty() ? "cut off" : store.ails;
  }
  return "";
}

}  // namespace

void AvailabilityLaw::OnAsked(const Client& client, Duration now) {
  Wait& wait = waits_[client];
  if (!wait.waits || now - wait.ended > kPauseMax) {
    wait.since = now;
    wait.regions.clear();
    wait.declined.clear();
  }
  if (!wait.declined.empty()) wait.declined.back().second = std::min(wait.declined.back().second, now);
  wait.asked = now;
  wait.waits = true;
}

void AvailabilityLaw::OnAnswered(const Client& client, bool succeeded, Duration now) {
  Wait& wait = waits_[client];
  wait.ended = now;
  if (succeeded) wait.waits = false;
}

void AvailabilityLaw::OnDeclined(const Client& client, Duration now) {
  Wait& wait = waits_[client];
  wait.ended = now;
  if (wait.declined.empty() || wait.declined.back().second < wait.asked) wait.declined.emplace_back(wait.asked, now);
  wait.declined.back().second = Duration::max();
}

Duration AvailabilityLaw::Silence(const Wait& wait, Duration from, Duration now) {
  Duration silence = now - from;
  for (const auto& [begin, end] : wait.declined) {
    silence -= std::max(Duration(0), std::min(end, now) - std::max(begin, from));
  }
  return silence;
}

AvailabilityLaw::Core AvailabilityLaw::Judge(const TroubleLog& log, NodeId client, const Wait& wait,
                                             const std::set<StoreId>& stores) {
  Core core;
  const auto excuse = [&core](Duration at, auto&& words) {
    if (at < core.since) return;
    core = {at, words()};
  };
  const auto spell = [&](const TroubleLog::Spell& own, auto&& whose) {
    excuse(own.since, [&] { return fmt::format("{}: {}", whose(), own.trouble); });
  };
  for (const StoreId store : stores) {
    const NodeId node = NodeIdOf(store);
    spell(log.Of(node), [&] { return "store " + ToString(store); });
    spell(log.Between(client, node), [&] { return "the client and store " + ToString(store); });
    for (const StoreId other : stores) {
      if (store >= other) continue;
      spell(log.Between(node, NodeIdOf(other)),
            [&] { return "stores " + ToString(store) + " and " + ToString(other); });
    }
  }
  for (const auto& [id, region] : log.regions()) {
    if (!wait.regions.contains(id)) continue;
    const std::string name = "region " + ToString(id);
    for (const auto& [store, behind] : region.behind) {
      if (stores.contains(store)) spell(behind, [&, who = store] { return name + " on store " + ToString(who); });
    }
    for (const auto& [store, at] : region.lost) {
      if (stores.contains(store)) continue;
      excuse(at, [&, who = store] { return "store " + ToString(who) + " became unhealthy while it led"; });
    }
    spell(region.voters, [&] { return name; });
  }
  spell(log.Of(client), [] { return "the client"; });
  spell(wait.obstructed, [] { return "a leader that reaches a quorum cannot serve the client"; });
  return core;
}

std::pair<std::set<StoreId>, AvailabilityLaw::Core> AvailabilityLaw::BestCore(const TroubleLog& log, NodeId client,
                                                                              const Wait& wait) {
  Electorate needed;
  std::set<StoreId> all;
  for (const auto& [id, region] : log.regions()) {
    if (!wait.regions.contains(id)) continue;
    for (const std::set<StoreId>& half : region.electorate.halves) {
      if (std::ranges::count(needed.halves, half) == 0) needed.halves.push_back(half);
      all.insert(half.begin(), half.end());
    }
  }
  const std::vector<StoreId> voters(all.begin(), all.end());
  std::pair<std::set<StoreId>, Core> best;
  for (uint64_t chosen = 1; chosen < uint64_t{1} << voters.size(); ++chosen) {
    std::set<StoreId> stores;
    for (size_t i = 0; i < voters.size(); ++i) {
      if ((chosen >> i & 1) != 0) stores.insert(voters[i]);
    }
    if (!needed.IsQuorum(stores)) continue;
    Core core = Judge(log, client, wait, stores);
    if (best.first.empty() || core.since < best.second.since) best = {std::move(stores), std::move(core)};
  }
  return best;
}

std::string AvailabilityLaw::Look(const TroubleLog& log, const RegionSights& sights) {
  const ClusterSight& sight = sights.begin()->second;
  for (auto& [client, wait] : waits_) {
    if (!wait.waits) continue;
    for (const auto& [id, own] : sights) {
      if (wait.regions.contains(id)) wait.obstructed.Note(Obstruction(log, own, client.node), sight.now);
    }
    if (Silence(wait, wait.since, sight.now) <= patience_) continue;
    const auto [stores, core] = BestCore(log, client.node, wait);
    if (stores.empty() || Silence(wait, core.since, sight.now) <= patience_) continue;
    return fmt::format(
        "client {} has had no success for {:.1f} s, though stores {} form a quorum and have been healthy and connected "
        "to each other and the client for {:.1f} s; the bound is {:.1f} s. The last excuse was, {:.1f} s ago: {}",
        client.number, Seconds(sight.now - wait.since), Names(stores), Seconds(sight.now - core.since),
        Seconds(patience_), Seconds(sight.now - core.since), core.excuse);
  }
  return "";
}

}  // namespace orrery::faults
