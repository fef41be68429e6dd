#include "raft/region/store/store.h"
#include "raft/region/observer.h"

#include "raft/core/codec.h"
#include "raft/region/peer_id.h"
#include "raft/region/region_keys.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Installs and destructions at a time; more wait.
constexpr size_t kHelpersMax = 16;
/// Hashes of replicas for comparison at a time; more are skipped.
constexpr size_t kHashesMax = 4;
/// How long an apply that met full write buffers waits.
constexpr Duration kApplyRetry = milliseconds(2);

/// Visits regions in order for one slice of counted work. A second slice starts at a place that varies with `turn`, so
/// that none starves. Returns the regions that were left out.
std::vector<RegionId> VisitWithinBudget(std::span<const RegionId> regions, uint64_t turn,
                                        FunctionRef<void(RegionId)> visit) {
  const auto visit_slice = [&visit](auto next, auto end) {
    for (const size_t limit = CountedWork() + kWorkUnitsPerSlice; next != end && CountedWork() < limit; ++next)
      visit(*next);
    return next;
  };
  std::vector<RegionId> rest(visit_slice(regions.begin(), regions.end()), regions.end());
  if (rest.empty()) return rest;
  std::rotate(rest.begin(), rest.begin() + static_cast<ptrdiff_t>(HashCombine(turn, 0) % rest.size()), rest.end());
  rest.erase(rest.begin(), visit_slice(rest.begin(), rest.end()));
  return rest;
}

}  // namespace

Store::Store(const StoreParts& parts)
    : parts_(parts),
      transport_(parts.runtime, parts_.options, parts.cluster, parts.self, *this),
      contacts_(parts_.options.raft.heartbeat_ticks, parts_.options.raft.election_ticks),
      raft_options_(parts.options.raft),
      changed_regions_(parts.runtime.random.Split("boot").key() | 1),
      context_{.runtime = parts.runtime,
               .engine = parts.engine,
               .committer = parts.committer,
               .logs = parts.logs,
               .options = parts_.options,
               .raft = raft_options_,
               .budgets = budgets_,
               .cluster = parts.cluster,
               .self = parts.self,
               .boot = changed_regions_.mark().boot,
               .make_machine = parts_.make_machine,
               .transport = transport_,
               .contacts = contacts_,
               .changed_regions = changed_regions_,
               .leaderships = parts.leaderships,
               .observer = parts.observer},
      frames_(parts_.options.inbox_bytes_max),
      receiver_(parts.runtime, parts.engine, parts_.options, parts.cluster, parts.self, *this),
      helpers_(parts.runtime.domain, "store helpers", kHelpersMax),
      fetches_(parts.runtime, parts_.options, std::bind_front(&Store::Fetch, this)),
      hashes_(parts.runtime.domain, "store hashes", kHashesMax) {
  raft_options_.probes = &parts_.runtime.probes;
  parts_.runtime.network.Listen(Channel::kSnapshot, this);
  parts_.committer.SetRoomCallback([this] { Wake(); });
}

Store::~Store() {
  parts_.runtime.network.Listen(Channel::kSnapshot, nullptr);
  parts_.committer.SetRoomCallback(nullptr);
  loop_.Reset();
  helpers_.KillAll();
  fetches_.KillAll();
  hashes_.KillAll();
}

Status Store::Load() {
  ORRERY_RETURN_IF_ERROR(removals_.Load());
  for (const RegionId region : parts_.logs.Groups()) {
    if (removals_.WasMerged(region)) {
      ORRERY_PROBE(parts_.runtime.probes, "region.merge.destroyed_at_start");
      DestroyMerged(region);
      continue;
    }
    auto peer = std::make_unique<Peer>(context_, static_cast<PeerHost&>(*this), *parts_.logs.Find(region));
    ORRERY_RETURN_IF_ERROR(peer->Load());
    const Region& held = peer->region();
    if (peer->initialised()) {
      if (ranges_.IsTaken(held.begin, held.end, region)) {
        return Status(StatusCode::kCorruption, ToString(held) + " overlaps another replica of this store");
      }
      ranges_.Set(region, held.begin, held.end);
    }
    peers_[region] = std::move(peer);
    Touch(region);
  }
  // Who waits for a snapshot holds nothing. What its region was when it was introduced may have become several, of
  // which others have begun here; the snapshot will claim what it needs.
  for (const auto& [region, peer] : peers_) {
    peer->LinkChildren();
    if (peer->initialised()) continue;
    pending_.AddWaiting(peer->region());
    const Region& claimed = peer->region();
    if (!ranges_.IsTaken(claimed.begin, claimed.end, region)) ranges_.Set(region, claimed.begin, claimed.end);
  }
  return Status::Ok();
}

