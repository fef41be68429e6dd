#include "server/health/diagnosis.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "api/pd/pd_reports.h"
#include "api/pd/shared_settings.h"
#include "runtime/base/escape.h"
#include "runtime/base/parse_digits.h"
#include "server/health/address_problems.h"
#include "server/health/machines.h"
#include "server/health/replica_census.h"
#include "server/health/setting_differences.h"
#include "server/health/unfinished_work.h"

namespace orrery {
namespace {

using Problems = std::vector<Problem>;

/// Until then a store has not settled on its routes.
constexpr uint64_t kLinksKnownAfterMs = 5000;
/// A link is slow if it takes twice as long as a way through a third store, plus this.
constexpr uint64_t kSlowLinkMarginUs = 25'000;
constexpr uint64_t kWrongClockMs = 2000;
constexpr uint64_t kUnappliedEntriesMax = 100'000;

/// "store 1", "stores 1, 2".
std::string StoreNames(const std::set<StoreId>& stores) {
  std::string names;
  for (const StoreId store : stores) names += (names.empty() ? "" : ", ") + ToString(store);
  return (stores.size() == 1 ? "store " : "stores ") + names;
}

/// The voters that are not useful, in words; may be empty.
std::string Absentees(const RegionGroup& group) {
  std::set<StoreId> absent;
  std::ranges::set_difference(group.voters, group.useful, std::inserter(absent, absent.end()));
  if (absent.empty()) return "";
  return fmt::format("; {} {} down, replaced or behind", StoreNames(absent), absent.size() == 1 ? "is" : "are");
}

/// Adds up the groups that differ only in their leaders.
std::vector<RegionGroup> Merged(const std::vector<RegionGroup>& groups) {
  std::map<std::tuple<bool, bool, bool, std::set<StoreId>, std::set<StoreId>>, RegionGroup> merged;
  for (const RegionGroup& group : groups) {
    const auto [place, is_new] =
        merged.try_emplace({!group.placement_driver, group.led, group.joint, group.voters, group.useful}, group);
    if (is_new) continue;
    place->second.regions += group.regions;
    place->second.first = std::min(place->second.first, group.first);
  }
  std::vector<RegionGroup> result;
  result.reserve(merged.size());
  for (auto& [key, group] : merged) result.push_back(std::move(group));
  return result;
}

void CheckReplicas(const ClusterFindings& findings, const ReplicaCensus& census, Problems& problems) {
  constexpr char kRestart[] = "start the stores that are down; if they are lost for good, see docs/operate/recovery.md";
  if (!findings.pd_reached.ok()) {
    problems.push_back({Severity::kCritical, "no_placement_driver",
                        "the placement driver does not answer: " + EscapeLine(findings.pd_reached.message()),
                        kRestart});
  }
  uint64_t unseen = census.leaderless;
  for (const RegionGroup& group : Merged(census.groups)) {
    const size_t wanted = group.placement_driver || findings.replicas == 0 ? group.voters.size() : findings.replicas;
    if (!group.led) {
      if (!group.placement_driver) unseen -= std::min(unseen, group.regions);
      problems.push_back(
          {Severity::kCritical, "no_leader", "no leader for " + group.Name() + Absentees(group), kRestart});
    } else if (group.useful.size() < wanted) {
      problems.push_back(
          {Severity::kWarning, "missing_replicas",
           fmt::format("{} of {} replicas for {}{}", group.useful.size(), wanted, group.Name(), Absentees(group)),
           group.voters.size() < wanted
               ? "`ctl region why` explains what a repair waits for; add a store if none can take the replica"
               : "start or replace stores that are down, and stop no others until they have caught up"});
    }
  }
  if (unseen == 0) return;
  problems.push_back(
      {Severity::kCritical, "no_leader", fmt::format("no leader reports {} of the regions", unseen), kRestart});
}

/// The number of members at which PD's leader aims; 0 if it leaves them to the operator, or has not said.
uint32_t WantedPdMembers(const ClusterFindings& findings) {
  const StoreFindings* const leader = findings.Find(findings.pd_leader);
  if (leader == nullptr || !leader->process) return 0;
  SettingMap values = SettingMapOf(leader->process->cluster_settings());
  values.merge(SettingMapOf(leader->process->own_settings()));  // Its own count only where the cluster has none.
  const SettingValue* const wanted = FindValue(values, "pd_members");
  if (wanted == nullptr) return 0;
  if (wanted->text == kAutoMembers) return PdMembersFor(findings.replicas);
  return ParseDigits<uint32_t>(wanted->text).value_or(0);
}

/// Transactions, Redis and TiKV clients all need PD, so further replicas of the data do not keep them going.
void CheckPdTolerance(const ClusterFindings& findings, const ReplicaCensus& census, Problems& problems) {
  const auto pd =
      std::ranges::find_if(census.groups, [](const auto& each) { return each.placement_driver && each.led; });
  if (pd == census.groups.end() || pd->voters.empty() || findings.replicas == 0) return;
  const size_t by_pd = (pd->voters.size() - 1) / 2;
  const size_t by_data = (findings.replicas - 1) / 2;
  if (by_pd >= by_data) return;
  const uint32_t wanted = WantedPdMembers(findings);
  const std::string remedy =
      wanted > 2 * by_data
          ? fmt::format(
                "wait: the placement driver is still growing to {} members; if it does not, it needs more "
                "stores that are up",
                wanted)
          : "add members with `ctl member add`, or have that done with `ctl config set pd_members=auto`";
  problems.push_back({Severity::kWarning, "few_pd_members",
                      fmt::format("the data's {} replicas tolerate the loss of {} of the stores, but the placement "
                                  "driver's {} members only that of {}",
                                  findings.replicas, by_data, pd->voters.size(), by_pd),
                      remedy});
}

void CheckPresence(const StoreFindings& store, const ReplicaCensus& census, bool any_answers, Problems& problems) {
  const StoreId id = store.overview.store;
  const StoreCondition condition = store.overview.condition();
  if (store.reached.ok()) {
    if (condition != StoreCondition::kSilent && condition != StoreCondition::kDown) return;
    problems.push_back({Severity::kWarning, "store_not_reporting",
                        fmt::format("store {} runs, but sends the placement driver no heartbeats", id.value()),
                        "check its log, and its links to the placement driver"});
    return;
  }
  // A cluster file may still list a store that has left.
  const auto needs_it = [id](const RegionGroup& group) { return group.voters.contains(id); };
  if (any_answers && store.overview.state.empty() && std::ranges::none_of(census.groups, needs_it)) return;
  problems.push_back({any_answers ? Severity::kWarning : Severity::kCritical, "store_down",
                      fmt::format("store {} does not answer: {}", id.value(), EscapeLine(store.reached.message())),
                      "start it, or if it runs, read its log; if it is lost for good, replace it as "
                      "docs/operate/recovery.md describes"});
}

void CheckListedStores(const ClusterFindings& findings, Problems& problems) {
  for (const ListedStore& store : findings.listed) {
    const uint64_t id = store.id.value();
    if (!findings.IsUnknownToPd(store.id)) continue;
    if (!findings.removed.contains(store.id)) {
      problems.push_back(
          {Severity::kWarning, "store_not_registered",
           fmt::format("store {} is listed in the cluster file, but has never registered", id),
           store.is_further_shard
               ? "restart `orrery host` on its machine; if the shard stays down, the log there says why"
               : "start it with --new, and check its log; if it is not wanted, take it out of the file"});
    } else if (store.is_further_shard) {
      problems.push_back({Severity::kNotice, "shard_removed",
                          fmt::format("store {} is listed as a shard, but was removed and cannot start again", id),
                          "lower `shards`, or give the shard a new id in `shard_ids`"});
    }
  }
}

void CheckFitness(uint64_t id, const clusterpb::Fitness& fitness, Problems& problems) {
  if (fitness.disk_slow()) {
    problems.push_back({Severity::kWarning, "disk_stalled", fmt::format("store {} has overdue fsyncs", id),
                        "check its disk; it has handed over its leaderships if others could take them"});
  } else if (fitness.slowness() == clusterpb::Fitness::DISK) {
    problems.push_back({Severity::kWarning, "slow_store",
                        fmt::format("store {} has slow fsyncs, now {} ms", id, fitness.sync_us() / 1000),
                        "check its disk; leaders return once it keeps up"});
  } else if (fitness.slowness() != clusterpb::Fitness::NOT_SLOW) {
    problems.push_back({Severity::kWarning, "slow_store",
                        fmt::format("store {} has slow round trips, now {} ms", id, fitness.round_trip_us() / 1000),
                        "check its network and CPU; leaders return once it keeps up"});
  }
  if (!fitness.maintenance()) return;
  problems.push_back({Severity::kNotice, "maintenance", fmt::format("store {} is in maintenance", id),
                      fmt::format("afterwards run `ctl store maintenance --store {} --end`", id)});
}

void CheckDamage(const ClusterFindings& findings, const StoreFindings& store, Problems& problems) {
  const uint64_t id = store.overview.store.value();
  const clusterpb::Activity& activity = *store.activity();
  if (store.process->fitness().damaged()) {
    const std::vector<std::string> obstacles = ObstaclesToStopping(findings, store.overview.store, Departure::kRebuild);
    std::string remedy = "check its disk, and replace the store as docs/operate/recovery.md describes";
    if (activity.rebuilds_damaged()) remedy = "check its disk; it rebuilds itself from the other stores";
    if (!obstacles.empty()) remedy = "keep its directory; it cannot be rebuilt yet, because " + obstacles.front();
    problems.push_back({Severity::kWarning, "damaged_store",
                        fmt::format("store {} is damaged: {}", id, EscapeLine(activity.damage())), remedy});
  }
  if (!activity.unrepaired_file().empty()) {
    problems.push_back({Severity::kWarning, "damaged_file",
                        fmt::format("on store {}, {}", id, EscapeLine(activity.unrepaired_file())),
                        "keep the store running, and make its disk writable; it tries again every minute"});
  }
  for (const std::string& folder : activity.quarantines()) {
    problems.push_back({Severity::kNotice, "rebuilding",
                        fmt::format("store {} was damaged, and keeps its old data in {}", id, Printable(folder)),
                        "check its disk; the folder is removed once all regions have their replicas or need its space, "
                        "unless a replica differed from the majority: then see docs/operate/recovery.md"});
  }
  for (const uint64_t region : activity.differing_regions()) {
    problems.push_back(
        {Severity::kCritical, "replicas_differ",
         fmt::format("store {} finds that the replicas of region {} differ, with no majority", id, region),
         "start all its stores, and run `ctl checksum`; if they still differ, see docs/operate/recovery.md"});
  }
}

void CheckResources(uint64_t id, const clusterpb::Activity& activity, Problems& problems) {
  if (const SpaceLevel level = SpaceLevelOf(activity.space_level()); level != SpaceLevel::kOk) {
    problems.push_back({level == SpaceLevel::kLow ? Severity::kWarning : Severity::kCritical, "low_space",
                        fmt::format("store {} is using its disk reserve", id), "delete data, or add a store"});
  }
  if (activity.writes_throttled()) {
    problems.push_back(
        {Severity::kWarning, "backlog",
         fmt::format("store {} throttles writes, with {} MiB to compact", id, activity.compaction_bytes() >> 20),
         "write less, or add a store"});
  }
  if (activity.unapplied_entries() > kUnappliedEntriesMax) {
    problems.push_back({Severity::kWarning, "backlog",
                        fmt::format("store {} has {} committed entries to apply", id, activity.unapplied_entries()),
                        "check its disk and CPU"});
  }
}

/// By sender and receiver, between stores that answer and have run for a while.
using Links = std::map<std::pair<uint64_t, uint64_t>, const clusterpb::Link*>;

Links LinksOf(const ClusterFindings& findings) {
  const auto counts = [](const StoreFindings* store) {
    return store != nullptr && store->activity() != nullptr && store->process->uptime_ms() >= kLinksKnownAfterMs;
  };
  Links links;
  for (const StoreFindings& store : findings.stores) {
    if (!counts(&store)) continue;
    for (const clusterpb::Link& link : store.activity()->links()) {
      if (counts(findings.Find(StoreId(link.store())))) links[{store.overview.store.value(), link.store()}] = &link;
    }
  }
  return links;
}

bool HasShortcut(const Links& links, uint64_t from, const clusterpb::Link& link) {
  if (link.round_trip_us() <= kSlowLinkMarginUs) return false;
  for (auto first = links.lower_bound({from, 0}); first != links.end() && first->first.first == from; ++first) {
    const auto second = links.find({first->first.second, link.store()});
    if (second == links.end() || first->second->round_trip_us() == 0 || second->second->round_trip_us() == 0) continue;
    const uint64_t detour_us = first->second->round_trip_us() + second->second->round_trip_us();
    if ((link.round_trip_us() - kSlowLinkMarginUs) / 2 > detour_us) return true;
  }
  return false;
}

void CheckLinks(const ClusterFindings& findings, Problems& problems) {
  const Links links = LinksOf(findings);
  std::set<std::pair<uint64_t, uint64_t>> reported;
  for (const auto& [ends, link] : links) {
    const bool is_slow = link->works() && (link->relay() != 0 || HasShortcut(links, ends.first, *link));
    const std::pair<uint64_t, uint64_t> pair = std::minmax(ends.first, ends.second);
    if ((link->works() && !is_slow) || !reported.insert(pair).second) continue;
    const std::string name = fmt::format("the link between stores {} and {}", pair.first, pair.second);
    Problem problem{Severity::kWarning, "broken_link", name + " is broken", "check routes and firewalls between them"};
    if (is_slow) {
      problem.kind = "slow_link";
      problem.text = link->relay() != 0
                         ? name + " is very slow, or fails repeatedly"
                         : fmt::format("{} has a round trip of {} ms", name, link->round_trip_us() / 1000);
    }
    if (link->relay() != 0) {
      problem.text += fmt::format("; store {} relays", link->relay());
    } else if (!is_slow) {
      problem.severity = Severity::kCritical;
      problem.text += ", and no store relays";
    }
    problems.push_back(std::move(problem));
  }
}

/// The other stores that answer now but may not be counted on, each with the reason.
using Unreliable = std::map<StoreId, std::string_view>;

Unreliable UnreliableFor(const ClusterFindings& findings, StoreId store, Departure departure) {
  Unreliable unreliable;
  for (const StoreFindings& other : findings.stores) {
    if (other.overview.store == store || other.activity() == nullptr) continue;
    const clusterpb::Fitness& fitness = other.process->fitness();
    const bool rebuilds = other.activity()->rebuilds_damaged() && !other.activity()->rebuild_postponed();
    if (departure == Departure::kStop && fitness.damaged() && rebuilds) {
      unreliable[other.overview.store] = "is damaged, and about to be rebuilt";
    }
    if (departure == Departure::kRebuild && fitness.maintenance())
      unreliable[other.overview.store] = "is in maintenance";
  }
  return unreliable;
}

void CheckMajority(const RegionGroup& group, StoreId store, const Unreliable& unreliable,
                   std::vector<std::string>& obstacles) {
  size_t left = group.useful.size() - group.useful.count(store);
  std::string reasons = Absentees(group);
  for (const auto& [other, reason] : unreliable) {
    if (!group.useful.contains(other)) continue;
    --left;
    reasons += fmt::format("; store {} {}", other.value(), reason);
  }
  if (2 * left > group.voters.size()) return;
  obstacles.push_back(fmt::format("{} would keep {} of {} voters{}", group.Name(), left, group.voters.size(), reasons));
}

/// A store that no other one could replace as a relay holds the cluster together.
void CheckRelaying(const ClusterFindings& findings, StoreId store, const Unreliable& unreliable,
                   std::vector<std::string>& obstacles) {
  const Links links = LinksOf(findings);
  const auto works = [&links](uint64_t from, uint64_t to) {
    const auto link = links.find({from, to});
    return link != links.end() && link->second->works();
  };
  std::set<std::pair<uint64_t, uint64_t>> broken;
  for (const auto& [ends, link] : links) {
    if ((!link->works() || link->relay() != 0) && ends.first != store.value() && ends.second != store.value()) {
      broken.insert(std::minmax(ends.first, ends.second));
    }
  }
  for (const std::pair<uint64_t, uint64_t>& ends : broken) {
    const auto could_relay = [&](const StoreFindings& other) {
      const uint64_t relay = other.overview.store.value();
      return relay != store.value() && !unreliable.contains(other.overview.store) && works(relay, ends.first) &&
             works(relay, ends.second);
    };
    if (std::ranges::any_of(findings.stores, could_relay)) continue;
    obstacles.push_back(fmt::format("the link between stores {} and {} is broken, and no other store could relay",
                                    ends.first, ends.second));
  }
}

void CheckClocks(const ClusterFindings& findings, Problems& problems) {
  std::vector<std::pair<uint64_t, uint64_t>> clocks;
  for (const StoreFindings& store : findings.stores) {
    if (store.process) clocks.emplace_back(store.process->wall_ms(), store.overview.store.value());
  }
  if (clocks.empty()) return;
  std::ranges::sort(clocks);
  const uint64_t median_ms = clocks[(clocks.size() - 1) / 2].first;
  for (const auto& [wall_ms, store] : clocks) {
    const uint64_t off_ms = std::max(wall_ms, median_ms) - std::min(wall_ms, median_ms);
    if (off_ms <= kWrongClockMs + static_cast<uint64_t>(findings.asked_for / milliseconds(1))) continue;
    problems.push_back({Severity::kWarning, "wrong_clock",
                        fmt::format("the clock of store {} is {} s {} the others", store, (off_ms + 500) / 1000,
                                    wall_ms > median_ms ? "ahead of" : "behind"),
                        "synchronise it, as docs/operate/deployment.md describes"});
  }
}

void CheckZones(const ClusterFindings& findings, const ReplicaCensus& census, Problems& problems) {
  std::map<StoreId, std::string> zone_of;
  std::set<std::string> zones;
  for (const StoreFindings& store : findings.stores) {
    if (store.activity() == nullptr || store.activity()->zone().empty()) continue;
    zones.insert(zone_of[store.overview.store] = store.activity()->zone());
  }
  if (zones.size() < 2) return;
  for (const RegionGroup& group : Merged(census.groups)) {
    std::map<std::string, size_t> voters;
    for (const StoreId voter : group.voters) {
      if (zone_of.contains(voter)) ++voters[zone_of.at(voter)];
    }
    for (const auto& [zone, count] : voters) {
      if (2 * count < group.voters.size() || group.voters.size() < 3 || group.joint) continue;
      const char* remedy = group.placement_driver ? "move a member to another zone with `ctl member replace`"
                                                  : "`ctl region why` explains what keeps them together";
      problems.push_back({Severity::kWarning, "majority_in_one_zone",
                          fmt::format("zone {} has {} of {} voters of {}, and its loss would be an outage",
                                      Printable(zone), count, group.voters.size(), group.Name()),
                          zones.size() < 3 ? "add stores in a third zone" : remedy});
    }
  }
}

}  // namespace

std::string_view SeverityName(Severity severity) {
  switch (severity) {
    case Severity::kNotice: return "notice";
    case Severity::kWarning: return "warning";
    case Severity::kCritical: return "critical";
  }
  ORRERY_UNREACHABLE("unknown severity");
}

std::vector<Problem> Diagnose(const ClusterFindings& findings) {
  const ReplicaCensus census = CountReplicas(findings);
  const bool any_answers = std::ranges::any_of(findings.stores, [](const auto& store) { return store.reached.ok(); });
  Problems problems;
  for (const StoreFindings& store : findings.stores) {
    CheckPresence(store, census, any_answers, problems);
    if (!store.process) continue;
    CheckFitness(store.overview.store.value(), store.process->fitness(), problems);
    CheckResources(store.overview.store.value(), store.process->activity(), problems);
    if (store.activity() != nullptr) CheckDamage(findings, store, problems);
  }
  CheckListedStores(findings, problems);
  CheckReplicas(findings, census, problems);
  const auto is_new = [](const StoreFindings& store) { return store.activity() != nullptr || !store.reached.ok(); };
  const auto holds_data = [](const RegionGroup& group) { return !group.placement_driver; };
  if (any_answers && std::ranges::all_of(findings.stores, is_new) && census.leaderless == 0 &&
      std::ranges::none_of(census.groups, holds_data)) {
    problems.push_back({Severity::kCritical, "no_regions", "no store that answers holds a region",
                        "a new cluster needs `ctl init`, and as many stores as placement.replicas; if this one has "
                        "held data, bring back its other stores instead"});
  }
  CheckPdTolerance(findings, census, problems);
  std::ranges::move(DiagnoseSettings(findings), std::back_inserter(problems));
  std::ranges::move(DiagnoseAddresses(findings), std::back_inserter(problems));
  std::ranges::move(DiagnoseMachines(findings), std::back_inserter(problems));
  CheckLinks(findings, problems);
  CheckClocks(findings, problems);
  CheckZones(findings, census, problems);
  std::ranges::move(DiagnoseUnfinishedWork(findings), std::back_inserter(problems));
  std::ranges::stable_sort(problems, std::greater(), &Problem::severity);
  return problems;
}

std::vector<std::string> ObstaclesToStopping(const ClusterFindings& findings, StoreId store, Departure departure) {
  std::vector<std::string> obstacles;
  const Unreliable unreliable = UnreliableFor(findings, store, departure);
  const ReplicaCensus census = CountReplicas(findings);
  if (!findings.pd_reached.ok()) obstacles.emplace_back("the placement driver does not answer");
  // Only its leader describes the placement driver's group, unless that runs 0.2.0 or earlier.
  const StoreFindings* const driver = findings.Find(findings.pd_leader);
  const bool is_old_pd = driver != nullptr && driver->reached.ok() && driver->activity() == nullptr;
  if (findings.has_pd && findings.pd_reached.ok() && !is_old_pd &&
      std::ranges::none_of(census.groups, &RegionGroup::placement_driver)) {
    obstacles.emplace_back("no leader reports the state of the placement driver");
  }
  if (census.groups.empty()) obstacles.emplace_back("no store reports the state of its regions");
  uint64_t unseen = census.leaderless;
  for (const RegionGroup& group : Merged(census.groups)) {
    if (!group.led && !group.placement_driver) unseen -= std::min(unseen, group.regions);
    if (!group.voters.contains(store)) continue;
    if (!group.led) {
      obstacles.push_back("no leader for " + group.Name() + Absentees(group));
    } else if (group.joint) {
      obstacles.push_back("the voters of " + group.Name() + " are changing");
    } else {
      CheckMajority(group, store, unreliable, obstacles);
    }
  }
  if (unseen > 0) obstacles.push_back(fmt::format("no leader reports {} of the regions", unseen));
  // The census only counts regions, so one that was split off a moment ago can stand in for one that nobody reports.
  if (obstacles.empty()) {
    for (const RegionGroup& group : Merged(ListedRegions(findings))) {
      if (group.voters.contains(store)) CheckMajority(group, store, unreliable, obstacles);
    }
  }
  CheckRelaying(findings, store, unreliable, obstacles);
  return obstacles;
}

}  // namespace orrery
