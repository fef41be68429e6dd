#include "faults/inject/region_operator.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "api/cluster_api.h"
#include "api/keys/keys.h"
#include "api/region.h"
#include "client/settings_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr Duration kPatience = seconds(10);
/// The merges of drawn pairs are many, and would otherwise queue up until the faults have ended.
constexpr Duration kPairPatience = seconds(2);
constexpr Duration kLookAgain = milliseconds(200);
/// How often a region is split between rows that it has, not right behind its border.
constexpr double kBetweenRowsShare = 0.8;
constexpr uint64_t kRowsMax = 100;
/// How often the members of a region are changed in the moment in which it is split.
constexpr double kMembersTooShare = 0.4;

Deadline DeadlineOf(ClientHost& host) {
  return Deadline::After(host.runtime().clock.Now(), kPatience);
}

/// Where the region may be divided. If it has no rows, or by draw, one of both parts gets none.
Bytes DrawBorder(ClientHost& host, const Region& region, const Random& draw) {
  const bool raw = region.begin < Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)));
  const Result<RowKeyParts> begin = ParseRowKey(region.begin);
  const Bytes first = begin.ok() ? begin->user_key : Bytes();
  Bytes key = first;
  if (raw && draw.Split("between rows").Chance(kBetweenRowsShare)) {
    const auto limit = static_cast<uint32_t>(1 + draw.Split("row").Below(kRowsMax));
    const ScanRequest request{.start = first, .end = std::nullopt, .limit = limit, .keys_only = true};
    const Result<ScanResponse> rows = host.kv().Scan(request, DeadlineOf(host));
    if (rows.ok() && !rows->pairs.empty()) key = rows->pairs.back().key;
  }
  if (key == first) key.push_back('\1');
  return RowKey(raw ? KeyMode::kRaw : KeyMode::kTransactional, begin.ok() ? begin->keyspace : Keyspace(), key);
}

void Halve(ClientHost& host, const Region& region) {
  const RegionWish request{.kind = RegionWish::Kind::kSplit, .region = region.id};
  host.pd().ChangeRegion(request, DeadlineOf(host)).IgnoreError();  // It may not be possible.
}

void Compact(ClientHost& host, const Region& region) {
  const Bytes request = Encode(ChecksumRequest{.region = region.id});
  for (const RegionMember& member : region.members) {
    const Deadline soon = Deadline::After(host.runtime().clock.Now(), seconds(1));
    host.rpc().Call(Endpoint{NodeIdOf(member.life.store)}, KvMethod::kCompactLog, request, soon).status().IgnoreError();
  }
}

/// The regions that may be merged into the next one. If some need no move of replicas first, only those.
std::vector<const Region*> Mergeable(const std::map<RegionId, Region>& regions) {
  std::map<ByteView, const Region*> by_begin;
  for (const auto& [id, region] : regions) by_begin[region.begin] = &region;
  std::vector<const Region*> all;
  std::vector<const Region*> ready;
  for (const auto& [id, region] : regions) {
    const auto next = by_begin.find(region.end);
    if (!MayMergeAt(region.end) || next == by_begin.end()) continue;
    all.push_back(&region);
    const Region& target = *next->second;
    const auto is_there = [&](const RegionMember& member) { return target.MemberOn(member.life.store) != nullptr; };
    if (std::ranges::all_of(region.members, is_there)) ready.push_back(&region);
  }
  return ready.empty() ? all : ready;
}

/// As `ctl region merge`, with less patience.
void Merge(ClientHost& host, const Region& region, Duration patience) {
  const Deadline deadline = host.DeadlineIn(patience);
  const RegionWish wish{.kind = RegionWish::Kind::kMerge, .region = region.id};
  while (!deadline.PassedAt(host.runtime().clock.Now())) {
    const StatusCode code = host.pd().ChangeRegion(wish, deadline).code();
    if (code == StatusCode::kNotFound || code == StatusCode::kInvalidArgument) return;
    host.runtime().scheduler.SleepFor(kLookAgain);
  }
}

