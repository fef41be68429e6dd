#include "server/store/txn/reads.h"

#include "api/limits.h"
#include "api/too_old.h"
#include "client/caller.h"
#include "raft/kv/data_machine.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/overlap.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "server/store/traffic/traffic.h"
#include "txn/mvcc/scan.h"

// The transactional reads of a store: first the largest read timestamp, then the locks in memory, then the state.

namespace orrery {
namespace {

using txn::SeenRow;

/// Between two looks whether a replica has caught up.
constexpr Duration kSlowRead = milliseconds(40);
constexpr size_t kLargeValueBytes = size_t{256} << 10;

Status ReadAbandoned() {
  return Status(StatusCode::kTimeout, "reading large values exceeded the client's deadline");
}

Status Moved(const Region& region) {
  return Status(StatusCode::kEpochNotMatch, ToString(region) + " does not hold the keys");
}

/// Requires: the region holds data.
Timestamp SafePoint(const Peer& peer, const txn::Leaders& leaders) {
  return std::max(peer.machine_as<DataMachine>().garbage().safe, leaders.safe_point());
}

/// A row, whose value it takes, or the lock that stands in its way.
void AddPair(SeenRow& row, const TxnKeys& keys, kvrpcpb::KvPair& pair) {
  pair.set_key(keys.ClientKey(row.row_key));
  if (row.lock) {
    *pair.mutable_error()->mutable_locked() = ToProto(*row.lock, row.row_key, keys);
    return;
  }
  pair.set_value(std::move(row.value));
}

void AnswerGet(const kvrpcpb::GetRequest& request, std::optional<SeenRow> row, kvrpcpb::GetResponse& response) {
  if (!row) {
    response.set_not_found(true);
  } else if (row->lock) {
    *response.mutable_error()->mutable_locked() = ToProto(*row->lock, row->row_key, TxnKeys::Of(request.context()));
  } else {
    response.set_value(std::move(row->value));
    if (request.need_commit_ts()) response.set_commit_ts(row->commit.value());
  }
}

/// Frees the rest of the value. `head_bytes` 0: it stays whole.
void CutToHead(SeenRow& row, uint32_t head_bytes) {
  if (head_bytes != 0 && row.value.size() > head_bytes) Bytes(row.value, 0, head_bytes).swap(row.value);
}

/// A lock tells what its transaction has written, but not when it was committed: who asks for that waits until the lock
/// is gone.
void WantCommits(txn::ReadView& view) {
  view.committed.clear();
}

/// Whether no key of [begin, end) is being committed at or before `at`. Once a read has waited for that, it stays so.
bool HasNoCommitUnderWay(txn::LockTable& locks, ByteView begin, ByteView end, Timestamp at) {
  return at == txn::kNewest || locks.AwaitFree(begin, end, at, Deadline::At(Instant::Min()));
}

}  // namespace

TxnReads::TxnReads(Runtime& runtime, Store& store, txn::Leaders& leaders, txn::GivenTimestamps& given, Traffic& traffic,
                   RpcClient* rpc, size_t read_bytes_max)
    : runtime_(runtime),
      store_(store),
      leaders_(leaders),
      lock_table_(leaders.lock_table()),
      given_(given),
      traffic_(traffic),
      rpc_(rpc),
      read_budget_(read_bytes_max, &runtime.process.memory()) {}

Result<txn::ReadView> TxnReads::ViewOf(const TxnCall& call, uint64_t version) {
  ORRERY_RETURN_IF_ERROR(given_.Check(Timestamp(version), "the version to read", call.deadline));
  txn::ReadView view{.at = Timestamp(version)};
  view.minds_locks = call.context.isolation_level() == kvrpcpb::IsolationLevel::SI;
  for (const uint64_t start : call.context.resolved_locks()) view.passed.insert(Timestamp(start));
  for (const uint64_t start : call.context.committed_locks()) view.committed.insert(Timestamp(start));
  return view;
}

Result<RegionSnapshot> TxnReads::Read(const TxnCall& call, Timestamp at, const std::vector<Bytes>& row_keys) {
  std::vector<KeySpan> ranges;
  // A key that is locked in memory after this commits above the read. Only the leader knows the others.
  lock_table_.Raise(at);
  const bool may_follow = call.context.replica_read() || call.context.stale_read();
  for (const Bytes& row_key : row_keys) {
    YieldAfterWork(WorkOfBytes(row_key.size()));
    if (!may_follow && !lock_table_.Holds(row_key)) continue;
    ranges.push_back({.begin = row_key, .end = row_key + '\0'});
  }
  ORRERY_ASSIGN_OR_RETURN(RegionSnapshot snapshot, AwaitState(call, at, ranges));
  for (const Bytes& row_key : row_keys) {
    YieldAfterWork();
    if (!snapshot.region().Contains(row_key)) return Moved(snapshot.region());
    ORRERY_RETURN_IF_ERROR(snapshot.CheckReadable(row_key));
    ORRERY_ASSERT(may_follow || !lock_table_.Holds(row_key) ||
                  HasNoCommitUnderWay(lock_table_, row_key, row_key + '\0', at));
  }
  ClearInSlices(ranges);
  return snapshot;
}

Result<RegionSnapshot> TxnReads::Read(const TxnCall& call, Timestamp at, const KeySpan& range) {
  ORRERY_ASSIGN_OR_RETURN(RegionSnapshot snapshot, Read(call, at, std::vector{range}));
  const Region& region = snapshot.region();
  if (!RangesOverlap(region.begin, region.end, range.begin, range.end)) return Moved(region);
  return snapshot;
}

Result<RegionSnapshot> TxnReads::Read(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges) {
  ORRERY_ASSIGN_OR_RETURN(RegionSnapshot snapshot, AwaitState(call, at, ranges));
  for (const KeySpan& range : ranges) {
    ORRERY_RETURN_IF_ERROR(snapshot.CheckKeyspace(range.begin));
    ORRERY_RETURN_IF_ERROR(snapshot.CheckOpen(range.begin, range.end));
  }
  return snapshot;
}

Result<RegionSnapshot> TxnReads::AwaitState(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges) {
  if (call.context.replica_read() || call.context.stale_read()) {
    ORRERY_ASSIGN_OR_RETURN(const Peer* const peer, FindAddressed(store_, call.context));
    if (!peer->is_leader()) {
      ORRERY_RETURN_IF_ERROR(CatchUp(call, at, ranges));
      return TakePresent(call, at);
    }
  }
  ORRERY_RETURN_IF_ERROR(AwaitCommits(call, at, ranges));
  ORRERY_ASSERT(at == txn::kNewest || at <= lock_table_.largest_read());
  ORRERY_ASSERT(ranges.empty() || HasNoCommitUnderWay(lock_table_, ranges.back().begin, ranges.back().end, at));
  Result<RegionSnapshot> snapshot = TakeSnapshot(call, at);
  // Legal: a read may wait for its budget or for the disk, while newer states are written and read.
  if (runtime_.probes.Buggify("server.txn.slow_read", 0.1)) runtime_.scheduler.SleepFor(kSlowRead);
  return snapshot;
}

/// Whoever commits at or before `at` without asking the placement driver is done when this returns, or knows of the
/// read.
Status TxnReads::AwaitCommits(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges) {
  lock_table_.Raise(at);
  const ScopedStage stage("commit wait");
  for (const KeySpan& range : ranges) {
    YieldAfterWork();
    if (lock_table_.AwaitFree(range.begin, range.end, at, call.deadline)) continue;
    return Status(StatusCode::kTimeout, "a key was being committed for too long");
  }
  return Status::Ok();
}

/// Asks the leader how far this replica has to be, and waits until it is. Any replica then answers as the leader would.
Status TxnReads::CatchUp(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges) {
  if (call.region() == kPdRegion) return Status(StatusCode::kInvalidArgument, "the region holds no data");
  ORRERY_ASSIGN_OR_RETURN(const Peer* peer, FindAddressed(store_, call.context));
  const StoreId leader = peer->Leader().store;
  if (rpc_ == nullptr || !leader.valid()) return peer->NotLeader();
  kvrpcpb::ReadIndexRequest request;
  request.mutable_context()->set_region_id(call.region().value());
  request.mutable_context()->mutable_region_epoch()->set_version(peer->region().epoch.version);
  request.set_start_ts(at.value());
  for (const KeySpan& range : ranges) {
    YieldAfterWork();
    kvrpcpb::KeyRange& asked = *request.add_ranges();
    asked.set_start_key(range.begin);
    asked.set_end_key(range.end);
  }
  const RpcReply reply =
      Caller(runtime_, *rpc_).CallOnce(leader, {StoreMethod::kReadIndex, request.SerializeAsString()}, call.deadline);
  kvrpcpb::ReadIndexResponse answer;
  const bool told = reply.ok() && answer.ParseFromString(reply.payload) && !answer.has_region_error();
  if (!told) return Status(StatusCode::kNotLeader, "the leader did not provide a read index");
  ORRERY_PROBE(runtime_.probes, "server.txn.follower_read");
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(peer, FindAddressed(store_, call.context));
    if (peer->applied() >= LogIndex(answer.read_index())) return Status::Ok();
    if (call.deadline.PassedAt(runtime_.clock.Now())) return peer->NotLeader();
    store_.Find(call.region())->AwaitApply(call.deadline);
  }
}

