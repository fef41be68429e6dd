#include <algorithm>
#include <cstdlib>
#include <limits>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/list.h"

// Lists: see list.h.

namespace orrery {
namespace {

using Elements = std::vector<Bytes>;
using List = RedisList;

/// LPUSH, RPUSH, LPUSHX and RPUSHX.
Status Push(RedisCall& call) {
  const bool only_old = call.command.name.ends_with('x');
  const bool left = call.command.name.starts_with('l');
  ORRERY_ASSIGN_OR_RETURN(List list, List::FindOrMake(call, 1));
  if (only_old && list.size() == 0) return call.ReplyInteger(0);
  for (size_t i = 2; i < call.size(); ++i) ORRERY_RETURN_IF_ERROR(list.Push(left, call[i]));
  call.reply.Integer(list.size());
  return list.Save();
}

/// LPOP and RPOP.
Status Pop(RedisCall& call) {
  if (call.size() > 3) return RedisWrongCount(call.command);
  const bool left = call.command.name == "lpop";
  ORRERY_ASSIGN_OR_RETURN(const int64_t count, ParsePopCount(call));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  if (!list) {
    call.size() == 3 ? call.reply.NullArray() : call.reply.Null();
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(Elements popped, list->Pop(left, std::min(count, list->size())));
  const TrashOnExit free_popped(call.trash(), popped);
  if (call.size() == 3) call.reply.Array(popped.size());
  for (const Bytes& element : popped) call.reply.Bulk(element);
  return popped.empty() ? Status::Ok() : list->Save();
}

Status Range(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t first, RequireInteger(call[2]));
  ORRERY_ASSIGN_OR_RETURN(const int64_t last, RequireInteger(call[3]));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  ORRERY_ASSIGN_OR_RETURN(RedisSelection selection,
                          list ? list->Select(SliceOf(first, last, list->size())) : RedisSelection());
  return TellRows(
      call, std::move(selection), [&call](uint64_t count) { call.reply.Array(count); },
      [&call](const KeyValue& row) { call.reply.Bulk(row.value); });
}

/// nullopt: the list has none there.
std::optional<int64_t> IndexIn(const List& list, int64_t index) {
  if (index < 0) index += list.size();
  return index >= 0 && index < list.size() ? std::optional(index) : std::nullopt;
}

Status At(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t wanted, RequireInteger(call[2]));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  const std::optional<int64_t> index = list ? IndexIn(*list, wanted) : std::nullopt;
  if (!index) return call.ReplyNull();
  ORRERY_ASSIGN_OR_RETURN(const Bytes element, list->At(*index));
  return call.ReplyBulk(element);
}

Status Set(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t wanted, RequireInteger(call[2]));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  if (!list) return RedisError("ERR no such key");
  const std::optional<int64_t> index = IndexIn(*list, wanted);
  if (!index) return RedisError("ERR index out of range");
  ORRERY_RETURN_IF_ERROR(list->Set(*index, call[3]));
  call.reply.Ok();
  return list->Save();
}

Status Trim(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t first, RequireInteger(call[2]));
  ORRERY_ASSIGN_OR_RETURN(const int64_t last, RequireInteger(call[3]));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  call.reply.Ok();
  if (!list) return Status::Ok();
  const Slice slice = SliceOf(first, last, list->size());
  if (slice.size() == list->size()) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(list->Trim(slice));
  return list->Save();
}

Status Remove(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t count, RequireInteger(call[2]));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  std::vector<List::Spot> spots;
  const TrashOnExit free_spots(call.trash(), spots);
  // From the end if the count is negative; all if it is zero.
  const uint64_t wanted = count < 0 ? -static_cast<uint64_t>(count) : static_cast<uint64_t>(count);
  const auto keep = [&](List::Spot spot) -> Result<bool> {
    PushInSlices(spots, std::move(spot));
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(spots.size() * kRedisRowOverheadBytes));
    return spots.size() != wanted;
  };
  if (list) ORRERY_RETURN_IF_ERROR(list->Search(call[3], count >= 0, list->size(), keep));
  call.reply.Integer(static_cast<int64_t>(spots.size()));
  if (spots.empty()) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(list->Erase(spots));
  return list->Save();
}

