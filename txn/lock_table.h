#pragma once

#include <map>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"
#include "txn/mvcc/version_key.h"

namespace orrery::txn {

/// How a store chooses commit timestamps that no read has passed (async and one-phase commit). One per store.
///
///   A read:      Raise(its timestamp); AwaitFree(its keys); then it takes its snapshot.
///   A prewrite:  reads, decides; then, without suspending: asks for largest_read(), chooses a larger timestamp, locks
///                its keys here, proposes. It unlocks them once that is applied.
class LockTable {
 public:
  LockTable() = default;
  LockTable(const LockTable&) = delete;
  LockTable& operator=(const LockTable&) = delete;

  /// Somebody reads as of `at`. A read of the newest state (kNewest) raises nothing: what commits then is newer.
  void Raise(Timestamp at) {
    if (at != kNewest && at > largest_) largest_ = at;
  }
  Timestamp largest_read() const { return largest_; }

  /// Keys locked in memory, until it is destroyed. The table outlives it.
  class Hold {
   public:
    Hold() = default;
    Hold(Hold&& other) noexcept : table_(std::exchange(other.table_, nullptr)), keys_(std::move(other.keys_)) {}
    Hold& operator=(Hold&& other) noexcept {
      std::swap(table_, other.table_);
      keys_.swap(other.keys_);
      return *this;
    }
    ~Hold();

   private:
    friend class LockTable;
    LockTable* table_ = nullptr;
    std::vector<Bytes> keys_;
  };
  /// The keys are being committed at `least_commit` or later. Requires: the caller has latched them, each is named
  /// once.
  Hold Lock(std::vector<Bytes> keys, Timestamp least_commit);

  /// Waits until no key of [begin, end) is locked here for a commit at or before `at`; an empty `end` is "no end".
  /// False if the deadline passed first. Suspends, if it has to wait.
  [[nodiscard]] bool AwaitFree(ByteView begin, ByteView end, Timestamp at, Deadline deadline);
  /// The same for single keys.
  [[nodiscard]] bool AwaitFree(const std::vector<Bytes>& keys, Timestamp at, Deadline deadline);
  /// Whether the key is locked here, for any commit.
  bool Holds(const Bytes& key) const { return least_commits_.contains(key); }

 private:
  bool Free(ByteView begin, ByteView end, Timestamp at) const;
  bool Free(const std::vector<Bytes>& keys, Timestamp at) const;

  Timestamp largest_;
  std::map<Bytes, Timestamp, std::less<>> least_commits_;
  Condition unlocked_{"locks in memory"};
};

}  // namespace orrery::txn
