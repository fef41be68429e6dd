#include "faults/trace/version_audit.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/keys/keys.h"
#include "faults/trace/key_text.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

using txn::CommitKind;

bool InRange(ByteView key, const std::pair<Bytes, Bytes>& range) {
  return key >= range.first && (range.second.empty() || key < range.second);
}

bool IsUncoordinated(ByteView key) {
  const Result<RowKeyParts> parts = ParseRowKey(key);
  return parts.ok() && parts->user_key.starts_with(VersionAudit::kUncoordinatedPrefix);
}

/// Locks are resolved within their keyspace, so one start timestamp names another transaction in each.
uint32_t KeyspaceIdOf(ByteView key) {
  const Result<RowKeyParts> parts = ParseRowKey(key);
  return parts.ok() ? parts->keyspace.id : 0;
}

std::string OutcomeText(Timestamp commit) {
  return commit == Timestamp() ? "rolled back" : "committed with commit_ts " + ToString(commit);
}

}  // namespace

const VersionAudit::StoredVersion* VersionAudit::RecordOf(const KeyHistory& history, Timestamp start) {
  for (auto version = history.versions.lower_bound(start); version != history.versions.end(); ++version) {
    const txn::CommitRecord& record = version->second.record;
    if (record.start == start || (version->first == start && record.overlapped_rollback)) return &version->second;
  }
  return nullptr;
}

std::map<Timestamp, VersionAudit::StoredVersion>::const_iterator VersionAudit::ChangeAt(const KeyHistory& history,
                                                                                        Timestamp at) {
  for (auto version = history.versions.upper_bound(at); version != history.versions.begin();) {
    if ((--version)->second.record.changes()) return version;
  }
  return history.versions.end();
}

const txn::LockRecord* VersionAudit::UndecidedLock(ByteView key) const {
  const auto found = keys_.find(key);
  if (found == keys_.end() || !found->second.lock) return nullptr;
  return RecordOf(found->second, found->second.lock->start) == nullptr ? &*found->second.lock : nullptr;
}

const txn::CommitRecord* VersionAudit::RecordAt(ByteView key, Timestamp at) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return nullptr;
  const auto version = found->second.versions.find(at);
  return version == found->second.versions.end() || version->second.collected ? nullptr : &version->second.record;
}

const Bytes* VersionAudit::LongValue(ByteView key, Timestamp start) const {
  const auto found = long_values_.find(txn::VersionKey(key, start));
  return found == long_values_.end() ? nullptr : &found->second;
}

std::optional<Timestamp> VersionAudit::OutcomeOn(ByteView key, Timestamp start) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return std::nullopt;
  const std::map<Timestamp, StoredVersion>& versions = found->second.versions;
  for (auto version = versions.lower_bound(start); version != versions.end(); ++version) {
    const txn::CommitRecord& record = version->second.record;
    if (version->first == start && (record.start == start || record.overlapped_rollback)) return Timestamp();
    if (record.start == start) return version->first;
  }
  return std::nullopt;
}

std::optional<Timestamp> VersionAudit::OldestLock(ByteView begin, ByteView end, Timestamp up_to) const {
  for (auto old = locked_.begin(); old != locked_.end() && old->first <= up_to; ++old) {
    for (const Bytes& key : old->second) {
      if (key < begin || (!end.empty() && key >= end)) continue;
      const std::optional<txn::LockRecord>& lock = keys_.at(key).lock;
      if (lock && lock->start == old->first && !IsExempt(key)) return old->first;
    }
  }
  return std::nullopt;
}

/// Removal is allowed on the word of all regions that they have no older lock, whose outcome might be removed.
void VersionAudit::OnGarbagePoints(const GarbagePoints& points, ByteView begin, ByteView end) {
  ++garbage_commands_;
  removal_points_.Update(begin, end, [&](ByteView, std::pair<Timestamp, uint64_t>& point) {
    if (point.first < points.removed) point = {points.removed, garbage_commands_};
  });
  if (points.removed <= collectable_) return;
  collectable_ = points.removed;
  const auto younger = locked_.upper_bound(collectable_);
  for (auto old = locked_.begin(); old != younger; ++old) {
    for (const Bytes& key : old->second) {
      const std::optional<txn::LockRecord>& lock = keys_.at(key).lock;
      if (!lock || lock->start != old->first) continue;
      Report("collection", key,
             fmt::format("the lock of start_ts {} remains, but versions may be collected up to {}", lock->start.value(),
                         collectable_.value()));
    }
  }
  locked_.erase(locked_.begin(), younger);
}

