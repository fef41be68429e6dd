#include "server/store/store_agent.h"

#include <algorithm>
#include <utility>

#include "api/kv_api.h"
#include "api/limits.h"
#include "pd/operator.h"
#include "raft/region/peer_id.h"
#include "raft/region/region_keys.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/region_service.h"
#include "server/store/region_weight.h"
#include "server/store/version_gate.h"

namespace orrery {
namespace {

using raft::ConfChange;
using raft::ConfChangeStep;

constexpr Duration kBeat = seconds(1);
/// While regions are being changed: each step is told in answer to a report; and clients that have met a region's split
/// learn of the new ones only from the placement driver, where some ask for no longer than a second.
constexpr Duration kBusyBeat = milliseconds(200);
/// After a start, when clients wait for the first regions and their leaders.
constexpr Duration kFirstBeat = milliseconds(10);
/// One a beat.
constexpr uint32_t kRefusalsBeforeExit = 15;
constexpr TunableDuration kPatience("timeout.server.report", seconds(5), milliseconds(20));
/// A region of which nothing changes is reported this often.
constexpr TunableDuration kIdleReport("timeout.server.idle_report", seconds(10), milliseconds(100));
constexpr TunableSize kReportsAtOnce("size.server.region_reports", kRegionReportsMax);
/// A request ends with the report whose region's first and last keys bring it to so many bytes.
constexpr size_t kReportedKeyBytesMax = size_t{256} << 10;
/// Regions are split for reads in units of this part of the usual region, which is 16 MiB by default.
constexpr uint64_t kReadUnitsPerRegion = 32;
/// One answer holds all rows of a region of so many units, with room for their framing.
constexpr uint64_t kAnsweredUnits = 6;
static_assert(kDefaultSplitBytes / kReadUnitsPerRegion * kAnsweredUnits <= kAnswerBytesMax / 7 * 6);
constexpr Duration kSplitPatience = seconds(30);
constexpr size_t kJobsMax = 4;
constexpr size_t kReportedLoadsMax = 64;
/// A member that lacks more entries is not ready to vote.
constexpr uint64_t kNearEntries = 64;

const raft::Member* MemberOn(const Peer& peer, const StoreLife& life) {
  const RegionMember* member = peer.region().MemberOn(life.store);
  return member != nullptr && member->life == life ? peer.conf().Find(member->peer) : nullptr;
}

std::vector<PeerId> PendingMembers(const Peer& leader) {
  std::vector<PeerId> pending;
  for (const raft::Progress& progress : leader.raft().progress()) {
    if (progress.peer == leader.id()) continue;
    const bool follows = progress.state == raft::ProgressState::kReplicate;
    if (!follows || progress.match + kNearEntries < leader.raft().commit()) pending.push_back(progress.peer);
  }
  return pending;
}

/// The replica votes, and no earlier incarnation of its store is left in the group.
bool HasReclaimed(const Peer* peer, const StoreLife& store) {
  const raft::Member* self = peer == nullptr ? nullptr : peer->conf().Find(peer->id());
  if (self == nullptr || self->role == raft::MemberRole::kLearner) return false;
  const auto is_earlier = [&](const RegionMember& member) {
    return member.life.store == store.store && member.life != store;
  };
  return std::none_of(peer->region().members.begin(), peer->region().members.end(), is_earlier);
}

/// Counts the replicas that a placement driver may have placed here, perhaps one that has been lost since. A store that
/// has never heard from one has its replicas from an operator. If it may only have lost its file CLUSTER, its voters
/// count all the same.
uint32_t ReplicasOfAnyDriver(const Store& store, const KnownCluster& known) {
  if (known.IsProvisional(store.parts().self.store)) return 0;
  if (!known.drivers.empty()) return ShareOf(store).replicas;
  return static_cast<uint32_t>(std::ranges::count_if(store.peers(), [](const auto& each) {
    return each.first != kPdRegion && each.second->initialised() && each.second->conf().IsVoter(each.second->id());
  }));
}

}  // namespace

StoreAgent::StoreAgent(const Parts& parts)
    : parts_(parts),
      reporter_(parts.pd, parts.gate, parts.config),
      orphans_(parts.runtime, parts.store, parts.pd),
      jobs_(parts.runtime.domain, "jobs", kJobsMax),
      beat_(kBeat) {}

void StoreAgent::Start() {
  loop_ = parts_.runtime.domain.Spawn("store agent", [this] { Run(); });
}

void StoreAgent::Run() {
  const bool eager = parts_.config.options.eager_start;
  parts_.pd.set_eager(eager && parts_.known.drivers.empty());
  parts_.settings.AwaitAdmission();
  while (!Register()) {
    const bool has_waited =
        registration_.code() == StatusCode::kTimeout || registration_.code() == StatusCode::kUnknownOutcome;
    parts_.runtime.scheduler.SleepFor(eager && has_waited ? kFirstBeat : kBeat);
  }
  parts_.pd.set_eager(false);
  if (eager) beat_ = kFirstBeat;
  reports_ = parts_.runtime.domain.Spawn("region reports", [this] { RunReports(); });
  while (true) {
    ReportStore();
    ++beats_;
    beats_changed_.NotifyAll();
    // What the regions are told decides when the next beat is due, but they must not hold it up for long.
    const Deadline soon = Deadline::After(parts_.runtime.clock.Now(), kBusyBeat);
    if (!beats_changed_.AwaitUntil(soon, [this] { return reported_beats_ == beats_; })) {
      ORRERY_PROBE(parts_.runtime.probes, "server.agent.beat_passes_reports");
    }
    const Duration pause = std::min(beat_, std::exchange(busy_, false) ? kBusyBeat : kBeat);
    parts_.runtime.scheduler.SleepFor(TunableDuration("timeout.server.heartbeat", pause, milliseconds(30)).Get());
    beat_ = std::min(kBeat, beat_ * 3 / 2);
  }
}

/// One round after each heartbeat, whose answer names the leader and the regions that it wants.
void StoreAgent::RunReports() {
  while (true) {
    beats_changed_.Await([this] { return reported_beats_ < beats_; });
    const uint64_t beats = beats_;
    ReportRegions();
    orphans_.Run();
    reported_beats_ = beats;
    beats_changed_.NotifyAll();
  }
}

/// Suspends. False if it has to be tried again.
bool StoreAgent::Register() {
  const Registration self{.cluster = parts_.config.cluster,
                          .life = parts_.store.parts().self,
                          .address = parts_.config.address,
                          .doors = parts_.config.doors,
                          .labels = parts_.config.placement.labels};
  const uint32_t replicas = ReplicasOfAnyDriver(parts_.store, parts_.known);
  // Only adoption writes a file CLUSTER that names no members of the placement driver.
  const bool is_founder = parts_.known.drivers.empty() && !parts_.known.stores.empty();
  const Status registered = reporter_.Register(self, {.replicas = replicas, .is_founder = is_founder},
                                               Deadline::After(parts_.runtime.clock.Now(), kPatience.Get()));
  const bool is_news = registered.ToString() != registration_.ToString();
  registration_ = registered;
  if (registered.ok()) {
    parts_.gate.NoteRegistered();
    return true;
  }
  // Replicas that an operator has placed here count as foreign data until their regions have reported them.
  const bool awaits_reports = parts_.known.drivers.empty() && replicas > 0;
  if ((registered.code() == StatusCode::kConflict && !awaits_reports) ||
      registered.code() == StatusCode::kInvalidArgument) {
    // For good: it was removed, or goes on elsewhere with a newer directory.
    parts_.runtime.process.Exit(registered.Wrap("the placement driver refuses this store"));
    return false;
  }
  if (is_news)
    ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "placement", "not registered yet: {}", registered.ToString());
  if (registered.code() == StatusCode::kAlreadyExists) ExitIfAddressIsTaken();
  return false;
}

