#include "txn/leaders.h"

#include <utility>

#include "raft/region/await_confirmation.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "txn/mvcc/records.h"

namespace orrery::txn {
namespace {

constexpr size_t kLatchedKeysMax = 1'000'000;
/// What one entry of a log may hold.
constexpr size_t kCommandBytesMax = size_t{10} << 20;
constexpr TunableDuration kTimestampPatience("timeout.txn.timestamp", seconds(2), milliseconds(1));
constexpr Duration kTimestampPause = milliseconds(200);

ByteView RowKeyOf(const RowChange& row) {
  return row.family == ColumnFamily::kLock ? ByteView(row.key) : ParseVersionKey(row.key)->row_key;
}

/// Transactions that had locked keys of a deleted keyspace may still end, so that their locks block nobody.
Status CheckKeyspaces(const Fences& fences, const std::vector<RowChange>& rows) {
  const auto unlocks = [](const RowChange& row) { return row.family == ColumnFamily::kLock && !row.value; };
  if (fences.deleted_keyspaces().empty() || std::ranges::any_of(rows, unlocks)) return Status::Ok();
  for (const RowChange& row : rows) {
    Status deleted = row.value ? fences.CheckKeyspace(row.key) : Status::Ok();
    if (deleted.ok()) continue;
    if (row.family != ColumnFamily::kWrite) return deleted;
    const Result<CommitRecord> record = DecodeCommit(*row.value);
    if (!record.ok() || record->kind != CommitKind::kRollback) return deleted;
  }
  return Status::Ok();
}

}  // namespace

Turn::Turn(std::shared_ptr<Led> led, Latches::Hold hold, LockWaits& lock_waits)
    : led_(std::move(led)),
      hold_(std::move(hold)),
      visit_(led_->changes, hold_.empty() ? ByteView() : hold_.first(), hold_.empty() ? ByteView() : hold_.last()),
      lock_waits_(&lock_waits),
      term_(led_->leadership->term()),
      garbage_(led_->points()),
      last_untimed_read_(led_->last_untimed_read),
      snapshot_(led_->leadership->Snapshot()) {}

Status Turn::Check() const {
  const Leadership* const leadership = led_->leadership;
  if (leadership == nullptr || leadership->term() != term_) {
    return Status(StatusCode::kNotLeader, "the leadership ended before the command was decided");
  }
  if (leadership->region().epoch.version != snapshot_.region().epoch.version) {
    return Status(StatusCode::kEpochNotMatch, "the region was changed before the command was decided");
  }
  // A restore takes no latches: it may have filled the keys since they were read.
  if (leadership->fences() != snapshot_.fences()) {
    return Status(StatusCode::kUnavailable, "keys were closed or opened before the command was decided");
  }
  // Else an old transaction might lock a key behind the back of those who resolve old locks.
  if (garbage_ == led_->points()) return Status::Ok();
  return Status(StatusCode::kUnavailable, "old versions were given up before the command was decided");
}

Status Turn::CheckRemembered(Timestamp start) const {
  if (start > garbage_.removed) return Status::Ok();
  return Status(StatusCode::kNotFound, "nobody remembers transaction " + ToString(start) + ": records up to " +
                                           ToString(garbage_.removed) + " were removed");
}

Status Turn::Apply(const std::vector<RowChange>& rows, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(Check());
  if (rows.empty()) return Confirm(deadline);
  ORRERY_RETURN_IF_ERROR(CheckOpen(rows));
  return Write(rows);
}

Status Turn::Erase(const std::vector<RowChange>& rows, const ErasedRange& erased) {
  ORRERY_RETURN_IF_ERROR(Check());
  ORRERY_RETURN_IF_ERROR(CheckOpen(rows));
  return Write(rows, &erased);
}

Status Turn::CheckOpen(const std::vector<RowChange>& rows) const {
  if (const Fences* const fences = led_->leadership->fences()) {
    for (const RowChange& row : rows) ORRERY_RETURN_IF_ERROR(fences->CheckOpen(RowKeyOf(row)));
  }
  return Status::Ok();
}

Status Turn::ChangeFence(const Fence& change) {
  ORRERY_RETURN_IF_ERROR(Check());
  return Propose(EncodeFenceChange(change));
}

Status Turn::ApplyForJob(const Fence& fence, FencePhase phase, const std::vector<RowChange>& rows) {
  ORRERY_RETURN_IF_ERROR(Check());
  const Fences* const fences = led_->leadership->fences();
  const Fence* const present = fences == nullptr ? nullptr : fences->Find(fence.job);
  if (present != nullptr && *present == fence && fence.phase == phase) return Write(rows);
  return Status(StatusCode::kConflict, fence.ToString() + " is not " + FencePhaseName(phase));
}

Status Turn::Write(const std::vector<RowChange>& rows, const ErasedRange* erased) {
  for (const RowChange& row : rows) ORRERY_ASSERT_THAT(snapshot_.region().Contains(row.key), Printable(row.key));
  if (const Fences* const fences = led_->leadership->fences()) ORRERY_RETURN_IF_ERROR(CheckKeyspaces(*fences, rows));
  Bytes command = erased == nullptr ? EncodeWrite(WriteId(), rows) : EncodeErasure(rows, *erased);
  if (command.size() > kCommandBytesMax) {
    return Status(StatusCode::kTooLarge, "the command has " + std::to_string(command.size()) + " bytes, allowed are " +
                                             std::to_string(kCommandBytesMax));
  }
  for (const RowChange& row : rows) {
    if (row.family != ColumnFamily::kWrite || !row.value) continue;
    led_->newest_version = std::max(led_->newest_version, ParseVersionKey(row.key)->at);
  }
  const ChangeIndex::Write noted(led_->changes, rows);
  ORRERY_RETURN_IF_ERROR(Propose(std::move(command)));
  for (const RowChange& row : rows) {
    if (row.family == ColumnFamily::kLock && !row.value) lock_waits_->OnUnlocked(row.key);
  }
  return Status::Ok();
}

Status Turn::RaiseGarbage(const GarbagePoints& points) {
  ORRERY_RETURN_IF_ERROR(Check());
  return Propose(EncodeGarbage(points));
}

Status Turn::Propose(Bytes command) {
  const ScopedStage stage("raft");
  Promise<ApplyOutcome> promise;
  Future<ApplyOutcome> future = promise.GetFuture();
  ++led_->proposals;
  led_->leadership->Propose(std::move(command),
                            [promise = std::move(promise), led = led_](Result<ApplyOutcome> outcome) mutable {
                              --led->proposals;
                              promise.Set(std::move(outcome));
                            });
  // Without a deadline: the keys are held until the fate of the entry is known, which ends with the term.
  const Result<ApplyOutcome> outcome = future.Get();
  ORRERY_RETURN_IF_ERROR(outcome.status());
  if (outcome.value().code == StatusCode::kOk) return Status::Ok();
  ORRERY_ASSERT_THAT(outcome.value().code == StatusCode::kEpochNotMatch, StatusCodeName(outcome.value().code));
  return Status(StatusCode::kEpochNotMatch, "the region was changed before the command took effect");
}

Status Turn::Confirm(Deadline deadline) {
  const ScopedStage stage("leader check");
  ORRERY_RETURN_IF_ERROR(AwaitConfirmation(*led_->leadership, deadline));
  return Check();  // Another region may hold the keys by now.
}

Result<KeyState> ReadRemembered(const Turn& turn, ByteView row_key, Timestamp start) {
  ORRERY_ASSIGN_OR_RETURN(KeyState state, ReadKeyState(turn.snapshot(), row_key, start));
  const bool locked = state.lock && state.lock->start == start;
  if (!locked && state.fate == KeyState::Fate::kOpen) ORRERY_RETURN_IF_ERROR(turn.CheckRemembered(start));
  return state;
}

Leaders::Leaders(Runtime& runtime, GarbageOf garbage_of)
    : runtime_(runtime), garbage_of_(std::move(garbage_of)), latches_(kLatchedKeysMax) {}

std::vector<std::pair<RegionId, std::shared_ptr<const Led>>> Leaders::led() const {
  return {led_.begin(), led_.end()};
}

Result<std::shared_ptr<Led>> Leaders::Find(RegionId region) const {
  const auto found = led_.find(region);
  if (found != led_.end()) return found->second;
  return Status(StatusCode::kNotLeader, "this store does not lead region " + ToString(region));
}

Result<Turn> Leaders::Begin(RegionId region, std::vector<Bytes> row_keys, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(Find(region).status());
  ORRERY_ASSIGN_OR_RETURN(Latches::Hold hold,
                          InStage("latch", [&] { return latches_.Take(std::move(row_keys), deadline); }));
  // Latches first, then the state: it has to hold what the last command at these keys did.
  ORRERY_ASSIGN_OR_RETURN(std::shared_ptr<Led> led, Find(region));
  const Region& present = led->leadership->region();
  if (!hold.empty() && !(present.Contains(hold.first()) && present.Contains(hold.last()))) {
    return Status(StatusCode::kEpochNotMatch, ToString(present) + " does not hold the key");
  }
  return Turn(std::move(led), std::move(hold), lock_waits_);
}

Result<Turn> Leaders::BeginLocking(RegionId region, std::vector<Bytes> row_keys, Deadline deadline) {
  const auto may_lock = [this](const Led& led) { return !get_safe_point_ || led.knows_safe_point(); };
  ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<Led> led, Find(region));
  if (!may_lock(*led)) {
    ORRERY_PROBE(runtime_.probes, "txn.leaders.awaits_safe_point");
    const ScopedStage stage("timestamp");
    const Deadline soon = deadline.Earlier(Deadline::After(runtime_.clock.Now(), kTimestampPatience.Get()));
    (void)safe_point_learned_.AwaitUntil(soon, [&] { return led->leadership == nullptr || may_lock(*led); });
  }
  ORRERY_ASSIGN_OR_RETURN(Turn turn, Begin(region, std::move(row_keys), deadline));
  if (may_lock(*turn.led_)) return turn;
  return Status(StatusCode::kUnavailable, "the store has not yet learned the safe point from the placement driver");
}