/// How far a follower must have applied before it may read as of `start_ts`: first the largest read timestamp, then the
/// locks in memory, then the index. Asked by stores: the ranges are of row keys.
Status TxnReads::IndexToRead(TxnCall& call, const kvrpcpb::ReadIndexRequest& request,
                             kvrpcpb::ReadIndexResponse& response) {
  const Timestamp at(request.start_ts());
  ORRERY_RETURN_IF_ERROR(given_.Check(at, "the version to read", call.deadline));
  std::vector<KeySpan> ranges;
  for (const kvrpcpb::KeyRange& asked : request.ranges()) {
    ranges.push_back({.begin = asked.start_key(), .end = asked.end_key()});
  }
  ORRERY_RETURN_IF_ERROR(AwaitCommits(call, at, ranges));
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, TakeSnapshot(call, at));
  response.set_read_index(snapshot.applied().value());
  if (Peer* const peer = store_.Find(call.region())) peer->AnnounceCommit();
  return Status::Ok();
}

/// kInvalidArgument where the snapshot may lack versions that were there at `at`.
Result<RegionSnapshot> TxnReads::Accept(const TxnCall& call, Timestamp at, PresentState state) const {
  const Region& region = state.snapshot.region();
  const uint64_t version = call.context.region_epoch().version();
  if (version != 0 && version != region.epoch.version) return Moved(region);
  if (at >= state.safe || at == Timestamp()) return std::move(state.snapshot);
  return Status(StatusCode::kInvalidArgument, EncodeReadTooOld(at, state.safe));
}