void Store::Start() {
  parts_.engine.DeferRows();
  next_tick_ = parts_.runtime.clock.Now() + parts_.options.tick;
  for (const auto& [region, tombstone] : tombstones()) {
    if (tombstone.clearing) removals_.ClearRows(region, tombstone);  // A crash came between.
  }
  loop_ = parts_.runtime.domain.Spawn("store loop", [this] { Run(); });
}

Peer* Store::Find(RegionId region) {
  const auto found = peers_.find(region);
  return found == peers_.end() ? nullptr : found->second.get();
}

Peer* Store::FindByKey(ByteView row_key) {
  const RegionId region = ranges_.Find(row_key);
  return region.valid() ? Find(region) : nullptr;
}

std::vector<Region> Store::RegionsIn(ByteView begin, ByteView end) const {
  std::vector<Region> regions;
  for (const RegionId region : ranges_.Overlapping(begin, end)) {
    const auto found = peers_.find(region);
    if (found != peers_.end() && found->second->initialised()) regions.push_back(found->second->region());
  }
  return regions;
}

bool Store::EverInitialised() const {
  if (!tombstones().empty()) return true;
  for (const auto& [region, peer] : peers_) {
    if (peer->initialised()) return true;
  }
  return false;
}

void Store::MarkDirty(Peer& peer) {
  if (dirty_.empty() || dirty_.back() != peer.region_id()) dirty_.push_back(peer.region_id());
  Wake();
}

void Store::WantFetched(Peer& peer, const OldEntries::Wish& wish) {
  ORRERY_PROBE(parts_.runtime.probes, "region.log.fetched");
  fetches_.Add(peer, wish);
  Wake();
}

/// Suspends.
void Store::Fetch(RegionId region, const OldEntries::Wish& wish) {
  std::vector<raft::Entry> entries = OldEntries::Read(parts_.engine, region, wish);
  if (Peer* const asking = Find(region)) asking->OnFetched(wish.begin, std::move(entries));
  Wake();
}

void Store::Wake() {
  awake_ = true;
  wake_.NotifyOne();
}

void Store::Touch(RegionId region) {
  const Peer* peer = Find(region);
  if (peer == nullptr) {
    ticking_.erase(region);
    merging_.erase(region);
    pending_.RemoveWaiting(region);
    return;
  }
  if (peer->merge().role != MergeRole::kNone) {
    merging_.insert(region);
  } else {
    merging_.erase(region);
  }
  if (peer->NeedsTick()) {
    if (!Ticks()) next_tick_ = parts_.runtime.clock.Now() + parts_.options.tick;
    ticking_.insert(region);
  } else {
    ticking_.erase(region);
  }
  if (peer->HasWork()) dirty_.push_back(region);
  if (!peer->settled()) blocked_.insert(region);
}

bool Store::HasInput() const {
  return !frames_.empty() || !unreachable_.empty() || !persisted_.empty() || !dirty_.empty() || snapshots_.HasWork() ||
         removals_.has_wanted();
}

void Store::Run() {
  while (true) {
    if (awake_ || (HasInput() && !unsubmitted_)) {
      // What is on its way in right now joins this turn.
      parts_.runtime.scheduler.Yield();
    } else {
      Instant until = Ticks() ? next_tick_ : Instant::Max();
      if (!blocked_.empty()) until = std::min(until, parts_.runtime.clock.Now() + kApplyRetry);
      (void)wake_.WaitUntil(Deadline::At(until));
    }
    awake_ = false;
    ++turns_;
    TakeInput();
    TickIfDue();
    Turn();
  }
}

void Store::TakeInput() {
  for (const Bytes& frame : frames_.Take(parts_.options.turn_bytes_max)) DispatchFrame(frame);
  for (Bytes& message : snapshots_.messages().Take(parts_.options.turn_bytes_max)) DispatchSnapshot(std::move(message));
  for (const StoreId store : std::exchange(unreachable_, {})) {
    for (auto& [region, peer] : peers_) peer->ReportUnreachable(store);
  }
  const std::vector<PersistTicket> persisted = std::exchange(persisted_, {});
  for (size_t i = 0; i < persisted.size(); ++i) {
    const PersistTicket& ticket = persisted[i];
    // The last word on a peer says it all.
    const bool superseded =
        i + 1 < persisted.size() && persisted[i + 1].region == ticket.region && persisted[i + 1].peer == ticket.peer;
    Peer* peer = Find(ticket.region);
    if (superseded || peer == nullptr || peer->id() != ticket.peer) continue;
    peer->OnPersisted(ticket.number);
    dirty_.push_back(ticket.region);
  }
}