void VersionAudit::OnRecord(ByteView key, Timestamp at, const txn::CommitRecord& record) {
  KeyHistory& history = keys_[Bytes(key)];
  const txn::CommitRecord* present = RecordAt(key, at);
  if (present != nullptr && present->start != record.start && present->changes()) {
    Report("commit", key,
           fmt::format("the record of start_ts {} overwrites the commit of start_ts {}", record.start.value(),
                       present->start.value()));
  }
  const auto rolls_back = [](const txn::CommitRecord& one) {
    return one.kind == CommitKind::kRollback || one.overlapped_rollback;
  };
  if (present != nullptr && rolls_back(*present) && !rolls_back(record)) {
    Report("commit", key,
           fmt::format("the record of start_ts {} overwrites the rollback of start_ts {}", record.start.value(),
                       at.value()));
  }
  if (rolls_back(record)) {
    // A rollback record alone only bars a late prewrite. It decides a transaction where it ends a prewritten lock.
    if (history.lock && history.lock->start == at && history.lock->prewritten()) CheckOutcome(key, at, Timestamp());
  }
  if (record.kind != CommitKind::kRollback && (present == nullptr || present->start != record.start)) {
    CheckCommit(key, history, at, record);
  }
  history.versions[at] = {.record = record};
}

std::map<ByteView, const txn::LockRecord*> VersionAudit::PrewritesBeside(ByteView key, Timestamp start) const {
  std::map<ByteView, const txn::LockRecord*> locks;
  const auto keys = locked_.find(start);
  if (keys == locked_.end() || IsUncoordinated(key)) return locks;
  for (const Bytes& other : keys->second) {
    const txn::LockRecord* lock = UndecidedLock(other);
    if (other == key || lock == nullptr || lock->start != start || !lock->prewritten()) continue;
    if (!IsExempt(other) && !IsUncoordinated(other) && KeyspaceIdOf(other) == KeyspaceIdOf(key)) locks[other] = lock;
  }
  return locks;
}

void VersionAudit::CheckFirstCommit(ByteView key, Timestamp start, Timestamp at) {
  for (const auto& [other, lock] : PrewritesBeside(key, start)) {
    if (!lock->async_commit || at >= lock->min_commit) continue;
    return Report("commit", key,
                  fmt::format("start_ts {} commits with commit_ts {}, below the min_commit_ts {} of its lock on {}",
                              start.value(), at.value(), lock->min_commit.value(), TracedKey(other)));
  }
}

/// RequestAudit has compared the terms of the lock and of the record with the requests for them.
void VersionAudit::CheckCommit(ByteView key, const KeyHistory& history, Timestamp at, const txn::CommitRecord& record) {
  const std::string subject = fmt::format("start_ts {} commits with commit_ts {}", record.start.value(), at.value());
  if (!outcomes_.contains({KeyspaceIdOf(key), record.start})) CheckFirstCommit(key, record.start, at);
  CheckOutcome(key, record.start, at);
  if (const StoredVersion* earlier = RecordOf(history, record.start)) {
    const bool rolled_back = earlier->record.kind == CommitKind::kRollback || earlier->record.start != record.start;
    Report("commit", key, subject + (rolled_back ? ", although it was rolled back here" : " a second time"));
  }
  if (history.lock && history.lock->start != record.start) {
    Report("commit", key, subject + " while the key is locked by start_ts " + ToString(history.lock->start));
  } else if (history.lock && at < history.lock->min_commit) {
    Report("commit", key, subject + ", below its lock's min_commit_ts " + ToString(history.lock->min_commit));
  }
  if (!record.changes()) return;
  if (const auto newest = ChangeAt(history, txn::kNewest); newest != history.versions.end() && newest->first > at) {
    Report("commit", key,
           fmt::format("{}, below commit_ts {} of start_ts {}", subject, newest->first.value(),
                       newest->second.record.start.value()));
  }
  if (const Timestamp read = NewestRead(key, history); read >= at) {
    Report("commit", key,
           fmt::format("{}, but a read at version {} was answered before and did not show it", subject, read.value()));
  }
}

Timestamp VersionAudit::NewestRead(ByteView key, const KeyHistory& history) const {
  // Reads of a key that has a lock are checked one by one, because some readers know that the lock is committed.
  if (history.lock) return history.newest_read;
  return std::max(history.newest_read, range_reads_.At(key));
}

void VersionAudit::CheckOutcome(ByteView key, Timestamp start, Timestamp commit) {
  if (IsUncoordinated(key)) return;
  const Outcome& first =
      outcomes_.try_emplace({KeyspaceIdOf(key), start}, Outcome{.commit = commit, .key = Bytes(key)}).first->second;
  if (first.commit == commit || IsExempt(first.key)) return;
  Report("outcome", key,
         fmt::format("start_ts {} is {} here, but was {} on {}", start.value(), OutcomeText(commit),
                     OutcomeText(first.commit), TracedKey(first.key)));
}

