#include "client/backup/follow.h"

#include <fmt/core.h>

#include "client/backup/restorable.h"
#include "client/feed/version_hold.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"

namespace orrery::backup {
namespace {

constexpr Duration kHoldRaisedEvery = minutes(1);
constexpr int kRaisesPerHoldMin = 4;
constexpr int kPollsPerInterval = 10;

class Follower {
 public:
  Follower(Cluster& cluster, Repository& repository, const FollowOptions& options)
      : cluster_(cluster),
        runtime_(cluster.runtime()),
        repository_(repository),
        options_(options),
        log_(repository, options.base.source, options.base.scope) {}

  Status Run() {
    ORRERY_ASSIGN_OR_RETURN(const bool resumes, Resume());
    if (!resumes) ORRERY_RETURN_IF_ERROR(BeginChain());
    Notice(fmt::format("following from {}, with the GC hold {}", MomentText(open_.from), Printable(open_.hold)));
    return Stream();
  }

 private:
  VersionHold Hold() const { return {.pd = *cluster_.pd(), .name = open_.hold}; }
  Duration RaiseEvery() const { return std::min(kHoldRaisedEvery, options_.hold / kRaisesPerHoldMin); }
  void Notice(const std::string& text) const {
    if (options_.base.notice) options_.base.notice(text);
  }

  /// Only the hold shows that this is the very cluster whose changes are stored, and that it has all since.
  Result<bool> Resume() {
    ORRERY_ASSIGN_OR_RETURN(const auto histories, OffLoop(runtime_, [&] { return LoadHistories(repository_); }));
    const auto history = std::ranges::find_if(histories, [&](const History& one) { return one.log.id() == log_.id(); });
    if (history == histories.end() || history->intervals.empty()) return false;
    const IntervalName& last = *std::ranges::max_element(history->intervals, {}, &IntervalName::to);
    const auto base = std::find_if(history->bases.rbegin(), history->bases.rend(), [&](const BaseBackup& one) {
      const std::vector<IntervalName> chain = history->Chain(one, last.to);
      return (chain.empty() ? one.at : chain.back().to) >= last.to;
    });
    const Result<Interval> interval = OffLoop(runtime_, [&] { return log_.Load(last); });
    if (base == history->bases.rend() || interval.code() == StatusCode::kCorruption) {
      Notice("the stored changes are damaged, or lack their backup");
      return false;
    }
    ORRERY_RETURN_IF_ERROR(interval.status());
    base_ = base->id;
    open_.from = last.to;
    open_.hold = interval->hold;
    ORRERY_ASSIGN_OR_RETURN(const bool is_held, Hold().Covers(open_.from, cluster_.Soon()));
    if (is_held) {
      ORRERY_PROBE(runtime_.probes, "backup.follow_resumed");
    } else {
      Notice("the cluster no longer holds the changes after " + MomentText(open_.from) + ": there will be a gap");
    }
    return is_held;
  }

  Status BeginChain() {
    // Before a backup is taken for nothing.
    ORRERY_RETURN_IF_ERROR(ChangeFeed(cluster_.regions(), cluster_.rpc(), *cluster_.pd(), {.scope = options_.scope})
                               .Next(cluster_.Soon())
                               .status());
    Notice("taking a backup first");
    ORRERY_ASSIGN_OR_RETURN(const auto lock,
                            options_.lock_location ? options_.lock_location() : std::unique_ptr<ObjectStore>());
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, cluster_.Now());
    open_.hold = fmt::format("follow-{:016x}", cluster_.NewId());
    // As short as the backup's own hold, until an interval names it.
    const Duration ttl = options_.base.hold;
    ORRERY_RETURN_IF_ERROR(SetHold(now, ttl));
    Task keeper = runtime_.domain.Spawn("follow: keeper", [&] {
      while (true) {
        runtime_.scheduler.SleepFor(ttl / kRaisesPerHoldMin);
        SetHold(now, ttl).IgnoreError();  // If it is lost, the next one fails.
      }
    });
    ORRERY_ASSIGN_OR_RETURN(const Manifest base, CreateBackup(cluster_, repository_, options_.base));
    keeper.Reset();
    Notice("took backup " + base.id);
    base_ = base.id;
    open_.from = base.at;
    ORRERY_RETURN_IF_ERROR(SetHold(base.at, options_.hold));  // A resumed backup may be older than `now`.
    return Save(base.at);
  }

  Status SetHold(Timestamp from, Duration ttl) const {
    const Status status = Hold().Set(from, ttl, cluster_.Soon());
    return status.code() == StatusCode::kConflict ? Status(StatusCode::kCompacted, std::string(status.message()))
                                                  : status;
  }

  Status CheckHeld() const {
    ORRERY_ASSIGN_OR_RETURN(const bool is_held, Hold().Covers(open_.from, cluster_.Soon()));
    return is_held ? Status::Ok() : Status(StatusCode::kCompacted, "the GC hold " + Printable(open_.hold) + " is gone");
  }