/// Waiting helps only while the address's owner is being drained or is about to register at another one. Suspends.
void StoreAgent::ExitIfAddressIsTaken() {
  if (++refusals_ < kRefusalsBeforeExit) return;
  const Result<PdOverview> overview = parts_.pd.Overview(Deadline::After(parts_.runtime.clock.Now(), kPatience.Get()));
  if (!overview.ok()) return;
  for (const StoreOverview& other : overview->stores) {
    if (other.store == parts_.config.store || other.address != parts_.config.address) continue;
    if (other.condition() != StoreCondition::kSilent && other.condition() != StoreCondition::kDown) continue;
    const std::string id = ToString(other.store);
    return parts_.runtime.process.Exit(
        Status(StatusCode::kAlreadyExists,
               fmt::format("{0} is the address of store {1}: to replace that store, start with --id {1} --new on an "
                           "empty directory; to add a store, give it another --address",
                           other.address, id)));
  }
}

void StoreAgent::ReportStore() {
  const StoreShare share = ShareOf(parts_.store);
  StoreReport report{.life = parts_.store.parts().self,
                     .replicas = share.replicas,
                     .leaders = share.leaders,
                     .disk_slow = parts_.disk.slow(),
                     .leader_rank = parts_.fitness.rank()};
  parts_.space.Describe(report);
  const AddressVerdicts& addresses = parts_.fitness.addresses();
  report.address_in_doubt = addresses.is_unreachable() || (addresses.is_unchecked() && share.replicas == 0);
  report.loop_full = parts_.fitness.loop_load().loop_percent() >= kFullLoopPercent;
  const Duration window = parts_.config.options.load_window;
  for (RegionLoad& load : parts_.loads.Take(parts_.runtime.clock.Now(), window, kReportedLoadsMax)) {
    const auto last = reported_.find(load.region);
    if (last == reported_.end()) continue;
    load.version = last->second.epoch.version;
    report.loads.push_back(std::move(load));
  }
  const Result<StoreOrders> orders =
      reporter_.Report(report, Deadline::After(parts_.runtime.clock.Now(), kPatience.Get()));
  if (orders.code() == StatusCode::kConflict) {
    registration_ = {StatusCode::kConflict, "this store was removed from the cluster: stop it"};
  }
  if (!orders.ok()) return;  // The next beat says it again.
  registration_ = Status::Ok();
  parts_.time.Note(MakeTimestamp(orders->clock_ms, 0), parts_.runtime.clock.Now());
  // The first regions may wait for other stores for long; when those come, this one must not be a whole beat late.
  const bool lacks_stores =
      orders->stores.size() < parts_.config.placement.replicas && ShareOf(parts_.store).replicas == 0;
  if (lacks_stores && parts_.config.options.eager_start) beat_ = std::min(beat_, kBusyBeat);
  Learn(*orders);
  for (const RegionId region : orders->wanted) reported_.erase(region);
  for (const Region& region : orders->found) Found(region);
  ReclaimDriver(*orders);
}