void TunePlacement(ClientHost& host, Random draw) {
  const auto one_of = [&draw](std::vector<std::string> values) { return values[draw.Below(values.size())]; };
  const ClusterSettings changes = {{"adapt_raw", "true"},
                                   {"merge_after_ms", one_of({"2000", "10000"})},
                                   {"merge_bytes", one_of({"0", "4000", "1000000"})},
                                   {"hot_requests", one_of({"0", "1", "2", "5", "20", "100"})}};
  if (!ChangeSettings(host.pd(), changes, DeadlineOf(host)).ok()) return;
  ORRERY_PROBE(host.runtime().probes, "faults.operator.placement_tuned");
}

void CompactEngines(ClientHost& host, const Region& region) {
  clusterpb::CompactRequest request;
  request.set_start(true);
  for (const RegionMember& member : region.members) {
    const Endpoint store{NodeIdOf(member.life.store)};
    if (host.rpc()
            .Call(store, ClusterMethod::kCompact, request.SerializeAsString(), host.DeadlineIn(seconds(1)))
            .ok()) {
      ORRERY_PROBE(host.runtime().probes, "faults.operator.compaction_started");
    }
  }
}

/// Ends a drain, if there is one. False if the store was removed.
bool Keep(ClientHost& host, StoreId store) {
  while (true) {
    const Status kept = host.pd().ChangeStore(PdMethod::kKeepStore, store, DeadlineOf(host));
    if (kept.ok() || kept.code() == StatusCode::kNotFound) return kept.ok();
    host.runtime().scheduler.SleepFor(kLookAgain);
  }
}

}  // namespace

std::optional<Region> RegionOperator::Choose(const FaultEntry& fault) const {
  const std::map<RegionId, Region>& regions = cluster_.oracle().region_laws().regions();
  if (regions.empty()) return std::nullopt;
  const auto latest = regions.find(cluster_.oracle().latest_region());
  if (fault.how == "latest" && latest != regions.end()) return latest->second;
  if (fault.how == "pair") {
    const std::vector<const Region*> sources = Mergeable(regions);
    if (!sources.empty()) return *sources[static_cast<uint64_t>(fault.amount) % sources.size()];
  }
  const auto which = static_cast<uint64_t>(fault.amount) % regions.size();
  return std::next(regions.begin(), static_cast<std::ptrdiff_t>(which))->second;
}

void RegionOperator::Run(const FaultEntry& fault, Body body) {
  ++under_way_;
  cluster_.RunOnOperator({"region operation", Hash64(fault.id)}, [this, body = std::move(body)](ClientHost& host) {
    body(host);
    --under_way_;
  });
}

Status RegionOperator::Begin(const FaultEntry& fault) {
  const Random draw = Random(static_cast<uint64_t>(fault.amount)).Split("region operation");
  if (fault.kind == FaultKind::kDrainStore) {
    const StoreId store = StoreOf(fault.targets.at(0));
    Run(fault, [this, store, lasts = fault.lasts](ClientHost& host) { Drain(host, store, lasts); });
    return Status::Ok();
  }
  if (fault.kind == FaultKind::kMaintenance) {
    ORRERY_RETURN_IF_ERROR(maintenance_.Claim(StoreOf(fault.targets.at(0))));
    Run(fault, [this, fault](ClientHost& host) { maintenance_.Perform(host, fault); });
    return Status::Ok();
  }
  if (fault.kind == FaultKind::kRemoveStore) {
    const StoreId store = StoreOf(fault.targets.at(0));
    if (cluster_.KnownToClients(store)) return Status(StatusCode::kConflict, "it holds the placement driver");
    if (!cluster_.MayLeave(store)) return Status(StatusCode::kConflict, "too few stores would be left");
    cluster_.SetLeaving(store);
    Run(fault, [this, store](ClientHost& host) { Remove(host, store); });
    return Status::Ok();
  }
  const std::optional<Region> region = Choose(fault);
  if (!region) return Status(StatusCode::kConflict, "there is no region yet");
  // Until each part of a split has a leader nothing else may be done to the region's members: somebody tries.
  if (fault.kind == FaultKind::kSplitRegion && draw.Split("members, too").Chance(kMembersTooShare)) {
    FaultEntry other = fault;
    other.id += "/members";  // Fibers are told apart by their names.
    Run(other, [this, region = *region, draw](ClientHost& host) { ChangeMembers(host, region, draw); });
  }
  const Duration merge_patience = fault.how == "pair" ? kPairPatience : kPatience;
  Run(fault, [this, kind = fault.kind, region = *region, draw, merge_patience](ClientHost& host) {
    switch (kind) {
      case FaultKind::kSplitRegion: return Split(host, region, draw);
      case FaultKind::kTransferRegion: return Transfer(host, region, draw);
      case FaultKind::kMoveReplica: return Move(host, region, draw);
      case FaultKind::kChangeReplicas: return ChangeMembers(host, region, draw);
      case FaultKind::kMergeRegion: return Merge(host, region, merge_patience);
      case FaultKind::kTunePlacement: return TunePlacement(host, draw);
      case FaultKind::kCompactEngine: return CompactEngines(host, region);
      case FaultKind::kHalveRegion: return Halve(host, region);
      case FaultKind::kCompactRegion: return Compact(host, region);
      case FaultKind::kReaddReplica: return Readd(host, region, draw);
      default: ORRERY_UNREACHABLE(FaultName(kind));
    }
  });
  return Status::Ok();
}

