#pragma once

#include <map>
#include <memory>
#include <set>

#include "server/redis/data/storage.h"

namespace orrery {

/// Rows in a map, for one transaction at a time and with a clock that its user sets. Copyable while no transaction is
/// open. No call suspends or fails.
class RedisMemoryStorage final : public RedisStorage {
 public:
  /// What scans would cost in a store, where an erased row stays for some minutes and is stepped over.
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
