#include "client/feed/change_feed.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/proto/feedpb.pb.h"
#include "client/caller.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/base/utc_text.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableSize kQuestionsPerRequest("size.client.feed.questions", 2048);
/// Ranges whose leaders are searched for at a time. Together they get about as many bytes as four stores.
constexpr size_t kAskedAloneMax = 32;
constexpr size_t kAlonePagesPerPage = 8;
/// A silent store must not hide the writes at the others until the next idle round.
constexpr Duration kActivityTimeout = milliseconds(500);

size_t BytesOfEvent(const FeedEvent& event) {
  return sizeof(FeedEvent) + event.row_key.size() + event.value.size();
}

Status FeedFailureOf(const feedpb::ChangesResponse& response) {
  const backuppb::Failure& failure = response.failure();
  if (failure.code() == 0) return Status::Ok();
  for (const StatusCode code : {StatusCode::kCompacted, StatusCode::kVersionMismatch}) {
    if (failure.code() == static_cast<uint32_t>(code)) return {code, failure.message()};
  }
  return {StatusCode::kInvalidArgument, failure.message()};
}

void AddQuestion(const Region& region, const KeySpan& keys, Timestamp from, feedpb::ChangesRequest& request) {
  feedpb::Question& question = *request.add_questions();
  question.set_region(region.id.value());
  question.set_begin(keys.begin);
  question.set_end(keys.end);
  question.set_from(from.value());
}

Status MalformedAnswer() {
  return {StatusCode::kCorruption, "a store's answer does not fit the feed's question"};
}

}  // namespace

/// The questions to one store.
struct ChangeFeed::Request {
  feedpb::ChangesRequest message;
  std::vector<Position> positions;  ///< One for each question.
  PendingCall call;
};

ChangeFeed::ChangeFeed(RegionCaller& regions, RpcClient& rpc, PdClient& pd, FeedOptions options)
    : regions_(regions),
      rpc_(rpc),
      pd_(pd),
      runtime_(regions.runtime()),
      options_(std::move(options)),
      witness_(&pd, {}),
      quiet_(runtime_, rpc) {}

Result<FeedBatch> ChangeFeed::Next(Deadline deadline) {
  ORRERY_ASSERT(!has_ended());
  ORRERY_RETURN_IF_ERROR(Open(deadline));
  if (has_ended()) return FeedBatch{.checkpoint = checkpoint_};  // Its interval is empty.
  while (true) {
    Status status = Advance(deadline);
    if (status.code() == StatusCode::kTimeout) {
      if (blocker_.empty()) blocker_ = status.message();
    } else if (!status.ok()) {
      return status;
    }
    FeedBatch batch = unconfirmed_ ? FeedBatch() : Release();
    if (!unconfirmed_ && buffered_bytes_ > options_.buffer_bytes) Narrow();
    if (!batch.events.empty() || batch.checkpoint != Timestamp()) {
      blocker_.clear();
      return batch;
    }
    if (deadline.PassedAt(runtime_.clock.Now())) {
      return Status(StatusCode::kTimeout,
                    fmt::format("the feed is held at {}: {}", UtcText(PhysicalMs(checkpoint_)),
                                blocker_.empty() ? "it is still reading" : std::exchange(blocker_, "")));
    }
  }
}

Status ChangeFeed::Open(Deadline deadline) {
  if (!done_.empty() || !pending_.empty() || !quiet_.empty()) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(options_.scope.Validate());
  const Keyspace keyspace = options_.scope.keyspace.value_or(Keyspace());
  Result<Moment> present = CheckMoment(pd_, options_.cursor.value_or(Moment()), deadline);
  // Only the cursor's keyspace is gone: one of the same name may have taken its place.
  if (present.code() == StatusCode::kNotFound && options_.cursor && options_.cursor->keyspace != keyspace) {
    return {StatusCode::kCompacted, "the cursor is of a keyspace that was deleted"};
  }
  ORRERY_RETURN_IF_ERROR(present.status());
  present->keyspace = keyspace;
  witness_ = HistoryWitness(&pd_, *present);
  const Timestamp from = options_.cursor ? options_.cursor->at : options_.from;
  if (from > present->at) {
    return {StatusCode::kInvalidArgument, fmt::format("the feed would begin at {}, but the cluster's time is only {}",
                                                      UtcText(PhysicalMs(from)), UtcText(PhysicalMs(present->at)))};
  }
  const KeySpan rows = options_.scope.Rows();
  checkpoint_ = from == Timestamp() ? present->at : from;
  if (options_.snapshot) {
    to_ = std::exchange(checkpoint_, checkpoint_.Previous());
    keeps_to_ = streams_ = in_snapshot_ = true;
    Buffer({.kind = FeedEvent::Kind::kReset, .row_key = rows.begin, .commit = to_, .end = rows.end});
  }
  done_.push_back({.keys = rows, .at = checkpoint_});
  return Status::Ok();
}

