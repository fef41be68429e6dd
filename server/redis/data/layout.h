#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "client/kv_types.h"
#include "runtime/base/bytes.h"
#include "server/redis/data/gaps.h"

/// Where data of Redis lies among the transactional keys: docs/internals/redis-layout.md tells it to other clients.
/// Each key has a record, and collections have a row for each member right behind it:
///
///   redis/00/KEY\0                          the record
///   redis/00/KEY\0 r INCARNATION MEMBER     a field of a hash, a member of a set or a sorted set, a place in a list
///   redis/00/KEY\0 s INCARNATION SCORE MEMBER   a member of a sorted set, by its score
///   redis/00/KEY\0 i INCARNATION NUMBER     a node of the index of a sorted set or list (rank_index.h)
///   redis/00/KEY\0 r INCARNATION NUMBER     a page of a long string
///   redis/00/KEY\0 s and i ...              when the fields of a hash expire (field_expiries.h)
///
/// 00 is the database in hex. A zero byte in KEY is followed by 0xff, so that keys keep their order and none begins
/// another.
namespace orrery {

inline constexpr uint32_t kRedisDatabases = 16;
inline constexpr char kRedisRow = 'r';
inline constexpr char kRedisScore = 's';
inline constexpr char kRedisIndex = 'i';
inline constexpr char kRedisRowKinds[] = {kRedisIndex, kRedisRow, kRedisScore};
inline constexpr size_t kRedisStringBytesMax = size_t{512} << 20;
inline constexpr size_t kRedisPageBytesMax = size_t{16} << 10;

enum class RedisType : char { kString = 's', kHash = 'h', kSet = 'm', kSortedSet = 'z', kList = 'l', kStream = 'x' };
/// As TYPE names it.
std::string_view RedisTypeName(RedisType type);

/// Of an entry of a stream.
struct RedisStreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;
  friend auto operator<=>(const RedisStreamId&, const RedisStreamId&) = default;
};

/// What is known of a key. Numbers are stored big-endian, eight bytes each. A record with pages, an index, an `end` or
/// expiring fields needs cluster version 3, and is stored with its type as a capital letter, which earlier releases
/// refuse.
struct RedisRecord {
  RedisType type = RedisType::kString;
  /// Start timestamp of the transaction that changed the key last: another one for each change, also of a member.
  uint64_t changed = 0;
  /// Milliseconds since 1970; 0: never.
  uint64_t expires_ms = 0;

  // Of a string.
  Bytes value = {};         ///< Not stored if it has pages.
  uint64_t page_bytes = 0;  ///< 0: it has none.
  uint64_t length = 0;      ///< If it has pages, which belong to `incarnation`.

  // Of a collection.
  uint64_t incarnation = 0;  ///< Start timestamp of the transaction that made it: older rows are not its own.
  uint64_t count = 0;        ///< Members. At least 1, but for a stream.
  uint64_t first = 0;        ///< Of a list: the number of its first place.
  uint64_t end = 0;          ///< Of a sparse list: the number behind its last place. 0: it is dense.
  bool has_index = false;    ///< Of a sorted set or a sparse list.
  RedisStreamId begin = {};  ///< Of a stream: no entry comes before it.
  RedisStreamId last = {};   ///< Of a stream: the greatest id that was ever given.
  RedisGaps gaps = {};       ///< Of a sorted set: among its rows by score.

  // Of a hash.
  uint64_t expiring = 0;       ///< Fields with an expiry. Like `count`, it includes expired ones that are still stored.
  uint64_t last_field_ms = 0;  ///< The latest of their expiries.
  Bytes first_field = {};      ///< The earliest one, and behind it the first bytes of that field.

  /// When the first field expires, and when the key ceases to exist; UINT64_MAX: never.
  uint64_t first_field_ms() const;
  uint64_t ends_ms() const {
    const uint64_t by_fields = expiring != 0 && expiring == count ? last_field_ms : UINT64_MAX;
    return expires_ms == 0 ? by_fields : std::min(expires_ms, by_fields);
  }
  /// When time alone changes it next.
  uint64_t changes_ms() const { return std::min(ends_ms(), first_field_ms()); }
  bool is_paged() const { return page_bytes != 0; }
  bool has_rows() const { return type != RedisType::kString || is_paged(); }
  bool operator==(const RedisRecord&) const = default;
};
/// No collection has more members, so arithmetic on sizes and indexes cannot overflow.
inline constexpr uint64_t kRedisMembersMax = uint64_t{1} << 48;

/// kCorruption: its numbers are impossible. Any transactional client may have written it.
Status ValidateRedisRecord(const RedisRecord& record);
Bytes EncodeRedisRecord(const RedisRecord& record);
/// kCorruption: it is none. May yield.
Result<RedisRecord> DecodeRedisRecord(ByteView bytes);
/// The same, but a string keeps the memory of `bytes`.
Result<RedisRecord> TakeRedisRecord(Bytes bytes);

/// What all keys of a database begin with.
Bytes RedisDatabase(uint32_t database);
/// The place of a key's record, with which all its rows begin. May yield.
Bytes RedisPlace(uint32_t database, ByteView key);
/// The first place behind a key and its rows.
Bytes BehindRedisKey(const Bytes& place);
/// The key that a place belongs to, and what follows behind the record's place: nothing, if it is a record's.
struct RedisPlaceParts {
  uint32_t database = 0;
  Bytes key;
  ByteView rest;  ///< Points into the place.
};
/// nullopt: nothing of Redis lies there.
std::optional<RedisPlaceParts> ParseRedisPlace(ByteView place);

/// What the rows of one kind begin with.
Bytes RedisRows(const Bytes& place, uint64_t incarnation, char kind = kRedisRow);

/// Eight bytes that compare as the scores do. Requires: not NaN.
Bytes OrderedScore(double score);
double ScoreOf(ByteView ordered);
/// Eight bytes for a number.
Bytes NumberBytes(uint64_t number);
/// Of the first eight bytes; 0 if there are fewer, for any transactional client may have written the row.
uint64_t NumberOf(ByteView bytes);

}  // namespace orrery