/// One tick at most, however late: ticks never run faster than time, and a store that was paused first hears what
/// was sent to it meanwhile.
void Store::TickIfDue() {
  const Instant now = parts_.runtime.clock.Now();
  if (!Ticks() || now < next_tick_) return;
  if (now >= next_tick_ + 5 * parts_.options.tick) ORRERY_PROBE(parts_.runtime.probes, "region.store.paused");
  next_tick_ = now + parts_.options.tick;
  // Sleeping regions keep nothing in memory: the others share what there is.
  raft_options_.cache_bytes_max = parts_.options.raft.cache_bytes_max / std::max<size_t>(ticking_.size(), 1);
  sleep_.Tick();
  log_room_.Tick();
  const std::vector<RegionId> ticking(ticking_.begin(), ticking_.end());
  for (const RegionId region : ticking) {
    Peer* peer = Find(region);
    if (peer == nullptr) continue;
    peer->Tick();
    if (peer->WantsTurn()) {
      dirty_.push_back(region);
    } else if (!peer->NeedsTick()) {
      ticking_.erase(region);
    }
  }
}

/// Ascending, each once.
std::vector<RegionId> Store::TakeDirty() {
  dirty_.insert(dirty_.end(), blocked_.begin(), blocked_.end());
  blocked_.clear();
  SortDirty();
  std::vector<RegionId> regions = dirty_;
  dirty_.clear();
  return regions;
}

void Store::SortDirty() {
  std::ranges::sort(dirty_);
  dirty_.erase(std::unique(dirty_.begin(), dirty_.end()), dirty_.end());
}

void Store::Turn() {
  if (unsubmitted_) {
    Submission again = *std::move(unsubmitted_);
    unsubmitted_.reset();
    if (!Submit(std::move(again))) return SortDirty();  // It must not grow while the disk stands still.
  }
  StepStaged();
  if (unsubmitted_) return;
  std::vector<RegionId> regions = TakeDirty();
  Submission submission;
  submission.batch.Append(carried_);
  carried_.Clear();
  for (const RegionId region : regions) {
    if (Peer* peer = Find(region)) peer->CollectReady(submission.batch, submission.tickets);
  }
  sleep_.SendPresence();
  transport_.Flush();
  fetches_.BeginSome();
  (void)Submit(std::move(submission));
  if (regions.size() > 1) ApplyTogether(regions);
  const std::vector<RegionId> postponed = VisitWithinBudget(regions, turns_, [this](RegionId region) {
    if (Peer* peer = Find(region)) peer->ApplyCommitted();
  });
  dirty_.insert(dirty_.end(), postponed.begin(), postponed.end());
  // Destruction is handed in behind everything else of the region.
  if (!unsubmitted_) DestroyPeers();
  snapshots_.BeginSends();
  for (const RegionId region : regions) Touch(region);
}

/// One write for the next batch of many regions: with a few entries in each, the writes would cost more than the rows.
void Store::ApplyTogether(std::span<const RegionId> regions) {
  WriteBatch together;
  std::vector<Peer*> offering;
  const size_t work_limit = CountedWork() + kWorkUnitsPerSlice;
  for (auto region = regions.begin(); region != regions.end() && CountedWork() < work_limit; ++region) {
    Peer* const peer = Find(*region);
    const WriteBatch* const writes = peer == nullptr ? nullptr : peer->OfferApplyBatch();
    if (writes == nullptr) continue;
    together.Append(*writes);
    offering.push_back(peer);
  }
  // After an error each peer tries its own batch, and acts on what it is told.
  if (offering.size() < 2 || !parts_.committer.TryApply(together).ok()) return;
  ORRERY_PROBE(parts_.runtime.probes, "region.apply.together");
  for (Peer* const peer : offering) peer->OnOfferedApplied();
}

/// False if the committer's queue is full: it was kept, and nothing more may be collected before it is in.
bool Store::Submit(Submission submission) {
  if (submission.batch.empty() && submission.tickets.empty()) return true;
  const Durability durability = submission.tickets.empty() ? Durability::kBuffered : Durability::kSync;
  auto done = [this, tickets = submission.tickets](const Status& status) {
    if (!status.ok()) return;  // The process is ending: what is not durable is not promised.
    const uint64_t sync = parts_.committer.stats().syncs;
    for (const PersistTicket& ticket : tickets) synced_regions_.Note(sync, ticket.region);
    persisted_.insert(persisted_.end(), tickets.begin(), tickets.end());
    Wake();
  };
  if (parts_.committer.TrySubmit(submission.batch, durability, std::move(done))) return true;
  ORRERY_PROBE(parts_.runtime.probes, "region.store.committer_full");
  unsubmitted_ = std::move(submission);
  return false;
}

