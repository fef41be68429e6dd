#pragma once

#include <optional>
#include <vector>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/collection.h"
#include "server/redis/commands/long_reply.h"

namespace orrery {

/// A list that one command works on: a row for each element, in the order of their positions. Those of a *dense* list
/// are numbers in a row, so that an index is found by addition. A change far from both ends makes a list *sparse*:
/// numbers may be missing, fractions may follow them, and a RedisRankIndex finds an index.
class RedisList {
 public:
  using Elements = std::vector<Bytes>;
  /// An element that a walk has met.
  struct Spot {
    int64_t index = 0;
    Bytes position = {};
  };

  /// As RedisCollection's. All functions but size() suspend.
  static Result<std::optional<RedisList>> Find(RedisCall& call, size_t index);
  static Result<RedisList> FindOrMake(RedisCall& call, size_t index);
  static Result<RedisList> Replace(RedisCall& call, const Bytes& place);

  int64_t size() const { return static_cast<int64_t>(size_); }

  /// Requires: there is such an index. Likewise below.
  Result<Bytes> At(int64_t index);
  Status Set(int64_t index, Bytes element);
  Result<Elements> Range(const Slice& slice);
  /// The rows of the same elements.
  Result<RedisSelection> Select(const Slice& slice);
  /// Compares at most `limit` elements from one end on, and shows `found` those that equal `wanted`, for as long as it
  /// returns true.
  Status Search(ByteView wanted, bool from_left, int64_t limit, FunctionRef<Result<bool>(Spot)> found);

  Status Push(bool left, Bytes element);
  /// Takes so many off one end, in this order. Requires: at most size().
  Result<Elements> Pop(bool left, int64_t count);
  /// Keeps only a part.
  Status Trim(const Slice& slice);
  /// `spots`: of one search.
  Status Erase(const std::vector<Spot>& spots);
  /// It gets this index, from 0 to size().
  Status Insert(int64_t index, Bytes element);
  /// The last step of a change.
  Status Save();

 private:
  RedisList(RedisCall& call, RedisCollection rows);
  /// All rows.
  RedisRange Bounds(bool from_left) const;
  Result<Bytes> PositionOf(int64_t index);
  /// As Pop. Null `taken`: they are not read.
  Status Take(bool left, int64_t count, Elements* taken);
  /// Whether a change had better move so many elements than make or keep the list sparse.
  bool PaysToMove(int64_t count) const;
  Status MakeSparse();
  /// Both keep the index and the size.
  Status PutNew(const Bytes& position, Bytes element);
  Status EraseAt(const Bytes& position);

  RedisCall* call_;
  RedisCollection rows_;
  uint64_t size_;
  /// The whole numbers of all positions lie from `first_` up to `end_`.
  uint64_t first_;
  uint64_t end_;
  std::optional<RedisRankIndex> index_;  ///< Nothing: it is dense.
};

}  // namespace orrery