/// What is fetched counts only if the same era lasted from before until after. Otherwise the stores may have answered
/// from a history that was abandoned in between, so it is fetched again.
Status ChangeFeed::Advance(Deadline deadline) {
  Status fetched;
  if (!unconfirmed_) {
    if (pending_.empty()) ORRERY_RETURN_IF_ERROR(BeginRound(deadline));
    unconfirmed_ = {.pending = pending_, .done = done_, .events = events_.size(), .buffered_bytes = buffered_bytes_};
    fetched = Fetch(deadline);
  }
  const uint64_t era = witness_.seen().era;
  Status confirmed = witness_.Confirm(deadline);
  if (!confirmed.ok()) return fetched.ok() || confirmed.code() != StatusCode::kTimeout ? confirmed : fetched;
  Progress before = std::exchange(unconfirmed_, std::nullopt).value();
  if (witness_.seen().era == era) {
    quiet_.Confirm();
    return fetched;
  }
  ORRERY_PROBE(runtime_.probes, "client.feed.era_changed");
  pending_ = std::move(before.pending);
  done_ = std::move(before.done);
  events_.resize(before.events);
  buffered_bytes_ = before.buffered_bytes;
  is_round_calm_ = false;
  TakeBack(quiet_.TakeAll());
  return Status::Ok();
}

void ChangeFeed::SetQuietAside() {
  for (Position& position : std::exchange(done_, {})) {
    const std::optional<QuietRanges::Replicas> quiet = std::exchange(position.quiet, std::nullopt);
    if (!quiet || !quiet_.Add(position.keys, position.at, *quiet)) done_.push_back(std::move(position));
    YieldAfterWork();
  }
}

void ChangeFeed::TakeBack(std::vector<KeySpan> ranges) {
  for (KeySpan& keys : ranges) done_.push_back({.keys = std::move(keys), .at = quiet_.at()});
}

/// While the stores have written nothing, one small request to each is enough.
void ChangeFeed::AwaitActivity(Deadline deadline) {
  if (round_began_ == Instant::Min()) return;
  const Instant began = runtime_.clock.Now();
  Instant latest = round_began_ + options_.idle_poll;
  if (!deadline.never()) latest = std::min(latest, began + (deadline.at() - began) / 2);
  const bool is_idle = done_.empty() || (is_round_calm_ && activity_ == earlier_activity_);
  Instant next = round_began_ + options_.poll;
  do {
    runtime_.scheduler.SleepUntil(std::min(next, latest));
    next = runtime_.clock.Now() + options_.poll;
  } while (is_idle && runtime_.clock.Now() < latest &&
           !HasActivity(Deadline::At(std::min(latest, runtime_.clock.Now() + kActivityTimeout))));
}

bool ChangeFeed::HasActivity(Deadline deadline) {
  ORRERY_PROBE(runtime_.probes, "client.feed.idle");
  feedpb::ChangesRequest request = NewRequest(1);
  request.clear_to();
  if (done_.empty()) activity_.clear();  // It also counts the writes that concern only other feeds.
  std::map<StoreId, PendingCall> calls;
  for (const auto& [store, activity] : activity_) calls.try_emplace(store);
  for (const StoreId store : quiet_.stores()) calls.try_emplace(store);
  for (auto& [store, call] : calls) {
    quiet_.AskForChanged(store, request);
    call = Caller(runtime_, rpc_).Start(store, {StoreMethod::kChanges, request.SerializeAsString()}, deadline);
  }
  for (auto& [store, call] : calls) {
    const RpcReply reply = call.Get();
    feedpb::ChangesResponse response;
    if (!reply.status.ok() || !response.ParseFromString(reply.payload)) return true;
    const auto known = activity_.find(store);
    if (quiet_.IsAffected(store, response) || (known != activity_.end() && known->second != response.activity())) {
      return true;
    }
  }
  return false;
}

