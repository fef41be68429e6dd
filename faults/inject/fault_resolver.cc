#include "faults/inject/fault_resolver.h"
#include "faults/inject/port_stranger.h"
#include "faults/scenario/knobs.h"

#include <algorithm>
#include <iterator>

#include "api/methods.h"
#include "faults/inject/low_memory.h"
#include "runtime/rpc/rpc_types.h"

namespace orrery::faults {
namespace {

constexpr int64_t kHourNanos = 3'600'000'000'000;
constexpr uint64_t kRoomBytesMax = 20'000;
constexpr uint64_t kDiskOperationsMax = 60;
constexpr uint64_t kLogSyncsMax = 30;
constexpr uint64_t kOtherSyncsMax = 4;
constexpr int64_t kThinnestBytesPerSecond = 16'000;
constexpr uint64_t kThinLinkDoublings = 7;
/// The region that changed last is usually the last of its kind, which cannot be merged.
constexpr double kMergeablePairShare = 0.85;

/// Half of the draws take one that nearly every run sends all the time.
uint16_t AnyMethod(Random& random) {
  constexpr RpcMethod kFrequent[] = {
      PdMethod::kStoreHeartbeat,   PdMethod::kRegionHeartbeat,    PdMethod::kTimestamps,
      ClusterMethod::kReportStore, ClusterMethod::kReportRegions, KvMethod::kRegions,
      TxnDriverMethod::kGarbage,   StoreMethod::kKvCommit,        StoreMethod::kKvCheckTxnStatus};
  if (random.Chance(0.5)) return kFrequent[random.Below(std::size(kFrequent))].number();
  return kMethodTable[random.Below(std::size(kMethodTable))].number;
}

/// A store without a zone is alone in its own.
std::vector<NodeId> ZoneOf(const SimCluster& cluster, StoreId member) {
  const std::string zone = cluster.LabelsOf(member)["zone"];
  std::vector<NodeId> nodes;
  for (const StoreId store : cluster.stores()) {
    if (zone.empty() ? store == member : cluster.LabelsOf(store)["zone"] == zone) nodes.push_back(NodeIdOf(store));
  }
  return nodes;
}

}  // namespace

ClusterOracle::Seen FaultResolver::SeenOf(Moment moment) const {
  std::string_view probe;
  if (moment == Moment::kPin) probe = "region.snapshot.wanted";
  if (moment == Moment::kNewLog) probe = "sim.disk.log_switched";
  if (moment == Moment::kSplit) probe = "region.split.applied";
  if (moment == Moment::kPrewrite) probe = "server.txn.prewritten";
  if (moment == Moment::kCommit) probe = "server.txn.committed";
  if (moment == Moment::kCollect) probe = "server.garbage.swept";
  if (moment == Moment::kIngest) probe = "storage.import.ingested";
  if (moment == Moment::kPortion) probe = "region.apply.portion";
  if (moment == Moment::kRare) probe = sim::kAnyRareProbe;
  if (probe.empty()) return cluster_.oracle().SeenOf(moment);
  const sim::ProbeSighting sighting = cluster_.world().SightingOf(probe);
  return {.count = sighting.count, .where = StoreOf(sighting.where)};
}

std::optional<FaultEntry> FaultResolver::Resolve(FaultKind kind, Random random, Duration lasts) const {
  FaultEntry fault;
  fault.kind = kind;
  if (FaultFieldsOf(kind).lasts) fault.lasts = lasts;
  bool found = false;
  switch (FamilyOf(kind)) {
    case FaultFamily::kNetwork: found = ResolveNetwork(fault, random, lasts); break;
    case FaultFamily::kProcess: found = ResolveProcess(fault, random, lasts); break;
    case FaultFamily::kDisk: found = ResolveDisk(fault, random); break;
    case FaultFamily::kClock: found = ResolveClock(fault, random); break;
    case FaultFamily::kOperator: found = ResolveMembership(fault, random); break;
  }
  return found ? std::optional(fault) : std::nullopt;
}

bool FaultResolver::TakeAim(FaultEntry& fault, Aim aim, StoreId there) const {
  ORRERY_ASSERT(LimitsOf(fault.kind).aims);
  const StoreId victim = aim == Aim::kThere       ? there
                         : aim == Aim::kLeader    ? cluster_.oracle().LeaderOf(cluster_.oracle().latest_region())
                         : aim == Aim::kPlacement ? cluster_.oracle().LeaderOf(kPdRegion)
                                                  : cluster_.oracle().deposed();
  // Clients and offline commands share code with the stores, so a moment can come in one of them.
  if (std::ranges::count(cluster_.stores(), victim) == 0) return false;
  if (fault.kind == FaultKind::kPartitionOneWay) return PartOneWay(fault, victim);
  fault.targets = {NodeIdOf(victim)};
  const FaultFields& fields = FaultFieldsOf(fault.kind);
  if (fields.others == FaultFields::Nodes::kOneStore) return fault.others != fault.targets;
  if (fields.others == FaultFields::Nodes::kSomeNodes) fault.others = OthersThan(victim);
  return true;
}

/// Alone on the side that the draw put it on: it hears no other store, or no other store hears it.
bool FaultResolver::PartOneWay(FaultEntry& fault, StoreId victim) const {
  const bool unheard = std::count(fault.targets.begin(), fault.targets.end(), NodeIdOf(victim)) > 0;
  const std::vector<NodeId> alone = {NodeIdOf(victim)};
  const std::vector<NodeId> others = OthersThan(victim);
  fault.targets = unheard ? alone : others;
  fault.others = unheard ? others : alone;
  return !others.empty();
}

std::vector<NodeId> FaultResolver::OthersThan(StoreId victim) const {
  std::vector<NodeId> others;
  for (const StoreId store : cluster_.stores()) {
    if (store != victim) others.push_back(NodeIdOf(store));
  }
  return others;
}

bool FaultResolver::ResolveNetwork(FaultEntry& fault, Random& random, Duration lasts) const {
  switch (fault.kind) {
    case FaultKind::kSwizzleClog: Swizzle(fault, random, lasts); return true;
    case FaultKind::kFadingLeader: return Fade(fault, random, lasts);
    case FaultKind::kPartitionHalves:
    case FaultKind::kPartitionOneWay: return Halves(fault, random);
    case FaultKind::kPartitionRing: return true;
    case FaultKind::kDelayedDuplicates: Resets(fault, random, lasts); return true;
    default: break;
  }
  const StoreId victim = LeaderOrAny(random);
  const StoreId other = AnyStore(random);
  fault.targets = {NodeIdOf(victim)};
  if (fault.kind == FaultKind::kSlowLink) fault.amount = random.Between(10, 1000);
  if (fault.kind == FaultKind::kThinLink) fault.amount = kThinnestBytesPerSecond << random.Below(kThinLinkDoublings);
  if (fault.kind == FaultKind::kDropRegion) {
    const RegionId latest = cluster_.oracle().latest_region();
    const bool hits_latest = latest.valid() && random.Split("latest").Chance(0.5);
    fault.amount = static_cast<int64_t>((hits_latest ? latest : AnyRegion(random)).value());
  }
  if (fault.kind == FaultKind::kDropMethod) fault.amount = AnyMethod(random);
  if (fault.kind == FaultKind::kStranger) {
    const std::vector<std::string_view>& how = FaultFieldsOf(fault.kind).how;
    const bool at_ports = !ClientPortsOf(cluster_, victim).empty() && random.Split("ports").Chance(0.5);
    fault.how = at_ports ? how.back() : how[random.Split("how").Below(how.size() - 1)];
    fault.amount = static_cast<int64_t>(random.Split("garbage").NextU64() >> 1);
  }
  switch (FaultFieldsOf(fault.kind).others) {
    case FaultFields::Nodes::kNone: return true;
    case FaultFields::Nodes::kOneStore: fault.others = {NodeIdOf(other)}; return other != victim;
    case FaultFields::Nodes::kSomeNodes: break;  // All the others.
  }
  fault.others = OthersThan(victim);
  return !fault.others.empty();
}

void FaultResolver::Swizzle(FaultEntry& fault, const Random& random, Duration lasts) const {
  // Clogged one after the other over the first half, released in an order of its own over the second.
  for (const StoreId store : cluster_.stores()) {
    Random draw = random.Split(store.value());
    if (!draw.Chance(0.6)) continue;
    const Duration half = lasts / 2;
    const Duration begin(draw.Between(0, half.count()));
    const Duration end = half + Duration(draw.Between(0, half.count()));
    fault.steps.push_back(FaultStep{.after = begin, .store = store, .until = end});
  }
}

/// Half of the followers lose the leader early, so that their patience is over when one more loses it and restarts: a
/// quorum without the leader, whose lease rests on the last one's word.
bool FaultResolver::Fade(FaultEntry& fault, Random& random, Duration lasts) const {
  const RegionId region = AnyRegion(random);
  const StoreId leader = cluster_.oracle().LeaderOf(region);
  const std::set<StoreId> members = cluster_.ReplicasOf(region);
  if (!leader.valid() || !members.contains(leader)) return false;
  std::vector<StoreId> followers;
  for (const StoreId store : members) {
    if (store != leader) followers.push_back(store);
  }
  const size_t early = members.size() / 2;
  if (early == 0 || followers.size() <= early) return false;
  for (size_t i = 0; i <= early; ++i) {
    std::swap(followers[i], followers[i + random.Split("follower").Split(i).Below(followers.size() - i)]);
    Random draw = random.Split("step").Split(i);
    const bool last = i == early;
    const int64_t low = last ? lasts.count() / 3 : 0;
    const int64_t high = last ? lasts.count() * 3 / 4 : lasts.count() / 4;
    const Duration after(draw.Between(low, high));
    fault.steps.push_back(FaultStep{.after = after, .store = followers[i], .until = lasts});
  }
  fault.targets = {NodeIdOf(leader)};
  fault.others = {NodeIdOf(followers[early])};
  return true;
}

bool FaultResolver::Halves(FaultEntry& fault, Random& random) const {
  for (const NodeId node : cluster_.world().nodes()) {
    (random.Chance(0.5) ? fault.targets : fault.others).push_back(node);
  }
  return !fault.targets.empty() && !fault.others.empty();
}

void FaultResolver::Resets(FaultEntry& fault, const Random& random, Duration lasts) const {
  for (const StoreId store : cluster_.stores()) {
    for (const StoreId peer : cluster_.stores()) {
      if (store >= peer) continue;
      Random draw = random.Split(store.value()).Split(peer.value());
      const Duration at(draw.Between(0, lasts.count()));
      fault.steps.push_back(FaultStep{.after = at, .store = store, .peer = peer});
    }
  }
}

bool FaultResolver::ResolveProcess(FaultEntry& fault, Random& random, Duration lasts) const {
  if (fault.kind == FaultKind::kPowerLossAll) {
    BlackOut(fault, random, lasts);
    return true;
  }
  if (fault.kind == FaultKind::kZoneOutage) {
    fault.targets = ZoneOf(cluster_, LeaderOrAny(random));
    return true;
  }
  const StoreId leader = cluster_.oracle().LeaderOf(AnyRegion(random));
  const std::optional<StoreId> victim = fault.kind == FaultKind::kRestartInLease
                                            ? (leader.valid() ? std::optional(leader) : std::nullopt)
                                            : AnyUp(random);
  if (!victim) return false;
  fault.targets = {NodeIdOf(*victim)};
  if (fault.kind == FaultKind::kCrashLoop) CrashLoop(fault, random);
  if (fault.kind == FaultKind::kLowMemory) DrawLowMemory(cluster_.shape(), random, fault);
  if (fault.kind == FaultKind::kSlowStore) {
    const std::vector<std::string_view>& how = FaultFieldsOf(fault.kind).how;
    fault.how = how[random.Below(how.size())];
  }
  return true;
}

void FaultResolver::BlackOut(FaultEntry& fault, const Random& random, Duration lasts) const {
  for (const StoreId store : cluster_.stores()) {
    Random draw = random.Split(store.value());
    const Duration back(draw.Between(0, lasts.count()));
    fault.steps.push_back(FaultStep{.after = back, .store = store});
  }
}

void FaultResolver::CrashLoop(FaultEntry& fault, Random& random) const {
  const int64_t times = random.Between(2, 6);
  Duration at{0};
  for (int64_t i = 0; i < times; ++i) {
    at += Duration(random.Between(1'000'000, 1'000'000'000));
    const bool power = random.Chance(0.5);
    fault.steps.push_back(FaultStep{.after = at, .how = power ? "power_loss" : "process_kill"});
  }
}

/// From a third of the reserve to a little more than all of it.
void FaultResolver::LowSpace(FaultEntry& fault, Random& random) const {
  const uint64_t reserve = std::max(cluster_.shape().options.reserve_bytes, kSimulatedReserveBytes);
  const auto room = static_cast<int64_t>(reserve / 3 + random.Below(reserve));
  fault.amount = std::min(room, FaultFieldsOf(fault.kind).amount.max);
  if (random.Chance(0.5)) return;
  fault.targets.clear();
  for (const StoreId store : cluster_.stores()) fault.targets.push_back(NodeIdOf(store));
}

bool FaultResolver::ResolveDisk(FaultEntry& fault, Random& random) const {
  const bool member = fault.kind == FaultKind::kBitFlip || fault.kind == FaultKind::kRottenSectors ||
                      fault.kind == FaultKind::kDirectorySyncError;
  const StoreId victim = member ? AnyMember(random) : LeaderOrAny(random);
  fault.targets = {NodeIdOf(victim)};
  switch (fault.kind) {
    case FaultKind::kFsyncError: {
      const bool manifest = random.Chance(0.1);
      const bool wal = random.Chance(0.7);
      fault.how = manifest ? "manifest" : (wal ? "wal" : "table");
      return true;
    }
    case FaultKind::kWriteError: {
      const bool whole = random.Chance(0.5);
      const bool wal = random.Chance(0.7);
      fault.how = std::string(whole ? "write_error" : "short_write") + (wal ? "_wal" : "_table");
      return true;
    }
    case FaultKind::kDiskFull: fault.amount = static_cast<int64_t>(random.Below(kRoomBytesMax)); return true;
    case FaultKind::kLowSpace: LowSpace(fault, random); return true;
    case FaultKind::kTightDisks:
      fault.targets.clear();
      fault.amount = random.Between(51, 99);
      return true;
    case FaultKind::kSlowDisk: fault.amount = random.Between(5, 200); return true;
    case FaultKind::kLateJob: {
      const uint64_t lane = random.Below(10);
      fault.how = lane < 6 ? "commit" : lane < 9 ? "background" : "read";
      return true;
    }
    case FaultKind::kBitFlip: {
      const bool wal = random.Chance(0.3);
      const bool live = random.Split("live").Chance(0.5);
      fault.how = wal ? "wal" : live ? "live_tables" : "table";
      fault.amount = static_cast<int64_t>(random.Split("flip").NextU64() >> 1);
      return true;
    }
    case FaultKind::kRottenSectors: {
      fault.how = random.Chance(0.5) ? "live_tables" : "table";
      fault.amount = static_cast<int64_t>(random.Split("rot").NextU64() >> 1);
      return true;
    }
    case FaultKind::kCrashInWrite: {
      fault.amount = static_cast<int64_t>(1 + random.Below(kDiskOperationsMax));
      fault.how = random.Chance(0.7) ? "power_loss" : "process_kill";
      return true;
    }
    case FaultKind::kCrashInSync: {
      const bool wal = random.Chance(0.7);
      const std::vector<std::string_view>& how = FaultFieldsOf(fault.kind).how;
      fault.how = wal ? "wal" : how[random.Below(how.size())];
      fault.amount = static_cast<int64_t>(1 + random.Skewed(wal ? kLogSyncsMax : kOtherSyncsMax));
      return true;
    }
    case FaultKind::kReadError: {
      constexpr int64_t kPercents[] = {1, 5, 30, 100};
      const std::vector<std::string_view>& how = FaultFieldsOf(fault.kind).how;
      fault.how = how[random.Below(how.size())];
      fault.amount = kPercents[random.Below(std::size(kPercents))];
      return true;
    }
    default: return true;
  }
}

bool FaultResolver::ResolveClock(FaultEntry& fault, Random& random) const {
  fault.targets = {NodeIdOf(LeaderOrAny(random))};
  const int64_t limit = fault.kind == FaultKind::kWallStep ? kHourNanos : kDriftPpbMax;
  fault.amount = random.Between(-limit, limit);
  // A wrong time server: only a majority's clocks move the cluster's time.
  if (fault.kind == FaultKind::kWallStep && random.Chance(0.4)) {
    fault.targets.clear();
    for (const StoreId store : cluster_.stores()) fault.targets.push_back(NodeIdOf(store));
  }
  return true;
}

bool FaultResolver::ResolveMembership(FaultEntry& fault, Random& random) const {
  if (fault.kind == FaultKind::kDrainStore || fault.kind == FaultKind::kMaintenance) {
    fault.targets = {NodeIdOf(AnyStore(random))};
    return true;
  }
  if (fault.kind == FaultKind::kRemoveStore) {
    fault.targets = {NodeIdOf(cluster_.stores().back())};  // Founders hold the placement driver.
    return true;
  }
  if (fault.kind >= FaultKind::kSplitRegion) {
    fault.how = random.Chance(0.5) ? "latest" : "any";
    if (fault.kind == FaultKind::kMergeRegion && random.Split("pair").Chance(kMergeablePairShare)) fault.how = "pair";
    fault.amount = static_cast<int64_t>(random.Split("draw").NextU64() >> 1);
    return true;
  }
  if (FaultFieldsOf(fault.kind).others == FaultFields::Nodes::kNone) {
    fault.targets = {NodeIdOf(AnyMember(random))};
    if (fault.kind == FaultKind::kReaddStore) fault.how = random.Chance(0.5) ? "up" : "down";
    return true;
  }
  const StoreId spare = AnyStore(random);
  fault.targets = {NodeIdOf(AnyMember(random))};
  fault.others = {NodeIdOf(spare)};
  return fault.targets != fault.others;
}

StoreId FaultResolver::AnyStore(Random& random) const {
  return cluster_.stores()[random.Below(cluster_.stores().size())];
}

RegionId FaultResolver::AnyRegion(const Random& random) const {
  const std::vector<RegionId> regions = cluster_.Regions();
  return regions[random.Split("region").Below(regions.size())];
}

StoreId FaultResolver::AnyMember(Random& random) const {
  const std::set<StoreId> holders = cluster_.Holders();
  const std::vector<StoreId> members(holders.begin(), holders.end());
  return members[random.Below(members.size())];
}

StoreId FaultResolver::LeaderOrAny(Random& random) const {
  const StoreId leader = cluster_.oracle().LeaderOf(AnyRegion(random));
  const bool aim = random.Chance(0.5);
  const StoreId any = AnyStore(random);
  return aim && leader.valid() ? leader : any;
}

std::optional<StoreId> FaultResolver::AnyUp(Random& random) const {
  std::vector<StoreId> up;
  for (const StoreId store : cluster_.stores()) {
    if (cluster_.world().IsUp(NodeIdOf(store))) up.push_back(store);
  }
  if (up.empty()) return std::nullopt;
  const StoreId leader = cluster_.oracle().LeaderOf(AnyRegion(random));
  const bool aim = random.Chance(0.4);
  if (aim && std::find(up.begin(), up.end(), leader) != up.end()) return leader;
  return up[random.Below(up.size())];
}

}  // namespace orrery::faults