/// Whoever must be found again after everybody was down stands on the disk. Suspends.
void StoreAgent::Learn(const StoreOrders& orders) {
  for (const StoreAddress& store : orders.stores) {
    if (store.address.empty()) {
      parts_.runtime.addresses.Remove(NodeIdOf(store.store));
    } else {
      parts_.runtime.addresses.Set(NodeIdOf(store.store), store.address);
    }
  }
  parts_.pd.Learn(orders.drivers);
  KnownCluster known{.drivers = orders.drivers, .stores = orders.stores};
  if (known == parts_.known) return;
  Status written;
  parts_.runtime.offload.Run(Lane::kBackground, [&] { written = WriteKnownCluster(parts_.runtime.disk, known); });
  if (written.ok()) {
    parts_.known = std::move(known);
  } else {
    ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "placement", "{}",
               written.ToString());  // The next beat tries again.
  }
}

void StoreAgent::Found(const Region& region) {
  const bool is_new = parts_.store.Find(region.id) == nullptr;
  const Status founded = parts_.store.Found(region);
  Peer* peer = parts_.store.Find(region.id);
  if (is_new && peer != nullptr && parts_.config.options.eager_start) {
    beat_ = kFirstBeat;
    // One candidate for each region, so that votes do not split.
    if (region.members[region.id.value() % region.members.size()].peer == peer->id()) peer->CampaignAsFounder();
  }
  if (founded.ok()) return;
  ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "placement", "{} could not be created on this store: {}",
             ToString(region), founded.ToString());
}

