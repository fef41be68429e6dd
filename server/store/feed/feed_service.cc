#include "server/store/feed/feed_service.h"

#include <fmt/core.h>

#include "api/feed_scope.h"
#include "api/limits.h"
#include "api/proto/feedpb.pb.h"
#include "api/protocol/rpc_door.h"
#include "raft/kv/data_machine.h"
#include "raft/region/store/store.h"
#include "runtime/base/assert.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/utc_text.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/feed/backlog_index.h"
#include "server/store/feed/lock_pusher.h"
#include "server/store/feed/quiet_confirmation.h"
#include "server/store/region_error.h"
#include "server/store/version_gate.h"
#include "txn/leaders.h"

namespace orrery {
namespace {

constexpr size_t kFeedRequestsMax = 256;
constexpr int kFeedQuestionsMax = 4096;
constexpr size_t kFeedReadBytesMax = size_t{16} << 20;
constexpr size_t kChangeIndexBytesMax = size_t{16} << 20;
constexpr size_t kBacklogIndexBytesMax = size_t{32} << 20;
constexpr size_t kMemoryPerIndexByte = 32;
constexpr TunableDuration kFeedRequestTimeoutMax("timeout.server.feed.request", seconds(5), milliseconds(2));
constexpr TunableDuration kIndexSweepInterval("timeout.server.feed.index_sweep", seconds(10), milliseconds(50));
/// A lock that holds a feed back for longer is pushed.
constexpr TunableDuration kOverdueAfter("timeout.server.feed.lock_overdue", seconds(1), milliseconds(1));
/// An index keeps commits for so long, for feeds that are a little behind another.
constexpr TunableDuration kHintsKept("timeout.server.feed.hints", seconds(10), milliseconds(1));
/// The requests of one round share a timestamp. It also tells the age of locks, so it must be recent.
constexpr Duration kFeedTimestampTtl = milliseconds(50);

Timestamp TimestampBefore(Timestamp now, Duration by) {
  const auto ms = static_cast<uint64_t>(by / milliseconds(1));
  return MakeTimestamp(PhysicalMs(now) - std::min(PhysicalMs(now), ms), 0);
}

Status CheckQuestions(const feedpb::ChangesRequest& request) {
  const auto wrong = [](const char* why) { return Status(StatusCode::kInvalidArgument, why); };
  ORRERY_ASSIGN_OR_RETURN(const FeedScope scope, FeedScopeOf(request.scope()));
  if (request.questions_size() > kFeedQuestionsMax) return wrong("too many ranges in one request");
  const KeySpan rows = scope.Rows();
  for (const feedpb::Question& question : request.questions()) {
    if (question.from() >= request.to()) return wrong("an interval ends before it begins");
    if (question.begin() < rows.begin || question.end() <= question.begin() || rows.end < question.end()) {
      return wrong("a range is empty, or lies outside the feed's keys");
    }
    if (txn::LiesAmongVersions(question.begin()) || txn::LiesAmongVersions(question.end())) {
      return wrong("a bound of a range falls between two versions of a key");
    }
    YieldAfterWork();
  }
  return Status::Ok();
}

Status CursorTooOld(Timestamp from, Timestamp safe) {
  return {StatusCode::kCompacted,
          fmt::format("the feed is at {} ({}), behind the GC safe point {} ({}): changes may have been collected",
                      from.value(), UtcText(PhysicalMs(from)), safe.value(), UtcText(PhysicalMs(safe)))};
}

}  // namespace

/// One request. The order matters: a timestamp, which raises the store's largest read; the leaderships; the locks in
/// memory; and only then a region's state.
class FeedService::Pull {
 public:
  Pull(FeedService& service, const feedpb::ChangesRequest& request, Deadline deadline)
      : service_(service),
        parts_(service.parts_),
        request_(request),
        deadline_(deadline),
        ticket_(service.read_budget_, deadline),
        bytes_max_(std::clamp<size_t>(request.bytes_max(), 1, kScanBytesMax)) {}

