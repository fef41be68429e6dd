#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/trace/trace_writer.h"
#include "raft/kv/command.h"
#include "runtime/base/key_range_map.h"
#include "txn/mvcc/records.h"

namespace orrery::faults {

/// Keeps its own copy of all locks and versions, collected ones too, and reports an anomaly wherever a change or a read
/// contradicts the transaction protocol. That is usually long before a workload can see a wrong result. Keys are row
/// keys (api/keys/keys.h). Nothing suspends.
class VersionAudit {
 public:
  /// The invariant that anomalies violate. Their kinds are "outcome", "lock", "commit", "read", "feed" and
  /// "collection".
  static constexpr const char* kInvariant = "transaction-protocol";
  /// User keys that begin like this belong to clients that give one transaction different outcomes on purpose. Each
  /// such key is checked by itself, and never compared with another.
  static constexpr ByteView kUncoordinatedPrefix = "generated/";

  explicit VersionAudit(ViolationSink report) : report_(std::move(report)) {}

  /// Rows in [begin, end) change outside of transactions, by a range deletion or a restore: nothing is said of them
  /// any more. An empty `end` is the end of all keys.
  void Exempt(ByteView begin, ByteView end) {
    exempt_.Update(begin, end, [](ByteView, bool& exempt) { exempt = true; });
  }
  bool IsExempt(ByteView key) const { return exempt_.At(key); }

  // ---- Changes, in the order of RowTracer. ----

  /// Of the region that holds [begin, end).
  void OnGarbagePoints(const GarbagePoints& points, ByteView begin = {}, ByteView end = {});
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
  /// What the key's records say of a transaction, even if they were collected: its commit timestamp, or zero for a
  /// rollback.
  std::optional<Timestamp> OutcomeOn(ByteView key, Timestamp start) const;
  /// The start of the oldest lock in [begin, end) that is not exempt, if that is at most `up_to`.
  std::optional<Timestamp> OldestLock(ByteView begin, ByteView end, Timestamp up_to) const;
  /// Some region has been allowed to collect versions up to this.
  Timestamp collectable() const { return collectable_; }
  /// How often a region has been given garbage points.
  uint64_t garbage_commands() const { return garbage_commands_; }
  /// Up to when the versions of `key` may be collected, if that has been so since the first `commands`. Else zero.
  Timestamp CollectableAt(ByteView key, uint64_t commands) const {
    const auto& [removed, command] = removal_points_.At(key);
    return command <= commands ? removed : Timestamp();
  }

  /// A snapshot read that a store has answered without an error.
  struct Read {
    std::string method;
    Timestamp at;
    /// The answer speaks for all keys in these ranges [begin, end).
    std::vector<std::pair<Bytes, Bytes>> ranges;
    std::map<Bytes, Bytes> found;
    std::set<Bytes> blocked;              ///< Keys for which it reported a lock.
    std::set<Timestamp> committed_locks;  ///< The reader knew these transactions to be committed.
    std::set<Timestamp> resolved_locks;   ///< It knew that these do not commit by `at`.
    bool whole_values = true;             ///< False: `found` may hold only their beginnings.
  };
  void OnRead(const Read& read);

  /// A store's claim that these are all changes of the keys in `range` in (from, to], and that there will be no others.
  struct Changes {
    std::pair<Bytes, Bytes> range;
    Timestamp from;
    Timestamp to;
    std::map<std::pair<Bytes, Timestamp>, std::optional<Bytes>> found;  ///< By key and commit; absent: a delete.
    bool has_values = true;                                             ///< False: those of puts have to be empty.
  };
  void OnChanges(Changes changes);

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
  /// The prewritten locks that the transaction still has and that must agree with `key`, by key.
  std::map<ByteView, const txn::LockRecord*> PrewritesBeside(ByteView key, Timestamp start) const;
  void CheckFirstCommit(ByteView key, Timestamp start, Timestamp at);
  void CheckCommit(ByteView key, const KeyHistory& history, Timestamp at, const txn::CommitRecord& record);
  void CheckRenewal(ByteView key, const txn::LockRecord& before, const txn::LockRecord& lock);
  void CheckOutcome(ByteView key, Timestamp start, Timestamp commit);
  void CheckCollection(const Bytes& key, Timestamp at);
  void CheckRow(const Read& read, const Bytes& key, KeyHistory& history);
  Timestamp NewestRead(ByteView key, const KeyHistory& history) const;
  void Report(const char* kind, ByteView key, const std::string& text);

  ViolationSink report_;
  std::map<Bytes, KeyHistory, std::less<>> keys_;
  std::map<Timestamp, std::set<Bytes>>
      locked_;  ///< By start timestamp: the keys that it has ever locked. Dropped once it is collectable.
  std::map<Bytes, Bytes> long_values_;
  std::map<std::pair<uint32_t, Timestamp>, Outcome> outcomes_;  ///< By keyspace and start timestamp.
  KeyRangeMap<Timestamp> range_reads_;                          ///< The newest scan of each key.
  KeyRangeMap<bool> exempt_;
  std::vector<std::pair<Bytes, Timestamp>> removed_;  ///< By the current command.
  Timestamp collectable_;
  uint64_t garbage_commands_ = 0;
  KeyRangeMap<std::pair<Timestamp, uint64_t>> removal_points_;  ///< Each with the command that has set it.
};

}  // namespace orrery::faults