void VersionAudit::CheckRenewal(ByteView key, const txn::LockRecord& before, const txn::LockRecord& lock) {
  const auto report = [&](const std::string& text) {
    Report("lock", key, fmt::format("the lock of start_ts {} {}", lock.start.value(), text));
  };
  if (before.prewritten() && !lock.prewritten()) {
    report("was prewritten and becomes pessimistic again");
  } else if (lock.min_commit < before.min_commit) {
    report("has its min_commit_ts lowered from " + ToString(before.min_commit));
  } else if (before.async_commit && (!lock.async_commit || lock.min_commit != before.min_commit)) {
    report("changes the async commit that it had promised for min_commit_ts " + ToString(before.min_commit));
  } else if (lock.ttl_ms < before.ttl_ms) {
    report(fmt::format("has its ttl lowered from {} ms", before.ttl_ms));
  } else if (!lock.prewritten() && lock.for_update < before.for_update) {
    report("has its for_update_ts lowered from " + ToString(before.for_update));
  }
}

void VersionAudit::OnLock(ByteView key, const txn::LockRecord& lock) {
  KeyHistory& history = keys_[Bytes(key)];
  const std::string subject = "the lock of start_ts " + ToString(lock.start);
  const bool renewed = history.lock && history.lock->start == lock.start;
  if (const txn::LockRecord* other = UndecidedLock(key); other != nullptr && !renewed) {
    Report("lock", key, subject + " replaces that of start_ts " + ToString(other->start));
  } else if (renewed) {
    CheckRenewal(key, *history.lock, lock);
  }
  const bool begins_async = lock.async_commit && !(renewed && history.lock->async_commit);
  if (lock.start <= collectable_) {
    Report("lock", key, subject + " is written, but versions may be collected up to " + ToString(collectable_));
  }
  if (!renewed) {
    const auto newest = ChangeAt(history, txn::kNewest);
    const Timestamp read_at = std::max(lock.start, lock.for_update);
    if (const StoredVersion* own = RecordOf(history, lock.start); own != nullptr && lock.prewritten()) {
      const bool committed = own->record.kind != CommitKind::kRollback && own->record.start == lock.start;
      Report("lock", key,
             fmt::format("{} is prewritten after its {} here{}", subject, committed ? "commit" : "rollback",
                         own->collected ? ", whose record was collected" : ""));
    } else if (newest != history.versions.end() && newest->first > read_at &&
               (lock.for_update == Timestamp() || !lock.prewritten())) {
      Report("lock", key,
             fmt::format("{} is granted although start_ts {} committed later, with commit_ts {}", subject,
                         newest->second.record.start.value(), newest->first.value()));
    }
    history.lock.reset();
    history.newest_read = NewestRead(key, history);
  }
  // Its other locks may have larger timestamps, so the commit itself seldom shows this. Clients that read ahead of the
  // placement driver's time are not protected across a change of leader.
  if (begins_async && lock.min_commit <= history.newest_read && !IsUncoordinated(key)) {
    Report("lock", key,
           fmt::format("{} may commit with commit_ts {}, but a read at version {} was answered before", subject,
                       lock.min_commit.value(), history.newest_read.value()));
  }
  history.lock = lock;
  locked_[lock.start].emplace(key);
}

void VersionAudit::OnUnlock(ByteView key) {
  if (const txn::LockRecord* lock = UndecidedLock(key); lock != nullptr && lock->prewritten()) {
    // An ordinary secondary is rolled back without a record, because its primary has one.
    if (lock->primary != key && !lock->async_commit) {
      CheckOutcome(key, lock->start, Timestamp());
    } else {
      Report(
          "lock", key,
          "the prewritten lock of start_ts " + ToString(lock->start) + " is removed with no commit or rollback record");
    }
  }
  keys_[Bytes(key)].lock.reset();
}

void VersionAudit::OnRemoved(ByteView key, Timestamp at) {
  if (RecordAt(key, at) == nullptr) return;
  keys_.find(key)->second.versions.at(at).collected = true;
  removed_.emplace_back(key, at);
}

void VersionAudit::OnCommandEnd() {
  for (const auto& [key, at] : std::exchange(removed_, {})) CheckCollection(key, at);
}