Status Store::Initialise(const Region& region, const raft::ConfState& conf) {
  const MutexLock lock(initialising_);
  ORRERY_RETURN_IF_ERROR(conf.Check());
  Bytes wanted;
  raft::EncodeConfState(conf, wanted);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> present,
                          parts_.engine.Get(ColumnFamily::kMeta, kClusterRecordKey));
  if (present && *present == wanted) return Status::Ok();
  PeerId self;
  for (const raft::Member& member : conf.members) {
    ORRERY_ASSIGN_OR_RETURN(const PeerAddress address, DecodePeerAddress(member.context.view()));
    if (address.life == parts_.self) self = member.peer;
    if (AddedAt(member.peer) != LogIndex(0)) {
      return Status(StatusCode::kInvalidArgument, "founding members are numbered from 1 to 255");
    }
  }
  // The other founders are a quorum and do not wait: their leader may have named this peer before this call could.
  const Peer* named = Find(region.id);
  if (!present && self.valid() && named != nullptr && named->id() == self) {
    ORRERY_PROBE(parts_.runtime.probes, "region.store.named_before_initialised");
    return Status::Ok();
  }
  if (present || !peers_.empty() || !tombstones().empty()) {
    return Status(StatusCode::kAlreadyExists, "the store was initialised before, with other members");
  }
  if (!self.valid()) {
    return Status(StatusCode::kInvalidArgument, "this store's current incarnation is not among the members");
  }
  WriteBatch batch;
  batch.Put(ColumnFamily::kMeta, kClusterRecordKey, wanted);
  return CreateFounder(region, self, conf, std::move(batch));
}

Status Store::Found(const Region& region) {
  const MutexLock lock(initialising_);
  if (Knows(region.id)) return Status::Ok();
  raft::ConfState conf;
  PeerId self;
  for (const RegionMember& member : region.members) {
    if (member.life == parts_.self) self = member.peer;
    conf.members.push_back(raft::Member{
        .peer = member.peer, .context = raft::Payload(EncodePeerAddress({.life = member.life, .address = {}}))});
  }
  ORRERY_RETURN_IF_ERROR(conf.Check());
  if (!self.valid()) return Status(StatusCode::kInvalidArgument, ToString(region) + " has no founder here");
  if (ranges_.IsTaken(region.begin, region.end, region.id)) {
    return Status(StatusCode::kConflict, "another replica of this store holds keys of " + ToString(region));
  }
  return CreateFounder(region, self, conf, WriteBatch());
}

/// Suspends.
Status Store::CreateFounder(const Region& region, PeerId self, const raft::ConfState& conf, WriteBatch batch) {
  // Claimed before the batch is durable: meanwhile others may introduce regions of the same keys.
  ranges_.Set(region.id, region.begin, region.end);
  GroupLog& log = parts_.logs.Create(batch, region.id, raft::kBootstrapIndex, raft::kBootstrapTerm);
  PutFounder(batch, log,
             RegionRecord{.self = self, .epoch = region.epoch, .begin = region.begin, .end = region.end, .conf = conf});
  ORRERY_RETURN_IF_ERROR(parts_.committer.Commit(batch, Durability::kSync));
  auto peer = std::make_unique<Peer>(context_, static_cast<PeerHost&>(*this), log);
  ORRERY_RETURN_IF_ERROR(peer->Load());
  Peer& founder = *(peers_[region.id] = std::move(peer));
  // A candidate that came before this replica would otherwise wait for an election timeout.
  if (const auto early = pending_.TakeEarly(region.id)) {
    const raft::Message& request = early->message;
    if (request.to == self && !std::get<raft::VoteRequest>(request.body).pre_vote) {
      founder.Step(early->from, request);
    }
  }
  Touch(region.id);
  Wake();
  return Status::Ok();
}

bool Store::HandOverLeaderships(std::map<RegionId, Term>& handed_over) {
  bool leads = false;
  for (auto& [region, peer] : peers_) {
    if (!peer->is_leader() || peer->stopped()) continue;
    const PeerId target = peer->BestTransferTarget();
    if (!target.valid()) continue;
    const Term term = peer->raft().term();
    if (handed_over.emplace(region, term).first->second != term) {
      // It came back: the others are stopping, too, and would hand it around for as long as they can.
      ORRERY_PROBE(parts_.runtime.probes, "region.store.leadership_came_back");
      continue;
    }
    leads = true;
    // Asked again until somebody took over or the patience ends.
    peer->TransferLeader(target).IgnoreError();
  }
  return !leads;
}

}  // namespace orrery
