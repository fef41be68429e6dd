#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/trace/trace_writer.h"
#include "kv/command.h"
#include "txn/mvcc/records.h"

namespace orrery::faults {

/// Keeps its own copy of all locks and versions, collected ones too, and writes an "anomaly" line wherever a change or
/// a read contradicts the transaction protocol. That is usually long before a workload can see a wrong result. It
/// explains failures and decides no run. Keys are row keys (api/keys.h). Nothing suspends.
class VersionAudit {
 public:
  explicit VersionAudit(TraceWriter write) : write_(std::move(write)) {}

  /// Rows in [begin, end) change outside of transactions, by a range deletion or a restore: nothing is said of them
  /// any more. An empty `end` is the end of all keys.
  void Exempt(Bytes begin, Bytes end) { exempt_.emplace(std::move(begin), std::move(end)); }
  bool IsExempt(ByteView key) const;

  // ---- Changes, in the order of RowTracer. ----

  void OnGarbagePoints(const GarbagePoints& points) { collectable_ = std::max(collectable_, points.removed); }
  void OnLongValue(ByteView version_key, ByteView value) { long_values_[Bytes(version_key)] = value; }
  void OnRecord(ByteView key, Timestamp at, const txn::CommitRecord& record);
  void OnRemoved(ByteView key, Timestamp at);
  void OnLock(ByteView key, const txn::LockRecord& lock);
  void OnUnlock(ByteView key);
  void OnCommandEnd();

  // ---- What it knows; null if nothing. Valid until the next change. ----

  /// The key's lock, unless its transaction has a record there.
  const txn::LockRecord* UndecidedLock(ByteView key) const;
  const txn::CommitRecord* RecordAt(ByteView key, Timestamp at) const;
  const Bytes* LongValue(ByteView key, Timestamp start) const;

  /// A snapshot read that a store has answered without an error.
  struct Read {
    std::string method;
    Timestamp at;
    /// The answer speaks for all keys in these ranges [begin, end).
    std::vector<std::pair<Bytes, Bytes>> ranges;
    std::map<Bytes, Bytes> found;
    std::set<Bytes> blocked;              ///< Keys for which it reported a lock.
    std::set<Timestamp> committed_locks;  ///< The reader knew these transactions to be committed.
    bool whole_values = true;             ///< False: `found` may hold only their beginnings.
  };
  void OnRead(const Read& read);

 private:
  struct StoredVersion {
    txn::CommitRecord record;
    bool collected = false;
  };
  struct KeyHistory {
    std::optional<txn::LockRecord> lock;
    std::map<Timestamp, StoredVersion> versions;
    Timestamp newest_read;
  };
  struct Outcome {
    Timestamp commit;  ///< Zero: rolled back.
    Bytes key;         ///< Where that was first seen.
  };

  static const StoredVersion* RecordOf(const KeyHistory& history, Timestamp start);
  /// The newest put or delete at or before `at`; history.versions.end() if there is none.
  static std::map<Timestamp, StoredVersion>::const_iterator ChangeAt(const KeyHistory& history, Timestamp at);
  /// The prewritten locks that the transaction still has, by key.
  std::map<ByteView, const txn::LockRecord*> PrewritesOf(Timestamp start) const;
  void CheckFirstCommit(ByteView key, Timestamp start, Timestamp at);
  void CheckCommit(ByteView key, const KeyHistory& history, Timestamp at, const txn::CommitRecord& record);
  void CheckOutcome(ByteView key, Timestamp start, Timestamp commit);
  void CheckCollection(const Bytes& key, Timestamp at);
  void CheckRow(const Read& read, const Bytes& key, KeyHistory& history);
  Timestamp NewestRead(ByteView key, const KeyHistory& history) const;
  void Report(ByteView key, const std::string& text);

  TraceWriter write_;
  std::map<Bytes, KeyHistory, std::less<>> keys_;
  std::map<Timestamp, std::set<Bytes>> locked_;  ///< By start timestamp: the keys that it has ever locked.
  std::map<Bytes, Bytes> long_values_;
  std::map<Timestamp, Outcome> outcomes_;                     ///< By start timestamp.
  std::map<std::pair<Bytes, Bytes>, Timestamp> range_reads_;  ///< The newest read of each range.
  std::set<std::pair<Bytes, Bytes>> exempt_;
  std::vector<std::pair<Bytes, Timestamp>> removed_;  ///< By the current command.
  Timestamp collectable_;
};

}  // namespace orrery::faults