  feedpb::ChangesResponse Run() && {
    response_.set_activity(service_.index_budget_->activity);
    const Status status = AnswerAll();
    if (status.ok()) return std::move(response_);
    response_.Clear();
    const StatusCode code = status.code();
    const bool is_unreadable = code == StatusCode::kCorruption || code == StatusCode::kIoError;
    // What is stored cannot be read: this store must not lead.
    if (is_unreadable) parts_.runtime.process.Exit(status.Wrap("a change feed's request"));
    if (is_unreadable || code == StatusCode::kUnknownOutcome || code == StatusCode::kCancelled) {
      response_.mutable_region_error()->set_message(status.ToString());
      response_.mutable_region_error()->mutable_stale_command();
    } else if (IsRetryable(code)) {
      const Bytes about = request_.questions().empty() ? Bytes() : request_.questions(0).begin();
      *response_.mutable_region_error() =
          RegionErrorOf(parts_.store, RegionId(request_.context().region_id()), status, about);
    } else {
      response_.mutable_failure()->set_code(static_cast<uint32_t>(code));
      response_.mutable_failure()->set_message(std::string(status.message()));
    }
    return std::move(response_);
  }

 private:
  struct Asked {
    const feedpb::Question& question;
    Result<std::shared_ptr<txn::Led>> led;
    Future<Unit> confirmation = {};       ///< Invalid: it is confirmed already.
    std::vector<StoreId> witnesses = {};  ///< As of QuietConfirmation.
  };

  Status AnswerAll() {
    ORRERY_RETURN_IF_ERROR(parts_.gate.Require(Feature::kFeeds, "a change feed"));
    ORRERY_RETURN_IF_ERROR(CheckQuestions(request_));
    if (!request_.questions().empty() || (request_.has_since() && request_.to() != 0)) {
      ORRERY_ASSIGN_OR_RETURN(now_, service_.TakeTimestamp(Timestamp(request_.to()), deadline_));
      if (Timestamp(request_.to()) > now_) {
        return {StatusCode::kInvalidArgument, "the end of the interval has not been issued by the placement driver"};
      }
    }
    // Legal: a store of release 0.3.0 does not list them.
    if (request_.has_since() && !parts_.runtime.probes.Buggify("server.feed.lists_no_regions", 0.005)) ListChanged();
    if (request_.questions().empty()) return Status::Ok();
    service_.questions_ += static_cast<uint64_t>(request_.questions_size());
    std::vector<Asked> all = FindAndConfirm();
    ORRERY_RETURN_IF_ERROR(ticket_.Begin());
    for (Asked& asked : all) {
      feedpb::Answer& answer = *response_.add_answers();
      const bool is_spent = bytes_ >= bytes_max_ || deadline_.PassedAt(parts_.runtime.clock.Now());
      answer.set_outcome(feedpb::Answer::AGAIN);
      if (is_spent && &asked != &all.front()) continue;
      Status status = Answer(asked, answer);
      if (!status.ok() && (!IsRetryable(status.code()) || request_.context().region_id() != 0)) return status;
      if (!status.ok()) answer.set_outcome(feedpb::Answer::REFUSED);
      YieldAfterWork(4);
    }
    return Status::Ok();
  }

  void ListChanged() {
    service_.is_quiet_followed_ = true;
    const ChangedRegions& all = parts_.store.changed_regions();
    feedpb::ChangedRegions& changed = *response_.mutable_changed();
    changed.mutable_mark()->set_boot(all.mark().boot);
    changed.mutable_mark()->set_notes(all.mark().notes);
    const auto regions = all.Since({.boot = request_.since().boot(), .notes = request_.since().notes()});
    if (!regions) return;
    changed.set_is_complete(true);
    for (const RegionId region : *regions) changed.add_regions(region.value());
  }

  /// kNotLeader, kEpochNotMatch.
  static Status CheckLeads(const txn::Led& led, const feedpb::Question& question) {
    if (led.leadership == nullptr) return {StatusCode::kNotLeader, "the leadership has ended"};
    if (led.leadership->region().Covers(question.begin(), question.end())) return Status::Ok();
    return {StatusCode::kEpochNotMatch, ToString(led.leadership->region()) + " does not hold the keys"};
  }

  Result<std::shared_ptr<txn::Led>> FindLed(const feedpb::Question& question) const {
    if (request_.context().region_id() != 0) {
      ORRERY_RETURN_IF_ERROR(FindAddressed(parts_.store, request_.context()).status());
    }
    ORRERY_ASSIGN_OR_RETURN(std::shared_ptr<txn::Led> led, parts_.leaders.Find(RegionId(question.region())));
    ORRERY_RETURN_IF_ERROR(CheckLeads(*led, question));
    return led;
  }

