#include "raft/kv/region_writes.h"

#include "raft/kv/raw_value.h"
#include "runtime/base/probe.h"
#include "runtime/process.h"

// The rules of docs/internals/architecture.md, "Decide, then propose", in the order in which a request meets them:
// repeats and clock as of the log's end, the latch, what is in flight, the applied state.

namespace orrery {
namespace {

/// Often enough that a region remembers little more than ten minutes of sessions.
constexpr uint64_t kClockStepMs = 60 * 1000;
constexpr size_t kLatchRequestsMax = 1024;

using Effect = WriteOutcome::Effect;
using Verdict = WriteMemory::Verdict;

Status StoreStops() {
  return Status(StatusCode::kUnavailable, "the store is stopping");
}

/// What was proposed is applied, or will never be, or nobody knows.
Status FateOf(const Result<ApplyOutcome>& outcome) {
  if (!outcome.ok()) return outcome.status();
  const StatusCode code = outcome.value().code;
  if (code == StatusCode::kOk) return Status::Ok();
  // Judging as of the log's end foresees what the entry will meet: only the region may have changed before it.
  ORRERY_ASSERT_THAT(code == StatusCode::kEpochNotMatch, StatusCodeName(code));
  return Status(code, "the region was changed before the write took effect");
}

}  // namespace

RegionWrites::RegionWrites(Leadership& leadership, const WriteMemory& applied, const Parts& parts)
    : leadership_(leadership), parts_(parts), log_end_(applied) {}

void RegionWrites::Write(const WriteId& id, std::vector<RowChange> rows, Deadline deadline, WriteDone done) {
  Submit(Request{.id = id, .rows = std::move(rows), .deadline = deadline, .done = std::move(done)});
}

void RegionWrites::CompareAndSwap(const WriteId& id, RowSwap swap, Deadline deadline, WriteDone done) {
  Request request{.id = id, .compares = true, .deadline = deadline, .done = std::move(done)};
  request.expected = std::move(swap.expected);
  request.rows.push_back({.key = std::move(swap.row_key), .value = std::move(swap.desired)});
  Submit(std::move(request));
}

void RegionWrites::Refuse(const WriteId& id, Bytes row_key, Deadline deadline, WriteDone done) {
  ORRERY_ASSERT(id.named());
  Submit(Request{.id = id,
                 .rows = {{.key = std::move(row_key), .value = std::nullopt}},
                 .refused = true,
                 .deadline = deadline,
                 .done = std::move(done)});
}

void RegionWrites::Submit(Request request, const Stored* stored) {
  if (Status refused = Check(request); !refused.ok()) return request.done(std::move(refused));
  KeepClock();
  if (AnswerRepeat(request)) return;
  if (request.refused) return ProposeRefusal(std::move(request));
  for (const RowChange& row : request.rows) {
    if (Status closed = CheckOpen(row.key); !closed.ok()) return request.done(std::move(closed));
    if (const Fences* const fences = leadership_.fences(); fences != nullptr && (row.value || request.compares)) {
      if (Status deleted = fences->CheckKeyspace(row.key); !deleted.ok()) return request.done(std::move(deleted));
    }
  }
  if (Latch* latch = FindLatch(request); latch != nullptr) {
    ORRERY_PROBE(parts_.probes, "kv.write.waits_for_latch");
    if (latch->size() < kLatchRequestsMax) return latch->push_back(std::move(request));
    return request.done(Status(StatusCode::kBusy, "too many writes wait for one row to be read"));
  }
  if (request.compares) return Compare(std::move(request), stored);
  Propose(std::move(request));
}

Status RegionWrites::Check(const Request& request) const {
  ORRERY_RETURN_IF_ERROR(CheckWriteId(request.id));
  const Region& region = leadership_.region();
  for (const RowChange& row : request.rows) {
    if (region.Contains(row.key)) continue;
    return Status(StatusCode::kEpochNotMatch, ToString(region) + " does not hold the row");
  }
  return Status::Ok();
}

Status RegionWrites::CheckOpen(ByteView row_key) const {
  if (!pause_.expired()) {
    ORRERY_PROBE(parts_.probes, "kv.write.paused");
    return Status(StatusCode::kUnavailable, "raw writes are paused for a backup");
  }
  const Fences* const fences = leadership_.fences();
  return fences == nullptr ? Status::Ok() : fences->CheckOpen(row_key);
}

std::shared_ptr<void> RegionWrites::Pause() {
  std::shared_ptr<void> pause = pause_.lock();
  if (pause == nullptr) pause_ = pause = std::make_shared<bool>();
  return pause;
}

/// The clock moves while the region is written to, so that it forgets old sessions.
void RegionWrites::KeepClock() {
  const uint64_t now = parts_.time.ms();
  if (now >= log_end_.clock_ms() + kClockStepMs) ProposeClock(now, WriteDone());
}

void RegionWrites::LogTime(WriteDone done) {
  const uint64_t now = parts_.time.ms();
  if (PendingWrite* pending = log_end_.FindClock(now); pending != nullptr) {
    return pending->repeats.push_back(std::move(done));
  }
  if (now <= log_end_.clock_ms()) return done(WriteOutcome());
  ProposeClock(now, std::move(done));
}

void RegionWrites::ProposeClock(uint64_t ms, WriteDone done) {
  Append(PendingWrite{.clock_ms = ms, .done = std::move(done)}, EncodeClock(ms));
}

/// False if the write is new.
bool RegionWrites::AnswerRepeat(Request& request) {
  if (!request.id.named()) return false;
  const Verdict verdict = log_end_.Judge(request.id);
  switch (verdict) {
    case Verdict::kNew: return false;
    case Verdict::kTookEffect:
    case Verdict::kComparisonFailed: break;
    case Verdict::kNumberForgotten:
    case Verdict::kSessionForgotten:
      request.done(Status(StatusCode::kNotFound, "the region has forgotten the write's number or session"));
      return true;
    case Verdict::kTooManySessions:
      request.done(Status(StatusCode::kBusy, "the region remembers as many sessions as it can"));
      return true;
  }
  if (PendingWrite* pending = log_end_.Find(request.id); pending != nullptr) {
    ORRERY_PROBE(parts_.probes, "kv.write.repeat_in_flight");
    pending->repeats.push_back(std::move(request.done));
    return true;
  }
  // An answer without an entry of its own is a read: it counts if this store still leads now.
  ORRERY_PROBE(parts_.probes, "kv.write.repeat_applied");
  const WriteOutcome outcome{
      .effect = verdict == Verdict::kTookEffect ? Effect::kTookEffect : Effect::kComparisonFailedBefore,
      .repeated = true};
  leadership_.Confirm(request.deadline, [outcome, done = std::move(request.done)](Status confirmed) mutable {
    if (confirmed.ok()) return done(outcome);
    done(Status(StatusCode::kUnknownOutcome, "a repeat could not be answered: " + confirmed.ToString()));
  });
  return true;
}

RegionWrites::Latch* RegionWrites::FindLatch(const Request& request) {
  if (latches_.empty()) return nullptr;
  for (const RowChange& row : request.rows) {
    if (const auto found = latches_.find(row.key); found != latches_.end()) return &found->second;
  }
  return nullptr;
}

void RegionWrites::Compare(Request request, const Stored* stored) {
  if (!log_end_.certain()) {
    ORRERY_PROBE(parts_.probes, "kv.compare.uncertain");
    return request.done(Status(StatusCode::kUnavailable, "the region is changing"));
  }
  const Bytes& row_key = request.rows.front().key;
  if (const auto in_flight = log_end_.Value(ColumnFamily::kData, row_key)) {
    ORRERY_PROBE(parts_.probes, "kv.compare.in_flight");
    return Decide(std::move(request), *in_flight);
  }
  if (stored != nullptr) return Decide(std::move(request), *stored);
  RegionSnapshot snapshot = leadership_.Snapshot();
  const auto in_memory = snapshot.TryGet(ColumnFamily::kData, row_key);
  if (in_memory && in_memory->ok()) return Decide(std::move(request), in_memory->value());
  ReadUnderLatch(std::move(request), std::move(snapshot));
}

void RegionWrites::ReadUnderLatch(Request request, RegionSnapshot snapshot) {
  ORRERY_PROBE(parts_.probes, "kv.compare.from_disk");
  const Bytes row_key = request.rows.front().key;
  auto state = std::make_unique<RegionSnapshot>(std::move(snapshot));
  auto read = [self = std::weak_ptr<RegionWrites*>(self_), row_key, state = std::move(state)]() mutable {
    uint64_t version = state->region().epoch.version;
    Result<Stored> stored = state->Get(ColumnFamily::kData, row_key);
    const auto alive = self.lock();
    // A restore takes no latches: it may have written the row meanwhile. No region has version 0.
    if (alive && (*alive)->leadership_.fences() != state->fences()) version = 0;
    state.reset();
    if (alive) (*alive)->OnRead(row_key, version, std::move(stored));
  };
  const bool spawned = parts_.reads.TrySpawn(FiberName("comparison", Hash64(row_key)), std::move(read));
  if (!spawned) return request.done(Status(StatusCode::kBusy, "too many comparisons wait for the disk"));
  latches_[row_key].push_back(std::move(request));
}

void RegionWrites::OnRead(const Bytes& row_key, uint64_t version, Result<Stored> stored) {
  const auto latched = latches_.find(row_key);
  ORRERY_ASSERT(latched != latches_.end());
  Latch waiting = std::move(latched->second);
  latches_.erase(latched);
  if (!stored.ok()) {
    // An unreadable value stops the store: its replica must not lead.
    parts_.process.Exit(stored.status().Wrap("reading a value"));
    for (Request& request : waiting) request.done(StoreStops());
    return;
  }
  Request first = std::move(waiting.front());
  waiting.pop_front();
  // What was read under another version of the region decides nothing.
  Submit(std::move(first), version == leadership_.region().epoch.version ? &stored.value() : nullptr);
  for (Request& request : waiting) Submit(std::move(request));
}

void RegionWrites::Decide(Request request, std::optional<ByteView> stored) {
  const Result<std::optional<ByteView>> present = Present(stored);
  if (!present.ok()) return request.done(present.status());
  // Present may have logged a time at which the request's session is too old.
  if (AnswerRepeat(request)) return;
  const std::optional<ByteView>& value = present.value();
  const bool matches = value ? request.expected && *request.expected == *value : !request.expected;
  if (matches) return Propose(std::move(request));
  ProposeFailure(std::move(request), value ? std::optional<Bytes>(*value) : std::nullopt);
}

/// The client's value as of the log's end: absent if it has expired by then.
Result<std::optional<ByteView>> RegionWrites::Present(std::optional<ByteView> stored) {
  if (!stored) return std::optional<ByteView>();
  ORRERY_ASSIGN_OR_RETURN(const RawValue value, DecodeRawValue(*stored));
  if (value.ExpiredAt(parts_.time.ms()) && !value.ExpiredAt(log_end_.clock_ms())) {
    ORRERY_PROBE(parts_.probes, "kv.compare.logs_time_first");
    ProposeClock(parts_.time.ms(), WriteDone());
  }
  return value.ExpiredAt(log_end_.clock_ms()) ? std::optional<ByteView>() : value.value;
}

void RegionWrites::RemoveExpired(std::vector<Bytes> row_keys, WriteDone done) {
  std::vector<RowChange> expired;
  if (log_end_.certain()) {
    const RegionSnapshot state = leadership_.Snapshot();
    for (Bytes& row_key : row_keys) {
      if (HasExpired(state, row_key)) expired.push_back({.key = std::move(row_key), .value = std::nullopt});
    }
  }
  if (expired.empty()) return done(WriteOutcome());
  ORRERY_PROBE(parts_.probes, "kv.write.removes_expired");
  Propose(Request{.id = WriteId(), .rows = std::move(expired), .deadline = Deadline::Never(), .done = std::move(done)});
}

/// As of the log's end. Requires: it is certain.
bool RegionWrites::HasExpired(const RegionSnapshot& state, const Bytes& row_key) {
  // Who holds the latch has yet to decide what the row will be.
  if (!state.region().Contains(row_key) || latches_.contains(row_key)) return false;
  if (log_end_.Value(ColumnFamily::kData, row_key) || !CheckOpen(row_key).ok()) return false;
  const auto stored = state.TryGet(ColumnFamily::kData, row_key);
  if (!stored || !stored->ok() || !stored->value()) return false;
  const Result<RawValue> value = DecodeRawValue(*stored->value());
  return value.ok() && value->ExpiredAt(log_end_.clock_ms());
}

void RegionWrites::Propose(Request request) {
  Bytes command = EncodeWrite(request.id, request.rows);
  Append(PendingWrite{.id = request.id, .rows = std::move(request.rows), .done = std::move(request.done)},
         std::move(command));
}

/// A failure is an entry, too. It closes the write's number: else a repeat might meet the expected value.
void RegionWrites::ProposeFailure(Request request, std::optional<Bytes> present) {
  Bytes command = request.id.named() ? EncodeFailedComparison(request.id) : EncodeWrite(WriteId(), {});
  Append(PendingWrite{.id = request.id,
                      .outcome = {.effect = Effect::kComparisonFailed, .present = std::move(present)},
                      .done = std::move(request.done)},
         std::move(command));
}

void RegionWrites::ProposeRefusal(Request request) {
  Append(PendingWrite{.id = request.id,
                      .outcome = {.effect = Effect::kComparisonFailedBefore, .present = std::nullopt},
                      .done = std::move(request.done)},
         EncodeFailedComparison(request.id));
}

void RegionWrites::Append(PendingWrite write, Bytes command) {
  const uint64_t place = log_end_.Append(std::move(write));
  leadership_.Propose(std::move(command), [this, place](Result<ApplyOutcome> outcome) { OnFate(place, outcome); });
}

void RegionWrites::OnFate(uint64_t place, const Result<ApplyOutcome>& outcome) {
  const Status status = FateOf(outcome);
  const bool unknown = status.code() == StatusCode::kUnknownOutcome;
  const LogEnd::Fate fate = status.ok() ? LogEnd::Fate::kApplied
                            : unknown   ? LogEnd::Fate::kUnknown
                                        : LogEnd::Fate::kNoEffect;
  PendingWrite write = log_end_.Take(place, fate);
  const Result<WriteOutcome> answer = status.ok() ? Result<WriteOutcome>(std::move(write.outcome)) : status;
  if (write.done) write.done(answer);
  if (write.repeats.empty()) return;
  Result<WriteOutcome> again = answer;
  if (again.ok()) again->repeated = true;
  for (WriteDone& done : write.repeats) done(again);
}

size_t RegionWrites::waiting() const {
  size_t count = 0;
  for (const auto& [row_key, waiting] : latches_) count += waiting.size();
  return count;
}

void RegionWrites::End() {
  ORRERY_ASSERT(log_end_.in_flight() == 0);
  std::map<Bytes, Latch, std::less<>> latches;
  latches.swap(latches_);
  self_.reset();
  for (auto& [row_key, waiting] : latches) {
    for (Request& request : waiting) request.done(Status(StatusCode::kNotLeader, "the leadership has ended"));
  }
}

}  // namespace orrery
