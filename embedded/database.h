#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/base/status.h"

/// Orrery in your own process: an ordered, transactional key-value database in a folder.
///
///   auto opened = orrery::Database::Open("/var/lib/shop");
///   if (!opened.ok()) { std::cerr << opened.status().ToString(); return 1; }
///   orrery::Database& db = **opened;
///   db.Put("apple", "3");
///   std::optional<std::string> apples = db.Get("apple").value();
///
/// Keys have 1 to 4096 bytes, values up to 8 MiB; any byte may occur. Every function may be called by several threads
/// at once. Errors are values: Status, and Result<T> for what has an answer. These may come from any function:
///   kInvalidArgument, kTooLarge   what the caller gave; the message names it
///   kBusy                         the key has had its share of accesses, see LimitKey; nothing has happened
///   kCorruption                   what stands on the disk is damaged
///   kNoSpace, kIoError            the disk is full or broken. Nothing is written from then on, what is there can be
///   read;
///                                 open the database again once the disk is well
///   kUnknownOutcome               (writes) the disk failed underneath: the write may be there after the next open
namespace orrery {

struct DatabaseOptions {
  /// False: Open fails with kNotFound where there is no database.
  bool create = true;
  /// True: a write is on the disk when it is acknowledged. False: it survives the end of the process at once, a loss of
  /// power after some seconds.
  bool sync = true;
  /// For how long what was replaced or deleted can be read with AsOf. 0 keeps nothing and writes less.
  std::chrono::milliseconds retention = std::chrono::minutes(10);
  /// Memory for what was read from the disk. At least 1 MiB; no more than 1 TiB is used.
  uint64_t cache_bytes = uint64_t{256} << 20;
  /// Memory for what was written, before it goes into files; up to four times as much may be in use. 64 KiB to 4 GiB.
  uint64_t write_buffer_bytes = uint64_t{32} << 20;
};

/// The master keys of an encrypted database: lines of 64 hexadecimal digits. The first protects the data, and the
/// others open what has not been rotated to it yet. Set exactly one field; it is read again for each backup.
struct DatabaseKeys {
  std::string file = {};
  std::string command = {};  ///< For /bin/sh; it prints the keys within a minute.
  std::string text = {};
};

/// A point in the order of all commits; larger is later. Its upper bits are the time, see AtTime.
using DatabaseVersion = uint64_t;

struct DatabaseBackupOptions {
  /// Store only what differs from the newest backup of this database in the directory.
  bool incremental = false;
  /// Of keys and values that are read; 0: no limit.
  uint64_t bytes_per_second = 0;
  /// Once another thread sets it, the backup ends with kCancelled. Outlives the call. May be null.
  const std::atomic<bool>* cancel = nullptr;
};

/// A finished backup.
struct DatabaseBackupInfo {
  std::string id;
  std::string parent;           ///< The id of the backup that it builds on; empty: it is a full one.
  DatabaseVersion version = 0;  ///< It holds the database as it was then.
  uint64_t keys = 0;
  uint64_t stored_bytes = 0;  ///< Compressed, without what it shares with earlier backups.
};

/// What a key holds at a version that the application has chosen.
struct DatabaseVersionedValue {
  uint64_t version = 0;
  std::string value;

  friend bool operator==(const DatabaseVersionedValue& a, const DatabaseVersionedValue& b) {
    return a.version == b.version && a.value == b.value;
  }
};

/// Of the whole database. Counts begin when it is opened.
struct DatabaseStatistics {
  struct Family {
    uint64_t reads = 0;   ///< Of single keys; walks do not count.
    uint64_t writes = 0;  ///< Keys put or deleted, also by transactions that did not commit.
    uint64_t bytes = 0;   ///< An estimate, of files and memory, without history.
  };
  struct HotKey {
    std::string family;
    std::string key;
    uint64_t reads = 0;  ///< Within the last minute, estimated from a sample.
    uint64_t writes = 0;
  };