Status ChangeFeed::BeginRound(Deadline deadline) {
  SetQuietAside();
  if (keeps_to_ || !is_behind_) AwaitActivity(deadline);
  round_began_ = runtime_.clock.Now();
  if (!keeps_to_) {
    ORRERY_RETURN_IF_ERROR(witness_.Confirm(deadline));
    to_ = witness_.seen().at;
    if (options_.until != Timestamp()) to_ = std::min(to_, options_.until);
    if (to_ <= checkpoint_) return {StatusCode::kInvalidArgument, "the cluster's time is behind the feed's"};
    keeps_to_ = streams_ = !options_.ordered;
    if (is_behind_) LimitRound();
    from_ = checkpoint_;
    released_bytes_ = 0;
  }
  if (quiet_.at() < to_) TakeBack(quiet_.Renew(NewRequest(1), deadline));
  earlier_activity_ = std::exchange(activity_, {});
  is_round_calm_ = true;
  std::ranges::sort(done_, {}, [](const Position& position) { return ByteView(position.keys.begin); });
  for (Position& position : std::exchange(done_, {})) {
    std::vector<Position>& list = position.at < to_ ? pending_ : done_;
    if (!list.empty() && list.back().at == position.at && list.back().keys.end == position.keys.begin) {
      list.back().keys.end = std::move(position.keys.end);
    } else {
      list.push_back({.keys = std::move(position.keys), .at = position.at});
    }
  }
  return Status::Ok();
}

/// Aims at half a buffer of events, at the rate of the previous interval, so that little is fetched only to be given
/// up.
void ChangeFeed::LimitRound() {
  const double growth = static_cast<double>(options_.buffer_bytes) / 2 / static_cast<double>(released_bytes_ + 1);
  const double length = static_cast<double>(checkpoint_.value() - from_.value()) * std::max(growth, 1.0) + 1;
  is_behind_ = released_bytes_ > 0 && length < static_cast<double>(to_.value() - checkpoint_.value());
  if (!is_behind_) return;
  ORRERY_PROBE(runtime_.probes, "client.feed.round_limited");
  to_ = std::min(to_, Timestamp(checkpoint_.value() + static_cast<uint64_t>(length)));
  keeps_to_ = true;
}

feedpb::ChangesRequest ChangeFeed::NewRequest(size_t bytes_max) const {
  feedpb::ChangesRequest request;
  ToProto(options_.scope, *request.mutable_scope());
  request.set_to(to_.value());
  request.set_bytes_max(static_cast<uint32_t>(bytes_max));
  request.set_snapshot(in_snapshot_);
  request.set_keys_only(options_.keys_only);
  request.set_is_behind(is_behind_);
  return request;
}

/// Moves pending positions into requests, cut by regions. What does not fit stays pending.
Status ChangeFeed::Distribute(std::map<StoreId, Request>& batches, std::vector<Position>& alone, Deadline deadline) {
  Status status;
  for (Position& rest : std::exchange(pending_, {})) {
    if (rest.is_misrouted) {
      (alone.size() < kAskedAloneMax ? alone : pending_).push_back(std::move(rest));
      continue;
    }
    while (!rest.keys.empty() && status.ok()) {
      const Result<RegionCaller::Route> route = regions_.Locate({.row_key = rest.keys.begin}, deadline);
      status = route.status();
      if (!route.ok()) break;
      const Region& region = (*route)->region;
      const Bytes end = region.end.empty() ? rest.keys.end : std::min(rest.keys.end, region.end);
      Position part{.keys = {.begin = std::exchange(rest.keys.begin, end), .end = end}, .at = rest.at};
      const auto [batch, is_new] = batches.try_emplace((*route)->router.Target());
      Request& request = batch->second;
      if (is_new) request.message = NewRequest(options_.page_bytes);
      const bool fits = !kQuestionsPerRequest.ReachedBy(request.positions.size());
      if (fits) AddQuestion(region, part.keys, part.at, request.message);
      (fits ? request.positions : pending_).push_back(std::move(part));
      YieldAfterWork();
    }
    if (!rest.keys.empty()) pending_.push_back(std::move(rest));
  }
  return status;
}