std::vector<StoreId> RegionOperator::Others(const Region& region) const {
  std::vector<StoreId> others;
  for (const StoreId store : cluster_.stores()) {
    if (region.MemberOn(store) == nullptr) others.push_back(store);
  }
  return others;
}

void RegionOperator::Split(ClientHost& host, const Region& region, const Random& draw) const {
  const Bytes border = DrawBorder(host, region, draw);
  const Result<uint64_t> id = host.pd().GetIds(1, DeadlineOf(host));
  if (!id.ok()) return;
  host.admin().Split(border, RegionId(*id), DeadlineOf(host)).IgnoreError();  // It may not be possible.
}

void RegionOperator::Transfer(ClientHost& host, const Region& region, Random draw) const {
  if (region.members.empty()) return;
  const StoreId leader = cluster_.oracle().LeaderOf(region.id);
  const StoreId to = region.members[draw.Below(region.members.size())].life.store;
  if (!leader.valid()) return;
  const Bytes request = Encode(TransferLeaderRequest{.region = region.id, .to_store = to});
  host.rpc()
      .Call(Endpoint{NodeIdOf(leader)}, KvMethod::kTransferLeader, request, DeadlineOf(host))
      .status()
      .IgnoreError();  // It may not be possible.
}

void RegionOperator::Move(ClientHost& host, const Region& region, Random draw) const {
  const std::vector<StoreId> others = Others(region);
  if (others.empty() || region.members.empty()) return;
  const StoreId from = region.members[draw.Below(region.members.size())].life.store;
  const StoreId to = others[draw.Below(others.size())];
  const RegionWish wish{.kind = RegionWish::Kind::kMove, .region = region.id, .from = from, .to = to, .keys = {}};
  host.pd().ChangeRegion(wish, DeadlineOf(host)).IgnoreError();  // It may not be possible.
}

/// Behind the placement driver's back, which has to put up with it: a member comes or goes.
void RegionOperator::ChangeMembers(ClientHost& host, const Region& region, Random draw) {
  const std::vector<StoreId> others = Others(region);
  if (region.members.empty()) return;
  StoreId joins;
  StoreId leaves;
  if (!others.empty() && draw.Chance(0.5)) {
    joins = others[draw.Below(others.size())];
  } else if (region.members.size() >= 3) {  // One copy is too few to lose another.
    leaves = region.members[draw.Below(region.members.size())].life.store;
  }
  AskForChange(host, region.id, joins, leaves).IgnoreError();  // It may not be possible.
}

void RegionOperator::Readd(ClientHost& host, const Region& region, Random draw) {
  if (region.members.size() < 3) return;
  const StoreId store = region.members[draw.Below(region.members.size())].life.store;
  if (!AskForChange(host, region.id, StoreId(), store).ok()) return;
  cluster_.OnBetweenChanges(region.id);
  AskForChange(host, region.id, store, StoreId()).IgnoreError();  // Else the placement driver adds one.
}