/// The placement driver may count on a member that is gone with the disk of this store's last life: then this one takes
/// its place, as `ctl member replace` would have it.
void StoreAgent::ReclaimDriver(const StoreOrders& orders) {
  const StoreId self = parts_.store.parts().self.store;
  const bool is_driver = std::find(orders.drivers.begin(), orders.drivers.end(), self) != orders.drivers.end();
  if (!is_driver || !parts_.config.placement.plans ||
      HasReclaimed(parts_.store.Find(kPdRegion), parts_.store.parts().self))
    return;
  if (!at_work_.insert(kPdRegion).second) return;
  const bool spawned = jobs_.TrySpawn("reclaim driver", [this] {
    while (!AskForDriver().value_or(false)) parts_.runtime.scheduler.SleepFor(kBeat);
    at_work_.erase(kPdRegion);
  });
  if (!spawned) at_work_.erase(kPdRegion);
}

/// True once no earlier life of this store is a member. Each request goes on where the last one stopped. Suspends.
Result<bool> StoreAgent::AskForDriver() {
  const StoreLife& self = parts_.store.parts().self;
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kPatience.Get());
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          parts_.pd.Ask(KvMethod::kMembers, Encode(ChecksumRequest{.region = kPdRegion}), deadline));
  ORRERY_ASSIGN_OR_RETURN(const MembersResponse now, Decode<MembersResponse>(answer));
  const bool is_done = std::none_of(now.members.begin(), now.members.end(), [&](const Member& member) {
    return member.store == self.store && member.incarnation != self.incarnation;
  });
  if (is_done) return true;
  ORRERY_PROBE(parts_.runtime.probes, "server.agent.reclaims_driver");
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "placement",
             "the placement driver lost a member with this store's disk: taking its place");
  const Member member{.store = self.store, .incarnation = self.incarnation, .address = parts_.config.address};
  const ChangeMembersRequest request{
      .region = kPdRegion, .add = {member}, .remove = {self.store}, .as_of = now.applied};
  ORRERY_RETURN_IF_ERROR(parts_.pd.Ask(KvMethod::kChangeMembers, Encode(request), deadline).status());
  return true;
}

/// At once when its range, members or leader or the placement driver's leader have changed, and now and then. One that
/// sleeps has nothing to tell until it is asked for.
bool StoreAgent::IsDue(const Peer& peer) {
  const Instant now = parts_.runtime.clock.Now();
  LastReport& last = reported_[peer.region_id()];
  if (last.epoch == peer.region().epoch && last.term == peer.term()) {
    const bool is_heard = last.heard_by >= reporter_.pd_term();
    if (now < last.next && is_heard) return false;
    // A member that returns may catch up, and the region sleep again, between two looks.
    const bool same = is_heard && last.applied == peer.applied() && last.pending == PendingMembers(peer);
    if (peer.asleep() && last.asleep && same) return false;
  }
  if (last.epoch.version != peer.region().epoch.version) parts_.loads.Forget(peer.region_id());
  if (!(last.epoch == peer.region().epoch)) busy_ = true;  // The other parts of a split follow.
  last = LastReport{.epoch = peer.region().epoch,
                    .term = peer.term(),
                    .applied = peer.applied(),
                    .asleep = peer.asleep(),
                    .pending = PendingMembers(peer),
                    .next = now + kIdleReport.Get(),
                    .next_measure = now + kIdleReport.Get(),
                    .reclaims = parts_.store.parts().engine.Reclaims()};
  return true;
}

/// A region's size falls only when the engine has compacted its deletions, and by then it may sleep. Makes its report
/// due if it has shrunk. Suspends.
void StoreAgent::CheckShrinking(RegionId region) {
  const Peer* peer = parts_.store.Find(region);
  auto last = reported_.find(region);
  const Instant now = parts_.runtime.clock.Now();
  if (peer == nullptr || !peer->asleep() || last == reported_.end() || !last->second.asleep) return;
  Engine& engine = parts_.store.parts().engine;
  if (now < last->second.next_measure) return;
  if (std::exchange(last->second.reclaims, engine.Reclaims()) == engine.Reclaims()) return;
  const uint64_t bytes = ApproximateRowBytes(engine, peer->region().begin, peer->region().end);
  last = reported_.find(region);
  if (last == reported_.end()) return;
  if (bytes < last->second.size_bytes - last->second.size_bytes / 16) {
    last->second.asleep = false;
  } else {
    last->second.next_measure = now + kIdleReport.Get();
  }
}

