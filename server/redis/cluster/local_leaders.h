#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "api/region.h"
#include "client/txn/region_caller.h"
#include "server/redis/data/storage.h"

namespace orrery {

/// A transaction that is to be committed at this store.
struct RedisLocalCommit {
  struct Row {
    enum class Kind : uint8_t {
      kPut,
      kErase,
      kLock,   ///< It must be unchanged, and counts as changed for others.
      kCheck,  ///< It must be unchanged.
    };
    Kind kind = Kind::kPut;
    ByteView key;
    ByteView value = {};
  };
  Timestamp start;
  Timestamp latest;  ///< For its commit; zero: any.
  bool frees_space = false;
  std::vector<Row> rows = {};  ///< At least one is written, and no key is named twice.
};

/// Direct access to the regions that this store leads, without RPCs. It handles only the common case. For anything else
/// (a key that is led elsewhere, a lock, an expired lease, a limit, overload, damage) its functions return kNotLeader
/// and have no effect, and the caller falls back to RPCs. Functions with a deadline suspend.
class RedisLocalLeaders : public LocalStore {
 public:
  struct Replica {
    const Region& region;  ///< Valid until the next suspension.
    StoreId leader;        ///< Invalid if none is known.
    bool leads = false;
  };
  /// This store's replica of the region that holds a row key, if it has one.
  virtual std::optional<Replica> Find(ByteView row_key) = 0;

  /// For one transaction, which sees whatever was acknowledged before. kTimeout.
  virtual Result<Timestamp> TakeTimestamp(Deadline deadline) = 0;
  /// As RedisStorageTransaction's, in the state at `at`.
  virtual Result<std::optional<Bytes>> Get(const Bytes& key, Timestamp at, Deadline deadline) = 0;
  virtual Result<std::vector<KeyValue>> Scan(const RedisRange& range, Timestamp at, Deadline deadline) = 0;
  /// With one entry of the log. kConflict: it had no effect. kUnknownOutcome.
  virtual Status Commit(const RedisLocalCommit& commit, Deadline deadline) = 0;

  /// As RedisStorage's.
  virtual std::unique_ptr<RedisStorageTransaction> BeginUntimed() = 0;
  virtual void NoteUse(FunctionRef<std::vector<Bytes>()> places, bool writes, StoreId origin) = 0;
  /// Whether reads have lately often had to wait for the disk.
  virtual bool WaitsForDisk() const = 0;
};

}  // namespace orrery