/// One request to each store, and one for each of some ranges whose leaders are unknown.
Status ChangeFeed::Fetch(Deadline deadline) {
  std::map<StoreId, Request> batches;
  std::vector<Position> alone;
  Status status = Distribute(batches, alone, deadline);
  const auto note = [&status](Status other) {
    if (status.ok() || (!other.ok() && status.code() == StatusCode::kTimeout)) status = std::move(other);
  };
  const Deadline soon = deadline.Earlier(Deadline::After(runtime_.clock.Now(), 2 * regions_.patience()));
  for (auto& [store, request] : batches) {
    request.call =
        Caller(runtime_, rpc_).Start(store, {StoreMethod::kChanges, request.message.SerializeAsString()}, soon);
  }
  TaskGroup asking(runtime_.domain, "feed: ranges", kAskedAloneMax);
  for (size_t i = 0; i < alone.size(); ++i) {
    asking.Spawn({"range", i}, [&, i] { note(AskAlone(std::move(alone[i]), deadline)); });
  }
  for (auto& [store, request] : batches) note(TakeBatch(store, request));
  asking.JoinAll();
  return status;
}

Status ChangeFeed::TakeBatch(StoreId store, Request& request) {
  const RpcReply reply = request.call.Get();
  feedpb::ChangesResponse response;
  const bool is_answered = reply.status.ok() && response.ParseFromString(reply.payload) &&
                           response.answers_size() == request.message.questions_size();
  if (is_answered) activity_[store] = response.activity();
  feedpb::Answer refusal;
  refusal.set_outcome(feedpb::Answer::REFUSED);
  Status status = FeedFailureOf(response);
  int index = 0;
  for (Position& position : request.positions) {
    Status taken = Take(std::move(position), is_answered ? *response.mutable_answers(index++) : refusal);
    if (status.ok()) status = std::move(taken);
  }
  return status;
}

Status ChangeFeed::AskAlone(Position position, Deadline deadline) {
  ORRERY_PROBE(runtime_.probes, "client.feed.asked_alone");
  is_round_calm_ = false;
  feedpb::ChangesResponse response;
  Status status = regions_.AtPlace({.row_key = position.keys.begin}, deadline, [&](const RegionCaller::Route& route) {
    const Bytes& end = route->region.end;
    if (!end.empty() && end < position.keys.end) {
      pending_.push_back({.keys = {.begin = end, .end = std::exchange(position.keys.end, end)}, .at = position.at});
    }
    feedpb::ChangesRequest request = NewRequest(options_.page_bytes / kAlonePagesPerPage);
    AddQuestion(route->region, position.keys, position.at, request);
    return regions_.Ask(route, StoreMethod::kChanges, request, response, deadline);
  });
  if (status.code() == StatusCode::kVersionMismatch) status = status.Wrap("a change feed needs cluster version 3");
  if (status.ok()) status = FeedFailureOf(response);
  if (status.ok() && response.answers_size() != 1) status = MalformedAnswer();
  if (status.ok()) return Take(std::move(position), *response.mutable_answers(0));
  pending_.push_back(std::move(position));
  return status;
}