Status Insert(RedisCall& call) {
  const bool before = IsWord(call[2], "BEFORE");
  if (!before && !IsWord(call[2], "AFTER")) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  if (!list) return call.ReplyInteger(0);
  std::optional<int64_t> pivot;
  ORRERY_RETURN_IF_ERROR(list->Search(call[3], true, list->size(), [&pivot](const List::Spot& spot) {
    pivot = spot.index;
    return false;
  }));
  if (!pivot) return call.ReplyInteger(-1);
  ORRERY_RETURN_IF_ERROR(list->Insert(*pivot + (before ? 0 : 1), call[4]));
  call.reply.Integer(list->size());
  return list->Save();
}

/// Takes an element off a list and puts it on another or the same. Where there is none, commands that block wait.
Status MoveOne(RedisCall& call, bool from_left, bool to_left) {
  std::optional<Duration> patience;
  if ((call.command.flags & kRedisBlocks) != 0) {
    ORRERY_ASSIGN_OR_RETURN(patience, ParseTimeout(call.words.back()));
  }
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> source, List::Find(call, 1));
  // The target's type counts also where nothing moves, but not for a source that is not there.
  if (!source) {
    call.reply.Null();
    call.waits = patience;
    return Status::Ok();
  }
  ORRERY_RETURN_IF_ERROR(List::Find(call, 2).status());
  ORRERY_ASSIGN_OR_RETURN(const Elements moved, source->Pop(from_left, 1));
  call.reply.Bulk(moved.front());
  if (call[1] == call[2]) {
    // Saved in between, a list of one element would be deleted, and its expiry with it.
    ORRERY_RETURN_IF_ERROR(source->Push(to_left, moved.front()));
    return source->Save();
  }
  ORRERY_RETURN_IF_ERROR(source->Save());
  ORRERY_ASSIGN_OR_RETURN(List target, List::FindOrMake(call, 2));
  ORRERY_RETURN_IF_ERROR(target.Push(to_left, moved.front()));
  return target.Save();
}

/// LEFT or RIGHT.
std::optional<bool> IsLeft(ByteView word) {
  if (IsWord(word, "LEFT")) return true;
  return IsWord(word, "RIGHT") ? std::optional(false) : std::nullopt;
}

/// LMOVE and BLMOVE.
Status Move(RedisCall& call) {
  const std::optional<bool> from_left = IsLeft(call[3]);
  const std::optional<bool> to_left = IsLeft(call[4]);
  return from_left && to_left ? MoveOne(call, *from_left, *to_left) : RedisSyntaxError();
}

/// RPOPLPUSH and BRPOPLPUSH.
Status PopAndPush(RedisCall& call) {
  return MoveOne(call, false, true);
}

/// BLPOP, BRPOP, LMPOP and BLMPOP: from the first list that has something.
Status PopMany(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisPopMany asked, ParsePopMany(call, "LEFT", "RIGHT"));
  for (size_t i = asked.keys.begin; i < asked.keys.end; ++i) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, i));
    if (!list) continue;
    ORRERY_ASSIGN_OR_RETURN(Elements popped, list->Pop(asked.lowest, std::min(asked.count, list->size())));
    const TrashOnExit free_popped(call.trash(), popped);
    if (call.consumer != nullptr && !asked.is_counted) {
      ORRERY_RETURN_IF_ERROR(call.consumer->Record(call, i, asked.lowest, popped.front()));
    }
    call.reply.Array(2);
    call.reply.Bulk(call[i]);
    if (asked.is_counted) call.reply.Array(popped.size());
    for (const Bytes& element : popped) call.reply.Bulk(element);
    return list->Save();
  }
  call.reply.NullArray();
  call.waits = asked.patience;
  return Status::Ok();
}

/// What stands behind LPOS' key and element.
struct Search {
  int64_t rank = 1;              ///< The first match to be told; negative: from the end.
  std::optional<int64_t> count;  ///< 0: all.
  int64_t compared_max = 0;      ///< 0: all.
};

