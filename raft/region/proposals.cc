#include "raft/region/proposals.h"

#include <algorithm>

#include "raft/region/log/entry.h"
#include "runtime/base/assert.h"
#include "runtime/base/error_site.h"
#include "runtime/base/probe.h"

namespace orrery {
namespace {

constexpr ErrorSite kProposeErrors("error.region.propose", {StatusCode::kBusy, StatusCode::kNotLeader});

/// More than an entry's header and a command's length take together.
constexpr size_t kFramingBytesMax = 32;
/// Gathering adds up to one commit to a command's latency, so on slower links every turn proposes.
constexpr Duration kFastCommit = milliseconds(10);

}  // namespace

void Proposals::SetWaitingBytes(uint64_t bytes) {
  waiting_bytes_.Set(bytes);
  blocked_bytes_.Set(blocked() ? bytes : 0);
}

void Proposals::Add(uint64_t version, Bytes command, Done done) {
  Waiting waiting{.version = version, .command = std::move(command), .done = std::move(done), .added = clock_.Now()};
  SetWaitingBytes(waiting_bytes_.used());
  const uint64_t waits = waiting_bytes_.total() - (blocked() ? 0 : blocked_bytes_.total());
  if (waits > 0 && waits + waiting.command.size() > options_.pending_bytes_max) {
    ORRERY_PROBE(probes_, "region.propose.queue_full");
    waiting.refused = true;
    waiting.command.clear();
    is_due_ = true;
  }
  SetWaitingBytes(waiting_bytes_.used() + waiting.command.size());
  waiting_.push_back(std::move(waiting));
}

void Proposals::AddShell(const RegionCommand& command, Done done) {
  waiting_.push_back(
      Waiting{.version = command.version,
              .command = EncodeRegionCommand(command),
              .kind = raft::EntryKind::kShell,
              .is_split = command.kind == RegionCommandKind::kSplit || command.kind == RegionCommandKind::kMerge,
              .done = std::move(done),
              .added = clock_.Now()});
  SetWaitingBytes(waiting_bytes_.used() + waiting_.back().command.size());
  StopGathering();
}

void Proposals::Release(const RegionCommand& command, Done done) {
  held_ = false;
  AddShell(command, std::move(done));
  std::rotate(waiting_.begin(), waiting_.end() - 1, waiting_.end());
}

/// Where the entry that begins with waiting_[first] ends.
size_t Proposals::PackFrom(size_t first) const {
  if (waiting_[first].kind != raft::EntryKind::kCommand) return first + 1;
  size_t commands_max = options_.entry_commands_max;
  if (probes_.Buggify("region.propose.small_entry", 0.1))
    commands_max = 1;  // Legal: commands may be packed in any way.
  size_t bytes = waiting_[first].command.size();
  size_t end = first + 1;
  for (; end < waiting_.size() && end - first < commands_max; ++end) {
    const Waiting& next = waiting_[end];
    bytes += next.command.size();
    if (next.kind != raft::EntryKind::kCommand || next.refused || next.version != waiting_[first].version) break;
    if (bytes > options_.entry_bytes_max) break;
  }
  return end;
}

Status Proposals::Propose(raft::Raft& raft, uint64_t version, size_t first, size_t end) {
  const Waiting& head = waiting_[first];
  if (head.refused) return Status(StatusCode::kBusy, "too many commands wait to be proposed");
  const bool for_region = head.kind == raft::EntryKind::kCommand || head.is_split;
  if (for_region && head.version != version) {
    ORRERY_PROBE(probes_, "region.propose.old_version");
    return Status(StatusCode::kEpochNotMatch, "the region was split before the command was proposed");
  }
  ORRERY_RETURN_IF_ERROR(kProposeErrors.Draw(static_cast<uint64_t>(head.kind)));
  Result<LogIndex> index = Status(StatusCode::kBusy, "");
  if (head.kind == raft::EntryKind::kCommand) {
    std::vector<Bytes> commands;
    commands.reserve(end - first);
    for (size_t i = first; i < end; ++i) commands.push_back(std::move(waiting_[i].command));
    const size_t size = EntrySize(version, commands);
    index =
        raft.Propose(raft::Payload::Build(size, [&](char* out) { EncodeEntryTo(version, commands, out); }), head.kind);
  } else {
    index = raft.Propose(raft::Payload(head.command), head.kind);
  }
  ORRERY_RETURN_IF_ERROR(index.status());
  InLog in_log{.index = index.value(),
               .term = raft.term(),
               .done = {},
               .queued_for = clock_.Now() - head.added,
               .proposed = clock_.Now()};
  in_log.done.reserve(end - first);
  for (size_t i = first; i < end; ++i) in_log.done.push_back(std::move(waiting_[i].done));
  in_log_.push_back(std::move(in_log));
  if (head.is_split) {
    splitting_ = true;
    split_at_ = index.value();
  }
  return Status::Ok();
}

void Proposals::Flush(raft::Raft& raft, uint64_t version, const Status& not_leader, size_t bytes_max) {
  if (!MayFlush(raft)) {
    if (!waiting_.empty() && !splitting_) room_needed_ = std::max<size_t>(room_needed_, 1);
    return SetWaitingBytes(waiting_bytes_.used());
  }
  room_needed_ = 0;
  size_t next = 0;
  size_t bytes_done = 0;
  Status refused;
  while (next < waiting_.size() && refused.ok() && !splitting_ && (next == 0 || bytes_done < bytes_max)) {
    const size_t end = PackFrom(next);
    size_t bytes = 0;
    for (size_t i = next; i < end; ++i) bytes += waiting_[i].command.size();
    if (const size_t framed = bytes + (end - next) * kFramingBytesMax; !raft.HasRoomFor(framed)) {
      ORRERY_PROBE(probes_, "region.propose.waits_for_commit");
      room_needed_ = framed;
      break;
    }
    bytes_done += bytes;
    refused = Propose(raft, version, next, end);
    if (refused.ok()) next = end;
  }
  std::vector<Waiting> rest(std::make_move_iterator(waiting_.begin() + static_cast<ptrdiff_t>(next)),
                            std::make_move_iterator(waiting_.end()));
  waiting_.clear();
  is_due_ = refused.ok() && !rest.empty();
  if (refused.ok()) {
    if (!rest.empty()) waiting_ = std::move(rest);  // They wait for the split, a commit or the next turn.
    uint64_t bytes = 0;
    for (const Waiting& waiting : waiting_) bytes += waiting.command.size();
    return SetWaitingBytes(bytes);
  }
  SetWaitingBytes(0);
  ORRERY_PROBE(probes_, "region.propose.refused");
  const Status why = refused.code() == StatusCode::kNotLeader ? not_leader : refused;
  for (Waiting& waiting : rest) waiting.done(why);
}

void Proposals::Rest() {
  ORRERY_ASSERT(!any());
  waiting_.shrink_to_fit();
  in_log_.shrink_to_fit();
}

/// What was proposed for a position is what is applied there: who loses leadership abandons all proposals before
/// another leader's entry is applied.
void Proposals::Resolve(LogIndex index, Term term, const std::vector<ApplyOutcome>& outcomes) {
  if (splitting_ && index >= split_at_) splitting_ = false;
  if (in_log_.empty() || in_log_.front().index > index) return;
  InLog resolved = std::move(in_log_.front());
  in_log_.pop_front();
  ORRERY_ASSERT(resolved.index == index);
  ORRERY_ASSERT(resolved.term == term);
  ORRERY_ASSERT(resolved.done.size() == outcomes.size());
  queued_for_ = resolved.queued_for;
  commits_are_fast_ = clock_.Now() - resolved.proposed < kFastCommit;
  for (size_t i = 0; i < outcomes.size(); ++i) resolved.done[i](outcomes[i]);
}

void Proposals::RefuseWaiting(const Status& why) {
  while (!waiting_.empty()) {  // Whoever is answered may propose again.
    std::vector<Waiting> waiting;
    waiting.swap(waiting_);
    SetWaitingBytes(0);
    for (Waiting& command : waiting) command.done(why);
  }
}

void Proposals::Abandon(const Status& in_log, const Status& not_in_log) {
  splitting_ = false;
  held_ = false;
  is_due_ = false;
  RefuseWaiting(not_in_log);
  boost::container::deque<InLog> abandoned;
  abandoned.swap(in_log_);
  if (!abandoned.empty()) ORRERY_PROBE(probes_, "region.propose.unknown_outcome");
  for (InLog& entry : abandoned) {
    for (Done& done : entry.done) done(in_log);
  }
}

}  // namespace orrery