/// Of this replica as it is. Requires: it was just seen to be far enough.
Result<RegionSnapshot> TxnReads::TakePresent(const TxnCall& call, Timestamp at) {
  ORRERY_ASSIGN_OR_RETURN(Peer* const peer, FindAddressed(store_, call.context));
  // Its rows may be being replaced, by its own snapshot or by that of the region that has absorbed it.
  if (peer->installing() || peer->frozen()) return peer->NotLeader();
  return Accept(call, at, PresentState{.snapshot = peer->Snapshot(), .safe = SafePoint(*peer, leaders_)});
}

// GCC 12 warns of the Status alternative in the move of a Result that holds a value.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
Result<RegionSnapshot> TxnReads::TakeSnapshot(const TxnCall& call, Timestamp at) {
  if (call.region() == kPdRegion) return Status(StatusCode::kInvalidArgument, "the region holds no data");
  ORRERY_ASSIGN_OR_RETURN(Peer* const peer, FindAddressed(store_, call.context));
  Promise<PresentState> promise;
  Future<PresentState> future = promise.GetFuture();
  // A snapshot comes from within the peer, which then still lives.
  peer->Read(call.deadline,
             [peer, &leaders = leaders_, promise = std::move(promise)](Result<RegionSnapshot> snapshot) mutable {
               if (!snapshot.ok()) return promise.Set(snapshot.status());
               promise.Set(PresentState{.snapshot = *std::move(snapshot), .safe = SafePoint(*peer, leaders)});
             });
  const ScopedStage stage("leader check");
  Result<PresentState> state = future.Get(call.deadline);
  ORRERY_RETURN_IF_ERROR(state.status());
  return Accept(call, at, *std::move(state));
}
#pragma GCC diagnostic pop

