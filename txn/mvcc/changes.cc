#include "txn/mvcc/changes.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "txn/mvcc/read_view.h"
#include "txn/mvcc/reader.h"

namespace orrery::txn {
namespace {

constexpr TunableSize kChangeStepsMax("size.txn.changes.steps", 8192);
constexpr TunableSize kOverdueLocksMax("size.txn.changes.locks", 64);
/// What a change takes in a message beside its key and value.
constexpr size_t kChangeOverheadBytes = 32;

struct Candidate {
  ChangeHint at;
  std::optional<CommitRecord> record;  ///< Absent: not read yet.
  bool is_image = false;
};

enum class CandidateOrder : uint8_t { kByKey, kByCommit };

Status EndBehind(ByteView row_key, ChangeArea& area) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes next, NextRowKey(row_key));
  area.keys.end = std::min(area.keys.end, next);
  return Status::Ok();
}

/// Leaves out `next` and all candidates behind it, but not `first`.
Status EndBefore(const ChangeHint& next, const ChangeHint& first, CandidateOrder order, ChangeArea& area) {
  if (order == CandidateOrder::kByKey && next.row_key != first.row_key) {
    area.keys.end = next.row_key;
  } else if (order == CandidateOrder::kByKey) {
    ORRERY_RETURN_IF_ERROR(EndBehind(first.row_key, area));
    area.to = next.commit.Previous();
  } else if (next.commit != first.commit) {
    area.to = next.commit.Previous();
  } else {
    area.keys.end = next.row_key;
    area.to = first.commit;
  }
  return Status::Ok();
}

Result<std::vector<CommittedChange>> LoadCandidates(const RegionSnapshot& snapshot, ChangeArea& area,
                                                    std::vector<Candidate> candidates, CandidateOrder order,
                                                    size_t bytes_max) {
  const MvccReader reader(snapshot);
  std::vector<CommittedChange> changes;
  size_t bytes = 0;
  for (Candidate& candidate : candidates) {
    const ChangeHint& at = candidate.at;
    if (!changes.empty() && bytes >= bytes_max) {
      ORRERY_RETURN_IF_ERROR(EndBefore(at, candidates.front().at, order, area));
      break;
    }
    YieldAfterWork(2);
    if (!candidate.record) {
      ORRERY_ASSIGN_OR_RETURN(std::optional<Version> version, reader.CommitAt(at.row_key, at.commit));
      if (version) candidate.record = std::move(version->record);
    }
    if (!candidate.record || !candidate.record->changes()) continue;
    CommittedChange& change =
        changes.emplace_back(CommittedChange{at.row_key, at.commit, candidate.record->start, std::nullopt});
    if (candidate.is_image) change.start = Timestamp();
    if (candidate.record->kind == CommitKind::kPut) {
      ORRERY_ASSIGN_OR_RETURN(change.value, reader.ValueOf(at.row_key, *std::move(candidate.record)));
    }
    const size_t size = at.row_key.size() + (change.value ? change.value->size() : 0);
    bytes += size + kChangeOverheadBytes;
    YieldAfterWork(WorkOfBytes(size));
  }
  std::erase_if(changes,
                [&](const auto& change) { return change.commit > area.to || change.row_key >= area.keys.end; });
  return changes;
}

/// Collects the candidates of a scan, by key and then by commit.
class CandidateScan {
 public:
  CandidateScan(const RegionSnapshot& snapshot, ChangeArea& area, bool with_image)
      : snapshot_(snapshot), area_(area), with_image_(with_image), floor_(with_image ? area.from.Next() : area.from) {}

