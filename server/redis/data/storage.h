#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "api/timestamp.h"
#include "client/kv_types.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "server/redis/data/events.h"

/// What Redis' commands stand on: ordered rows and transactions over them. A cluster has them (cluster_storage.h), and
/// so has a database within this process.
namespace orrery {

class RedisBackups;

/// Where the records of some keys are led, as far as this process knows.
struct RedisHome {
  RegionId region = {};   ///< That holds all of them; invalid if they lie in several.
  StoreId leader = {};    ///< Of the first one; invalid if it is not known.
  bool is_here = false;   ///< That is this store.
  bool is_guess = false;  ///< `leader` comes from a cache, and not from a replica.
  Bytes row = {};         ///< The row key of the first one.
};

/// What another process needs to find out whether a transaction has committed.
struct RedisCommitId {
  Timestamp start = {};
  Bytes key = {};  ///< Its commit leaves a version there. Empty: it writes nothing.
};

/// Places from `begin` up to `end`.
struct RedisRange {
  Bytes begin;
  Bytes end;
  uint32_t limit = UINT32_MAX;  ///< At least 1.
  bool reverse = false;         ///< From the end backwards.
  bool keys_only = false;
  size_t bytes_enough = SIZE_MAX;  ///< Of keys and values: a scan that has found so many may end there.
  uint32_t head_bytes = 0;         ///< Longer values may be cut to this length. 0: none is.
};

/// Whether a scan of `range` that returned `rows` reached the end of the range.
inline bool ReachedEnd(const RedisRange& range, const std::vector<KeyValue>& rows) {
  size_t bytes = 0;
  for (const KeyValue& row : rows) bytes += row.key.size() + row.value.size();
  return rows.size() < range.limit && bytes < range.bytes_enough;
}

/// One transaction: what it reads is the state at its start under its own writes. Functions with a deadline suspend.
/// kConflict: it had no effect and is worth beginning anew. Dropping it without a commit leaves no effect.
class RedisStorageTransaction {
 public:
  virtual ~RedisStorageTransaction() = default;

  /// Later transactions that see its effects begin later. Zero if it is untimed.
  virtual Timestamp start() const = 0;
  /// For one that keeps losing to other processes: waits until it has these records for itself, which moves start().
  /// kConflict: it waited too long. Requires: it is the first call. Others may take the records once `deadline` has
  /// passed. The caller may move that deadline, which outlives the transaction.
  virtual Status Reserve(const std::vector<Bytes>& /*places*/, const Deadline* /*deadline*/) { return Status::Ok(); }
  /// For one that is untimed: the reads from now on need not see the same state as those before, only no earlier one.
  virtual void AllowLaterSnapshot() {}
  /// nullopt: there is none.
  virtual Result<std::optional<Bytes>> Get(const Bytes& key, Deadline deadline) = 0;
  /// Those that exist.
  virtual Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline) = 0;
  /// As BatchGet, but values that do not fit into `whole_bytes` together may be cut to `head_bytes`.
  virtual Result<std::map<Bytes, Bytes>> BatchGetHeads(const std::vector<Bytes>& keys, uint32_t /*head_bytes*/,
                                                       uint32_t /*whole_bytes*/, Deadline deadline) {
    return BatchGet(keys, deadline);
  }
  /// In the order of the scan, at most range.limit: fewer only at the end of the range, or with bytes enough.
  virtual Result<std::vector<KeyValue>> Scan(const RedisRange& range, Deadline deadline) = 0;
  /// A hint that these keys are about to be read one by one. Values that are longer than `head_bytes` may be left out.
  virtual Status Prefetch(const std::vector<Bytes>& /*keys*/, uint32_t /*head_bytes*/, Deadline /*deadline*/) {
    return Status::Ok();
  }
  /// Whether Get() needs no request for this key. Does not suspend.
  virtual bool IsCached(const Bytes& /*key*/) const { return false; }
  virtual Status Put(const Bytes& key, Bytes value, Deadline deadline) = 0;
  virtual Status Erase(const Bytes& key, Deadline deadline) = 0;

