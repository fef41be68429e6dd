#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/redis/data/redis_transaction.h"

namespace orrery {

/// The latest expiry that a hash field can have, in milliseconds since 1970. Redis has the same limit.
inline constexpr uint64_t kRedisFieldExpiryMax = (uint64_t{1} << 46) - 1;

/// Reads and changes the expiry times of one hash's fields, in milliseconds since 1970. Each field with an expiry has
/// two more rows:
///
///   s INCARNATION TIME FIELD   1
///   i INCARNATION FIELD        TIME, and the start timestamp of the transaction that set it
///
/// An expired field stays stored and counted until Settle() removes it, so readers have to leave it out. All functions
/// suspend, and fail as the transaction does. On a hash without expiries they read nothing.
class RedisFieldExpiries {
 public:
  using ByField = std::map<Bytes, uint64_t>;

  /// The arguments outlive it. `record` is that of a hash, and is changed but never written.
  RedisFieldExpiries(RedisTransaction& transaction, const Bytes& place, RedisRecord& record)
      : transaction_(transaction), place_(place), record_(record) {}

  /// Of those of `fields` that have one. The transaction commits only before those that have not passed.
  Result<ByField> Of(const std::vector<Bytes>& fields) const;
  /// The earliest ones up to `until_ms`, at most `limit`. kInvalidArgument also if they do not fit into memory.
  Result<ByField> Until(uint64_t until_ms, uint64_t limit = UINT64_MAX) const;
  /// Those that have passed.
  Result<ByField> Passed(uint64_t limit = UINT64_MAX) const;

  /// 0 stands for none. Until Settle(), the record's earliest and latest expiry are only bounds.
  Status Change(const Bytes& field, uint64_t old_ms, uint64_t new_ms);
  /// Removes at most `limit` expired fields, with an event if `flags` ask for it, and makes the record exact.
  Status Settle(uint64_t limit, RedisEventFlags flags);

 private:
  Bytes Rows(char kind) const { return RedisRows(place_, record_.incarnation, kind); }
  /// The rows by time that lie within the record's bounds and up to `until_ms`.
  RedisRange TimeRows(uint64_t until_ms) const;

  RedisTransaction& transaction_;
  const Bytes& place_;
  RedisRecord& record_;
};

}  // namespace orrery
