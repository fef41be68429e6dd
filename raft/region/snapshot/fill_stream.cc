#include "raft/region/snapshot/fill_stream.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// The number of chunks that may wait for one member, besides those in the sender's window.
constexpr size_t kWaitingChunksMax = 4;
/// The region's writes may be waiting, so a fill must notice soon that a member's store is gone.
constexpr Duration kMembersCheckedEvery = milliseconds(250);
constexpr Duration kFollowersCheckedEvery = milliseconds(10);

Deadline TimeoutOf(const Store& store) {
  return Deadline::After(store.parts().runtime.clock.Now(), store.parts().options.snapshot_patience);
}

}  // namespace

FillStream::FillStream(Store& store, const Peer& leader, KeySpan keys)
    : store_(store),
      region_(leader.region_id()),
      epoch_(leader.region().epoch),
      self_(leader.id()),
      term_(leader.term()),
      keys_(std::move(keys)) {
  for (const RegionMember& member : leader.region().members) members_[member.peer];
}

void FillStream::Fail(const Status& why) {
  if (has_ended()) return;
  ORRERY_PROBE(store_.parts().runtime.probes, "region.fill.failed");
  status_ = Status(StatusCode::kConflict, "the fill has ended: " + std::string(why.message()));
  for (auto& [member, chunks] : members_) chunks.clear();
  families_ = {};
  changed_.NotifyAll();
}

Result<Peer*> FillStream::Leader() {
  Peer* const peer = store_.Find(region_);
  const bool leads = peer != nullptr && !peer->stopped() && peer->id() == self_ && peer->is_leader();
  if (leads && peer->term() == term_ && peer->region().epoch == epoch_) return peer;
  return Status(StatusCode::kConflict, "the region or its leader has changed");
}

Status FillStream::Await(FunctionRef<bool()> condition) {
  Clock& clock = store_.parts().runtime.clock;
  const Deadline deadline = TimeoutOf(store_);
  const auto is_over = [&] { return !status_.ok() || condition(); };
  while (!changed_.AwaitUntil(deadline.Earlier(Deadline::After(clock.Now(), kMembersCheckedEvery)), is_over)) {
    const Peer* const peer = store_.Find(region_);
    const auto is_absent = [peer](const auto& member) { return peer != nullptr && peer->IsAbsent(member.first); };
    if (std::ranges::any_of(members_, is_absent)) Fail({StatusCode::kUnavailable, "a member has fallen silent"});
    if (deadline.PassedAt(clock.Now())) Fail({StatusCode::kTimeout, "it has made no progress"});
  }
  return status_;
}

Status FillStream::AwaitMembers() {
  Runtime& runtime = store_.parts().runtime;
  const RegionOptions& options = store_.parts().options;
  const Deadline deadline = Deadline::After(runtime.clock.Now(), options.tick * options.raft.election_ticks);
  ORRERY_ASSIGN_OR_RETURN(const Peer* peer, Leader());
  const LogIndex committed = peer->raft().log().commit();
  const auto all_follow = [&] {
    const Result<Peer*> leader = Leader();
    if (!leader.ok()) return true;
    return std::ranges::all_of((*leader)->raft().progress(), [&](const raft::Progress& member) {
      return member.peer == self_ || (member.match >= committed && (*leader)->IsInTouch(member));
    });
  };
  if (!PollUntil(runtime, kFollowersCheckedEvery, deadline, all_follow)) {
    return {StatusCode::kConflict, "a member does not follow the log"};
  }
  ORRERY_RETURN_IF_ERROR(Leader().status());
  return status_;
}

Status FillStream::Add(const SnapshotRow& row) {
  ORRERY_RETURN_IF_ERROR(status_);
  const size_t at = row.family == ColumnFamily::kData ? 0 : 1;
  Family& family = families_.at(at);
  if ((at == 1 && row.family != ColumnFamily::kWrite) || !keys_.Contains(row.key) || row.key <= family.last_key) {
    return {StatusCode::kInvalidArgument, "fill: a key is out of order, or outside the range"};
  }
  family.last_key = row.key;
  family.chunk.Add(row);
  return family.chunk.size_bytes() < store_.parts().options.snapshot_chunk_bytes ? Status::Ok()
                                                                                 : FinishChunk(at, false);
}