void Leaders::AdoptSafePoint(Timestamp safe) {
  if (safe <= safe_point_) return;
  safe_point_ = safe;
  for (const auto& [region, led] : led_) led->adopted = std::max(led->adopted, safe);
}

void Leaders::WantSafePoint() {
  wants_safe_point_ = true;
  safe_point_wanted_.NotifyAll();
}

void Leaders::LearnSafePoints() {
  while (true) {
    safe_point_wanted_.Await([this] { return std::exchange(wants_safe_point_, false); });
    // As they are before the question. An earlier leader has confirmed its leadership after it had adopted a point.
    std::vector<std::pair<std::weak_ptr<Led>, uint64_t>> asking;  // One that ends meanwhile frees its memory.
    for (const auto& [region, led] : led_) {
      if (!led->knows_safe_point()) asking.emplace_back(led, led->leadership->region().epoch.version);
    }
    if (asking.empty()) continue;
    const Result<Timestamp> safe = get_safe_point_(Deadline::After(runtime_.clock.Now(), kTimestampPatience.Get()));
    if (!safe.ok()) {
      wants_safe_point_ = true;
      runtime_.scheduler.SleepFor(kTimestampPause);
      continue;
    }
    for (const auto& [asked, version] : asking) {
      const std::shared_ptr<Led> led = asked.lock();
      if (led == nullptr) continue;
      led->adopted = std::max(led->adopted, *safe);
      led->asked_at_version = version;
    }
    safe_point_learned_.NotifyAll();
  }
}