/// Moves on only what the answer has completed.
Status ChangeFeed::Take(Position position, feedpb::Answer& answer) {
  const bool is_blocked = answer.outcome() == feedpb::Answer::BLOCKED;
  const bool is_answered = is_blocked || answer.outcome() == feedpb::Answer::ANSWERED;
  const Timestamp resolved(answer.resolved());
  const bool fits = position.at <= resolved && resolved <= to_ &&
                    (answer.end().empty() || (position.keys.begin < answer.end() && answer.end() < position.keys.end));
  position.is_misrouted = answer.outcome() == feedpb::Answer::REFUSED;
  if (!is_answered || !fits) {
    pending_.push_back(std::move(position));
    return is_answered ? MalformedAnswer() : Status::Ok();
  }
  if (!answer.end().empty()) {
    pending_.push_back(
        {.keys = {.begin = answer.end(), .end = std::exchange(position.keys.end, answer.end())}, .at = position.at});
  }
  if (answer.erased_at() != 0) {
    Buffer({.kind = FeedEvent::Kind::kReset,
            .row_key = position.keys.begin,
            .commit = position.at.Next(),
            .end = position.keys.end,
            .erased_at = Timestamp(answer.erased_at())});
  }
  for (feedpb::Change& change : *answer.mutable_changes()) {
    Buffer({.kind = change.is_delete() ? FeedEvent::Kind::kDelete : FeedEvent::Kind::kPut,
            .row_key = std::move(*change.mutable_key()),
            .value = std::move(*change.mutable_value()),
            .commit = Timestamp(change.commit()),
            .start = Timestamp(change.start())});
  }
  if (is_blocked) is_round_calm_ = false;
  if (!answer.blocker().empty()) blocker_ = answer.blocker();
  position.at = resolved;
  if (answer.quiet_region() != 0 && resolved == to_) {
    position.quiet = {.region = RegionId(answer.quiet_region()), .stores = {}};
    for (const uint64_t store : answer.quiet_stores()) position.quiet->stores.emplace_back(store);
  }
  (is_blocked || resolved == to_ ? done_ : pending_).push_back(std::move(position));
  YieldAfterWork(1 + static_cast<size_t>(answer.changes_size()) / 4);
  return Status::Ok();
}

void ChangeFeed::Buffer(FeedEvent event) {
  buffered_bytes_ += BytesOfEvent(event);
  events_.push_back(std::move(event));
}

/// Gives up the later half of the buffer, to fetch it again once the earlier one is delivered.
void ChangeFeed::Narrow() {
  ORRERY_PROBE(runtime_.probes, "client.feed.narrowed");
  SortInSlices(events_);
  auto middle = events_.begin();
  for (size_t bytes = BytesOfEvent(*middle); bytes <= options_.buffer_bytes / 2; bytes += BytesOfEvent(*middle))
    ++middle;
  // One commit timestamp alone may exceed the buffer. Nothing can come before it once it is the next.
  streams_ = middle->commit == checkpoint_.Next();
  to_ = streams_ ? middle->commit : middle->commit.Previous();
  keeps_to_ = is_behind_ = true;
  is_round_calm_ = false;
  while (!events_.empty() && events_.back().commit > to_) {
    buffered_bytes_ -= BytesOfEvent(events_.back());
    events_.pop_back();
  }
  for (Position& position : std::exchange(pending_, {}))
    (position.at < to_ ? pending_ : done_).push_back(std::move(position));
  TakeBack(quiet_.TakeAll());
  for (Position& position : done_) {
    position.at = std::min(position.at, to_);
    position.quiet.reset();
  }
}

FeedBatch ChangeFeed::Release() {
  Timestamp least = quiet_.empty() ? to_ : std::min(to_, quiet_.at());
  for (const std::vector<Position>* list : {&pending_, &done_}) {
    for (const Position& position : *list) least = std::min(least, position.at);
  }
  FeedBatch batch;
  if (least > checkpoint_ && (!streams_ || least == to_)) batch.checkpoint = checkpoint_ = least;
  if (streams_ || batch.checkpoint != Timestamp()) {
    SortInSlices(events_);
    const auto is_due = [&](const FeedEvent& event) { return streams_ || event.commit <= least; };
    const auto behind = std::ranges::partition_point(events_, is_due);
    batch.events.assign(std::make_move_iterator(events_.begin()), std::make_move_iterator(behind));
    events_.erase(events_.begin(), behind);
    for (const FeedEvent& event : batch.events) {
      buffered_bytes_ -= BytesOfEvent(event);
      released_bytes_ += BytesOfEvent(event);
    }
  }
  if (checkpoint_ >= to_) keeps_to_ = streams_ = in_snapshot_ = false;
  return batch;
}

}  // namespace orrery