Status RegionOperator::AskForChange(ClientHost& host, RegionId region, StoreId joins, StoreId leaves) {
  const StoreId leader = cluster_.oracle().LeaderOf(region);
  if (!leader.valid()) return Status(StatusCode::kUnavailable, "there is no leader");
  // What the region's members are as of now: a copy of the request that comes late changes nothing.
  ORRERY_ASSIGN_OR_RETURN(const ChecksumResponse now, host.admin().ChecksumOf(leader, region, DeadlineOf(host)));
  if (!joins.valid() && !leaves.valid()) return Status::Ok();
  ChangeMembersRequest request{.region = region, .add = {}, .remove = {}, .as_of = now.applied};
  if (joins.valid()) {
    ORRERY_ASSIGN_OR_RETURN(const IdentifyResponse identity, host.admin().Identify(joins, DeadlineOf(host)));
    request.add.push_back({.store = joins, .incarnation = identity.incarnation, .address = identity.address});
  }
  if (leaves.valid()) {
    if (!cluster_.TryShrink(region)) return Status(StatusCode::kConflict, "a store is damaged");
    request.remove.push_back(leaves);
  }
  if (removals_.contains(joins)) return Status(StatusCode::kConflict, "the store is being removed");
  ++additions_[joins];
  const Status changed =
      host.rpc().Call(Endpoint{NodeIdOf(leader)}, KvMethod::kChangeMembers, Encode(request), DeadlineOf(host)).status();
  --additions_[joins];
  return changed;
}

bool RegionOperator::MayHaveOwnAddition(StoreId store) const {
  const auto under_way = additions_.find(store);
  if (under_way == additions_.end()) return false;
  const auto names_it = [store](const auto& each) { return each.second.MemberOn(store) != nullptr; };
  return under_way->second > 0 || std::ranges::any_of(cluster_.oracle().region_laws().regions(), names_it);
}

/// Goes on after the faults have ended: the run fails if the store never becomes empty.
void RegionOperator::Remove(ClientHost& host, StoreId store) {
  while (true) {
    const Status drained = host.pd().ChangeStore(PdMethod::kDrainStore, store, DeadlineOf(host));
    if (drained.code() != StatusCode::kConflict && !MayHaveOwnAddition(store)) {
      removals_.insert(store);
      if (host.pd().ChangeStore(PdMethod::kRemoveStore, store, DeadlineOf(host)).ok()) break;
    }
    // Another drain may have been left behind by a late copy of its request.
    if (drained.code() == StatusCode::kConflict && stopped_) {
      for (const StoreId other : cluster_.Holders()) Keep(host, other);
    }
    host.runtime().scheduler.SleepFor(kLookAgain);
  }
  ORRERY_PROBE(host.runtime().probes, "faults.operator.store_removed");
  cluster_.world().Schedule(cluster_.world().Now(), "switch off/store" + ToString(store), [this, store] {
    cluster_.oracle().OnStoreRemoved(store);
    cluster_.SwitchOff(store);
  });
}

void RegionOperator::Drain(ClientHost& host, StoreId store, Duration lasts) const {
  const Instant until = host.runtime().clock.Now() + lasts;
  const Status asked = host.pd().ChangeStore(PdMethod::kDrainStore, store, DeadlineOf(host));
  if (asked.code() == StatusCode::kConflict) return;  // Too few others would be left.
  while (!stopped_ && host.runtime().clock.Now() < until) host.runtime().scheduler.SleepFor(kLookAgain);
  Keep(host, store);
}

void RegionOperator::DrainForGood(StoreId store) {
  cluster_.RunOnOperator({"drain", store.value()}, [store, stores = cluster_.Holders()](ClientHost& host) {
    // A store may be draining though whoever asked for it was refused: an earlier copy of the request came late.
    for (const StoreId other : stores) {
      if (other != store) Keep(host, other);
    }
    while (store.valid() && !host.pd().ChangeStore(PdMethod::kDrainStore, store, DeadlineOf(host)).ok()) {
      host.runtime().scheduler.SleepFor(kLookAgain);
    }
  });
}

}  // namespace orrery::faults