  /// Only as far as changes are durable.
  Status RaiseHold() {
    ORRERY_RETURN_IF_ERROR(CheckHeld());
    return SetHold(open_.from, options_.hold);
  }

  Status CheckBase() const {
    ORRERY_ASSIGN_OR_RETURN(const auto names, OffLoop(runtime_, [&] { return repository_.List(); }));
    if (std::ranges::find(names, base_, &BackupName::id) != names.end()) return Status::Ok();
    return {StatusCode::kCompacted, "backup " + base_ + " was removed"};
  }

  Status Stream() {
    ChangeFeed feed(cluster_.regions(), cluster_.rpc(), *cluster_.pd(),
                    {.scope = options_.scope,
                     .from = open_.from,
                     .ordered = false,
                     .page_bytes = options_.base.job.request_bytes,
                     .poll = options_.interval / kPollsPerInterval,
                     .idle_poll = std::min(FeedOptions().idle_poll, options_.interval)});
    Pace pace(runtime_, options_.base.job, "following", 0);
    Instant next_save = runtime_.clock.Now();
    const Task keeper = runtime_.domain.Spawn("follow: keeper", [this] {
      // If the hold is lost, the next Save fails.
      for (;; runtime_.scheduler.SleepFor(RaiseEvery())) RaiseHold().IgnoreError();
    });
    for (Instant next_check = next_save + RaiseEvery();;) {
      if (runtime_.clock.Now() >= next_check) {
        ORRERY_RETURN_IF_ERROR(CheckBase());
        next_check = runtime_.clock.Now() + RaiseEvery();
      }
      const Result<FeedBatch> batch = feed.Next(cluster_.Soon());
      if (batch.code() == StatusCode::kTimeout) {
        Notice(std::string(batch.status().message()));
        ORRERY_RETURN_IF_ERROR(pace.Moved(0));
        continue;
      }
      ORRERY_RETURN_IF_ERROR(batch.status());
      uint64_t bytes = 0;
      for (const FeedEvent& event : batch->events) {
        ORRERY_RETURN_IF_ERROR(Add(event));
        bytes += event.row_key.size() + event.value.size();
      }
      // An unordered feed has delivered nothing beyond a checkpoint that it reports.
      if (batch->checkpoint != Timestamp() && runtime_.clock.Now() >= next_save) {
        next_save = runtime_.clock.Now() + options_.interval;
        ORRERY_RETURN_IF_ERROR(Save(batch->checkpoint));
      }
      ORRERY_RETURN_IF_ERROR(pace.Moved(bytes));
    }
  }

  Status Add(const FeedEvent& event) {
    if (event.kind == FeedEvent::Kind::kReset && event.commit < event.erased_at) {
      const TimeSpan span{.first = event.commit, .last = event.erased_at.Previous()};
      if (open_.incomplete.empty() || open_.incomplete.back() != span) open_.incomplete.push_back(span);
    }
    AppendFeedEvent(event, block_);
    return block_.size() < options_.base.job.segment_bytes ? Status::Ok() : WriteBlock();
  }

  Status WriteBlock() {
    if (block_.empty()) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(Chunk chunk, OffLoop(runtime_, [&] { return log_.WriteChunk(open_.from, block_); }));
    open_.chunks.push_back(std::move(chunk));
    block_.clear();
    return Status::Ok();
  }

  Status Save(Timestamp to) {
    ORRERY_RETURN_IF_ERROR(WriteBlock());
    ORRERY_ASSIGN_OR_RETURN(open_.keyspaces, cluster_.Keyspaces());
    if (const std::optional<Keyspace>& only = options_.scope.keyspace) {
      std::erase_if(open_.keyspaces, [id = only->id](const auto& keyspace) { return keyspace.first != id; });
    }
    ORRERY_ASSIGN_OR_RETURN(open_.access, options_.base.with_access ? cluster_.ExportAccess() : Bytes());
    ORRERY_RETURN_IF_ERROR(CheckHeld());
    open_.to = to;
    ORRERY_RETURN_IF_ERROR(OffLoop(runtime_, [&] { return log_.Save(open_); }));
    ORRERY_PROBE(runtime_.probes, "backup.interval_saved");
    if (options_.saved && open_.from < to) options_.saved(to);
    open_.from = to;
    open_.chunks.clear();
    open_.incomplete.clear();
    return Status::Ok();
  }

  Cluster& cluster_;
  Runtime& runtime_;
  Repository& repository_;
  const FollowOptions& options_;
  ChangeLog log_;
  std::string base_;  ///< A backup that the chain leads from.
  Interval open_;     ///< Everything up to its `from` is durable.
  Bytes block_;       ///< Its events that are in no chunk yet.
};

}  // namespace

Status FollowChanges(Cluster& cluster, Repository& repository, const FollowOptions& options) {
  return Follower(cluster, repository, options).Run();
}

}  // namespace orrery::backup
