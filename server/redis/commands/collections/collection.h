#pragma once

#include <map>
#include <optional>
#include <vector>

#include "runtime/base/function_ref.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/data/field_expiries.h"
#include "server/redis/data/member_rows.h"
#include "server/redis/data/rank_index.h"

namespace orrery {

/// A hash, set, sorted set or list that one command works on: its record, and how to reach its rows. Every change of a
/// row also writes the record, so that whoever has read that has read it all. Functions that suspend say so.
class RedisCollection {
 public:
  /// The key that is word `index` of the command. nullopt: there is none. An error if it is of another type. Suspends.
  static Result<std::optional<RedisCollection>> Find(RedisCall& call, size_t index, RedisType type);
  /// An empty one if there is none. Suspends.
  static Result<RedisCollection> FindOrMake(RedisCall& call, size_t index, RedisType type);
  /// An empty one in the place of whatever is there. Suspends.
  static Result<RedisCollection> Replace(RedisCall& call, const Bytes& place, RedisType type);

  RedisType type() const { return record_.type; }
  uint64_t size() const { return record_.count; }
  bool empty() const { return record_.count == 0; }
  uint64_t first() const { return record_.first; }
  uint64_t end() const { return record_.end; }
  /// Of a sorted set.
  RedisGaps& gaps() { return record_.gaps; }
  const RedisGaps& gaps() const { return record_.gaps; }

  bool has_expiries() const { return record_.expiring != 0; }
  /// Of a hash. Valid until this is moved.
  RedisFieldExpiries expiries() { return {call_->transaction, place_, record_}; }
  /// The fields of a hash that are stored and counted by size(), but do not exist. Suspends.
  Result<RedisFieldExpiries::ByField> Expired() const;

  /// The full key of a member's row (members/member_rows.h), and what all of one kind begin with.
  Bytes Row(ByteView member, char kind = kRedisRow) const { return Rows(kind).append(member); }
  Bytes Rows(char kind = kRedisRow) const { return RedisRows(place_, record_.incarnation, kind); }
  /// All rows of one kind.
  RedisRange Range(char kind = kRedisRow) const { return RowsOf(place_, record_, kind); }
  /// The member that a row belongs to.
  Bytes MemberOf(const Bytes& row) const { return row.substr(Rows().size()); }

  /// What the gaps leave of a range, in its direction.
  std::vector<RedisRange> PartsOf(RedisRange range) const;
  /// Whether rows with members of so many bytes are stored as they are.
  bool HasRoomFor(size_t member_bytes) const { return Rows().size() + member_bytes <= kRedisStemBytes; }
  /// The same rows in order, whose members have at most so many bytes; without their values if that can be.
  RedisSelection KeysOnly(RedisSelection rows, size_t member_bytes) const;

  // The index of the rows of one `kind`, of which there are `count`.
  RedisRankIndex OpenIndex(uint64_t count) const;
  /// Moves the side of `range` at which it is read past whole buckets, whose rows it takes off `skip`. Requires: no
  /// row lies before that side, and there are more than `skip`. Suspends.
  Status SkipBuckets(RedisRankIndex& index, char kind, uint64_t count, RedisRange& range, uint64_t& skip) const;
  /// Before Save(). `all` holds all rows. Suspends.
  Status SaveIndex(RedisRankIndex& index, const RedisRange& all, char kind, uint64_t count);

  /// All of them, as full rows in their stored order. Suspends.
  Result<std::vector<KeyValue>> All() const { return ScanMemberRows(call_->transaction, Range()); }
  /// What is stored with a member. Suspends.
  Result<std::optional<Bytes>> Get(ByteView member) const;
  /// Of several; those that are there, by member. Suspends.
  Result<std::map<Bytes, Bytes>> GetMany(const std::vector<Bytes>& members) const;
  Status Put(ByteView member, Bytes value) const {
    return PutMemberRow(call_->transaction, Row(member), std::move(value));
  }
  Status Erase(ByteView member) const { return EraseMemberRow(call_->transaction, Row(member)); }

  /// Says how many members it has now, and for a list its record's `first` and `end`. Without members the key is gone.
  /// The last step of a change. Suspends.
  Status Save(uint64_t count, uint64_t first = 0, uint64_t end = 0);
  /// As Save(), after a change that wrote `new_rows` rows of a kind. Now and then it moves a small collection to a new
  /// incarnation, so that scans no longer step over the rows that were erased from it. Not for lists. Suspends.
  Status SaveAdded(uint64_t count, uint64_t new_rows);

 private:
  friend class RedisHash;

  RedisCollection(RedisCall& call, Bytes place, RedisRecord record)
      : call_(&call), place_(std::move(place)), record_(std::move(record)) {}

  RedisCall* call_;
  Bytes place_;
  RedisRecord record_;
};

/// Members of a set have nothing to store; some clients take an empty value for none.
inline constexpr char kRedisMember[] = "1";

/// The type that a command for collections works on, by the first letter of its name. Does not suspend.
RedisType CollectionTypeOf(const RedisCommand& command);
/// Answers HLEN, LLEN, SCARD, XLEN and ZCARD. Suspends.
Status TellSize(RedisCall& call);
/// Answers HSCAN, SSCAN and ZSCAN. Suspends.
Status ScanCollection(RedisCall& call);

/// Answers HGETALL, HKEYS, HVALS and SMEMBERS, as TellRows does. A missing key tells what an empty one would. Suspends.
Status TellCollection(RedisCall& call);

}  // namespace orrery