  /// A region that is written to has a lease. Using that of another would keep it from sleeping.
  std::vector<Asked> FindAndConfirm() {
    std::vector<Asked> all;
    std::vector<RegionId> idle;
    std::vector<size_t> idle_places;
    all.reserve(static_cast<size_t>(request_.questions_size()));
    for (const feedpb::Question& question : request_.questions()) {
      Asked& asked = all.emplace_back(Asked{question, FindLed(question), {}});
      if (!asked.led.ok()) continue;
      if ((*asked.led)->changes.TakeWritten()) {
        AskRaft(asked);
      } else {
        idle.emplace_back(question.region());
        idle_places.push_back(all.size() - 1);
      }
    }
    std::vector<std::vector<StoreId>> confirmed = service_.confirmation_->Confirm(idle, deadline_);
    for (size_t i = 0; i < confirmed.size(); ++i) {
      if (!confirmed[i].empty()) {
        ORRERY_PROBE(parts_.runtime.probes, "server.feed.confirmed_quietly");
        all[idle_places[i]].witnesses = std::move(confirmed[i]);
      } else {
        AskRaft(all[idle_places[i]]);
      }
    }
    return all;
  }

  void AskRaft(Asked& asked) const {
    Leadership* const leadership = (*asked.led)->leadership;
    if (leadership == nullptr) return;  // Answer refuses it.
    Promise<Unit> promise;
    asked.confirmation = promise.GetFuture();
    leadership->Confirm(deadline_, [promise = std::move(promise)](Status status) mutable {
      promise.Set(status.ok() ? Result<Unit>(Unit()) : Result<Unit>(std::move(status)));
    });
  }

  static Status Block(const feedpb::Question& question, std::string why, feedpb::Answer& answer) {
    answer.set_outcome(feedpb::Answer::BLOCKED);
    answer.set_resolved(question.from());
    answer.set_blocker(std::move(why));
    return Status::Ok();
  }

  /// Leaves the answer as it is if the question should be repeated.
  Status Answer(Asked& asked, feedpb::Answer& answer) {
    ORRERY_RETURN_IF_ERROR(asked.led.status());
    txn::Led& led = **asked.led;
    const feedpb::Question& question = asked.question;
    if (asked.confirmation.valid()) ORRERY_RETURN_IF_ERROR(asked.confirmation.Get(deadline_).status());
    txn::ChangeArea area{.keys = {.begin = question.begin(), .end = question.end()},
                         .from = Timestamp(question.from()),
                         .to = Timestamp(request_.to())};
    if (!parts_.leaders.lock_table().AwaitFree(area.keys.begin, area.keys.end, area.to, deadline_)) {
      return Block(question, "a commit is waiting for its region's log", answer);
    }
    ORRERY_RETURN_IF_ERROR(CheckLeads(led, question));
    if (!request_.snapshot()) {
      led.changes.Follow(area.keys, area.from, service_.index_budget_);
      if (!service_.sweeper_.running()) {
        service_.sweeper_ =
            parts_.runtime.domain.Spawn("feed: sweeper", [&service = service_] { service.SweepIndexes(); });
      }
      if (!led.changes.is_seeded()) {
        if (!led.changes.may_seed()) return Block(question, "a write is waiting for its region's log", answer);
        ORRERY_RETURN_IF_ERROR(led.changes.Seed(*led.leadership));
        if (!led.changes.is_seeded()) return Status::Ok();
        ORRERY_RETURN_IF_ERROR(CheckLeads(led, question));
      }
      if (request_.is_behind() && !led.changes.Covers(area)) {
        ORRERY_RETURN_IF_ERROR(IndexBacklog(led, question, area));
        ORRERY_RETURN_IF_ERROR(CheckLeads(led, question));
        if (service_.backlogs_->NextGap(BacklogQuestion(led, area), now_)) return Status::Ok();
      }
    }
    return Read(asked, std::move(area), answer);
  }

  static BacklogIndex::Question BacklogQuestion(const txn::Led& led, const txn::ChangeArea& area) {
    const Region& region = led.leadership->region();
    return {.region = region.id, .term = led.leadership->term(), .version = region.epoch.version, .area = area};
  }

