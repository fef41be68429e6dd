#include "client/backup/follow.h"

#include <fmt/core.h>

#include <set>
#include <tuple>

#include "client/backup/find_history.h"
#include "client/backup/restorable.h"
#include "client/feed/version_hold.h"
#include "client/keyspace_client.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"

namespace orrery::backup {
namespace {

constexpr TunableDuration kHoldRaisedEvery("timeout.backup.hold_raising", minutes(1), milliseconds(20));
constexpr int kRaisesPerHoldMin = 4;
constexpr int kPollsPerInterval = 10;

class Follower {
 public:
  Follower(Cluster& cluster, Repository& repository, const FollowOptions& options)
      : cluster_(cluster), runtime_(cluster.runtime()), repository_(repository), options_(options) {}

  Status Run() {
    ORRERY_RETURN_IF_ERROR(CheckKeyspace());
    ORRERY_ASSIGN_OR_RETURN(const bool resumes, Resume());
    if (!resumes) ORRERY_RETURN_IF_ERROR(BeginChain());
    Notice(fmt::format("following from {}, with the GC hold {}", MomentText(open_.from), Printable(open_.hold)));
    return Stream();
  }

 private:
  VersionHold Hold() const { return {.pd = *cluster_.pd(), .name = open_.hold}; }
  Duration RaiseEvery() const { return std::min(kHoldRaisedEvery.Get(), options_.hold / kRaisesPerHoldMin); }
  void Notice(const std::string& text) const {
    if (options_.base.notice) options_.base.notice(text);
  }

  ChangeLog Log() const { return {repository_, options_.base.source, options_.base.scope, history_}; }

  Result<HistoryChoice> ChooseHistory() const {
    return FindHistory(cluster_, repository_, options_.base.source, options_.base.scope);
  }

  /// In a cluster that was founded again, the number may be another tenant's.
  Status CheckKeyspace() const {
    if (options_.keyspace.empty()) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions unfinished, ListKeyspaceDeletions(*cluster_.pd(), cluster_.Soon()));
    ORRERY_ASSIGN_OR_RETURN(auto names, cluster_.Keyspaces());
    for (const KeyspaceDeletion& deletion : unfinished.deletions) names.erase(deletion.keyspace.id);
    if (names[options_.scope.keyspace.value_or(Keyspace()).id] == options_.keyspace) return Status::Ok();
    return {StatusCode::kWrongTarget, "keyspace " + Printable(options_.keyspace) +
                                          " was deleted; if it has been created again, start the command again"};
  }

  Result<bool> Resume() {
    ORRERY_ASSIGN_OR_RETURN(const HistoryChoice choice, ChooseHistory());
    history_ = choice.id;
    ORRERY_ASSIGN_OR_RETURN(const auto histories, OffLoop(runtime_, [&] { return LoadHistories(repository_); }));
    const std::string id = Log().id();
    const auto history = std::ranges::find_if(histories, [&id](const History& one) { return one.log.id() == id; });
    if (history == histories.end() || history->intervals.empty()) return false;
    const IntervalName& last = *std::ranges::max_element(history->intervals, {}, &IntervalName::to);
    const auto base = std::find_if(history->bases.rbegin(), history->bases.rend(), [&](const BaseBackup& one) {
      const std::vector<IntervalName> chain = history->Chain(one, last.to);
      return (chain.empty() ? one.at : chain.back().to) >= last.to;
    });
    const Result<Interval> interval = OffLoop(runtime_, [&] { return Log().Load(last); });
    if (base == history->bases.rend() || interval.code() == StatusCode::kCorruption) {
      Notice("the stored changes are damaged, or lack their backup");
      return false;
    }
    ORRERY_RETURN_IF_ERROR(interval.status());
    base_ = *base;
    previous_ = last;
    open_.from = last.to;
    open_.era = interval->era;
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
    open_.hold = fmt::format("{}{:016x}", kFollowerHoldPrefix, cluster_.NewId());
    previous_.reset();
    // The follower's own hold tells the cluster what can be restored, so another one serves until there is a backup.
    const VersionHold first_hold{.pd = *cluster_.pd(), .name = "begin-" + open_.hold};
    Status status = TakeBase(first_hold);
    if (!status.ok()) Hold().Release(cluster_.Soon()).IgnoreError();  // The next attempt has its own.
    first_hold.Release(cluster_.Soon()).IgnoreError();
    return status;
  }

