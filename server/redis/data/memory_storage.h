#pragma once

#include <map>
#include <memory>
#include <set>

#include "server/redis/data/storage.h"

namespace orrery {

/// A RedisStorage that keeps its rows in a map, runs one transaction at a time, and has a clock that its user sets. It
/// is copyable while no transaction is open. No call suspends or fails.
class RedisMemoryStorage final : public RedisStorage {
 public:
  /// Counts what the operations would cost in a store, where scans step over an erased row for some minutes.
  struct ScanCost {
    std::set<Bytes> erased;
    uint64_t steps = 0;  ///< Of all scans, over rows and erased rows.
    uint64_t gets = 0;
    uint64_t writes = 0;
    uint64_t bytes = 0;  ///< Of the values of all three.
  };

  /// `cost` is kept up to date, and outlives the storage. Null: nothing is counted.
  explicit RedisMemoryStorage(ScanCost* cost = nullptr) : cost_(cost) {}

  /// The time of later transactions, in milliseconds since 1970.
  void set_now_ms(uint64_t now_ms) { now_ms_ = now_ms; }
  const std::map<Bytes, Bytes>& rows() const { return rows_; }

  /// The storage outlives the transaction.
  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline deadline) override;

 private:
  ScanCost* cost_;
  std::map<Bytes, Bytes> rows_;
  uint64_t now_ms_ = 0;
  uint64_t transactions_ = 0;
};

}  // namespace orrery
