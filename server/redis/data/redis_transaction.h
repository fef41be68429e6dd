#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "runtime/base/memory_account.h"
#include "server/redis/data/key_digest.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/data/layout.h"
#include "server/redis/data/storage.h"

namespace orrery {

class Rights;

/// How many rows a command with many arguments reads in one request.
inline constexpr size_t kRedisRowsPerRead = 1024;
/// What one transaction may write, and what one step of a command may hold in memory, however high the limit is.
inline constexpr size_t kRedisMemoryBytesMax = size_t{1} << 30;
/// About what a row costs in memory besides its bytes.
inline constexpr size_t kRedisRowOverheadBytes = 128;

/// A member of a collection that a command is about to read.
struct RedisMemberHint {
  enum class Kind : uint8_t { kNamed, kNextFromLeft, kNextFromRight };
  Bytes place;  ///< Of the collection's record.
  Kind kind = Kind::kNamed;
  Bytes member = {};  ///< For kNamed.
};

/// By place: RedisRecord::changed, or 0 for a key that was not there.
using RedisVersions = std::map<Bytes, uint64_t>;

/// The keys that some commands have really used.
struct RedisKeyUse {
  RedisVersions read = {};
  std::set<Bytes> written = {};  ///< Places, also of writes that were undone.

  /// Whether all places are those of records.
  bool IsValid() const;
  /// May yield.
  void Clear() {
    ClearInSlices(read);
    ClearInSlices(written);
  }
};

/// Stands for a client of another store, without whose permission a transaction does not commit.
class RedisCommitGate {
 public:
  virtual ~RedisCommitGate() = default;

  /// Does not suspend.
  virtual void Ask(const RedisCommitId& commit) = 0;
  /// An error: it is not permitted. Suspends.
  virtual Status Await() = 0;
};

/// One transaction as Redis' commands see it: keys with types that expire. It begins with its first read or write.
/// Whatever is read is as of its start; if it writes anything, nobody has changed a key that it read by the time it
/// commits, and none has expired. So it is serializable, but for walks over keys that are not there. Every function
/// suspends. Errors as of RedisStorageTransaction; kInvalidArgument also for an invalid record or an exceeded limit.
/// The deadline moves back as a large transaction makes progress.
class RedisTransaction {
 public:
  /// `storage` and `memory`, which may be null, outlive it.
  RedisTransaction(RedisStorage& storage, Deadline deadline, MemoryAccount* memory = nullptr)
      : storage_(storage), deadline_(deadline), memory_(memory), for_writes_(memory), for_steps_(memory) {}
  RedisTransaction(const RedisTransaction&) = delete;
  RedisTransaction& operator=(const RedisTransaction&) = delete;

  /// While it lives, rows outside of `limits` are refused with NOPERM. The commands of several users share a
  /// transaction, so each has its own. Only reading ahead is not checked.
  class Restriction {
   public:
    /// `limits` outlives it; null lifts the restriction.
    Restriction(RedisTransaction& transaction, const Rights* limits)
        : transaction_(transaction), before_(std::exchange(transaction.limits_, limits)) {}
    ~Restriction() { transaction_.limits_ = before_; }
    Restriction(const Restriction&) = delete;
    Restriction& operator=(const Restriction&) = delete;

   private:
    RedisTransaction& transaction_;
    const Rights* before_;
  };
  struct RecordWrite {
    Bytes place;
    bool is_removal = false;
    bool expires = false;
  };
  /// While it lives, it lists the records that are written. Of consecutive writes to one it keeps the last.
  class RecordTrace {
   public:
    explicit RecordTrace(RedisTransaction& transaction) : transaction_(transaction) { transaction_.trace_ = this; }
    ~RecordTrace() { transaction_.trace_ = nullptr; }
    RecordTrace(const RecordTrace&) = delete;
    RecordTrace& operator=(const RecordTrace&) = delete;

    std::vector<RecordWrite> writes;

   private:
    RedisTransaction& transaction_;
  };
  /// While it lives, it adds the keys that are written to `keys`, and with `lists_reads` those that are looked up.
  class KeyListing {
   public:
    /// `keys` outlives it; null lists nothing.
    KeyListing(RedisTransaction& transaction, RedisKeyUse* keys, bool lists_reads) : transaction_(transaction) {
      transaction_.listed_writes_ = keys == nullptr ? nullptr : &keys->written;
      transaction_.listed_reads_ = keys == nullptr || !lists_reads ? nullptr : &keys->read;
    }
    ~KeyListing() {
      transaction_.listed_writes_ = nullptr;
      transaction_.listed_reads_ = nullptr;
    }
    KeyListing(const KeyListing&) = delete;
    KeyListing& operator=(const KeyListing&) = delete;