/// Keeps the order of Get: timestamp, locks in memory, state. Whatever is unusual is left to Get.
bool TxnReads::TryGet(const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response) {
  const kvrpcpb::Context& context = request.context();
  const Timestamp at(request.version());
  if (context.isolation_level() != kvrpcpb::SI || !CheckTxnKey(request.key()).ok()) return false;
  const Result<Peer*> peer = FindAddressed(store_, context);
  Bytes row_key = TxnKeys::Of(context).Row(request.key());
  if (!peer.ok() || !(*peer)->region().Contains(row_key) || !given_.PassesUnasked(at)) return false;
  lock_table_.Raise(at);
  if (lock_table_.Holds(row_key)) return false;
  const std::optional<RegionSnapshot> snapshot = (*peer)->TryRead();
  if (!snapshot || at < SafePoint(**peer, leaders_) || !snapshot->CheckReadable(row_key).ok()) return false;
  std::optional<std::optional<SeenRow>> row = txn::TryReadRow(*snapshot, at, row_key);
  if (!row) return false;
  if (const Status admitted = traffic_.Admit((*peer)->region_id(), Access::kRead, row_key); !admitted.ok()) {
    *response.mutable_region_error() = RegionErrorOf(store_, (*peer)->region_id(), admitted, row_key);
    traffic_.Explain(row_key, *response.mutable_region_error());
    return true;
  }
  ORRERY_ASSERT(at == txn::kNewest || at <= lock_table_.largest_read());
  ORRERY_ASSERT(!*row || (*row)->commit <= at);
  ORRERY_PROBE(runtime_.probes, "server.txn.get_at_once");
  AnswerGet(request, *std::move(row), response);
  return true;
}

Status TxnReads::Get(TxnCall& call, const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.key()));
  call.row_key = call.keys.Row(request.key());
  ORRERY_ASSIGN_OR_RETURN(txn::ReadView view, ViewOf(call, request.version()));
  if (request.need_commit_ts()) WantCommits(view);
  const ByteView row_key = call.row_key;
  ORRERY_RETURN_IF_ERROR(call.Admit(store_, traffic_, Access::kRead, std::span(&row_key, 1)));
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, Read(call, view.at, std::vector<Bytes>{call.row_key}));
  ReadBudget::Ticket ticket(read_budget_, call.deadline);
  ORRERY_RETURN_IF_ERROR(ticket.Begin());
  ORRERY_ASSIGN_OR_RETURN(std::optional<SeenRow> row, txn::ReadRow(snapshot, view, call.row_key));
  ORRERY_ASSERT(!row || row->commit <= view.at);
  ticket.Finish(row ? row->value.size() : 0);
  AnswerGet(request, std::move(row), response);
  return Status::Ok();
}

