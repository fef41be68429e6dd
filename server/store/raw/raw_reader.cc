#include "server/store/raw/raw_reader.h"

#include <algorithm>

#include "raft/kv/data_machine.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/observer.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/raw/await_done.h"
#include "server/store/region_error.h"
#include "server/store/traffic/traffic.h"

namespace orrery {

RawReader::RawReader(const Parts& parts)
    : point_budget_(parts.read_bytes_max, &parts.runtime.process.memory()),
      range_budget_(parts.read_bytes_max, &parts.runtime.process.memory()),
      parts_(parts),
      fibers_(parts.runtime.domain, "slow reads", parts.slow_reads_max) {}

template <class Done>
void RawReader::Take(const Target& target, Deadline deadline, Done done) {
  Peer* peer = parts_.store.Find(target.region);
  if (peer == nullptr)
    return done(Result<RawState>(Status(StatusCode::kNotMember, "the replica has just been destroyed")));
  StoreObserver* const observer = parts_.store.parts().observer;
  const ReadArrival came = observer == nullptr ? ReadArrival() : observer->OnReadCame(target.region);
  peer->Read(deadline, [this, target, came, done = std::move(done)](Result<RegionSnapshot> snapshot) mutable {
    done(StateOf(target, came, std::move(snapshot)));
  });
}

/// Called as the snapshot is taken: only then do state machine and snapshot agree.
Result<RawState> RawReader::StateOf(const Target& target, ReadArrival came, Result<RegionSnapshot> snapshot) {
  ORRERY_RETURN_IF_ERROR(snapshot.status());
  const Region& region = snapshot->region();
  if (target.version != 0 && target.version != region.epoch.version) {
    return Status(StatusCode::kEpochNotMatch, "the region was changed: it is now " + ToString(region));
  }
  const Peer* peer = parts_.store.Find(target.region);
  std::optional<uint64_t> clock_ms;
  // If not settled, the machine is ahead of its rows, and so is its clock.
  if (peer != nullptr && peer->settled()) {
    clock_ms = peer->machine_as<DataMachine>().memory().clock_ms();
  }
  const StoreParts& store = parts_.store.parts();
  const std::optional<LogIndex> stored = store.observer == nullptr ? std::nullopt : AppliedIn(store.engine, region.id);
  return RawState{.snapshot = *std::move(snapshot), .clock_ms = clock_ms, .came = came, .stored_applied = stored};
}

Result<RawState> RawReader::Await(const kvrpcpb::Context& context, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(FindAddressed(parts_.store, context).status());
  Promise<RawState> promise;
  Future<RawState> future = promise.GetFuture();
  Take({.region = RegionId(context.region_id()), .version = context.region_epoch().version()}, deadline,
       [promise = std::move(promise)](Result<RawState> state) mutable { promise.Set(std::move(state)); });
  const ScopedStage stage("leader check");
  Result<RawState> state = future.Get(deadline);
  if (state.code() != StatusCode::kCancelled) return state;
  return Status(StatusCode::kUnavailable, "the replica has just stopped");
}

Status RawReader::Read(const kvrpcpb::Context& context, Deadline deadline, FunctionRef<Status(RawView&)> read) {
  for (bool time_logged = false;; time_logged = true) {
    ORRERY_ASSIGN_OR_RETURN(const RawState state, Await(context, deadline));
    RawView view(*this, state, time_logged);
    const Status status = read(view);
    if (!view.time_first_) {
      if (status.ok()) OnAnswered(state);
      ORRERY_RETURN_IF_ERROR(parts_.controls.split_for_read(view.progress_, status.code(), deadline));
      if (status.code() != StatusCode::kTooLarge) return status;
      return Status(StatusCode::kInvalidArgument, std::string(status.message()));
    }
    ORRERY_ASSERT(!time_logged);
    ORRERY_PROBE(parts_.runtime.probes, "server.raw.logs_time_before_walk");
    ORRERY_RETURN_IF_ERROR(LogTime(state.snapshot.region().id, deadline));
  }
}

Result<std::optional<ByteView>> RawView::Present(ByteView row_key, ByteView stored) {
  progress_.Count(region(), row_key.size() + stored.size());
  const Result<RawValue> value = DecodeRawValue(stored);
  if (!value.ok()) return reader_.StopStore(value.status().Wrap("reading a value"));
  ORRERY_ASSIGN_OR_RETURN(const RawReader::Life life, reader_.Judge(state_, *value));
  if (life == RawReader::Life::kTimeFirst && !time_logged_) time_first_ = true;
  if (life == RawReader::Life::kExpired) return std::optional<ByteView>();
  return std::optional<ByteView>(value->value);
}

Result<std::optional<Bytes>> RawView::Get(ByteView row_key) {
  ORRERY_RETURN_IF_ERROR(state_.snapshot.CheckReadable(row_key));
  const Result<std::optional<Bytes>> stored = state_.snapshot.Get(ColumnFamily::kData, row_key);
  if (!stored.ok()) return reader_.StopStore(stored.status().Wrap("reading a value"));
  if (!*stored) return std::optional<Bytes>();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<ByteView> value, Present(row_key, **stored));
  return value ? std::optional<Bytes>(*value) : std::nullopt;
}