  Status TakeBase(const VersionHold& first_hold) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, cluster_.Now());
    const Duration ttl = options_.base.hold;
    ORRERY_RETURN_IF_ERROR(SetHold(first_hold, now, ttl));
    Task keeper = runtime_.domain.Spawn("follow: keeper", [&] {
      while (true) {
        runtime_.scheduler.SleepFor(ttl / kRaisesPerHoldMin);
        SetHold(first_hold, now, ttl).IgnoreError();  // If it is lost, the next one fails.
      }
    });
    ORRERY_ASSIGN_OR_RETURN(const Manifest base, CreateBackup(cluster_, repository_, options_.base));
    keeper.Reset();
    Notice("took backup " + base.id);
    history_ = base.history;
    base_ = {.id = base.id, .at = base.at, .needs = base.Needs()};
    open_.from = base.at;
    ORRERY_RETURN_IF_ERROR(SetHold(base.at, options_.hold));  // A resumed backup may be older than `now`.
    return Save({.at = base.at, .era = base.era});
  }

  /// Runs beside Stream. A failure must not stop the changes from being stored, so it is only reported.
  void KeepSchedule() {
    bool is_pruned = !options_.prune;
    for (;; runtime_.scheduler.SleepFor(RaiseEvery())) {
      // Pruning comes first, because it may make room. It must not remove the changes that are still being written.
      if (!is_pruned && open_.from >= base_.at) is_pruned = Attempt("removing old backups", options_.prune);
      const Result<Timestamp> now = options_.full_every == Duration() ? Timestamp() : cluster_.Now();
      if (!now.ok() || *now <= base_.at) continue;
      if (milliseconds(PhysicalMs(*now) - PhysicalMs(base_.at)) < options_.full_every) continue;
      if (Attempt("the scheduled backup", [this] { return TakeFurtherBackup(); })) is_pruned = !options_.prune;
    }
  }

  bool Attempt(std::string_view what, const std::function<Status()>& work) {
    const auto run = [&]() -> Status {
      ORRERY_RETURN_IF_ERROR(CheckSameLocation());
      ORRERY_ASSIGN_OR_RETURN(const auto lock,
                              options_.lock_location ? options_.lock_location() : std::unique_ptr<ObjectStore>());
      return work();
    };
    const Status status = run();
    if (!status.ok()) Notice(fmt::format("{} has failed, and will be tried again: {}", what, status.ToString()));
    return status.ok();
  }

  Status TakeFurtherBackup() {
    ORRERY_ASSIGN_OR_RETURN(const Manifest taken, CreateBackup(cluster_, repository_, options_.base));
    ORRERY_PROBE(runtime_.probes, "backup.scheduled");
    Notice("took backup " + taken.id);
    // After a change of history Stream ends, and nothing is pruned before a new chain has begun.
    if (taken.history != history_) return {StatusCode::kCompacted, "the cluster has begun a new history"};
    if (taken.at > base_.at) base_ = {.id = taken.id, .at = taken.at, .needs = taken.Needs()};
    return Status::Ok();
  }

  Status SetHold(Timestamp from, Duration ttl) const { return SetHold(Hold(), from, ttl); }
  Status SetHold(const VersionHold& hold, Timestamp from, Duration ttl) const {
    const Status status = hold.Set(from, ttl, cluster_.Soon());
    return status.code() == StatusCode::kConflict ? Status(StatusCode::kCompacted, std::string(status.message()))
                                                  : status;
  }

  Status CheckHeld() const {
    ORRERY_ASSIGN_OR_RETURN(const bool is_held, Hold().Covers(open_.from, cluster_.Soon()));
    return is_held ? Status::Ok() : Status(StatusCode::kCompacted, "the GC hold " + Printable(open_.hold) + " is gone");
  }

  /// Advances the hold on garbage collection, but not past the changes that are durably stored.
  Status RaiseHold() {
    if (options_.is_retry && !has_written_) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(CheckHeld());
    return SetHold(open_.from, options_.hold);
  }

  /// Nothing that is stored now can be restored unless the backup and every interval since are still there.
  Status CheckChain() const {
    const std::string base_id = base_.id;
    History history{.log = Log()};
    ORRERY_ASSIGN_OR_RETURN(const auto names, OffLoop(runtime_, [&] { return repository_.List(); }));
    ORRERY_ASSIGN_OR_RETURN(history.intervals, OffLoop(runtime_, [&] { return history.log.List(); }));
    if (base_.id != base_id) return Status::Ok();  // The lists are older than a scheduled backup.
    if (!AreFinished({base_.id}, names) || !AreFinished(base_.needs, names)) {
      return {StatusCode::kCompacted, "backup " + base_.id + ", or one that it needs, was removed"};
    }
    const std::vector<IntervalName> chain = history.Chain(base_, open_.from);
    const Timestamp reached = chain.empty() ? base_.at : chain.back().to;
    if (reached >= open_.from) return Status::Ok();
    ORRERY_PROBE(runtime_.probes, "backup.chain_broken");
    return {StatusCode::kCompacted, "the stored changes after " + MomentText(reached) + " are gone"};
  }

  /// Before each write. A directory whose mount has come or gone takes writes without an error.
  Status CheckSameLocation() const {
    if (!previous_) return Status::Ok();
    Status found = OffLoop(runtime_, [log = Log(), previous = *previous_] { return log.Load(previous).status(); });
    if (found.code() != StatusCode::kCorruption) return found;
    ORRERY_PROBE(runtime_.probes, "backup.location_changed");
    return {StatusCode::kCompacted, std::string(found.message())};
  }

  Status Stream() {
    ChangeFeed feed(cluster_.regions(), cluster_.rpc(), *cluster_.pd(),
                    {.scope = options_.scope,
                     .cursor = Moment{.at = open_.from, .era = open_.era},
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
    const bool has_schedule = options_.full_every != Duration() || options_.prune;
    const Task schedule = has_schedule ? runtime_.domain.Spawn("follow: schedule", [this] { KeepSchedule(); }) : Task();
    for (Instant next_check = next_save + RaiseEvery();;) {
      if (runtime_.clock.Now() >= next_check) {
        ORRERY_RETURN_IF_ERROR(CheckChain());
        next_check = runtime_.clock.Now() + RaiseEvery();
      }
      const Result<FeedBatch> batch = feed.Next(cluster_.Soon());
      if (batch.code() == StatusCode::kTimeout) {
        Notice(std::string(batch.status().message()));
        // The cluster keeps it waiting, so the location is not to blame.
        if (CheckHeld().ok()) SetHold(open_.from, options_.hold).IgnoreError();
        ORRERY_RETURN_IF_ERROR(pace.Moved(0));
        continue;
      }
      if (batch.code() == StatusCode::kNotFound) ORRERY_RETURN_IF_ERROR(CheckKeyspace());
      ORRERY_RETURN_IF_ERROR(batch.status());
      uint64_t bytes = 0;
      for (const FeedEvent& event : batch->events) {
        ORRERY_RETURN_IF_ERROR(Add(event));
        bytes += event.row_key.size() + event.value.size();
      }
      // An unordered feed has delivered nothing beyond a checkpoint that it reports.
      if (batch->checkpoint != Timestamp() && runtime_.clock.Now() >= next_save) {
        next_save = runtime_.clock.Now() + options_.interval;
        ORRERY_RETURN_IF_ERROR(Save(feed.cursor()));
      }
      ORRERY_RETURN_IF_ERROR(pace.Moved(bytes));
    }
  }

  Status Add(const FeedEvent& event) {
    if (event.kind == FeedEvent::Kind::kReset && event.commit < event.erased_at) {
      const Keyspace keyspace = KeyspaceOfRow(event.row_key);
      const bool is_within = event.end <= RowsOfKeyspace(KeyMode::kTransactional, keyspace).end;
      erased_.emplace(event.commit, event.erased_at.Previous(), is_within ? keyspace.id : kKeyspaceMax);
    }
    AppendFeedEvent(event, block_);
    return block_.size() < options_.base.job.segment_bytes ? Status::Ok() : WriteBlock();
  }

  Status WriteBlock() {
    if (block_.empty()) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(CheckSameLocation());
    ORRERY_ASSIGN_OR_RETURN(Chunk chunk, OffLoop(runtime_, [&] { return Log().WriteChunk(open_.from, block_); }));
    has_written_ = true;
    open_.chunks.push_back(std::move(chunk));
    block_.clear();
    return Status::Ok();
  }

  /// Sets the keyspaces and the gaps of the open interval.
  Status NameKeyspaces() {
    ORRERY_ASSIGN_OR_RETURN(KeyspaceLives all, cluster_.KeyspaceLivesSince(open_.from));
    if (const std::optional<Keyspace>& only = options_.scope.keyspace) {
      std::erase_if(all.lives, [id = only->id](const KeyspaceLife& life) { return life.id != id; });
    }
    for (const KeyspaceLife& life : all.lives) {
      if (life.deleted == Timestamp()) open_.keyspaces[life.id] = life.name;
      if (std::max(life.created, life.deleted) > open_.from) open_.changed_keyspaces.push_back(life);
    }
    for (const auto& [first, last, id] : std::exchange(erased_, {})) {
      const auto life = std::ranges::find(all.lives, id, &KeyspaceLife::id);
      open_.incomplete.push_back({.first = first, .last = last, .keyspace = life == all.lives.end() ? "" : life->name});
    }
    return Status::Ok();
  }

  Status Save(const Moment& to) {
    ORRERY_RETURN_IF_ERROR(WriteBlock());
    ORRERY_RETURN_IF_ERROR(NameKeyspaces());
    ORRERY_ASSIGN_OR_RETURN(open_.access, options_.base.with_access ? cluster_.ExportAccess() : Bytes());
    ORRERY_RETURN_IF_ERROR(CheckHeld());
    // The names and users must be of the same history as the changes.
    ORRERY_RETURN_IF_ERROR(CheckMoment(*cluster_.pd(), {.at = to.at, .era = to.era}, cluster_.Soon()).status());
    // While this follower was held up, another writer may have stored a moment that the cluster has abandoned since.
    if (previous_ && to.era != open_.era) {
      ORRERY_ASSIGN_OR_RETURN(const HistoryChoice choice, ChooseHistory());
      if (choice.id != history_) return {StatusCode::kCompacted, "the cluster no longer continues the stored history"};
    }
    open_.to = to.at;
    open_.era = to.era;
    ORRERY_RETURN_IF_ERROR(CheckSameLocation());
    ORRERY_ASSIGN_OR_RETURN(previous_, OffLoop(runtime_, [&] { return Log().Save(open_); }));
    has_written_ = true;
    ORRERY_PROBE(runtime_.probes, "backup.interval_saved");
    if (options_.saved && open_.from < to.at) options_.saved(to.at);
    open_ = {.from = to.at, .hold = open_.hold, .era = to.era};
    return Status::Ok();
  }

  Cluster& cluster_;
  Runtime& runtime_;
  Repository& repository_;
  const FollowOptions& options_;
  uint64_t history_ = 0;                  ///< As Manifest::history.
  BaseBackup base_;                       ///< A backup that the chain leads from.
  std::optional<IntervalName> previous_;  ///< The last stored interval of the chain.
  Interval open_;                         ///< Everything up to its `from`, in its `era`, is durable.
  Bytes block_;                           ///< Its events that are in no chunk yet.
  /// Its gaps, each with the number of the only keyspace that is affected, or with one that no keyspace has.
  std::set<std::tuple<Timestamp, Timestamp, uint32_t>> erased_;
  bool has_written_ = false;
};

}  // namespace

Status FollowChanges(Cluster& cluster, Repository& repository, const FollowOptions& options) {
  return Follower(cluster, repository, options).Run();
}

}  // namespace orrery::backup