  /// Scans the next part of the window for `area`, if any is left. It takes the steps of an answer that ends at the
  /// request's own timestamp. Requires: CheckLeads.
  Status IndexBacklog(txn::Led& led, const feedpb::Question& question, const txn::ChangeArea& area) {
    std::optional<BacklogIndex::Gap> gap = service_.backlogs_->NextGap(BacklogQuestion(led, area), now_);
    if (!gap) return Status::Ok();
    txn::ChangeArea& scanned = gap->area;
    const bool is_free =
        parts_.leaders.lock_table().AwaitFree(scanned.keys.begin, scanned.keys.end, scanned.to, deadline_);
    ORRERY_RETURN_IF_ERROR(CheckLeads(led, question));
    const RegionSnapshot snapshot = led.leadership->Snapshot();
    if (is_free && snapshot.region().Covers(scanned.keys.begin, scanned.keys.end) &&
        snapshot.CheckOpen(scanned.keys.begin, scanned.keys.end).ok()) {
      const auto passed = [this](const txn::LockRecord& lock) { return service_.pusher_->Passed(lock); };
      ORRERY_RETURN_IF_ERROR(txn::StopAtLocks(snapshot, scanned, Timestamp(), passed).status());
    } else {
      scanned.to = scanned.from;
    }
    std::vector<txn::ChangeHint> hints;
    if (scanned.from < scanned.to) {
      ++service_.scans_;
      ORRERY_ASSIGN_OR_RETURN(hints, txn::ScanHints(snapshot, scanned));
    }
    service_.backlogs_->Fill(*gap, std::move(hints));
    return Status::Ok();
  }

  /// Takes the snapshot, the marks and the hints without suspending in between. Requires: CheckLeads.
  Status Read(const Asked& asked, txn::ChangeArea area, feedpb::Answer& answer) {
    txn::Led& led = **asked.led;
    const feedpb::Question& question = asked.question;
    const auto& machine = parts_.store.Find(RegionId(question.region()))->machine_as<DataMachine>();
    const Timestamp oldest = request_.snapshot() ? area.from.Next() : area.from;
    const Timestamp safe = std::max(machine.garbage().safe, parts_.leaders.safe_point());
    if (oldest < safe) return CursorTooOld(oldest, safe);
    // No commit within the interval can follow the snapshot without a lock that the snapshot shows.
    txn::LockTable& in_memory = parts_.leaders.lock_table();
    ORRERY_ASSERT(area.to <= in_memory.largest_read());
    ORRERY_ASSERT(in_memory.AwaitFree(area.keys.begin, area.keys.end, area.to, Deadline::At(Instant::Min())));
    ORRERY_ASSERT(led.leadership->region().Covers(area.keys.begin, area.keys.end));
    const RegionSnapshot snapshot = led.leadership->Snapshot();
    if (const Status open = snapshot.CheckOpen(area.keys.begin, area.keys.end); !open.ok()) {
      ORRERY_PROBE(parts_.runtime.probes, "server.feed.fenced");
      return Block(question, std::string(open.message()), answer);
    }
    const Timestamp erased_at = request_.snapshot() ? Timestamp() : StopAtErasure(machine.erased(), area);
    const bool with_image = request_.snapshot() || erased_at != Timestamp();
    std::optional<std::vector<txn::ChangeHint>> hints;
    if (!with_image && led.changes.Covers(area)) hints = led.changes.Find(area);
    // Only a member that has confirmed the term is certain to note the next one.
    const bool may_be_quiet = !asked.witnesses.empty() && hints && hints->empty() &&
                              led.changes.BeginQuiet(area.to, parts_.store.changed_regions(), snapshot.region().id);
    if (!with_image && !hints) {
      BacklogIndex::Question behind = BacklogQuestion(led, area);
      hints = service_.backlogs_->Find(behind);
      if (hints) ORRERY_PROBE(parts_.runtime.probes, "server.feed.backlog_indexed");
      area = std::move(behind.area);
    }
    led.changes.ForgetUpTo(std::min(area.from, TimestampBefore(now_, kHintsKept.Get())));

    ORRERY_ASSIGN_OR_RETURN(const Timestamp locked_from, StopAtLocks(snapshot, area, answer));
    std::vector<txn::CommittedChange> changes;
    if (area.from < area.to && hints) {
      std::erase_if(*hints, [&](const auto& hint) { return hint.commit > area.to || hint.row_key >= area.keys.end; });
      ORRERY_ASSIGN_OR_RETURN(changes, txn::ReadChanges(snapshot, area, *std::move(hints), bytes_max_ - bytes_));
    } else if (area.from < area.to) {
      ORRERY_PROBE(parts_.runtime.probes, "server.feed.scanned");
      ++service_.scans_;
      ORRERY_ASSIGN_OR_RETURN(changes, txn::ScanChanges(snapshot, area, with_image, bytes_max_ - bytes_));
      answer.set_erased_at(erased_at.value());
    }
    ORRERY_ASSERT(area.from <= area.to && area.to <= Timestamp(request_.to()));
    ORRERY_ASSERT(locked_from == Timestamp() || area.to < locked_from);
    ORRERY_ASSERT(area.keys.end <= question.end());
    for (const txn::CommittedChange& change : changes) {
      ORRERY_ASSERT(area.from < change.commit && change.commit <= area.to);
      ORRERY_ASSERT(area.keys.Contains(change.row_key));
    }
    answer.set_outcome(area.to.Next() == locked_from ? feedpb::Answer::BLOCKED : feedpb::Answer::ANSWERED);
    answer.set_resolved(area.to.value());
    if (area.keys.end != question.end()) answer.set_end(area.keys.end);
    if (may_be_quiet && area.to == Timestamp(request_.to()))
      ORRERY_RETURN_IF_ERROR(TellIfQuiet(asked, snapshot, area, answer));
    return Tell(changes, answer);
  }

