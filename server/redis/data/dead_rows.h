#pragma once

#include <optional>
#include <span>

#include "runtime/base/due_ranges.h"
#include "runtime/base/function_ref.h"
#include "server/redis/data/events.h"
#include "server/redis/data/layout.h"
#include "server/redis/data/sweep_counts.h"

namespace orrery {

class RedisTransaction;

/// Finds and removes dead rows, which no command can see: the records of expired keys, expired fields, and members
/// whose collection has expired, was removed or was replaced. Keys are storage keys (RedisPlace in layout.h), and times
/// are milliseconds since 1970.

/// Where dead rows can be.
KeySpan RedisDataSpan();
/// The place of the record that `row` is, or is a member of; a view into `row`. Nothing if it is neither.
std::optional<ByteView> RedisRecordPlace(ByteView row);
/// What RedisRowJudge needs of a record: all but the bytes of a string. A view into `record`.
ByteView RedisRecordHead(ByteView record);

/// Determines when each row becomes dead. It must be given the rows in key order.
class RedisRowJudge {
 public:
  struct Verdict {
    enum class Role : uint8_t { kForeign, kRecord, kMember };
    Role role = Role::kForeign;  ///< Foreign: it, or its record, does not follow the layout. It never dies.
    uint64_t dead_at_ms = DueRanges::kNever;  ///< For the record of a hash, also when a field does.
    uint64_t changed_ms = 0;                  ///< Of a record.
    Bytes end = {};                           ///< Unless it is a record: the rows from it up to here share its fate.
    bool is_of_collection = false;
    bool is_new = false;  ///< A record that may have replaced a collection.
  };
  /// The head of the record at a place; nothing if there is none.
  using ReadRecord = FunctionRef<Result<std::optional<Bytes>>(const Bytes& place)>;

  /// `value` matters only for records. Calls `read`, and returns its errors, for a member whose record it has not been
  /// shown. May yield.
  Result<Verdict> Judge(ByteView row, ByteView value, ReadRecord read);

 private:
  void Enter(ByteView place, std::optional<ByteView> record);

  Bytes place_;
  std::optional<RedisRecord> record_;
  bool is_invalid_ = false;
};

/// Observes writes, and records in a DueRanges where and when rows become dead. The constructor's `key_of` converts
/// Redis storage keys to the keys of those ranges. Nothing suspends.
class RedisWriteWatch {
 public:
  /// `due` outlives it. `key_of` keeps the order of places.
  RedisWriteWatch(DueRanges& due, Bytes (*key_of)(ByteView place)) : due_(due), key_of_(key_of) {}

  /// Rows that are committed together, in key order, share a `judge`.
  void OnPut(RedisRowJudge& judge, ByteView row, ByteView value);
  /// The record at `place` was removed, or replaced by an unknown one. Returns whether it was among collections().
  bool OnReplaced(ByteView place);
  /// For each row that a visit reads.
  void OnRead(ByteView row, const RedisRowJudge::Verdict& verdict);

  KeySpan SpanOf(ByteView row, ByteView end) const { return {.begin = key_of_(row), .end = key_of_(end)}; }
  /// The keys that are or were collections, never due. Strings are written without a look at what they replace.
  DueRanges& collections() { return collections_; }

 private:
  KeySpan SpanOfKey(ByteView place) const { return SpanOf(place, BehindRedisKey(Bytes(place))); }

  DueRanges& due_;
  Bytes (*key_of_)(ByteView place);
  DueRanges collections_;
};

/// Erases those of `rows`, which are in key order, that are dead for `transaction`, and some expired fields of each
/// hash among them. It adds the events that `flags` ask for. Errors of the transaction. Requires: there are some.
/// Suspends.
Result<RedisErased> EraseDeadRedisRows(RedisTransaction& transaction, std::span<const Bytes> rows,
                                       RedisEventFlags flags = {});

}  // namespace orrery
