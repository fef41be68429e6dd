#include "raft/kv/testing/fake_cluster.h"

#include <algorithm>

namespace orrery::testing {
namespace {

/// A state whose rows may have to be fetched from the disk, which takes a while.
class SlowSnapshot final : public EngineSnapshot {
 public:
  SlowSnapshot(FakeCluster& cluster, std::unique_ptr<EngineSnapshot> state)
      : cluster_(cluster), state_(std::move(state)) {}

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override {
    for (uint64_t turns = 1 + cluster_.dice.Below(20); turns > 0; --turns) cluster_.loop.scheduler.Yield();
    return state_->Get(family, key);
  }
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override {
    if (cluster_.dice.Chance(cluster_.cold)) return std::nullopt;
    return state_->TryGet(family, key);
  }
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override { return state_->NewIterator(range); }
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override {
    return state_->ScanNow(range, visit);
  }

 private:
  FakeCluster& cluster_;
  std::unique_ptr<EngineSnapshot> state_;
};

}  // namespace

FakePeer::FakePeer(FakeCluster& cluster, size_t store, Region region, std::unique_ptr<StateMachine> machine)
    : cluster_(cluster),
      store_(store),
      region_(std::move(region)),
      machine_(static_cast<DataMachine*>(machine.release())) {}

RegionSnapshot FakePeer::Snapshot() {
  auto state = std::make_unique<SlowSnapshot>(cluster_, cluster_.engine(store_).TakeSnapshot());
  return RegionSnapshot(std::make_shared<const Region>(region_), LogIndex(applied_), std::move(state),
                        machine_->fences());
}

void FakePeer::Propose(Bytes command, ProposeDone done) {
  waiting_.push_back({.version = region_.epoch.version, .command = std::move(command), .done = std::move(done)});
}

void FakePeer::Confirm(Deadline, Callback<void(Status)> done) {
  confirms_.push_back(std::move(done));
}

bool FakePeer::Flush() {
  if (!leading_ || splitting_ || waiting_.empty()) return false;
  Waiting next = std::move(waiting_.front());
  waiting_.pop_front();
  if (next.version != region_.epoch.version) {
    next.done(Status(StatusCode::kEpochNotMatch, "proposed for an older version"));
    return true;
  }
  in_log_.push_back({.place = log_.size(), .done = std::move(next.done)});
  log_.push_back({.term = term_, .version = next.version, .command = std::move(next.command), .split_key = {}});
  return true;
}

bool FakePeer::RefuseWaiting() {
  if (waiting_.empty()) return false;
  std::deque<Waiting> refused;
  refused.swap(waiting_);
  for (Waiting& waiting : refused) waiting.done(Status(StatusCode::kBusy, "no room"));
  return true;
}

bool FakePeer::ProposeSplit(Bytes key) {
  if (!leading_ || splitting_ || !region_.Contains(key) || key == region_.begin) return false;
  while (Flush()) {
  }
  log_.push_back({.term = term_, .version = region_.epoch.version, .command = {}, .split_key = std::move(key)});
  return splitting_ = true;
}

/// An old leader hears late that entries of its own were committed; of its successor's it does not hear.
bool FakePeer::MayApplyNext() const {
  const std::vector<FakeEntry>& committed = cluster_.groups_.at(region_.id).committed_;
  if (applied_ >= committed.size()) return false;
  return !leading_ || committed[applied_].term <= term_;
}

bool FakePeer::Apply(size_t count) {
  if (!MayApplyNext()) return false;
  WriteBatch batch;
  std::vector<FakeEntry> entries;  // Their commands live until the batch ends.
  std::vector<ApplyOutcome> outcomes;
  const uint64_t version = region_.epoch.version;
  entries.reserve(count);
  const auto splits = [&] { return !entries.empty() && !entries.back().split_key.empty(); };
  while (entries.size() < count && MayApplyNext() && !splits()) {
    entries.push_back(cluster_.groups_.at(region_.id).committed_[applied_]);
    ++applied_;
    outcomes.push_back(ApplyEntry(entries.back(), batch));
  }
  machine_->FinishBatch(LogIndex(applied_), batch);
  if (splits() && entries.back().version == version) ApplySplit(entries.back().split_key, batch);
  ORRERY_ASSERT(cluster_.engine(store_).Apply(batch).ok());
  const size_t first = applied_ - entries.size();
  for (size_t i = 0; i < entries.size(); ++i) {
    if (in_log_.empty() || in_log_.front().place != first + i) continue;
    ProposeDone done = std::move(in_log_.front().done);
    in_log_.pop_front();
    done(outcomes[i]);
  }
  if (leading_ && region_.epoch.version != version) cluster_.raw(store_).OnRegionChanged(region_);
  const bool leads = cluster_.groups_.at(region_.id).leader_ == this;
  if (leads && !leading_ && entries.back().term == term_) {
    leading_ = true;
    cluster_.raw(store_).OnLeadershipBegins(*this);
  }
  return true;
}

ApplyOutcome FakePeer::ApplyEntry(const FakeEntry& entry, WriteBatch& batch) {
  const LogPosition at{.index = LogIndex(applied_), .term = entry.term};
  if (entry.command.empty()) return ApplyOutcome{.index = at.index};
  if (entry.version != region_.epoch.version) return {.code = StatusCode::kEpochNotMatch, .index = at.index};
  return machine_->Apply(at, entry.command, batch).value();
}

void FakePeer::ApplySplit(const Bytes& key, WriteBatch& batch) {
  splitting_ = false;
  ++region_.epoch.version;
  Region child = region_;
  child.id = RegionId(region_.id.value() * 10 + region_.epoch.version);  // Every replica gives it the same id.
  child.begin = key;
  region_.end = key;
  cluster_.groups_[child.id].peers_[store_] =
      std::make_unique<FakePeer>(cluster_, store_, child, machine_->Split(child, batch));
}

bool FakePeer::AnswerConfirms() {
  if (confirms_.empty() || cluster_.groups_.at(region_.id).leader_ != this) return false;
  std::vector<Callback<void(Status)>> confirmed;
  confirmed.swap(confirms_);
  for (auto& done : confirmed) done(Status::Ok());
  return true;
}

void FakePeer::StepDown() {
  const Status not_leader(StatusCode::kNotLeader, "another store leads");
  // Whoever hears an answer may propose something else at once.
  while (!waiting_.empty() || !in_log_.empty() || !confirms_.empty()) {
    std::deque<Waiting> waiting;
    waiting.swap(waiting_);
    for (Waiting& command : waiting) command.done(not_leader);
    std::deque<InLog> in_log;
    in_log.swap(in_log_);
    for (InLog& entry : in_log) entry.done(Status(StatusCode::kUnknownOutcome, "the term was lost"));
    std::vector<Callback<void(Status)>> confirms;
    confirms.swap(confirms_);
    for (auto& done : confirms) done(not_leader);
  }
  splitting_ = false;
  if (std::exchange(leading_, false)) cluster_.raw(store_).OnLeadershipEnds(region_.id);
}

void FakeGroup::Elect(size_t store, size_t inherited) {
  FakePeer& next = *peers_[store];
  std::vector<FakeEntry> log = committed_;
  if (leader_ != nullptr) {
    const auto tail = leader_->log_.begin() + static_cast<ptrdiff_t>(committed_.size());
    log.insert(log.end(), tail, tail + static_cast<ptrdiff_t>(std::min(inherited, uncommitted())));
  }
  if (next.leading_ || leader_ == &next) next.StepDown();
  next.term_ = leader_ == nullptr ? Term(1) : leader_->term_.Next();
  next.log_ = std::move(log);
  next.log_.push_back({.term = next.term_, .version = 0, .command = {}, .split_key = {}});
  leader_ = &next;
}

bool FakeGroup::Commit() {
  if (uncommitted() == 0) return false;
  committed_ = leader_->log_;
  return true;
}

FakeCluster::Store::Store(FakeCluster& cluster, size_t index)
    : reads(cluster.loop.domain, FiberName("reads", index), 64),
      raw({.time = time, .reads = reads, .process = cluster.process_, .probes = cluster.probes},
          [&cluster, index](RegionId region) -> const WriteMemory& {
            return cluster.group(region).peer(index)->machine().memory();
          }) {}

FakeCluster::FakeCluster(uint64_t seed) : dice(Random(seed).Split("cluster")) {
  FakeGroup& first = groups_[kFirstRegion];
  for (size_t i = 0; i < kStores; ++i) {
    stores_.push_back(std::make_unique<Store>(*this, i));
    const Region region{
        .id = kFirstRegion, .epoch = {.version = 1, .conf_version = 1}, .begin = {}, .end = {}, .members = {}};
    first.peers_[i] = std::make_unique<FakePeer>(*this, i, region, std::make_unique<DataMachine>(kFirstRegion, probes));
  }
  first.Elect(0, 0);
  first.Commit();
  first.peer(0)->Apply();
}

FakeCluster::~FakeCluster() {
  for (auto& [region, group] : groups_) {
    for (const auto& peer : group.peers_) {
      if (peer != nullptr) peer->StepDown();
    }
  }
}

std::vector<RegionWrites*> FakeCluster::LeadersOf(ByteView row_key) {
  std::vector<RegionWrites*> leaders;
  for (auto& [region, group] : groups_) {
    for (const auto& peer : group.peers_) {
      if (peer == nullptr || !peer->leading() || !peer->region().Contains(row_key)) continue;
      const bool newest = group.leader() == peer.get();
      leaders.insert(newest ? leaders.begin() : leaders.end(), raw(peer->store()).Find(region).value());
    }
  }
  return leaders;
}

void FakeCluster::Step(Random& draw) {
  if (draw.Chance(0.2)) {
    loop.scheduler.RunReady();
    return;
  }
  auto group = groups_.begin();
  std::advance(group, draw.Below(groups_.size()));
  FakePeer* peer = group->second.peer(draw.Below(kStores));
  if (group->second.leader() != nullptr && draw.Chance(0.5)) peer = group->second.leader();
  if (peer != nullptr) StepPeer(group->second, *peer, draw);
}

void FakeCluster::StepPeer(FakeGroup& group, FakePeer& peer, Random& draw) {
  const uint64_t step = draw.Below(16);
  const uint64_t detail = draw.Below(4);
  const bool seldom = draw.Chance(0.3);
  switch (step) {
    case 0:
      if (seldom || group.leader() == nullptr) group.Elect(peer.store(), detail);
      return;
    case 1:
      if (seldom && group.leader() != &peer && peer.leading()) peer.StepDown();
      return;
    case 2:
      if (seldom && groups_.size() < 4) peer.ProposeSplit(Bytes(1, static_cast<char>('a' + detail)));
      return;
    case 3:
      if (seldom) peer.RefuseWaiting();
      return;
    case 4: peer.AnswerConfirms(); return;
    case 5:
    case 6: group.Commit(); return;
    case 7:
    case 8:
    case 9:
    case 10: peer.Flush(); return;
    default: peer.Apply(1 + detail); return;
  }
}

void FakeCluster::Settle() {
  for (bool busy = true; busy;) {
    busy = loop.scheduler.HasReady();
    loop.scheduler.RunReady();
    for (auto& [region, group] : groups_) {
      for (size_t store = 0; store < kStores; ++store) {
        FakePeer* peer = group.peer(store);
        if (peer == nullptr) continue;
        if (group.leader() == nullptr) group.Elect(store, 0);
        if (peer->leading() && group.leader() != peer) peer->StepDown();
        busy |= peer->Flush();
        busy |= group.Commit();
        busy |= peer->Apply(100);
        busy |= peer->AnswerConfirms();
      }
    }
  }
}

}  // namespace orrery::testing