Result<Search> ParseSearch(const RedisCall& call) {
  Search search;
  for (size_t i = 3; i < call.size(); i += 2) {
    if (i + 1 == call.size()) return RedisSyntaxError();
    if (IsWord(call[i], "RANK")) {
      ORRERY_ASSIGN_OR_RETURN(search.rank, RequireInteger(call[i + 1]));
      if (search.rank == std::numeric_limits<int64_t>::min()) return RedisError("ERR value is out of range");
      if (search.rank == 0) {
        return RedisError(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
            "or use negative to start from the end of the list");
      }
    } else if (IsWord(call[i], "COUNT")) {
      ORRERY_ASSIGN_OR_RETURN(search.count, RequireAtLeast(0, call[i + 1], "ERR COUNT can't be negative"));
    } else if (IsWord(call[i], "MAXLEN")) {
      ORRERY_ASSIGN_OR_RETURN(search.compared_max, RequireAtLeast(0, call[i + 1], "ERR MAXLEN can't be negative"));
    } else {
      return RedisSyntaxError();
    }
  }
  return search;
}

/// LPOS.
Status Locate(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Search search, ParseSearch(call));
  ORRERY_ASSIGN_OR_RETURN(std::optional<List> list, List::Find(call, 1));
  std::vector<int64_t> found;
  int64_t passed = std::abs(search.rank) - 1;
  const auto keep = [&](const List::Spot& spot) {
    if (passed-- > 0) return true;
    PushInSlices(found, spot.index);
    return static_cast<int64_t>(found.size()) != search.count.value_or(1);
  };
  const int64_t compared = search.compared_max == 0 ? INT64_MAX : search.compared_max;
  if (list) ORRERY_RETURN_IF_ERROR(list->Search(call[2], search.rank > 0, compared, keep));
  if (!search.count) return found.empty() ? call.ReplyNull() : call.ReplyInteger(found.front());
  call.reply.Array(found.size());
  for (const int64_t index : found) call.reply.Integer(index);
  return Status::Ok();
}

constexpr uint32_t kWaits = kRedisWrites | kRedisBlocks;
constexpr uint32_t kPushes = kRedisWrites | kRedisPushes;

constexpr RedisCommand kCommands[] = {
    {"blmove", 6, kWaits | kRedisPushes, Move, 1, 2, 1},
    {"blmpop", -5, kWaits, PopMany, 0, 0, 0, 2},
    {"blpop", -3, kWaits | kRedisRedelivers, PopMany, 1, -2, 1},
    {"brpop", -3, kWaits | kRedisRedelivers, PopMany, 1, -2, 1},
    {"brpoplpush", 4, kWaits | kRedisPushes, PopAndPush, 1, 2, 1},
    {"lindex", 3, kRedisReads, At, 1, 1, 1},
    {"linsert", 5, kRedisWrites, Insert, 1, 1, 1},
    {"llen", 2, kRedisReads | kRedisRecords, TellSize, 1, 1, 1},
    {"lmove", 5, kPushes, Move, 1, 2, 1},
    {"lmpop", -4, kRedisWrites, PopMany, 0, 0, 0, 1},
    {"lpop", -2, kRedisWrites | kRedisRecords | kRedisPops, Pop, 1, 1, 1},
    {"lpos", -3, kRedisReads, Locate, 1, 1, 1},
    {"lpush", -3, kPushes | kRedisRecords, Push, 1, 1, 1},
    {"lpushx", -3, kPushes | kRedisRecords, Push, 1, 1, 1},
    {"lrange", 4, kRedisReads, Range, 1, 1, 1},
    {"lrem", 4, kRedisWrites, Remove, 1, 1, 1},
    {"lset", 4, kRedisWrites, Set, 1, 1, 1},
    {"ltrim", 4, kRedisWrites, Trim, 1, 1, 1},
    {"rpop", -2, kRedisWrites | kRedisRecords | kRedisPops, Pop, 1, 1, 1},
    {"rpoplpush", 3, kPushes, PopAndPush, 1, 2, 1},
    {"rpush", -3, kPushes | kRedisRecords, Push, 1, 1, 1},
    {"rpushx", -3, kPushes | kRedisRecords, Push, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisListCommands() {
  return kCommands;
}

}  // namespace orrery