  /// A stored lock may commit at a timestamp that was issued long before its command comes.
  static Status TellIfQuiet(const Asked& asked, const RegionSnapshot& snapshot, const txn::ChangeArea& area,
                            feedpb::Answer& answer) {
    const std::unique_ptr<EngineIterator> lock = snapshot.Scan(ColumnFamily::kLock, area.keys.begin, area.keys.end);
    lock->SeekToFirst();
    ORRERY_RETURN_IF_ERROR(lock->status());
    if (lock->Valid()) return Status::Ok();
    answer.set_quiet_region(snapshot.region().id.value());
    for (const StoreId store : asked.witnesses) answer.add_quiet_stores(store.value());
    return Status::Ok();
  }

  /// Narrows `area` to keys that were all erased after area.from, and returns when; or to keys of which none was.
  Timestamp StopAtErasure(const ErasedRanges& ranges, txn::ChangeArea& area) const {
    const ErasedRange* const erased = ranges.FirstAfter(area.keys, area.from);
    if (erased == nullptr) return {};
    if (area.keys.begin < erased->keys.begin) {
      area.keys.end = erased->keys.begin;
      return {};
    }
    ORRERY_PROBE(parts_.runtime.probes, "server.feed.reset");
    area.keys.end = std::min(area.keys.end, erased->keys.end);
    return erased->at;
  }

  /// Returns the first timestamp that locks keep out of the area; zero if they keep none out.
  Result<Timestamp> StopAtLocks(const RegionSnapshot& snapshot, txn::ChangeArea& area, feedpb::Answer& answer) {
    LockPusher& pusher = *service_.pusher_;
    const Timestamp wanted = area.to;
    const auto passed = [&pusher](const txn::LockRecord& lock) { return pusher.Passed(lock); };
    ORRERY_ASSIGN_OR_RETURN(const auto overdue,
                            txn::StopAtLocks(snapshot, area, TimestampBefore(now_, kOverdueAfter.Get()), passed));
    if (!overdue.empty()) {
      pusher.Push(overdue, now_);
      ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(overdue.front().row_key));
      answer.set_blocker(fmt::format("transaction {} holds a lock on key {} of keyspace {}",
                                     overdue.front().lock.start.value(), Printable(key.user_key), key.keyspace.id));
    }
    if (area.to == wanted) return Timestamp();
    ORRERY_PROBE(parts_.runtime.probes, "server.feed.met_lock");
    return area.to.Next();
  }

  Status Tell(std::vector<txn::CommittedChange>& changes, feedpb::Answer& answer) {
    if (changes.empty()) return Status::Ok();
    ORRERY_PROBE(parts_.runtime.probes, "server.feed.changes_sent");
    service_.changes_ += changes.size();
    for (txn::CommittedChange& change : changes) {
      feedpb::Change& told = *answer.add_changes();
      told.set_key(std::move(change.row_key));
      told.set_commit(change.commit.value());
      told.set_start(change.start.value());
      told.set_is_delete(!change.value);
      if (change.value && !request_.keys_only()) told.set_value(*std::move(change.value));
      YieldAfterWork();
    }
    bytes_ += answer.ByteSizeLong();
    const Status held = ticket_.Grow(bytes_);
    if (held.ok()) return held;
    answer.Clear();
    return {StatusCode::kBusy, std::string(held.message())};
  }