Status TxnReads::BatchGet(TxnCall& call, const kvrpcpb::BatchGetRequest& request, kvrpcpb::BatchGetResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> row_keys, call.Rows(request.keys()));
  ORRERY_ASSIGN_OR_RETURN(txn::ReadView view, ViewOf(call, request.version()));
  if (request.need_commit_ts()) WantCommits(view);
  ORRERY_RETURN_IF_ERROR(
      call.Admit(store_, traffic_, Access::kRead, std::vector<ByteView>(row_keys.begin(), row_keys.end())));
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, Read(call, view.at, row_keys));
  ReadBudget::Ticket ticket(read_budget_, call.deadline);
  ORRERY_RETURN_IF_ERROR(ticket.Begin());
  Mutex growing;  // The ticket serves one fiber at a time.
  size_t bytes = 0;
  size_t whole_bytes_left = request.whole_bytes();
  Mutex reading;  // Held once a value was large: the ticket covers only one that is being read.
  bool has_large = false;
  const auto read = [&](const Bytes& row_key) -> Result<std::optional<SeenRow>> {
    std::optional<MutexLock> alone;
    if (has_large) {
      alone.emplace(reading);
      if (call.deadline.PassedAt(runtime_.clock.Now())) return ReadAbandoned();
    }
    ORRERY_ASSIGN_OR_RETURN(std::optional<SeenRow> row, txn::ReadRow(snapshot, view, row_key));
    ORRERY_ASSERT(!row || row->commit <= view.at);
    const size_t read_bytes = row ? row->value.size() : 0;
    call.read.Count(snapshot.region(), row_key.size() + read_bytes);
    has_large |= read_bytes >= kLargeValueBytes;
    if (read_bytes > whole_bytes_left) {
      CutToHead(*row, request.head_bytes());
    } else {
      whole_bytes_left -= read_bytes;
    }
    if (row) bytes += row->row_key.size() + row->value.size();
    const size_t cut_bytes = row ? read_bytes - row->value.size() : 0;  // The next value may be as long.
    if (bytes > kAnswerBytesMax) {
      return Status(StatusCode::kTooLarge, "the response would be too large: ask for fewer keys at a time");
    }
    const MutexLock lock(growing);
    ORRERY_RETURN_IF_ERROR(ticket.Grow(bytes + cut_bytes));
    return row;
  };
  auto rows = ReadOverlapped<std::optional<SeenRow>>(runtime_.domain, row_keys, read);
  ORRERY_RETURN_IF_ERROR(rows.status());
  for (std::optional<SeenRow>& found : *rows) {
    std::optional<SeenRow> row = std::exchange(found, std::nullopt);
    if (!row) continue;
    YieldAfterWork(WorkOfBytes(row->value.size()));
    kvrpcpb::KvPair& pair = *response.add_pairs();
    AddPair(*row, call.keys, pair);
    if (request.need_commit_ts() && !row->lock) pair.set_commit_ts(row->commit.value());
  }
  ClearInSlices(row_keys);
  return Status::Ok();
}

Status TxnReads::Scan(TxnCall& call, const kvrpcpb::ScanRequest& request, kvrpcpb::ScanResponse& response) {
  const std::string& low = request.reverse() ? request.end_key() : request.start_key();
  const std::string& high = request.reverse() ? request.start_key() : request.end_key();
  if (!high.empty() && high < low) return Status(StatusCode::kInvalidArgument, "the range ends before it begins");
  const KeySpan range{.begin = call.keys.Row(low), .end = call.keys.End(high)};
  call.row_key = range.begin;
  ORRERY_ASSIGN_OR_RETURN(const txn::ReadView view, ViewOf(call, request.version()));
  if (range.begin == range.end || request.limit() == 0) return Status::Ok();
  traffic_.NoteWalk(call.region());
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, Read(call, view.at, range));
  ReadBudget::Ticket ticket(read_budget_, call.deadline);
  ORRERY_RETURN_IF_ERROR(ticket.Begin());
  txn::MvccScan scan(snapshot, view,
                     {.begin = range.begin,
                      .end = range.end,
                      .reverse = request.reverse(),
                      .keys_only = request.key_only(),
                      .rows_expected = request.limit()});
  size_t bytes = 0;
  Bytes previous;
  while (static_cast<uint32_t>(response.pairs_size()) < request.limit()) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<SeenRow> row, scan.Next());
    if (!row) break;
    ORRERY_ASSERT(row->commit <= view.at);
    ORRERY_ASSERT(row->row_key >= range.begin && (range.end.empty() || row->row_key < range.end));
    ORRERY_ASSERT(previous.empty() || (request.reverse() ? row->row_key < previous : row->row_key > previous));
    previous = row->row_key;
    const size_t read_bytes = row->value.size();
    call.read.Count(snapshot.region(), previous.size() + read_bytes);
    if (read_bytes >= kLargeValueBytes && call.deadline.PassedAt(runtime_.clock.Now())) return ReadAbandoned();
    CutToHead(*row, request.head_bytes());
    const size_t cut_bytes = read_bytes - row->value.size();
    bytes += row->row_key.size() + row->value.size();
    AddPair(*row, call.keys, *response.add_pairs());
    // Clients take a short answer for the end of the region: less than asked for would be wrong.
    if (bytes > kAnswerBytesMax) {
      return Status(StatusCode::kTooLarge, "the response would be too large: ask for fewer than " +
                                               std::to_string(request.limit()) + " keys at a time");
    }
    ORRERY_RETURN_IF_ERROR(ticket.Grow(bytes + cut_bytes));
  }
  return Status::Ok();
}

}  // namespace orrery
