#include "server/offline/recovery/log_replay.h"

#include <utility>

#include "raft/core/codec.h"
#include "raft/region/fill.h"
#include "raft/region/log/entry.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/region_keys.h"
#include "raft/region/split.h"
#include "raft/region/store/envelope.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "storage/store_directory.h"

namespace orrery::recovery {
namespace {

constexpr TunableSize kReadBytes("size.recovery.read_bytes", size_t{4} << 20);

Result<Configuration> ConfigurationOf(LogIndex since, const raft::ConfState& conf) {
  Configuration configuration{.since = since};
  for (const raft::Member& member : conf.members) {
    ORRERY_ASSIGN_OR_RETURN(PeerAddress place, DecodePeerAddress(member.context.view()));
    configuration.members.push_back(
        {.peer = member.peer, .life = place.life, .address = std::move(place.address), .role = member.role});
  }
  return configuration;
}

Status SetMembers(const raft::ConfState& conf, Region& region) {
  ORRERY_ASSIGN_OR_RETURN(const Configuration configuration, ConfigurationOf(LogIndex(), conf));
  region.members.clear();
  for (const GroupMember& member : configuration.members) {
    region.members.push_back({.peer = member.peer, .life = member.life, .learner = conf.IsLearner(member.peer)});
  }
  return Status::Ok();
}

class LogWalk {
 public:
  /// `may_absorb`: false for the source of a merge, which ends the recursion.
  LogWalk(StoreDirectory& directory, GroupLog& log, ReplayListener listener, bool may_absorb)
      : directory_(directory),
        id_(log.region()),
        storage_(log),
        listener_(std::move(listener)),
        may_absorb_(may_absorb) {}

  Result<Replica> Run() {
    ORRERY_RETURN_IF_ERROR(Load());
    if (!replica_.initialised()) return replica_;
    if (listener_.on_unsealed) ORRERY_RETURN_IF_ERROR(ReportUnsealed());
    while (!stopped_ && replica_.last_index < storage_.LastIndex()) {
      std::vector<raft::Entry> entries;
      ORRERY_RETURN_IF_ERROR(
          storage_.Entries(replica_.last_index.Next(), storage_.LastIndex().Next(), kReadBytes.Get(), entries));
      for (const raft::Entry& entry : entries) {
        ORRERY_ASSERT(entry.index == replica_.last_index.Next());
        ORRERY_RETURN_IF_ERROR(Step(entry).Wrap("entry " + ToString(entry.index)));
        if (stopped_) break;
        replica_.last_index = entry.index;
        replica_.last_term = entry.term;
      }
    }
    ORRERY_ASSERT(stopped_ || replica_.last_index >= storage_.LastIndex());
    ORRERY_ASSERT(replica_.reshaping ||
                  (replica_.parts.empty() && region_.epoch.version == replica_.applied.epoch.version));
    ORRERY_RETURN_IF_ERROR(SetMembers(conf_, region_));
    replica_.parts.insert(replica_.parts.begin(), region_);
    if (merge_.role != MergeRole::kNone) replica_.merge_attempt = EncodeMergeAttempt(merge_.attempt);
    if (merge_.role == MergeRole::kFrozen) replica_.frozen_for = merge_.attempt.target;
    return replica_;
  }

 private:
  Status Load() {
    ORRERY_RETURN_IF_ERROR(storage_.Load());
    const RegionRecord& record = storage_.record();
    conf_ = record.conf;
    region_ = {.id = id_, .epoch = record.epoch, .begin = record.begin, .end = record.end};
    ORRERY_RETURN_IF_ERROR(SetMembers(conf_, region_));
    replica_.self = record.self;
    replica_.applied = region_;
    if (!replica_.initialised()) return Status::Ok();
    replica_.last_index = storage_.applied().applied;
    replica_.last_term = storage_.applied().term;
    replica_.commit = std::max(storage_.Initial().hard_state.commit, replica_.last_index);
    ORRERY_ASSIGN_OR_RETURN(replica_.configurations.emplace_back(), ConfigurationOf(replica_.last_index, conf_));
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row,
                            directory_.engine().Get(ColumnFamily::kMeta, MachineKey(id_, "~merge")));
    if (!row) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(merge_, DecodeMergeState(*row));
    replica_.reshaping = true;
    return Status::Ok();
  }