/// Suspends, after which `peer` may be gone.
RegionReport StoreAgent::ReportOf(const Peer& peer) const {
  RegionReport report{.region = peer.region(), .leader = peer.id(), .term = peer.term(), .applied = peer.applied()};
  report.pending = PendingMembers(peer);
  report.size_bytes = ApproximateRowBytes(parts_.store.parts().engine, report.region.begin, report.region.end);
  return report;
}

void StoreAgent::ReportRegions() {
  std::vector<RegionId> led;
  for (const auto& [region, peer] : parts_.store.peers()) {
    if (region != kPdRegion && peer->is_leader()) led.push_back(region);
  }
  const auto is_gone = [this](const auto& each) { return parts_.store.Find(each.first) == nullptr; };
  std::erase_if(reported_, is_gone);
  std::erase_if(logged_steps_, is_gone);
  std::erase_if(left_whole_, [this](const auto& each) { return parts_.store.Find(each.first.first) == nullptr; });
  std::vector<RegionReport> reports;
  size_t key_bytes = 0;
  for (const RegionId region : led) {
    CheckShrinking(region);
    Peer* peer = parts_.store.Find(region);
    if (peer == nullptr || !peer->is_leader() || !IsDue(*peer)) continue;
    RegionReport measured = ReportOf(*peer);
    peer = parts_.store.Find(region);
    // A region that has changed meanwhile is due again.
    if (peer == nullptr || !peer->is_leader() || !(peer->region().epoch == measured.region.epoch)) continue;
    const RegionReport& report = reports.emplace_back(std::move(measured));
    reported_[region].size_bytes = report.size_bytes;
    const Oversize size{.estimate = report.size_bytes, .limit = parts_.config.placement.split_bytes};
    if (IsLarge(region, size)) Split(region, {}, size);
    key_bytes += report.region.begin.size() + report.region.end.size();
    if (reporter_.batches() && !kReportsAtOnce.ReachedBy(reports.size()) && key_bytes < kReportedKeyBytesMax) continue;
    if (!Send(std::exchange(reports, {}))) return;  // The others are still due after the next beat.
    key_bytes = 0;
  }
  if (!reports.empty()) Send(reports);
}

/// False if the placement driver did not answer. Suspends.
bool StoreAgent::Send(std::span<const RegionReport> reports) {
  ORRERY_PROBE(parts_.runtime.probes, "server.agent.reports_sent");
  if (reports.size() > 1) ORRERY_PROBE(parts_.runtime.probes, "server.agent.reports_together");
  const Result<StoreReporter::RegionOrders> orders =
      reporter_.Report(reports, Deadline::After(parts_.runtime.clock.Now(), kPatience.Get()));
  if (!orders.ok()) {
    for (const RegionReport& report : reports) reported_.erase(report.region.id);
    return false;
  }
  for (const RegionId region : orders->refused) reported_.erase(region);
  for (const RegionReport& report : reports) {
    const auto last = reported_.find(report.region.id);
    if (last == reported_.end()) continue;  // It was refused, or is wanted again.
    last->second.heard_by = orders->heard_by;
    // Replicas that are only just starting would count as lagging until the next idle report.
    if (beat_ < kBeat && !report.pending.empty()) last->second.next = parts_.runtime.clock.Now() + kBusyBeat;
  }
  for (const Instruction& instruction : orders->instructions) {
    busy_ = true;
    reported_.erase(instruction.region);  // What came of it is reported with the next beat.
    Obey(instruction);
  }
  return true;
}