  FeedService& service_;
  const Parts& parts_;
  const feedpb::ChangesRequest& request_;
  const Deadline deadline_;
  ReadBudget::Ticket ticket_;
  const size_t bytes_max_;
  size_t bytes_ = 0;
  Timestamp now_;
  feedpb::ChangesResponse response_;
};

FeedService::FeedService(Parts parts)
    : parts_(std::move(parts)),
      index_budget_(std::make_shared<txn::ChangeBudget>()),
      backlogs_(std::make_unique<BacklogIndex>()),
      read_budget_(kFeedReadBytesMax, &parts_.runtime.process.memory()),
      confirmation_(std::make_unique<QuietConfirmation>(parts_.runtime, parts_.store, parts_.rpc)),
      requests_(parts_.runtime.domain, "feed requests", kFeedRequestsMax) {}

FeedService::~FeedService() = default;

void FeedService::RegisterAt(RpcServer& server) {
  ServeOverRpc(server, StoreMethod::kChanges, *this, &FeedService::Changes, parts_.observer);
  ServeOverRpc(server, StoreMethod::kConfirmTerms, *confirmation_, &QuietConfirmation::Answer);
}

void FeedService::Changes(const CallContext& call, const feedpb::ChangesRequest& request,
                          Reply<feedpb::ChangesResponse> reply) {
  struct Work {
    feedpb::ChangesRequest request;
    Reply<feedpb::ChangesResponse> reply;
  };
  if (pusher_ == nullptr) pusher_ = std::make_unique<LockPusher>(parts_.runtime, parts_.rpc, parts_.pd, parts_.drivers);
  const size_t limit = parts_.runtime.process.memory().limit();
  const size_t index_bytes_max = limit == 0 ? SIZE_MAX : limit / kMemoryPerIndexByte;
  index_budget_->bytes_max = std::min(kChangeIndexBytesMax, index_bytes_max);
  backlogs_->set_bytes_max(std::min(kBacklogIndexBytesMax, index_bytes_max));
  // Half of the caller's time, so that what is known by then still reaches it.
  const Instant now = parts_.runtime.clock.Now();
  const Instant latest = call.deadline.Earlier(Deadline::After(now, 2 * kFeedRequestTimeoutMax.Get())).at();
  const Deadline deadline = Deadline::After(now, (latest - now) / 2);
  auto work = std::make_shared<Work>(Work{.request = request, .reply = std::move(reply)});
  const auto serve = [this, deadline, work] { work->reply(Pull(*this, work->request, deadline).Run()); };
  if (requests_.TrySpawn(FiberName("feed request", ++served_), serve)) return;
  feedpb::ChangesResponse response;
  response.mutable_region_error()->mutable_server_is_busy()->set_reason("too many concurrent requests of change feeds");
  work->reply(std::move(response));
}

Result<Timestamp> FeedService::TakeTimestamp(Timestamp wanted, Deadline deadline) {
  const Instant now = parts_.runtime.clock.Now();
  if (wanted <= taken_ && now < taken_at_ + kFeedTimestampTtl) return taken_;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp taken, parts_.leaders.TakeTimestamp(deadline));
  taken_ = std::max(taken_, taken);
  taken_at_ = std::max(taken_at_, now);
  return taken;
}

void FeedService::SweepIndexes() {
  for (bool is_any_left = true; is_any_left;) {
    parts_.runtime.scheduler.SleepFor(kIndexSweepInterval.Get());
    is_any_left = backlogs_->DropUnused();
    const bool keeps_quiet = std::exchange(is_quiet_followed_, false);
    for (const auto& [region, unused] : parts_.leaders.led()) {
      txn::ChangeIndex& index = parts_.leaders.Find(region).value()->changes;
      is_any_left |= index.KeepIfFollowed(keeps_quiet);
      // No question makes a quiet one forget.
      if (index.is_quiet()) index.ForgetUpTo(TimestampBefore(taken_, kHintsKept.Get()));
    }
  }
}

void FeedService::WriteMetrics(MetricsText& text) const {
  text.Counter("orrery_feed_changes_total", "Changes that this store has sent to change feeds.");
  text.Add(changes_);
  text.Counter("orrery_feed_questions_total", "Key ranges that change feeds have requested from this store.");
  text.Add(questions_);
  text.Counter("orrery_feed_scans_total", "Pages of change feeds that were read by a scan instead of the index.");
  text.Add(scans_);
  text.Gauge("orrery_feed_index_bytes", "Memory of the indexes of recent commits.");
  text.Add(index_budget_->bytes + backlogs_->bytes());
}

}  // namespace orrery
