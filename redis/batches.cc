#include "redis/batches.h"

#include <algorithm>

#include "redis/service.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// So many transactions are under way before others gather.
constexpr size_t kAtOnceMax = 8;
constexpr size_t kJobsMax = 256;
constexpr size_t kPlacesMax = 512;

}  // namespace

/// A job from its beginning to its end, which may be that of its fiber.
class RedisBatches::Queued {
 public:
  Queued(RedisBatches& batches, Entry& entry) : batches_(batches), entry_(entry) {
    batches_.waiting_.push_back(&entry_);
  }
  ~Queued() {
    if (std::erase(batches_.waiting_, &entry_) > 0) batches_.WakeNext();
    for (Batch* batch : batches_.running_)
      std::replace(batch->begin(), batch->end(), &entry_, static_cast<Entry*>(nullptr));
  }
  Queued(const Queued&) = delete;
  Queued& operator=(const Queued&) = delete;

 private:
  RedisBatches& batches_;
  Entry& entry_;
};

/// A batch from its beginning to its end. Whoever is left then is told.
class RedisBatches::Running {
 public:
  explicit Running(RedisBatches& batches) : batches_(batches) {
    size_t places = 0;
    std::deque<Entry*> left;
    std::set<Bytes> passed;
    for (Entry* entry : batches_.waiting_) {
      const bool fits = batch_.size() < kJobsMax && places < kPlacesMax;
      if (!fits || !batches_.IsFree(entry->job, passed)) {
        if (fits) ORRERY_PROBE(batches_.service_.runtime().probes, "redis.waits_for_key");
        left.push_back(entry);
        continue;
      }
      entry->stage = Stage::kRuns;
      entry->status = Status(StatusCode::kUnknownOutcome, "the store is going down");
      places += entry->job.places.size();
      batch_.push_back(entry);
    }
    batches_.waiting_ = std::move(left);
    if (batches_.writes_) {
      for (const Entry* entry : batch_) writes_.insert(entry->job.places.begin(), entry->job.places.end());
      batches_.busy_.insert(writes_.begin(), writes_.end());
    }
    batches_.running_.push_back(&batch_);
    batches_.WakeNext();
  }
  ~Running() {
    std::erase(batches_.running_, &batch_);
    for (Entry* entry : batch_) {
      if (entry == nullptr) continue;
      if (entry->stage == Stage::kRuns) entry->stage = Stage::kDone;
      entry->changed.NotifyAll();
    }
    for (const Bytes& place : writes_) batches_.busy_.erase(place);
    batches_.WakeNext();
  }
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;

  const Batch& batch() const { return batch_; }

 private:
  RedisBatches& batches_;
  Batch batch_;
  std::set<Bytes> writes_;
};

RedisBatches::RedisBatches(RedisService& service, bool writes)
    : service_(service),
      writes_(writes),
      // Legal: who waits longer is in larger company.
      at_once_max_(service.runtime().probes.Buggify("redis.gather", 0.5) ? 1 : kAtOnceMax) {}

Status RedisBatches::Run(const Job& job) {
  // In company it would make the others wait with it, and many requests would count as one.
  if (std::ranges::any_of(job.places, [this](const Bytes& place) { return service_.IsLimited(place); })) {
    return RunAlone(job);
  }
  Entry entry{.job = job};
  const Queued queued(*this, entry);
  while (entry.stage == Stage::kWaits || entry.stage == Stage::kRuns) {
    InStage("batch", [&] {
      entry.changed.Await(
          [&] { return entry.stage == Stage::kWaits ? Next() == &entry : entry.stage != Stage::kRuns; });
    });
    if (entry.stage != Stage::kWaits) break;
    // Whoever was answered together asks together: one turn later they are all here.
    service_.runtime().scheduler.Yield();
    if (Next() != &entry) continue;  // Somebody else has taken it along, or goes first.
    Lead();
    ORRERY_ASSERT(entry.stage == Stage::kAlone || entry.stage == Stage::kDone);
  }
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
  if (running_.size() >= at_once_max_) return nullptr;
  std::set<Bytes> passed;
  const auto next =
      std::find_if(waiting_.begin(), waiting_.end(), [&](const Entry* e) { return IsFree(e->job, passed); });
  return next == waiting_.end() ? nullptr : *next;
}

void RedisBatches::WakeNext() {
  if (Entry* next = Next(); next != nullptr) next->changed.NotifyAll();
}

/// Runs what waits, the caller's job first.
void RedisBatches::Lead() {
  const Running running(*this);
  const Batch& batch = running.batch();
  const bool alone = batch.size() == 1;
  const Status status = alone ? RunAlone(batch.front()->job) : RunTogether(batch);
  if (!alone) ORRERY_PROBE(service_.runtime().probes, "redis.together");
  // One of them may be the reason.
  const bool again = !alone && !status.ok() && status.code() != StatusCode::kUnknownOutcome;
  for (Entry* entry : batch) {
    if (entry == nullptr) continue;
    entry->status = status;
    entry->stage = again ? Stage::kAlone : Stage::kDone;
  }
}

Status RedisBatches::RunAlone(const Job& job) {
  return service_.Atomically(writes_ ? job.places : std::vector<Bytes>(), job.body);
}

Status RedisBatches::RunTogether(const Batch& batch) {
  std::vector<Bytes> places;
  std::vector<Bytes> expected;
  for (const Entry* entry : batch) {
    if (writes_) places.insert(places.end(), entry->job.places.begin(), entry->job.places.end());
    expected.insert(expected.end(), entry->job.expected.begin(), entry->job.expected.end());
  }
  return service_.AtomicallyOnce(places, [&](RedisTransaction& transaction) -> Status {
    ORRERY_RETURN_IF_ERROR(transaction.Expect(expected));
    for (const Entry* entry : batch) {
      if (entry != nullptr) ORRERY_RETURN_IF_ERROR(entry->job.body(transaction));
    }
    return Status::Ok();
  });
}

}  // namespace orrery