  /// Writes since Save() are undone by ReturnTo(). Only the latter may yield.
  virtual size_t Save() const = 0;
  virtual void ReturnTo(size_t savepoint) = 0;
  /// No later savepoint will be returned to. Calls `freed(key, value)` for each overwritten value that it need not keep
  /// then. May yield.
  virtual void Squash(size_t /*savepoint*/, FunctionRef<void(ByteView, ByteView)> /*freed*/) {}

  /// Ends it. If it has written anything, it takes effect only if nobody has changed the keys in `read` since its
  /// start, and only if nobody can have read them at a time above `latest`, unless that is zero. kUnknownOutcome: it
  /// may have taken effect.
  virtual Status Commit(const std::vector<Bytes>& read, Timestamp latest, Deadline deadline) = 0;
  /// Of a commit with the writes so far, where other processes serve the same data. Does not suspend.
  virtual RedisCommitId CommitId() const { return {}; }
  /// Lets it commit where disks are nearly full.
  virtual void AllowOnFullDisk() {}
  /// So many of the bytes that it has put do not count there.
  virtual void AllowBytesOnFullDisk(size_t /*bytes*/) {}
  /// The last call, committed or not: frees what would take the destructor too long. May yield.
  virtual void Release() {}
};

/// What some commits have done, in their order.
struct RedisChangeBatch {
  std::vector<std::pair<Bytes, Timestamp>> records = {};  ///< Places, and when they were written.
  std::vector<RedisEvent> events = {};
  bool has_gap = false;       ///< Other records may have changed too.
  Timestamp checkpoint = {};  ///< All commits up to it have been delivered. Zero: it has not moved.
};

class RedisChanges {
 public:
  virtual ~RedisChanges() = default;

  /// As ChangeFeed::Next.
  virtual Result<RedisChangeBatch> Next(Deadline deadline) = 0;
};

class RedisStorage {
 public:
  virtual ~RedisStorage() = default;

  /// It sees whatever was acknowledged before. Suspends.
  virtual Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline deadline) = 0;
  /// A reader of the newest state that takes no timestamp, or null. Its functions fail with kNotLeader where that will
  /// not do. Does not suspend.
  virtual std::unique_ptr<RedisStorageTransaction> BeginUntimed() { return nullptr; }
  /// Ok: that transaction has committed. kConflict: it has not, and now never will. kUnknownOutcome. Suspends.
  virtual Status Settle(const RedisCommitId& /*commit*/, Deadline /*deadline*/) {
    return {StatusCode::kUnknownOutcome, "no other process commits to this storage"};
  }
  /// The commits of all processes after `from`. Does not suspend. Requires: replicated().
  virtual std::unique_ptr<RedisChanges> Follow(Timestamp /*from*/) { return nullptr; }
  /// Asks who leads RedisHome::row now; invalid if nobody says. Suspends.
  virtual StoreId FindLeader(const RedisHome& /*home*/) { return {}; }
  /// May suspend, briefly.
  virtual RedisHome HomeOf(std::span<const Bytes> /*places*/) { return {}; }
  /// For statistics: a command is about to use records, which `places` lists on demand. Its client is connected to
  /// `origin`; invalid: to this store. May yield.
  virtual void NoteUse(FunctionRef<std::vector<Bytes>()> /*places*/, bool /*writes*/, StoreId /*origin*/) {}
  /// Whether commits cross a network, so that fewer and larger ones pay.
  virtual bool replicated() const { return false; }
  /// Whether reads of keys there wait, so that they had better be made together.
  virtual bool PrefetchPays(const RedisHome& /*home*/) const { return false; }
  /// What to ask for of a value whose beginning may do. At least the 17 bytes that all records begin with.
  virtual uint32_t HeadBytes() { return 4096; }
  /// Null: this process takes none.
  virtual RedisBackups* backups() { return nullptr; }
};

}  // namespace orrery