Status RawView::Walk(ByteView begin, ByteView end, bool reverse, FunctionRef<bool(ByteView, ByteView)> visit) {
  ORRERY_RETURN_IF_ERROR(state_.snapshot.CheckKeyspace(begin));
  return WalkAnyKeyspace(begin, end, reverse, visit);
}

Status RawView::WalkAnyKeyspace(ByteView begin, ByteView end, bool reverse,
                                FunctionRef<bool(ByteView, ByteView)> visit) {
  ORRERY_RETURN_IF_ERROR(state_.snapshot.CheckOpen(begin, end));
  const std::unique_ptr<EngineIterator> row = state_.snapshot.Scan(ColumnFamily::kData, begin, end);
  if (reverse) {
    row->SeekToLast();
  } else {
    row->SeekToFirst();
  }
  while (row->Valid()) {
    ORRERY_ASSERT(row->key() >= begin && (end.empty() || row->key() < end));
    ORRERY_ASSIGN_OR_RETURN(const std::optional<ByteView> value, Present(row->key(), row->value()));
    if (time_first_ || (value && !visit(row->key(), *value))) return Status::Ok();
    if (reverse) {
      row->Prev();
    } else {
      row->Next();
    }
  }
  return row->status().ok() ? Status::Ok() : reader_.StopStore(row->status().Wrap("scanning"));
}

Status RawReader::Admit(const kvrpcpb::Context& context, const std::vector<Bytes>& row_keys, Bytes& about) {
  ORRERY_ASSIGN_OR_RETURN(const Peer* const peer, FindAddressed(parts_.store, context));
  if (!peer->is_leader()) return Status::Ok();
  return parts_.traffic.Admit(peer->region_id(), Access::kRead, std::vector<ByteView>(row_keys.begin(), row_keys.end()),
                              about);
}

void RawReader::Get(const kvrpcpb::Context& context, Bytes row_key, Deadline deadline, ValueDone done) {
  const Result<Peer*> peer = FindAddressed(parts_.store, context);
  if (!peer.ok()) return done(peer.status(), row_key);
  if ((*peer)->is_leader()) {
    const Status admitted = parts_.traffic.Admit((*peer)->region_id(), Access::kRead, row_key);
    if (!admitted.ok()) return done(admitted, row_key);
  }
  Read(PointRead{.region = RegionId(context.region_id()),
                 .version = context.region_epoch().version(),
                 .row_key = std::move(row_key),
                 .deadline = deadline,
                 .done = std::move(done),
                 .began = parts_.runtime.clock.Now()});
}

void RawReader::Read(PointRead read) {
  const Target target{.region = read.region, .version = read.version};
  const Deadline deadline = read.deadline;
  Take(target, deadline, [this, read = std::move(read)](Result<RawState> state) mutable {
    if (!state.ok()) return read.Tell(state.status());
    read.confirmed = parts_.runtime.clock.Now();
    Answer(std::move(read), *std::move(state));
  });
}

void RawReader::Answer(PointRead read, RawState state) {
  if (!state.snapshot.region().Contains(read.row_key)) {
    return read.Tell(Status(StatusCode::kEpochNotMatch, ToString(state.snapshot.region()) + " does not hold the key"));
  }
  if (const Status open = state.snapshot.CheckReadable(read.row_key); !open.ok()) return read.Tell(open);
  const auto stored = state.snapshot.TryGet(ColumnFamily::kData, read.row_key);
  if (!stored || !stored->ok()) return AnswerSlowly(std::move(read), std::move(state));
  AnswerWith(std::move(read), state, stored->value());
}