  uint64_t cache_hits = 0;  ///< Of blocks.
  uint64_t cache_misses = 0;
  uint64_t filter_hits = 0;                ///< Files that a Bloom filter has spared a lookup.
  uint64_t filter_misses = 0;              ///< Files that were searched in vain.
  uint64_t buffered_bytes = 0;             ///< Memory of the writes that are in no sorted file yet.
  uint64_t unflushed_buffers = 0;          ///< Full ones that wait to be written out.
  uint64_t compaction_backlog_bytes = 0;   ///< An estimate.
  uint64_t file_bytes = 0;                 ///< Of the sorted files.
  uint64_t large_value_bytes = 0;          ///< Of the files that hold values of 32 KiB or more.
  uint64_t large_value_garbage_bytes = 0;  ///< Of those, known to be unused.
  uint64_t refused = 0;                    ///< Calls that have returned kBusy.
  std::map<std::string, Family> families;  ///< Those that have keys or were opened; the default one is "".
  std::vector<HotKey> hot_keys;            ///< At most 16, the hottest first.

  /// From 0 to 1; 0 before the first lookup.
  double cache_hit_rate() const { return ShareOf(cache_hits, cache_misses); }
  double filter_hit_rate() const { return ShareOf(filter_hits, filter_misses); }

 private:
  static double ShareOf(uint64_t hits, uint64_t misses) {
    return hits == 0 ? 0 : static_cast<double>(hits) / static_cast<double>(hits + misses);
  }
};

/// For tests. Is asked before each "create", "read", "write", "sync", "rename" or "remove" of a file that holds data.
/// An error fails that operation: as a full disk if it is kNoSpace, else as an I/O error. It is called from several
/// threads at once, until the database and its readers are gone, and must neither throw nor call the database.
using DatabaseFaults = std::function<Status(std::string_view operation, std::string_view path)>;

/// What is written together: all or nothing. A later change of the same key counts.
class DatabaseBatch {
 public:
  void Put(std::string_view key, std::string_view value) { Put(key, value, std::chrono::milliseconds::zero()); }
  /// The key is gone after `life`; 0: it stays.
  void Put(std::string_view key, std::string_view value, std::chrono::milliseconds life);
  void Delete(std::string_view key);
  bool empty() const { return changes_.empty(); }

 private:
  friend class Database;
  struct Change {
    std::string key;
    std::optional<std::string> value;
    std::chrono::milliseconds life;
  };
  std::vector<Change> changes_;
};

class Database {
 public:
  class Iterator;
  class Snapshot;
  class Transaction;

  /// Opens the database in the folder `path`, and makes it if there is none. Errors name the folder: kAlreadyExists
  /// (somebody has it open; the message has his process id), kWrongTarget (it belongs to a store of a cluster),
  /// kInvalidArgument (something else is in there, or an option).
  static Result<std::unique_ptr<Database>> Open(const std::string& path, const DatabaseOptions& options = {});
  /// The same for a database whose files and backups are encrypted. It moves to the first key. kWrongTarget, with no
  /// file changed: it needs another key, or was made without encryption; Open says so of an encrypted one.
  /// kInvalidArgument: the keys cannot be read. kUnavailable: their command has failed.
  static Result<std::unique_ptr<Database>> OpenEncrypted(const std::string& path, const DatabaseKeys& keys,
                                                         const DatabaseOptions& options = {});
  /// As Open, with the disk faults that `faults` decides on.
  static Result<std::unique_ptr<Database>> OpenWithFaults(const std::string& path, DatabaseFaults faults,
                                                          const DatabaseOptions& options = {});
  /// Requires: no call is under way. Snapshots, iterators and transactions that are left can still read, and keep the
  /// folder locked until they are gone.
  ~Database();
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  /// The newest value; nullopt: there is none.
  Result<std::optional<std::string>> Get(std::string_view key) const;
  Status Put(std::string_view key, std::string_view value);
  /// The key is gone after `life`, which is positive.
  Status Put(std::string_view key, std::string_view value, std::chrono::milliseconds life);
  /// Ok if there is no such key.
  Status Delete(std::string_view key);
  Status Write(const DatabaseBatch& batch);

