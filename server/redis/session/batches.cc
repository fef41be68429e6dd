#include "server/redis/session/batches.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

/// So many transactions are under way before others gather.
constexpr size_t kAtOnceMax = 8;
/// A replicated transaction costs far more than a command in it, so jobs gather behind a few batches. Those that have
/// run for kRecent do not count: a slow region must not hold up the others.
constexpr size_t kRecentMax = 2;
constexpr Duration kRecent = milliseconds(20);
constexpr TunableSize kJobsMax("size.redis.batch_jobs", 256);
constexpr TunableSize kPlacesMax("size.redis.batch_keys", 512);
/// After so many conflicts its jobs run alone, because one key may be the cause of all.
constexpr int kBatchConflictsMax = 4;

}  // namespace

/// A batch from its beginning to its end. Whoever is left then is told.
class RedisBatches::Running {
 public:
  explicit Running(RedisBatches& batches) : batches_(batches), began_(batches.service_.runtime().scheduler.now()) {
    std::set<Bytes> passed;
    TakeWaiting([&](const Job& job) {
      const bool free = batches_.IsFree(job, passed);
      if (!free) ORRERY_PROBE(batches_.service_.runtime().probes, "redis.waits_for_key");
      return free;
    });
    ORRERY_ASSERT(!batch_.empty() && batches_.running_.size() < batches_.at_once_max_);
    for (const Entry* entry : batch_) {
      for (const Bytes& place : entry->job.places) ORRERY_ASSERT(!batches_.busy_.contains(place));
    }
    for (size_t i = 0; batches_.writes_ && i < batch_.size(); ++i) {
      for (const Bytes& place : batch_[i]->job.places) {
        if (batches_.busy_.insert(place).second) writes_.push_back(place);
      }
    }
    batches_.running_.push_back(this);
    batches_.WakeNext();
  }
  ~Running() {
    std::erase(batches_.running_, this);
    for (Entry* entry : batch_) {
      if (entry == nullptr) continue;
      if (entry->stage == Stage::kRuns) {
        entry->stage = Stage::kDone;
        entry->status = Status(StatusCode::kUnknownOutcome, "the store is shutting down");
      }
      entry->changed.NotifyAll();
    }
    for (const Bytes& place : writes_) {
      const size_t freed = batches_.busy_.erase(place);
      ORRERY_ASSERT(freed == 1);
    }
    batches_.WakeNext();
  }
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;

  /// Adds the jobs that have come meanwhile and write only keys of this batch. Does not suspend. Requires: the
  /// `transaction` that runs them has not begun, or it could miss a write that was acknowledged before they came.
  void TakeLateJobs(const RedisTransaction& transaction) {
    ORRERY_ASSERT(!transaction.begun());
    if (!batches_.writes_ || batches_.waiting_.empty()) return;
    std::set<ByteView> own(writes_.begin(), writes_.end());
    const size_t before = batch_.size();
    TakeWaiting([&own](const Job& job) {
      if (std::ranges::all_of(job.places, [&own](const Bytes& place) { return own.contains(place); })) return true;
      for (const Bytes& place : job.places) own.erase(place);  // Nobody overtakes it at these keys.
      return false;
    });
    if (batch_.size() > before) ORRERY_PROBE(batches_.service_.runtime().probes, "redis.batch.joined_late");
  }

  Batch& batch() { return batch_; }
  /// Without duplicates.
  const std::vector<Bytes>& writes() const { return writes_; }
  Instant began() const { return began_; }

 private:
  /// Takes the waiting jobs that are `wanted`, in order, until the batch is full.
  void TakeWaiting(FunctionRef<bool(const Job&)> wanted) {
    std::erase_if(batches_.waiting_, [&](Entry* entry) {
      if (kJobsMax.ReachedBy(batch_.size()) || kPlacesMax.ReachedBy(places_) || !wanted(entry->job)) return false;
      ORRERY_ASSERT(entry->stage == Stage::kWaits);
      entry->stage = Stage::kRuns;
      places_ += entry->job.places.size() + entry->job.members.size();
      batch_.push_back(entry);
      return true;
    });
  }

  RedisBatches& batches_;
  const Instant began_;
  Batch batch_;
  size_t places_ = 0;
  std::vector<Bytes> writes_;
};

/// A job from its beginning to its end, which may be that of its fiber.
class RedisBatches::Queued {
 public:
  Queued(RedisBatches& batches, Entry& entry) : batches_(batches), entry_(entry) {
    batches_.waiting_.push_back(&entry_);
    ++batches_.callers_;
  }
  ~Queued() {
    --batches_.callers_;
    if (entry_.stage == Stage::kWaits && std::erase(batches_.waiting_, &entry_) > 0) batches_.WakeNext();
    if (entry_.stage != Stage::kRuns) return;
    for (Running* running : batches_.running_) std::ranges::replace(running->batch(), &entry_, nullptr);
  }
  Queued(const Queued&) = delete;
  Queued& operator=(const Queued&) = delete;

 private:
  RedisBatches& batches_;
  Entry& entry_;
};

RedisBatches::RedisBatches(RedisService& service, bool writes)
    : service_(service),
      writes_(writes),
      // Legal: who waits longer is in larger company.
      at_once_max_(service.runtime().probes.Buggify("redis.gather", 0.5) ? 1 : kAtOnceMax),
      gathered_(service.runtime().scheduler, [this] { WakeNext(); }) {}