void Leaders::OnLeadershipBegins(Leadership& leadership) {
  const RegionId region = leadership.region().id;
  auto led = std::make_shared<Led>();
  led->leadership = &leadership;
  led->garbage = &garbage_of_(region);
  led->adopted = safe_point_;
  const bool begins = led_.try_emplace(region, led).second;
  ORRERY_ASSERT(begins);
  new_.push_back(std::move(led));
  begun_.NotifyAll();
  WantSafePoint();
}

void Leaders::OnLeadershipEnds(RegionId region) {
  const auto ended = led_.extract(region);
  ORRERY_ASSERT(!ended.empty());
  ended.mapped()->leadership = nullptr;
  ended.mapped()->changes.Drop();  // Whoever still holds the leadership must not keep the budget of the others.
  std::erase(new_, ended.mapped());
  safe_point_learned_.NotifyAll();
}

Result<Timestamp> Leaders::TakeTimestamp(Deadline deadline) {
  const uint64_t reads_before = untimed_reads_;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, get_timestamp_(deadline));
  ORRERY_PROBE(runtime_.probes, "txn.leaders.timestamp_taken");
  lock_table_.Raise(now);
  newest_timestamp_ = std::max(newest_timestamp_, now);
  covered_reads_ = std::max(covered_reads_, reads_before);
  return now;
}

