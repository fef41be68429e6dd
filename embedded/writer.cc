#include "embedded/writer.h"

#include <algorithm>
#include <utility>

#include "embedded/layout.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::embedded {
namespace {

/// A group ends once it is as large.
constexpr size_t kGroupBytes = size_t{4} << 20;
constexpr Duration kStallPause = milliseconds(1);

size_t BytesOf(const Change& change) {
  return change.key.size() + (change.payload ? change.payload->size() : 0) +
         (change.before ? change.before->size() : 0);
}

size_t BytesOf(const Write& write) {
  size_t bytes = 0;
  for (const Change& change : write.changes) bytes += BytesOf(change);
  return bytes;
}

/// Frees the rows one by one, which a destructor could not yield between.
void ReleaseRows(Write& write) {
  for (; !write.changes.empty(); write.changes.pop_back()) YieldAfterWork();
  for (; write.relies_on && !write.relies_on->empty(); write.relies_on->pop_back()) YieldAfterWork();
}

Status Conflict(ByteView key) {
  return Status(StatusCode::kConflict, "key " + Printable(key) + " was changed since the transaction began");
}

}  // namespace

Writer::Writer(Runtime& runtime, std::shared_ptr<Engine> engine, std::shared_ptr<void> world, Committer& committer,
               Timeline& timeline, const WriterOptions& options)
    : runtime_(runtime),
      engine_(std::move(engine)),
      world_(std::move(world)),
      committer_(committer),
      timeline_(timeline),
      options_(options) {
  timeline_.Publish(MakeState(timeline_.BeginCommits(ReadClocks(runtime_.clock), 1)));
  fiber_ = runtime_.domain.Spawn("embedded writer", [this] { Run(); });
}

Writer::~Writer() = default;

void Writer::Submit(Write write, Done done) {
  queue_.push_back({.write = std::move(write), .done = std::move(done)});
  work_.NotifyOne();
}

void Writer::Run() {
  while (true) {
    if (queue_.empty()) {
      work_.Wait();
      continue;
    }
    std::vector<Waiter> group = TakeGroup();
    if (failure_.ok()) CommitGroup(group);
    for (Waiter& waiter : group) waiter.done(waiter.outcome ? *waiter.outcome : Result<Timestamp>(failure_));
    for (Waiter& waiter : group) ReleaseRows(waiter.write);
  }
}

std::vector<Writer::Waiter> Writer::TakeGroup() {
  std::vector<Waiter> group;
  for (size_t bytes = 0; !queue_.empty() && bytes < kGroupBytes; queue_.pop_front()) {
    bytes += BytesOf(queue_.front().write);
    group.push_back(std::move(queue_.front()));
  }
  return group;
}

void Writer::CommitGroup(std::vector<Waiter>& group) {
  Timestamp commit = timeline_.BeginCommits(ReadClocks(runtime_.clock), group.size());
  bool changes = false;
  for (Waiter& waiter : group) {
    const Status decided = Decide(waiter.write);
    if (decided.ok()) {
      Gather(waiter.write, commit);
      waiter.outcome = commit;
      changes = true;
    } else {
      waiter.outcome = decided;
    }
    ++commit;
  }
  if (!changes) return timeline_.AbandonCommits();
  const Timestamp newest = commit.Previous();
  gathered_.Put(ColumnFamily::kMeta, kNewestKey, EncodeTimestamp(newest));
  Status status = Apply();
  if (status.ok()) {
    // What is applied from now on belongs to the next group, and is not durable with this one.
    std::shared_ptr<const State> state = MakeState(newest);
    if (options_.sync) status = committer_.Commit(WriteBatch(), Durability::kSync);
    if (status.ok()) timeline_.Publish(std::move(state));
  }
  if (status.ok()) return;
  failure_ = status;
  for (Waiter& waiter : group) {
    if (waiter.outcome && !waiter.outcome->ok()) continue;
    waiter.outcome = Status(StatusCode::kUnknownOutcome, "it may be there after the next open: " + status.ToString());
  }
}