  /// A handle whose reads, writes, snapshots and transactions use the column family `name`; "" is the default one. It
  /// keeps the database open. A family is a key space of its own, needs no creation, and exists while it has keys.
  /// Names have up to 64 bytes, none of them zero. After the first use of a named family or a chosen version, releases
  /// up to 0.2.0 refuse the folder, and the default family refuses keys that begin with the 12 bytes of
  /// docs/use/embedded.md. kConflict: it has such a key.
  Result<std::unique_ptr<Database>> Family(std::string_view name);
  /// The named families that have keys, in order.
  Result<std::vector<std::string>> Families() const;
  /// Deletes all keys of this handle's family, with their chosen versions, in steps: others may see a part of them
  /// gone.
  Status Clear();

  /// Values at versions that the application chooses: any numbers, in any order. They stay until they are discarded,
  /// and are separate from what Put writes and Get reads. Writing a version again replaces it. See also Family.
  Status PutAt(std::string_view key, uint64_t version, std::string_view value);
  Status DeleteAt(std::string_view key, uint64_t version);
  /// The value with the highest version up to `version`; nullopt if there is none, or that is a deletion.
  Result<std::optional<DatabaseVersionedValue>> GetAt(std::string_view key, uint64_t version) const;
  /// The keys that GetAt finds, with its values.
  Iterator WalkAt(uint64_t version, std::string_view begin = {}, std::string_view end = {}) const;
  /// Removes the versions of `key` that GetAt cannot return for `version` or a higher one.
  Status DiscardBefore(std::string_view key, uint64_t version);

  /// Everything as it is now; it stays like that.
  Snapshot Now() const;
  /// Everything as it was at `version`. kInvalidArgument: that is in the future, or longer ago than DatabaseOptions::
  /// retention.
  Result<Snapshot> AsOf(DatabaseVersion version) const;
  /// The first version of a moment of the calendar.
  static DatabaseVersion AtTime(std::chrono::system_clock::time_point time);
  /// Of Now().
  Iterator Walk(std::string_view begin = {}, std::string_view end = {}) const;

  /// See Transaction. It must end before the database does to have an effect.
  Transaction Begin();
  /// Runs `body` in a transaction and commits that, again as long as it conflicts with others. Returns what `body`
  /// does.
  Status Atomically(const std::function<Status(Transaction&)>& body);

  /// Adds a backup of Now() to `directory`, which is created if it is missing: all keys with their values and TTLs,
  /// without the history that AsOf reads. Other threads may read and write meanwhile. Blocks until the backup is
  /// durable. After an error, the next call reuses what this one has stored. kConflict: another backup is being
  /// written there. kNotFound: an incremental backup has no parent. kInvalidArgument: `directory` lies in the
  /// database's.
  Result<DatabaseBackupInfo> Backup(const std::string& directory, const DatabaseBackupOptions& options = {}) const;
  /// Creates the database `path` from the backup `id` in `directory`; from the newest if `id` is empty. It appears
  /// whole or not at all, and its versions are later than the backup's. Blocks. kAlreadyExists: `path` is not empty.
  /// kNotFound: there is no such backup. kCorruption: it is damaged, or lacks its parent. kInvalidArgument: it is a
  /// cluster's. kConflict: another restore to `path` is under way.
  static Status Restore(const std::string& directory, const std::string& path, const std::string& id = {});
  /// The same, where the new database is encrypted and the backup may be. Errors about keys as of OpenEncrypted.
  static Status RestoreEncrypted(const std::string& directory, const std::string& path, const DatabaseKeys& keys,
                                 const std::string& id = {});

  /// Fails with failure() once nothing can be written.
  Result<DatabaseStatistics> Statistics() const;
  /// Lets so many reads and writes of `key` through per second, a tenth of them at once; the others return kBusy. All
  /// those of one transaction count as one. 0 removes the limit. It lasts until the database is closed. kConflict:
  /// 1,024 keys have one.
  Status LimitKey(std::string_view key, uint32_t per_second);
  /// The same for whichever keys of any family are among DatabaseStatistics::hot_keys, within a quarter of a second.
  void LimitHotKeys(uint32_t per_second);
  /// Rewrites all files, those of large values too, without what was deleted or replaced. What snapshots and AsOf can
  /// still read stays. Blocks; other threads go on. kNoSpace while failure() is ok: the disk lacks room for it.
  Status Compact();