void RawReader::AnswerSlowly(PointRead read, RawState state) {
  ORRERY_PROBE(parts_.runtime.probes, "server.get.from_disk");
  if (fibers_.full()) return read.Tell(Status(StatusCode::kBusy, "too many reads are waiting for the disk"));
  const FiberName name("slow read", Hash64(read.row_key));
  // False only if the node is ending: then nobody is answered.
  std::ignore = fibers_.TrySpawn(name, [this, read = std::move(read), state = std::move(state)]() mutable {
    ReadBudget::Ticket ticket(point_budget_, read.deadline);
    if (const Status begun = ticket.Begin(); !begun.ok()) return read.Tell(begun);
    const Result<std::optional<Bytes>> stored = state.snapshot.Get(ColumnFamily::kData, read.row_key);
    if (!stored.ok()) return read.Tell(StopStore(stored.status().Wrap("reading a value")));
    ticket.Finish(*stored ? (*stored)->size() : 0);
    AnswerWith(std::move(read), state, *stored);
  });
}

void RawReader::AnswerWith(PointRead read, const RawState& state, const std::optional<Bytes>& stored) {
  ORRERY_ASSERT(read.version == 0 || read.version == state.snapshot.region().epoch.version);
  ORRERY_ASSERT(state.snapshot.CheckReadable(read.row_key).ok());
  std::optional<RawValue> value;
  if (stored) {
    const Result<RawValue> decoded = DecodeRawValue(*stored);
    if (!decoded.ok()) return read.Tell(StopStore(decoded.status().Wrap("reading a value")));
    const Result<Life> life = Judge(state, *decoded);
    if (!life.ok()) return read.Tell(life.status());
    if (*life == Life::kTimeFirst && !read.time_logged) return ReadBehindTime(std::move(read));
    if (*life != Life::kExpired) value = *decoded;
  }
  OnAnswered(state);
  const Instant now = parts_.runtime.clock.Now();
  if (SlowLog& log = parts_.controls.slow_log; log.IsSlow(now - read.began)) {
    log.Write("raw read in region " + ToString(read.region), now - read.began,
              fmt::format("leader check {} ms, disk read {} ms", (read.confirmed - read.began) / milliseconds(1),
                          (now - read.confirmed) / milliseconds(1)));
  }
  read.Tell(value);
}

/// Once: the state behind that is judged by its own clock, whatever is known by then.
void RawReader::ReadBehindTime(PointRead read) {
  ORRERY_PROBE(parts_.runtime.probes, "server.raw.logs_time_first");
  const Result<RegionWrites*> writes = parts_.raw.Find(read.region);
  if (!writes.ok()) return read.Tell(writes.status());
  writes.value()->LogTime([this, read = std::move(read)](Result<WriteOutcome> logged) mutable {
    // That nobody knows whether the time was logged is no unknown outcome of a read.
    if (logged.code() == StatusCode::kUnknownOutcome) {
      return read.Tell(Status(StatusCode::kNotLeader, "this replica is no longer the leader"));
    }
    if (!logged.ok()) return read.Tell(logged.status());
    read.time_logged = true;
    Read(std::move(read));
  });
}

Result<RawReader::Life> RawReader::Judge(const RawState& state, const RawValue& value) const {
  if (value.expires_s == 0) return Life::kPresent;
  if (!state.clock_ms) return Status(StatusCode::kUnavailable, "the replica's state is changing");
  if (value.ExpiredAt(*state.clock_ms)) return Life::kExpired;
  return value.ExpiredAt(parts_.time.ms()) ? Life::kTimeFirst : Life::kPresent;
}

Status RawReader::LogTime(RegionId region, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(RegionWrites * writes, parts_.raw.Find(region));
  const Status logged = AwaitDone([&](WriteDone done) { writes->LogTime(std::move(done)); }, deadline).status();
  const bool lost = logged.code() == StatusCode::kUnknownOutcome || logged.code() == StatusCode::kCancelled;
  return lost ? Status(StatusCode::kNotLeader, "this replica is no longer the leader") : logged;
}

void RawReader::OnAnswered(const RawState& state) const {
  StoreObserver* const observer = parts_.store.parts().observer;
  if (observer == nullptr) return;
  const LogIndex applied = state.snapshot.applied();
  observer->OnReadAnswered(state.snapshot.region().id, state.came,
                           std::min(applied, state.stored_applied.value_or(applied)));
}

Status RawReader::StopStore(const Status& why) const {
  parts_.runtime.process.Exit(why);
  return Status(StatusCode::kUnavailable, "the store is stopping");
}

}  // namespace orrery