void StoreAgent::Obey(const Instruction& instruction) {
  Peer* peer = parts_.store.Find(instruction.region);
  if (peer == nullptr || !peer->is_leader() || !(peer->region().epoch == instruction.epoch)) {
    ORRERY_PROBE(parts_.runtime.probes, "server.agent.outdated_instruction");
    return;
  }
  const Step& step = instruction.step;
  ORRERY_PROBE(parts_.runtime.probes, "server.agent.instructed");
  const LoggedStep logged{.term = peer->term(), .epoch = instruction.epoch, .step = step};
  if (std::exchange(logged_steps_[instruction.region], logged) != logged) {
    ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "placement", "{}: {}", ToString(peer->region()), ToString(step));
  }
  if (step.kind == Step::Kind::kSplit) return Split(instruction.region, step.keys, {});
  if (step.kind == Step::Kind::kMerge) {
    if (!step.keys.empty()) parts_.merges.Begin(instruction.region, step.keys.front());
    return;
  }
  if (step.kind != Step::Kind::kTransferLeader) return ChangeMembers(*peer, step);
  const raft::Member* target = MemberOn(*peer, step.store);
  const PeerId to = target == nullptr ? peer->BestTransferTarget() : target->peer;
  // Writes wait during a transfer, and the placement driver notices a dead store only much later.
  const auto answers = [&](const raft::Progress& each) { return each.peer == to && peer->IsInTouch(each); };
  if (to == peer->id() || std::ranges::none_of(peer->raft().progress(), answers)) return;
  peer->TransferLeader(to).IgnoreError();  // It is told again if nobody took over.
}

/// One change of the configuration. A voter leaves in two steps, as docs/internals/decisions/0005 has it.
void StoreAgent::ChangeMembers(Peer& peer, const Step& step) {
  const LogIndex index = peer.NextProposalIndex();
  const raft::Member* member = MemberOn(peer, step.store);
  const raft::Member* leaving = step.kind == Step::Kind::kPromote ? MemberOn(peer, step.instead_of) : nullptr;
  if (step.kind == Step::Kind::kRemove) leaving = member;
  if (leaving != nullptr && leaving->peer == peer.id()) {
    const PeerId heir = peer.BestTransferTarget();
    if (heir.valid()) return peer.TransferLeader(heir).IgnoreError();  // Who leads next is told the same.
  }
  ConfChange change;
  if (step.kind == Step::Kind::kAddLearner && member == nullptr) {
    const Bytes context = EncodePeerAddress(PeerAddress{.life = step.store, .address = {}});
    change.steps.push_back(ConfChangeStep{
        .kind = ConfChangeStep::Kind::kAddLearner, .peer = MakePeerId(index, 1), .context = raft::Payload(context)});
  }
  if (step.kind == Step::Kind::kPromote && member != nullptr) {
    change.steps.push_back(
        ConfChangeStep{.kind = ConfChangeStep::Kind::kAddVoter, .peer = member->peer, .context = {}});
  }
  if (leaving != nullptr) {
    const bool votes = leaving->role != raft::MemberRole::kLearner;
    change.steps.push_back(
        ConfChangeStep{.kind = votes ? ConfChangeStep::Kind::kAddLearner : ConfChangeStep::Kind::kRemove,
                       .peer = leaving->peer,
                       .context = {}});
  }
  if (change.steps.empty()) return;
  peer.ProposeConfChange(change).status().IgnoreError();  // Refused, it is told again.
}