  Status ReportUnsealed() {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<KeySpan> keys, ReadFillMark(directory_.engine(), id_));
    if (!keys) return Status::Ok();
    std::vector<raft::Entry> entries;
    if (const LogIndex next = replica_.last_index.Next(); next <= storage_.LastIndex()) {
      ORRERY_RETURN_IF_ERROR(storage_.Entries(next, next.Next(), kReadBytes.Get(), entries));
    }
    return !entries.empty() && SealsFill(entries.front()) ? Status::Ok() : listener_.on_unsealed(*keys);
  }

  Status Step(const raft::Entry& entry) {
    switch (entry.kind) {
      case raft::EntryKind::kCommand: return RunCommands(entry);
      case raft::EntryKind::kConfChange: return ChangeMembers(entry);
      case raft::EntryKind::kShell: break;
    }
    ORRERY_ASSIGN_OR_RETURN(const RegionCommand command, DecodeRegionCommand(entry.payload.view()));
    if (command.kind == RegionCommandKind::kSplit) return Split(command);
    return command.kind == RegionCommandKind::kMerge ? Merge(entry.index, command) : Status::Ok();
  }

  Status RunCommands(const raft::Entry& entry) const {
    EntryReader reader(entry.payload.view());
    const bool has_effect = reader.region_version() == region_.epoch.version && merge_.role != MergeRole::kFrozen;
    while (has_effect && listener_.on_command && reader.Next()) {
      ORRERY_RETURN_IF_ERROR(listener_.on_command({.index = entry.index, .term = entry.term}, reader.command()));
    }
    return reader.status();
  }

  Status ChangeMembers(const raft::Entry& entry) {
    ORRERY_ASSIGN_OR_RETURN(const raft::ConfChange change, raft::DecodeConfChange(entry.payload.view()));
    conf_ = raft::ApplyConfChange(conf_, change).value_or(conf_);
    ++region_.epoch.conf_version;
    ORRERY_ASSIGN_OR_RETURN(replica_.configurations.emplace_back(), ConfigurationOf(entry.index, conf_));
    return Status::Ok();
  }

  Status Split(const RegionCommand& command) {
    Result<SplitResult> result = SplitRegion(region_, command);
    if (!result.ok() || conf_.IsJoint() || merge_.role != MergeRole::kNone) return Status::Ok();
    replica_.reshaping = true;
    region_ = result->rest;
    for (Region& child : result->children) {
      ORRERY_RETURN_IF_ERROR(SetMembers(ChildConf(conf_), child));
      replica_.parts.push_back(std::move(child));
    }
    return Status::Ok();
  }

  Status Merge(LogIndex index, const RegionCommand& command) {
    const MergeStep step = command.merge_step;
    const std::optional<MergeChange> change = ApplyMergeStep(region_, merge_, step, command.merge, index);
    const bool begins = step == MergeStep::kExpect || step == MergeStep::kFreeze;
    if (!change || (begins && conf_.IsJoint())) return Status::Ok();
    replica_.reshaping = true;
    if (step == MergeStep::kAbsorb) {
      ORRERY_ASSIGN_OR_RETURN(const bool has_source, HasFrozenSource());
      stopped_ = !has_source;
      if (stopped_) return Status::Ok();
      if (listener_.on_absorb)
        ORRERY_RETURN_IF_ERROR(listener_.on_absorb(merge_.attempt.source, index, change->version));
    }
    merge_ = change->state;
    region_.epoch.version = change->version;
    region_.begin = change->begin;
    return Status::Ok();
  }

  /// An absorb is proposed only after every member has applied the freeze, so the source has nothing left to replay.
  Result<bool> HasFrozenSource() {
    GroupLog* log = may_absorb_ ? directory_.logs().Find(merge_.attempt.source) : nullptr;
    if (log == nullptr) return false;
    ORRERY_ASSIGN_OR_RETURN(const Replica source, LogWalk(directory_, *log, {}, false).Run());
    return source.frozen_for == id_ && source.merge_attempt == EncodeMergeAttempt(merge_.attempt);
  }

  StoreDirectory& directory_;
  const RegionId id_;
  GroupStorage storage_;
  const ReplayListener listener_;
  const bool may_absorb_;
  Replica replica_;
  // As of replica_.last_index.
  Region region_;
  raft::ConfState conf_;
  MergeState merge_;
  bool stopped_ = false;
};

}  // namespace

Result<Replica> ReplayLog(StoreDirectory& directory, RegionId region, const ReplayListener& listener) {
  ORRERY_ASSERT(directory.logs().Find(region) != nullptr);
  Result<Replica> replica = LogWalk(directory, *directory.logs().Find(region), listener, true).Run();
  return replica.ok() ? std::move(replica) : replica.status().Wrap("region " + ToString(region));
}

}  // namespace orrery::recovery