   private:
    RedisTransaction& transaction_;
  };
  /// Of the present command; null: it may do everything. Does not suspend.
  const Rights* limits() const { return limits_; }

  /// For what it does from now on. Does not suspend.
  void set_deadline(Deadline deadline) { deadline_ = deadline; }

  // These three come before it begins, and do not suspend.
  /// It reads without a timestamp, and fails with kNotLeader where it needs one. False: the storage cannot do that.
  bool BeginUntimed();
  /// It will begin with RedisStorageTransaction::Reserve. `places` outlives it.
  void Reserve(const std::vector<Bytes>& places) { reserves_ = &places; }
  /// It may commit after keys and fields have expired that it found alive.
  void IgnoreExpiries() { ignores_expiries_ = true; }

  /// As RedisStorageTransaction's. Does not suspend.
  void AllowLaterSnapshot() {
    if (is_untimed_) transaction_->AllowLaterSnapshot();
  }
  /// Whether its snapshot is fixed. Does not suspend.
  bool begun() const { return transaction_ != nullptr; }
  /// Of its storage; may be null. Does not suspend.
  RedisBackups* backups() const { return storage_.backups(); }
  Result<Timestamp> Start();
  /// When it began by everybody's clock, in milliseconds since 1970: what expires by then is gone.
  Result<uint64_t> NowMs();

  /// Reads records ahead, many at once, for those who will ask for them. It stops early at large values.
  Status Expect(const std::vector<Bytes>& places);
  /// The same for members of collections whose records Expect() has read. Requires: nothing was written.
  Status PrefetchMembers(const std::vector<RedisMemberHint>& hints);
  /// nullopt: there is no such key, or it has expired. `place`: RedisPlace.
  Result<std::optional<RedisRecord>> Find(const Bytes& place);
  /// What FindAll() is needed for.
  enum class Need : uint8_t {
    kValues,   ///< But for strings with pages.
    kHeads,    ///< Strings are returned empty, and long ones are never held.
    kRemoval,  ///< Likewise, and an invalid record is no error but an empty string.
  };
  /// Those that are there.
  Result<std::map<Bytes, RedisRecord>> FindAll(const std::vector<Bytes>& places, Need need = Need::kValues);
  /// The places whose keys have another version by now.
  Result<std::vector<Bytes>> FindChanged(const RedisVersions& versions);
  /// Before new rows are written there without a look at what was there: removes those that this transaction has made
  /// for the key, which would have the same incarnation.
  Status Vacate(const Bytes& place);
  /// Sets `changed`.
  Status Put(const Bytes& place, RedisRecord& record);
  /// Its rows are left for the sweeper. Requires: `record` was found there.
  Status Remove(const Bytes& place, const RedisRecord& record);

  // Rows of collections.
  Result<std::optional<Bytes>> GetRow(const Bytes& key);
  /// Holds their size, and the `held_bytes` that the caller has already.
  Result<std::map<Bytes, Bytes>> GetRows(const std::vector<Bytes>& keys, size_t held_bytes = 0);
  Status PutRow(const Bytes& key, Bytes value);
  /// For a row that removals have to write, too: it does not keep them from a nearly full disk.
  Status PutUpkeepRow(const Bytes& key, Bytes value);
  Status EraseRow(const Bytes& key);
  /// In the order of the scan, at most range.limit: fewer only at the end of the range, or with bytes enough.
  Result<std::vector<KeyValue>> Scan(const RedisRange& range);

  struct Heads {
    std::vector<KeyValue> rows;
    bool ended = false;  ///< The range has no more.
  };
  /// For walks over keys: as Scan, but only the records of collections are sure to be whole. That of a string may lack
  /// the end of its value.
  Result<Heads> ScanHeads(RedisRange range);
  /// As ScanHeads, for records by name. Checks no grant. Requires: begun().
  Result<std::map<Bytes, Bytes>> GetHeads(const std::vector<Bytes>& places);

  /// A moment to return to: what was written since is undone. Save() does not suspend.
  size_t Save() const;
  void ReturnTo(size_t savepoint);
  /// No later savepoint will be returned to, so values that were overwritten since may be freed.
  void Squash(size_t savepoint);

  /// A step of a command holds so many bytes. The largest is charged until Release(). An error if there is no room.
  /// Does not suspend.
  Status Hold(size_t bytes);