  /// Ok, or why nothing can be written any more.
  Status failure() const;

 private:
  struct Impl;
  explicit Database(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

  std::shared_ptr<Impl> impl_;
};

/// Walks keys in their order, both ways, within the bounds it was made with: from the first, before the end; an empty
/// end is no bound. Begins nowhere. One thread at a time.
class Database::Iterator {
 public:
  Iterator(Iterator&&) noexcept;
  Iterator& operator=(Iterator&&) noexcept;
  ~Iterator();

  void SeekToFirst();
  void SeekToLast();
  /// To the first key at or behind `key`.
  void Seek(std::string_view key);
  /// To the last key at or before `key`.
  void SeekForPrev(std::string_view key);
  /// These do nothing unless Valid().
  void Next();
  void Prev();

  /// False behind either end, and after an error.
  bool Valid() const;
  /// Empty unless Valid(). The views are good until the next move.
  std::string_view key() const;
  std::string_view value() const;
  /// Ask once Valid() is false: after an error the walk has not seen everything.
  Status status() const;

 private:
  friend class Database;
  struct Impl;
  explicit Iterator(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// The whole database at one version. Copies are cheap. It keeps what was deleted since on the disk: let it go.
class Database::Snapshot {
 public:
  DatabaseVersion version() const;
  Result<std::optional<std::string>> Get(std::string_view key) const;
  Iterator Walk(std::string_view begin = {}, std::string_view end = {}) const;
  /// As those of Database.
  Result<std::optional<DatabaseVersionedValue>> GetAt(std::string_view key, uint64_t version) const;
  Iterator WalkAt(uint64_t version, std::string_view begin = {}, std::string_view end = {}) const;
  /// The same state in the column family of `family`. If that is of another database, all reads fail.
  Snapshot In(const Database& family) const;

 private:
  friend class Database;
  struct Impl;
  explicit Snapshot(std::shared_ptr<const Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<const Impl> impl_;
};

/// Reads the state at its beginning under its own writes; what it writes takes effect at Commit, all or nothing. That
/// is snapshot isolation: of two transactions that write the same key at the same time one fails. Where it decides by a
/// key that it does not write, it reads it with GetForUpdate. One thread at a time. Dropped without a commit, it has no
/// effect.
class Database::Transaction {
 public:
  Transaction(Transaction&&) noexcept;
  Transaction& operator=(Transaction&&) noexcept;
  ~Transaction();

  Result<std::optional<std::string>> Get(std::string_view key) const;
  /// The commit fails if somebody has changed the key by then.
  Result<std::optional<std::string>> GetForUpdate(std::string_view key);
  Status Put(std::string_view key, std::string_view value);
  Status Put(std::string_view key, std::string_view value, std::chrono::milliseconds life);
  Status Delete(std::string_view key);
  /// Sees later writes of the transaction, too, and may outlive it.
  Iterator Walk(std::string_view begin = {}, std::string_view end = {}) const;

  /// As those of Database. Two transactions conflict only if they write the same version of a key.
  Status PutAt(std::string_view key, uint64_t version, std::string_view value);
  Status DeleteAt(std::string_view key, uint64_t version);
  Result<std::optional<DatabaseVersionedValue>> GetAt(std::string_view key, uint64_t version) const;

  /// Another handle of the same transaction, which uses the column family of `family`. Savepoints and Commit of any
  /// handle apply to all. If `family` is of another database, all calls of the result fail.
  Transaction In(const Database& family);

  /// What was written after Save() is undone by ReturnTo(), which also discards all later savepoints. A savepoint
  /// beyond Save() fails the transaction: its further writes and Commit return kInvalidArgument.
  size_t Save() const;
  void ReturnTo(size_t savepoint);

  /// Ends it. kConflict: somebody else was faster, nothing has happened; begin anew. kClosed: the database is gone.
  /// Afterwards reads see what they saw before; writes, GetForUpdate and Commit return kInvalidArgument.
  Status Commit();

 private:
  friend class Database;
  struct Impl;
  explicit Transaction(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace orrery