/// A region smaller than what the read got through would have served it. No region below one unit is split, so the
/// splits end. A read that got through less than a unit proves nothing: if it ran out of time, the store was slow, and
/// if it ran out of anything else, it is still given regions of kAnsweredUnits, where its rows may be fewer.
Status StoreAgent::SplitForRead(const ReadProgress& read, StatusCode outcome, Deadline deadline) {
  const Instant began = parts_.runtime.clock.Now();
  const uint64_t unit = std::min(parts_.config.placement.split_bytes, kDefaultSplitBytes) / kReadUnitsPerRegion;
  const bool is_too_large = outcome == StatusCode::kTooLarge;
  const bool is_late = read.bytes >= unit && deadline.PassedAt(began);
  if (read.rows < 2 || !(is_too_large || is_late)) return Status::Ok();
  ORRERY_PROBE(parts_.runtime.probes, "server.agent.read_exhausted");
  const uint64_t limit = unit * (read.bytes < unit ? kAnsweredUnits : std::min(read.bytes / unit, kAnsweredUnits));
  const auto refusal = [&](StatusCode code, const char* what) {
    return Status(code, "region " + ToString(read.region) + " is too large for one request, and " + what);
  };
  deadline = deadline.Earlier(Deadline::After(began, kSplitPatience));
  const Status split = Retry(parts_.runtime, Backoff::Every(kBusyBeat), deadline, [&]() -> NextTry {
    const Peer* const peer = parts_.store.Find(read.region);
    if (peer == nullptr || peer->region().epoch.version != read.version) {
      return refusal(StatusCode::kEpochNotMatch, "has changed");
    }
    // Only weighing can tell, because the engine's estimate is that of compressed files.
    const auto weighed = left_whole_.find({read.region, limit});
    if (weighed != left_whole_.end() && weighed->second.at >= began) return Status::Ok();
    if (!peer->is_leader()) return refusal(StatusCode::kNotLeader, "only its leader can split it");
    Split(read.region, {}, {.limit = limit});
    return NextTry::Later(refusal(StatusCode::kTimeout, "is not split yet"));
  });
  // Nobody waits for a late read any more. The split serves its repetition.
  return is_too_large ? split : Status::Ok();
}

/// A region that was left whole is weighed again only when its estimate has grown by a quarter of the limit.
bool StoreAgent::IsLarge(RegionId region, const Oversize& size) {
  const std::pair key(region, size.limit);
  if (size.estimate < size.limit) left_whole_.erase(key);
  const auto weighed = left_whole_.find(key);
  return size.estimate >= (weighed == left_whole_.end() ? size.limit : weighed->second.estimate + size.limit / 4);
}

/// At `keys`, or in halves if it really reaches the limit of `size`. One split of a region at a time.
void StoreAgent::Split(RegionId region, std::vector<Bytes> keys, const Oversize& size) {
  if (!at_work_.insert(region).second) return;
  const bool spawned = jobs_.TrySpawn(FiberName("split", region.value()), [this, region, keys, size]() mutable {
    if (keys.empty()) keys = Halve(region, size);
    const Result<uint64_t> first = keys.empty()
                                       ? Result<uint64_t>(0)
                                       : parts_.pd.GetIds(static_cast<uint32_t>(keys.size()),
                                                          Deadline::After(parts_.runtime.clock.Now(), kPatience.Get()));
    Peer* peer = parts_.store.Find(region);
    if (!keys.empty() && first.ok() && peer != nullptr) {
      std::vector<SplitPart> parts;
      for (Bytes& key : keys) parts.push_back({.region = RegionId(*first + parts.size()), .end = std::move(key)});
      peer->Split(std::move(parts), [](Result<ApplyOutcome>) {});  // If it fails, the region is as large as before.
    }
    at_work_.erase(region);
  });
  if (!spawned) at_work_.erase(region);
  busy_ |= spawned;
}

/// Where to split the region in halves; nowhere if it is too small. Suspends.
std::vector<Bytes> StoreAgent::Halve(RegionId region, const Oversize& size) {
  Peer* peer = parts_.store.Find(region);
  if (peer == nullptr) return {};
  const Result<RegionWeight> weight = WeighRegion(peer->Snapshot(), size.limit);
  if (!weight.ok()) return {};
  if (weight->is_sampled) ORRERY_PROBE(parts_.runtime.probes, "server.agent.weighed_by_samples");
  // The engine's estimate counts what has been overwritten, and is far off where a range is small.
  const bool is_smaller = weight->bytes < size.limit;
  if (is_smaller) ORRERY_PROBE(parts_.runtime.probes, "server.agent.smaller_than_estimated");
  if (is_smaller || !weight->middle) {
    left_whole_[{region, size.limit}] = {.estimate = size.estimate, .at = parts_.runtime.clock.Now()};
    return {};
  }
  left_whole_.erase({region, size.limit});
  return {*weight->middle};
}

}  // namespace orrery