  /// Records that it has written, were it undone since or not.
  const std::set<Bytes>& written() const { return written_; }
  /// Lists in changes() from now on. Does not suspend.
  void ListChanges() { lists_changes_ = true; }
  /// The heads of what it has written, except for members, undone or not. An empty one stands for a removal.
  const std::vector<KeyValue>& changes() const { return changes_; }
  /// A keyspace notification. It is undone with the last write before it. May yield.
  void AddEvent(const Bytes& place, char kind, std::string name);
  const std::vector<RedisEvent>& events() const { return events_; }
  /// Records that it has looked for.
  const std::set<Bytes>& read() const { return read_; }
  struct Lookups {
    uint64_t hits = 0;
    uint64_t misses = 0;
  };
  /// Of Find() and FindAll().
  const Lookups& lookups() const { return lookups_; }
  /// Lists, sorted sets and streams among those written: clients may be blocked on them.
  const std::vector<RedisDigest>& pushed() const { return pushed_; }

  /// It has found something alive that expires then. Does not suspend.
  void CommitBefore(uint64_t expires_ms) {
    first_expiry_ms_ = std::min(first_expiry_ms_, expires_ms);
    ++expiries_relied_on_;
  }
  size_t expiries_relied_on() const { return expiries_relied_on_; }
  /// Commit() has to pass it. `gate` outlives that call. Does not suspend.
  void AddGate(RedisCommitGate& gate) { gates_.push_back(&gate); }
  /// Ends it. After kConflict it had no effect, and is worth beginning anew.
  Status Commit();
  /// Lets it commit where disks are nearly full. Requires: it has read something. Does not suspend.
  void AllowOnFullDisk() { transaction_->AllowOnFullDisk(); }
  /// The last call, committed or not: frees its memory in steps.
  void Release();
  /// It has written or worked more than one transaction may, and must not commit. Does not suspend.
  bool exhausted() const { return !CheckLimits().ok(); }
  /// Freed before each scan and by Release(). Does not suspend.
  RedisTrash& trash() { return trash_; }

 private:
  Status Begin();
  Status PassGates();
  Status WriteEvents();
  void NoteWritten(RecordWrite write);
  Status MayRead(const Bytes& row) const;
  Status MayWrite(const Bytes& row) const;
  /// Reads the record again if it may have been cut and is no string.
  Status CompleteHead(const Bytes& place, Bytes& head, uint32_t head_bytes);
  /// `relies`: the transaction depends on the key's not expiring before its commit.
  Result<std::optional<RedisRecord>> Decode(const Bytes& place, std::optional<Bytes> bytes, bool relies);
  void NoteRead(const Bytes& place);
  Status CheckLimits() const;
  /// Counts one row of so many bytes that was read or written.
  Status CountRow(size_t bytes);
  Status CountWrite(const Bytes& key, ByteView value);

  RedisStorage& storage_;
  Deadline deadline_;
  const Rights* limits_ = nullptr;
  uint64_t work_ = 0;  ///< In the units of WorkOfBytes.
  uint64_t heads_cut_ = 0;
  const std::vector<Bytes>* reserves_ = nullptr;
  bool is_untimed_ = false;
  bool ignores_expiries_ = false;
  uint64_t first_expiry_ms_ = UINT64_MAX;  ///< Of the records that it relies on.
  size_t expiries_relied_on_ = 0;
  Lookups lookups_;
  size_t written_bytes_ = 0;
  size_t squashed_bytes_ = 0;  ///< written_bytes_ after the last Squash.
  MemoryAccount* memory_;
  MemoryAccount::Charge for_writes_;
  MemoryAccount::Charge for_steps_;
  Status no_room_;  ///< For a row.
  RedisTrash trash_;
  std::unique_ptr<RedisStorageTransaction> transaction_;
  std::set<Bytes> read_;  ///< Records, there or not.
  std::set<Bytes> written_;
  bool lists_changes_ = false;
  std::vector<KeyValue> changes_;
  RecordTrace* trace_ = nullptr;
  RedisVersions* listed_reads_ = nullptr;
  std::set<Bytes>* listed_writes_ = nullptr;
  std::vector<RedisEvent> events_;
  std::vector<size_t> event_savepoints_;  ///< For each event: Save() when it was added.
  std::vector<RedisDigest> pushed_;
  std::vector<RedisCommitGate*> gates_;
};

/// The rows of a collection.
RedisRange RowsOf(const Bytes& place, const RedisRecord& record, char kind = kRedisRow);

}  // namespace orrery