Status Writer::Decide(Write& write) {
  if (write.relies_on) {
    for (const Bytes& key : *write.relies_on) {
      ORRERY_ASSIGN_OR_RETURN(const bool changed, Changed(key, write.seen.at));
      if (changed) return Conflict(key);
    }
    for (const Change& change : write.changes) {
      ORRERY_ASSIGN_OR_RETURN(const bool changed, Changed(change.key, write.seen.at));
      if (changed) return Conflict(change.key);
    }
  }
  for (Change& change : write.changes) {
    if (!options_.keeps_versions && !change.only_if_expired) continue;
    YieldAfterWork();
    if (recent_.ChangedSince(change.key, write.seen.at) == RecentCommits::Answer::kNo) continue;
    ORRERY_ASSIGN_OR_RETURN(change.before, Current(change.key));
  }
  return Status::Ok();
}

Result<bool> Writer::Changed(ByteView key, Timestamp since) {
  YieldAfterWork();
  const RecentCommits::Answer answer = recent_.ChangedSince(key, since);
  if (answer != RecentCommits::Answer::kMaybe) return answer == RecentCommits::Answer::kYes;
  ORRERY_PROBE(runtime_.probes, "embedded.conflict_looked_up");
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> current, Current(key));
  if (!current) return recent_.MayHaveBeenDeletedSince(key, since);
  ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(*current));
  return row.commit > since;
}

Result<std::optional<Bytes>> Writer::Current(ByteView key) {
  ORRERY_RETURN_IF_ERROR(Apply());
  return engine_->Get(ColumnFamily::kData, key);
}

void Writer::Gather(const Write& write, Timestamp commit) {
  for (const Change& change : write.changes) {
    YieldAfterWork(WorkOfBytes(BytesOf(change)));
    if (change.only_if_expired) {
      const Result<Row> row = DecodeRow(change.before ? ByteView(*change.before) : ByteView());
      if (!row.ok() || !row->ExpiredAt(commit)) continue;
    }
    if (options_.keeps_versions && change.before) {
      gathered_.Put(ColumnFamily::kWrite, VersionKey(change.key, commit), *change.before);
      gathered_.Put(ColumnFamily::kMeta, MarkKey(kReplacedMarks, commit.value(), change.key), "");
    }
    if (change.payload) {
      gathered_.Put(ColumnFamily::kData, change.key, EncodeRow(commit, *change.payload));
      // Later than now even if it has expired on its way: the collector never looks back.
      const uint64_t expires_ms = RowOfPayload(*change.payload).expires_ms;
      const uint64_t when = std::max(expires_ms, PhysicalMs(commit) + 1);
      if (expires_ms != 0) gathered_.Put(ColumnFamily::kMeta, MarkKey(kExpiryMarks, when, change.key), "");
    } else {
      gathered_.Delete(ColumnFamily::kData, change.key);
    }
    recent_.Note(change.key, commit, /*deletes=*/!change.payload);
  }
  for (const auto& [family, key] : write.useless) gathered_.Delete(family, key);
  if (write.kept_since > options_.kept_since) {
    options_.kept_since = write.kept_since;
    gathered_.Put(ColumnFamily::kMeta, kKeptSinceKey, EncodeTimestamp(write.kept_since));
  }
}

Status Writer::Apply() {
  while (!gathered_.empty()) {
    const Status status = committer_.TryApply(gathered_);
    if (status.ok()) {
      gathered_.Clear();
    } else if (status.code() == StatusCode::kBusy) {
      ORRERY_PROBE(runtime_.probes, "embedded.write_stall");
      runtime_.scheduler.SleepFor(kStallPause);
    } else {
      return status;
    }
  }
  return Status::Ok();
}

std::shared_ptr<const State> Writer::MakeState(Timestamp newest) const {
  auto state = std::make_shared<State>();
  state->world = world_;
  state->engine = engine_;
  state->snapshot = engine_->TakeSnapshot();
  state->newest = newest;
  state->kept_since = options_.keeps_versions ? options_.kept_since : newest;
  return state;
}

}  // namespace orrery::embedded