/// The point is one that a region has logged. StateChecker bounds those by the placement driver's safe point.
void VersionAudit::CheckCollection(const Bytes& key, Timestamp at) {
  const KeyHistory& history = keys_.at(key);
  const txn::CommitRecord& record = history.versions.at(at).record;
  if (record.kind == CommitKind::kRollback) return;  // A newer one may stand in for it.
  const std::string subject =
      fmt::format("the version of start_ts {} with commit_ts {} is collected", record.start.value(), at.value());
  const auto visible = ChangeAt(history, collectable_);
  if (at > collectable_)
    return Report("collection", key, subject + ", but the safe point is only " + ToString(collectable_));
  if (visible == history.versions.end() || visible->first != at) return;
  if (record.kind == CommitKind::kPut) {
    return Report("collection", key, subject + ", but it is the newest at the safe point " + ToString(collectable_));
  }
  for (const auto& [commit, older] : history.versions) {
    if (commit >= at || older.collected || older.record.kind != CommitKind::kPut) continue;
    return Report("collection", key,
                  subject + ", a delete, but the put below it with commit_ts " + ToString(commit) + " is still there");
  }
}

void VersionAudit::Report(const char* kind, ByteView key, const std::string& text) {
  if (!IsExempt(key)) report_(kInvariant, TracedKey(key) + ": " + text, kind);
}

void VersionAudit::OnRead(const Read& read) {
  for (const auto& [key, value] : read.found) keys_.try_emplace(key);
  for (const auto& range : read.ranges) {
    const bool one_key = range.second == range.first + '\0';
    if (one_key) keys_.try_emplace(range.first);
    if (!one_key && read.blocked.empty()) {
      range_reads_.Update(range.first, range.second, [&](ByteView, Timestamp& at) { at = std::max(at, read.at); });
    }
    for (auto key = keys_.lower_bound(range.first); key != keys_.end() && InRange(key->first, range); ++key) {
      if (!read.blocked.contains(key->first)) CheckRow(read, key->first, key->second);
    }
  }
}

void VersionAudit::OnChanges(Changes changes) {
  const auto& [begin, end] = changes.range;
  const auto report = [&](const Bytes& key, Timestamp at, const char* what) {
    Report("feed", key,
           fmt::format("the changes after {} up to {} {} commit_ts {}", changes.from.value(), changes.to.value(), what,
                       at.value()));
  };
  range_reads_.Raise(begin, end, changes.to);
  for (auto key = keys_.lower_bound(begin); key != keys_.end() && key->first < end; ++key) {
    KeyHistory& history = key->second;
    history.newest_read = std::max(history.newest_read, changes.to);
    const auto behind = history.versions.upper_bound(changes.to);
    for (auto version = history.versions.upper_bound(changes.from); version != behind; ++version) {
      const txn::CommitRecord& record = version->second.record;
      if (!record.changes()) continue;
      const Bytes* const value = record.value ? &*record.value : LongValue(key->first, record.start);
      const auto found = changes.found.extract({key->first, version->first});
      if (found.empty()) {
        report(key->first, version->first, "lack");
      } else if (record.kind == CommitKind::kPut
                     ? value == nullptr || found.mapped() != (changes.has_values ? *value : Bytes())
                     : found.mapped().has_value()) {
        report(key->first, version->first, "have another value for");
      }
    }
  }
  for (const auto& [place, value] : changes.found) report(place.first, place.second, "invent");
}

void VersionAudit::CheckRow(const Read& read, const Bytes& key, KeyHistory& history) {
  if (history.lock && read.committed_locks.contains(history.lock->start)) return;
  history.newest_read = std::max(history.newest_read, read.at);
  const auto version = ChangeAt(history, read.at);
  const bool exists = version != history.versions.end() && version->second.record.kind == CommitKind::kPut;
  const Bytes* expected = nullptr;
  if (exists) {
    const txn::CommitRecord& record = version->second.record;
    expected = record.value ? &*record.value : LongValue(key, record.start);
  }
  const auto found = read.found.find(key);
  if (found == read.found.end() ? !exists
                                : expected != nullptr && (read.whole_values ? *expected == found->second
                                                                            : expected->starts_with(found->second))) {
    return;
  }
  std::string text = fmt::format("{} at version {} finds {}, but ", read.method, read.at.value(),
                                 found == read.found.end() ? "nothing" : TracedValue(found->second));
  if (version == history.versions.end()) return Report("read", key, text + "nothing was committed by then");
  text += fmt::format("start_ts {} {} with commit_ts {}", version->second.record.start.value(),
                      expected != nullptr ? "put " + TracedValue(*expected) : "deleted it", version->first.value());
  Report("read", key, version->second.collected ? text + ", a version that was collected since" : text);
}

}  // namespace orrery::faults
