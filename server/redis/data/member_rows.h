#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "api/limits.h"
#include "server/redis/data/redis_transaction.h"

/// Rows of collections whose keys may be longer than the storage allows. Commands work with *full* rows, whose key ends
/// with the whole member. One that fits is stored as it is. Any other is stored *shortened*:
///
///   key    the first kRedisStemBytes of the full key (its stem), a marker, and the SHA-256 of the rest (its tail)
///   value  the tail with its varint length, then the full row's value
///
/// A full key that looks like a shortened one is shortened too, so no two members share a row. Stored rows are in the
/// order of their full keys, except among those with the same stem.
///
/// Functions that take a transaction suspend and return its errors; the others may yield. kCorruption: a shortened
/// row has no valid tail.
namespace orrery {

inline constexpr size_t kRedisStemBytes = kKeyBytesMax - 48;

/// The key under which a full row is stored.
Bytes StoredRowKey(ByteView full_key);
/// Whether a stored key is a shortened one.
bool IsShortenedRow(ByteView stored_key);
/// Turns a stored row, which was read with its value, into the full row.
Status ExpandRow(KeyValue& row);

/// The value of a full row; nullopt: there is none.
Result<std::optional<Bytes>> GetMemberRow(RedisTransaction& transaction, const Bytes& full_key);
/// The values of the rows `prefix` + member that exist, by member.
Result<std::map<Bytes, Bytes>> GetMemberRows(RedisTransaction& transaction, const Bytes& prefix,
                                             const std::vector<Bytes>& members);
Status PutMemberRow(RedisTransaction& transaction, const Bytes& full_key, Bytes value);
Status EraseMemberRow(RedisTransaction& transaction, const Bytes& full_key);

/// The full rows for which RedisTransaction::Scan returns stored ones, in the same order. Requires: no keys_only.
Result<std::vector<KeyValue>> ScanMemberRows(RedisTransaction& transaction, const RedisRange& stored);
/// Writes the rows of `from`, all of one kind of a collection, again behind the prefix `to`.
Status CopyMemberRows(RedisTransaction& transaction, const RedisRange& from, const Bytes& to);

/// Reads the full rows between two full keys of one collection, page by page.
class RedisRowReader {
 public:
  enum class Order : uint8_t {
    /// By full key. Rows with the same stem are read together, and as many of them are held as may still be wanted.
    kSorted,
    /// As they are stored: only one page is held. With keys_only the rows may be stored ones, good only for counting.
    kStored,
  };

  /// Of `range`, `limit` and `bytes_enough` are ignored. It returns at most `wanted` rows in all. `transaction`
  /// outlives it.
  RedisRowReader(RedisTransaction& transaction, RedisRange range, Order order, uint64_t wanted);

  bool ended() const { return wanted_ == 0 || left_.empty(); }
  /// About `rows` (at least 1) more rows, or about `bytes` bytes; possibly none although it has not ended. Suspends.
  /// kInvalidArgument: rows with the same stem exceed kRedisMemoryBytesMax. Requires: !ended().
  Result<std::vector<KeyValue>> Next(uint32_t rows, size_t bytes);

 private:
  /// Appends the rows of the next page of `stored` that lie in the range, and moves `stored` behind that page.
  Status ReadPage(RedisRange& stored, std::vector<KeyValue>& rows);
  /// Appends the other rows of a stem within which a page has ended.
  Status FinishStem(ByteView stem, std::vector<KeyValue>& rows);
  /// Sorts, and drops the rows that will not be wanted.
  void SortAndTrim(std::vector<KeyValue>& rows) const;

  RedisTransaction& transaction_;
  RedisRange range_;
  Order order_;
  uint64_t wanted_;
  bool has_stems_;                ///< False for a key so long that none of its rows can be shortened.
  std::vector<RedisRange> left_;  ///< The stored keys that remain, the next part last.
};

}  // namespace orrery