Status RedisBatches::Run(const Job& job) {
  Entry entry{.job = job};
  const Queued queued(*this, entry);
  // The first test spares those who queue for one key a search through each other.
  const auto is_next = [&] {
    return std::ranges::none_of(job.places, [this](const Bytes& place) { return busy_.contains(place); }) &&
           Next() == &entry;
  };
  while (entry.stage == Stage::kWaits || entry.stage == Stage::kRuns) {
    InStage("batch", [&] {
      entry.changed.Await([&] { return entry.stage == Stage::kWaits ? is_next() : entry.stage != Stage::kRuns; });
    });
    if (entry.stage != Stage::kWaits) break;
    // Whoever was answered together asks together: one turn later they are all here.
    service_.runtime().scheduler.Yield();
    if (Next() != &entry) continue;  // Somebody else has taken it along, or goes first.
    Lead();
    ORRERY_ASSERT(entry.stage == Stage::kAlone || entry.stage == Stage::kDone);
  }
  // A job that may have taken effect never runs again.
  ORRERY_ASSERT(entry.stage != Stage::kAlone ||
                (!entry.status.ok() && entry.status.code() != StatusCode::kUnknownOutcome));
  return entry.stage == Stage::kAlone ? RunAlone(job) : entry.status;
}

bool RedisBatches::IsFree(const Job& job, std::set<Bytes>& passed) const {
  if (!writes_) return true;
  const auto taken = [&](const Bytes& place) { return busy_.count(place) > 0 || passed.count(place) > 0; };
  if (std::none_of(job.places.begin(), job.places.end(), taken)) return true;
  passed.insert(job.places.begin(), job.places.end());
  return false;
}

RedisBatches::Entry* RedisBatches::Next() const {
  if (running_.size() >= at_once_max_ || GathersUntil() > service_.runtime().scheduler.now()) return nullptr;
  std::set<Bytes> passed;
  const auto next =
      std::find_if(waiting_.begin(), waiting_.end(), [&](const Entry* e) { return IsFree(e->job, passed); });
  return next == waiting_.end() ? nullptr : *next;
}

Instant RedisBatches::GathersUntil() const {
  if (running_.size() < kRecentMax || !service_.storage().replicated()) return Instant::Min();
  return running_[running_.size() - kRecentMax]->began() + kRecent;
}

void RedisBatches::WakeNext() {
  if (GathersUntil() > service_.runtime().scheduler.now()) gathered_.Arm(GathersUntil());
  if (Entry* next = Next(); next != nullptr) next->changed.NotifyAll();
}

/// Runs what waits, the caller's job first.
void RedisBatches::Lead() {
  Running running(*this);
  const Batch& batch = running.batch();
  const Status status = RunTogether(running);
  const bool alone = batch.size() == 1;
  if (!alone) ORRERY_PROBE(service_.runtime().probes, "redis.together");
  // One of them may be the reason.
  const bool again = !alone && !status.ok() && status.code() != StatusCode::kUnknownOutcome;
  for (Entry* entry : batch) {
    if (entry == nullptr) continue;
    ORRERY_ASSERT(entry->stage == Stage::kRuns);
    entry->status = status;
    entry->stage = again ? Stage::kAlone : Stage::kDone;
  }
}

Status RedisBatches::RunAlone(const Job& job) {
  return service_.Atomically(writes_ ? job.places : std::vector<Bytes>(), job.body, job.committed);
}

Status RedisBatches::RunTogether(Running& running) {
  const Batch& batch = running.batch();
  const auto body = [&](RedisTransaction& transaction) -> Status {
    // It may have waited for other stores, or lost to one.
    if (service_.runtime().scheduler.now() > running.began()) running.TakeLateJobs(transaction);
    ORRERY_RETURN_IF_ERROR(Prefetch(batch, transaction));
    for (const Entry* entry : batch) {
      if (entry != nullptr) ORRERY_RETURN_IF_ERROR(entry->job.body(transaction));
      transaction.Squash(0);
    }
    return Status::Ok();
  };
  int conflicts = 0;
  const auto may_retry = [&](const Status& why) {
    if (batch.size() == 1) return true;
    if (why.code() != StatusCode::kConflict || ++conflicts >= kBatchConflictsMax) return false;
    ORRERY_PROBE(service_.runtime().probes, "redis.batch.retried");
    return true;
  };
  const auto committed = [&batch] {
    for (const Entry* entry : batch) {
      if (entry != nullptr) entry->job.committed();
    }
  };
  return service_.Atomically(running.writes(), body, committed, may_retry);
}

Status RedisBatches::Prefetch(const Batch& batch, RedisTransaction& transaction) {
  std::vector<Bytes> records;
  std::vector<RedisMemberHint> members;
  for (const Entry* entry : batch) {
    if (entry == nullptr) continue;
    for (const Bytes& place : entry->job.expected) {
      if (records.empty() || records.back() != place) records.push_back(place);
    }
    members.insert(members.end(), entry->job.members.begin(), entry->job.members.end());
  }
  if (records.empty() && members.empty()) return Status::Ok();
  if (records.size() == 1 && members.empty() && batch.size() == 1 && batch.front()->job.places.size() == 1) {
    return Status::Ok();  // The command's own read is cheaper.
  }
  ORRERY_RETURN_IF_ERROR(transaction.Expect(records));
  if (members.size() > 1) ORRERY_PROBE(service_.runtime().probes, "redis.batch.members_prefetched");
  return transaction.PrefetchMembers(members);
}

}  // namespace orrery