  Result<std::vector<Candidate>> Run() && {
    const std::unique_ptr<EngineIterator> row =
        snapshot_.ScanRecent(area_.keys.begin, area_.keys.end, with_image_ ? 0 : area_.from.value());
    size_t steps = 0;
    size_t keys = 0;
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row->key()));
      if (parts.row_key != key_) {
        BeginKey(parts.row_key);
        ++keys;
      }
      if (kChangeStepsMax.ReachedBy(steps++)) {
        found_.resize(key_begins_);
        if (keys == 1) return ReadLongHistory();
        area_.keys.end = key_;
        return std::move(found_);
      }
      ORRERY_RETURN_IF_ERROR(Visit(parts.at, row->value()));
      YieldAfterWork();
    }
    ORRERY_RETURN_IF_ERROR(row->status());
    BeginKey("");
    return std::move(found_);
  }

 private:
  void BeginKey(ByteView key) {
    std::reverse(found_.begin() + static_cast<ptrdiff_t>(key_begins_), found_.end());
    key_begins_ = found_.size();
    key_ = key;
    needs_image_ = with_image_;
  }

  /// The versions of a key come newest first.
  Status Visit(Timestamp commit, ByteView stored) {
    if (commit > area_.to || (commit <= floor_ && !needs_image_)) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(CommitRecord record, DecodeCommit(stored));
    if (!record.changes()) return Status::Ok();
    if (commit > floor_) {
      found_.push_back({.at = {commit, key_}, .record = std::move(record)});
    } else {
      AddImage(std::move(record));
    }
    return Status::Ok();
  }

  void AddImage(CommitRecord record) {
    needs_image_ = false;
    if (record.kind != CommitKind::kPut) return;
    found_.push_back({.at = {floor_, key_}, .record = std::move(record), .is_image = true});
  }

  /// Only the first key, from its oldest version in the area on.
  Result<std::vector<Candidate>> ReadLongHistory() {
    ORRERY_RETURN_IF_ERROR(EndBehind(key_, area_));
    if (with_image_) {
      ORRERY_ASSIGN_OR_RETURN(std::optional<Version> version, MvccReader(snapshot_).ChangeAt(key_, floor_));
      if (version) AddImage(std::move(version->record));
    }
    if (floor_ == area_.to) return std::move(found_);
    const std::unique_ptr<EngineIterator> row =
        snapshot_.Versions(VersionKey(key_, area_.to), VersionKey(key_, floor_));
    size_t steps = 0;
    for (row->SeekToLast(); row->Valid(); row->Prev()) {
      ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row->key()));
      if (kChangeStepsMax.ReachedBy(steps++)) {
        area_.to = parts.at.Previous();
        break;
      }
      ORRERY_RETURN_IF_ERROR(Visit(parts.at, row->value()));
      YieldAfterWork();
    }
    ORRERY_RETURN_IF_ERROR(row->status());
    return std::move(found_);
  }

  const RegionSnapshot& snapshot_;
  ChangeArea& area_;
  bool with_image_;
  Timestamp floor_;  ///< Versions above it are changes; the image is as of it.
  std::vector<Candidate> found_;
  Bytes key_;
  size_t key_begins_ = 0;  ///< In found_.
  bool needs_image_ = false;
};

}  // namespace

Result<std::vector<BlockingLock>> StopAtLocks(const RegionSnapshot& snapshot, ChangeArea& area, Timestamp overdue,
                                              FunctionRef<Timestamp(const LockRecord&)> passed) {
  ReadView view;
  view.at = area.to;
  std::vector<BlockingLock> blockers;
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kLock, area.keys.begin, area.keys.end);
  size_t steps = 0;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    if (kChangeStepsMax.ReachedBy(steps++)) {
      area.keys.end = row->key();
      break;
    }
    ORRERY_ASSIGN_OR_RETURN(LockRecord lock, DecodeLock(row->value()));
    YieldAfterWork();
    if (Judge(lock, row->key(), view) != LockSays::kBlocks) continue;
    const Timestamp least_commit = std::max({lock.start.Next(), lock.min_commit, passed(lock).Next()});
    if (least_commit > view.at) continue;
    area.to = std::clamp(least_commit.Previous(), area.from, area.to);
    if (least_commit >= overdue || kOverdueLocksMax.ReachedBy(blockers.size())) continue;
    blockers.push_back({.row_key = Bytes(row->key()), .lock = std::move(lock)});
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return blockers;
}

Result<std::vector<ChangeHint>> ScanHints(const RegionSnapshot& snapshot, ChangeArea& area) {
  ORRERY_ASSERT(area.from < area.to);
  ORRERY_ASSIGN_OR_RETURN(std::vector<Candidate> candidates, CandidateScan(snapshot, area, false).Run());
  std::vector<ChangeHint> hints;
  hints.reserve(candidates.size());
  for (Candidate& candidate : candidates) hints.push_back(std::move(candidate.at));
  return hints;
}

Result<std::vector<CommittedChange>> ScanChanges(const RegionSnapshot& snapshot, ChangeArea& area, bool with_image,
                                                 size_t bytes_max) {
  ORRERY_ASSERT(area.from < area.to);
  ORRERY_ASSIGN_OR_RETURN(std::vector<Candidate> candidates, CandidateScan(snapshot, area, with_image).Run());
  return LoadCandidates(snapshot, area, std::move(candidates), CandidateOrder::kByKey, bytes_max);
}

Result<std::vector<CommittedChange>> ReadChanges(const RegionSnapshot& snapshot, ChangeArea& area,
                                                 std::vector<ChangeHint> hints, size_t bytes_max) {
  ORRERY_ASSERT(area.from < area.to);
  std::vector<Candidate> candidates;
  candidates.reserve(hints.size());
  for (ChangeHint& hint : hints) candidates.push_back({.at = std::move(hint), .record = std::nullopt});
  return LoadCandidates(snapshot, area, std::move(candidates), CandidateOrder::kByCommit, bytes_max);
}

}  // namespace orrery::txn