Status FillStream::FinishChunk(size_t at, bool is_last) {
  if (const Result<Peer*> leader = Leader(); !leader.ok()) Fail(leader.status());
  ORRERY_RETURN_IF_ERROR(Await([this] {
    return std::ranges::all_of(members_, [](const auto& member) { return member.second.size() < kWaitingChunksMax; });
  }));
  Family& family = families_.at(at);
  family.rows += family.chunk.rows();
  Send(FillImport::RowsChunk(at, family.chunk.Finish(is_last)));
  family.chunk = SnapshotChunkBuilder(++family.chunks, family.rows);
  return Status::Ok();
}

void FillStream::Send(Bytes chunk) {
  ORRERY_ASSERT(!members_.empty());
  for (auto member = std::next(members_.begin()); member != members_.end(); ++member) member->second.push_back(chunk);
  members_.begin()->second.push_back(std::move(chunk));
  changed_.NotifyAll();
}

Result<std::optional<Bytes>> FillStream::NextChunk(PeerId member) {
  std::deque<Bytes>& chunks = members_.at(member);
  ORRERY_RETURN_IF_ERROR(Await([&] { return has_sent_all_ || !chunks.empty(); }));
  if (chunks.empty()) return std::optional<Bytes>();
  std::optional<Bytes> chunk = std::move(chunks.front());
  chunks.pop_front();
  changed_.NotifyAll();
  return chunk;
}

void FillStream::OnMemberDone(PeerId member, bool has_imported) {
  if (!has_imported || !has_sent_all_) return Fail({StatusCode::kConflict, "peer " + ToString(member) + " has failed"});
  members_.erase(member);
  changed_.NotifyAll();
}

Status FillStream::Seal(FunctionRef<Status(const Peer&)> check) {
  for (size_t at = 0; at < kFillFamilies; ++at) {
    if (families_.at(at).chunk.rows() > 0) ORRERY_RETURN_IF_ERROR(FinishChunk(at, false));
    ORRERY_RETURN_IF_ERROR(FinishChunk(at, true));
  }
  // The region's other writes wait from here on, so most of the staging comes first.
  ORRERY_RETURN_IF_ERROR(Await(
      [this] { return std::ranges::all_of(members_, [](const auto& member) { return member.second.empty(); }); }));
  ORRERY_ASSIGN_OR_RETURN(Peer * peer, Leader());
  ORRERY_ASSIGN_OR_RETURN(const LogIndex after, peer->HoldForFill());
  ORRERY_PROBE(store_.parts().runtime.probes, "region.fill.held");
  const Status imported = ImportEverywhere(after, check);
  peer = store_.Find(region_);
  if (peer == nullptr || peer->stopped() || peer->id() != self_ || peer->term() != term_ || !peer->is_leader()) {
    return {StatusCode::kConflict, "the leadership has ended"};  // That has released the proposals.
  }
  Promise<ApplyOutcome> promise;
  Future<ApplyOutcome> future = promise.GetFuture();
  peer->EndFill(imported.ok(), [promise = std::move(promise)](Result<ApplyOutcome> outcome) mutable {
    promise.Set(std::move(outcome));
  });
  ORRERY_RETURN_IF_ERROR(imported);
  ORRERY_ASSIGN_OR_RETURN(const ApplyOutcome outcome, future.Get());
  return outcome.code == StatusCode::kOk ? Status::Ok() : Status(StatusCode::kConflict, "another entry came first");
}

Status FillStream::ImportEverywhere(LogIndex after, FunctionRef<Status(const Peer&)> check) {
  const Deadline deadline = TimeoutOf(store_);
  // Leader() then shows that the members as of that entry are those that got the rows.
  ORRERY_ASSIGN_OR_RETURN(Peer * peer, Leader());
  while (peer->applied() < after && !deadline.PassedAt(store_.parts().runtime.clock.Now())) {
    peer->AwaitApply(deadline);
    ORRERY_ASSIGN_OR_RETURN(peer, Leader());
  }
  if (peer->applied() != after) return {StatusCode::kConflict, "the region's log has not come to rest"};
  ORRERY_RETURN_IF_ERROR(status_);
  ORRERY_RETURN_IF_ERROR(check(*peer));
  has_sent_all_ = true;
  Send(FillImport::LastChunk(after));
  return Await([this] { return members_.empty(); });
}

}  // namespace orrery