std::optional<UntimedRead> Leaders::BeginUntimedRead(RegionId region) const {
  const auto found = led_.find(region);
  if (found == led_.end() || !found->second->knows_reads) return std::nullopt;
  if (!IsVisible(found->second->newest_version)) return std::nullopt;
  return UntimedRead{.led = found->second, .latch_releases = latches_.releases()};
}

/// The holder of a latch may have chosen its commit timestamp, and one who has released it may be missing from the
/// snapshot.
bool Leaders::AdmitUntimedRead(const UntimedRead& read, ByteView begin, ByteView last) {
  if (read.led->leadership == nullptr || read.latch_releases != latches_.releases()) return false;
  if (latches_.HasAny(begin, last)) return false;
  read.led->last_untimed_read = ++untimed_reads_;
  return true;
}

void Leaders::CoverUntimedReads(const Turn& turn, Deadline deadline) {
  if (turn.last_untimed_read_ <= covered_reads_) return;
  ORRERY_PROBE(runtime_.probes, "txn.leaders.untimed_reads_covered");
  const ScopedStage stage("timestamp");
  // Without one, MayChooseCommits stays false.
  TakeTimestamp(deadline.Earlier(Deadline::After(runtime_.clock.Now(), kTimestampPatience.Get())))
      .status()
      .IgnoreError();
}

void Leaders::LearnReads() {
  while (true) {
    begun_.Await([this] { return !new_.empty(); });
    // Only those that began before the timestamp was asked for: it is above what earlier leaders have answered.
    const std::vector<std::weak_ptr<Led>> learning(new_.begin(), new_.end());
    new_.clear();
    const Result<Timestamp> now = TakeTimestamp(Deadline::After(runtime_.clock.Now(), kTimestampPatience.Get()));
    if (!now.ok()) {
      ORRERY_PROBE(runtime_.probes, "txn.leaders.no_timestamp");
      for (const std::weak_ptr<Led>& asked : learning) {
        std::shared_ptr<Led> led = asked.lock();
        if (led != nullptr && led->leadership != nullptr) new_.push_back(std::move(led));
      }
      runtime_.scheduler.SleepFor(kTimestampPause);
      continue;
    }
    for (const std::weak_ptr<Led>& asked : learning) {
      const std::shared_ptr<Led> led = asked.lock();
      if (led == nullptr) continue;
      led->knows_reads = true;
      led->newest_version = std::max(led->newest_version, *now);  // What earlier leaders committed is older.
    }
  }
}

}  // namespace orrery::txn
