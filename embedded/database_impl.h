#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "embedded/buffered_transaction.h"
#include "embedded/database.h"
#include "embedded/database_loop.h"
#include "embedded/database_traffic.h"
#include "embedded/families.h"
#include "runtime/real/os_encryption.h"
#include "storage/blocking_reader.h"

/// The internal types behind database.h. Everything runs on the caller's threads, and may block.
namespace orrery::embedded {

struct OpenTransaction;

/// The state that an open database shares with readers, which may outlive it.
struct SharedUse {
  std::atomic<bool> is_reserved = false;  ///< It has kReservedMark.
  DatabaseTraffic traffic;
};

/// The column family that a handle reads and writes.
struct FamilyView {
  FamilyView(std::shared_ptr<SharedUse> shared, std::string family)
      : use(std::move(shared)), name(std::move(family)), counts(&use->traffic.CountsOf(name)) {}

  /// The stored key. kInvalidArgument, kTooLarge.
  Result<Bytes> StoredKey(ByteView key) const;
  /// The same, counted as one access. kBusy: the key is limited. `transaction` may be null.
  Result<Bytes> Admit(ByteView key, Access access, OpenTransaction* transaction) const;

  std::shared_ptr<SharedUse> use;
  std::string name;  ///< Empty: the default family.
  DatabaseTraffic::Counts* counts;
};

/// The state that the handles of all column families of an open database share.
struct OpenDatabase {
  /// Reads what it has to know before, and waits for the answer.
  Status Commit(Write write) const;
  /// Writes kReservedMark unless it is there. kConflict: the application has keys with that prefix.
  Status Reserve(SharedUse& use);

  std::unique_ptr<DatabaseLoop> loop;
  encryption::KeySource key_source;
  bool keeps_versions = true;
  std::string backup_source;  ///< Taken at the open: the working directory may change.
  std::mutex reserving;
  std::mutex compacting;
};

/// The state of a transaction, which the handles of all its column families share.
struct OpenTransaction {
  std::weak_ptr<OpenDatabase> database;
  BufferedTransaction buffer;
  std::set<Bytes> admitted = {};       ///< As DatabaseTraffic::Admit keeps it.
  Status misuse = {};                  ///< The error of ReturnTo, which cannot return one.
  std::optional<Status> outcome = {};  ///< Of Commit.
};

/// When something that lives for `ttl` from `now` on has expired; 0: never. kInvalidArgument: it is out of range.
Result<uint64_t> ExpiryAfter(Timestamp now, std::chrono::milliseconds ttl);
/// kInvalidArgument unless it is positive.
Status CheckTtl(std::chrono::milliseconds ttl);
Status MovedFrom(const char* what);

}  // namespace orrery::embedded

namespace orrery {

/// The state behind a Database handle: the open database, and the column family that the handle uses.
struct Database::Impl {
  static Result<std::unique_ptr<Database>> Open(const std::string& path, const DatabaseOptions& options,
                                                encryption::KeySource key_source, FileFaults faults = nullptr);

  std::shared_ptr<embedded::OpenDatabase> open;
  embedded::FamilyView family;
};

/// The state behind a Snapshot. Transactions also read through it.
struct Database::Snapshot::Impl {
  Impl(embedded::Moment seen, embedded::FamilyView view, std::shared_ptr<embedded::OpenTransaction> under = nullptr)
      : moment(std::move(seen)),
        reader(*moment.state->snapshot),
        family(std::move(view)),
        transaction(std::move(under)) {}

  /// Null if `other` is of another database.
  std::shared_ptr<const Impl> In(const Database& other) const;
  Result<std::optional<std::string>> Get(ByteView key) const;
  Result<std::optional<DatabaseVersionedValue>> GetAt(ByteView key, uint64_t version) const;
  /// Of stored keys.
  std::unique_ptr<EngineIterator> Rows(const embedded::Bounds& bounds) const;
  /// `of` may be null. With `version`, it walks the values at versions.
  static Iterator Walk(const std::shared_ptr<const Impl>& of, const embedded::Bounds& bounds,
                       std::optional<uint64_t> version = std::nullopt);

  const embedded::Moment moment;
  mutable BlockingReader reader;  ///< For any number of threads.
  const embedded::FamilyView family;
  const std::shared_ptr<embedded::OpenTransaction> transaction;  ///< Null outside a transaction.
};

/// The state behind an Iterator. It keeps the snapshot that it reads alive.
struct Database::Iterator::Impl {
  std::shared_ptr<const Snapshot::Impl> snapshot;
  std::unique_ptr<EngineIterator> rows;
};

/// The state behind a Transaction handle. Its view refers to the shared OpenTransaction.
struct Database::Transaction::Impl {
  /// The transaction, if it may write.
  static Result<embedded::OpenTransaction*> Writable(const std::unique_ptr<Impl>& impl);
  /// `value` is nullopt for a deletion.
  static Status Change(const std::unique_ptr<Impl>& impl, ByteView key, std::optional<ByteView> value,
                       std::chrono::milliseconds ttl);
  static Status ChangeAt(const std::unique_ptr<Impl>& impl, ByteView key, uint64_t version,
                         std::optional<ByteView> value);

  std::shared_ptr<const Snapshot::Impl> view;
};

}  // namespace orrery
