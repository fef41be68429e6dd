#include <algorithm>
#include <set>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/collection.h"
#include "server/redis/commands/collections/random_members.h"
#include "server/redis/commands/shared.h"

// Sets: a row for each member.

namespace orrery {
namespace {

using Members = std::set<Bytes>;

Status Add(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection set, RedisCollection::FindOrMake(call, 1, RedisType::kSet));
  uint64_t added = 0;
  for (size_t first = 2; first < call.size();) {
    const std::vector<Bytes> members = call.Batch(first);
    first += members.size();
    ORRERY_ASSIGN_OR_RETURN(auto present, set.GetMany(members));
    for (const Bytes& member : members) {
      if (!present.try_emplace(member).second) continue;
      ORRERY_RETURN_IF_ERROR(set.Put(member, kRedisMember));
      ++added;
    }
  }
  call.reply.Integer(static_cast<int64_t>(added));
  return added == 0 ? Status::Ok() : set.SaveAdded(set.size() + added, added);
}

Status Remove(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> set, RedisCollection::Find(call, 1, RedisType::kSet));
  uint64_t removed = 0;
  for (size_t first = 2; set && first < call.size();) {
    const std::vector<Bytes> members = call.Batch(first);
    first += members.size();
    ORRERY_ASSIGN_OR_RETURN(const auto found, set->GetMany(members));
    for (const auto& [member, value] : found) ORRERY_RETURN_IF_ERROR(set->Erase(member));
    removed += found.size();
  }
  call.reply.Integer(static_cast<int64_t>(removed));
  return removed == 0 ? Status::Ok() : set->Save(set->size() - removed);
}

/// SISMEMBER and SMISMEMBER.
Status IsMember(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> set, RedisCollection::Find(call, 1, RedisType::kSet));
  if (call.command.name == "smismember") call.reply.Array(call.size() - 2);
  for (size_t first = 2; first < call.size();) {
    const std::vector<Bytes> asked = call.Batch(first);
    first += asked.size();
    std::map<Bytes, Bytes> found;
    if (set) {
      ORRERY_ASSIGN_OR_RETURN(found, set->GetMany(asked));
    }
    for (const Bytes& member : asked) call.reply.Integer(found.contains(member) ? 1 : 0);
  }
  return Status::Ok();
}

void Tell(RedisCall& call, const Members& members) {
  call.reply.Set(members.size());
  for (const Bytes& member : members) call.reply.Bulk(member);
}

Result<Members> MembersOf(RedisCall& call, const RedisCollection& set) {
  Members members;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, set.All());
  const TrashOnExit free_rows(call.trash(), rows);
  for (const KeyValue& row : rows) {
    members.insert(members.end(), set.MemberOf(row.key));
    YieldAfterWork(WorkOfBytes(row.key.size()));
  }
  return members;
}

Status Pop(RedisCall& call) {
  if (call.size() > 3) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const int64_t count, ParsePopCount(call));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> set, RedisCollection::Find(call, 1, RedisType::kSet));
  Members popped;
  const TrashOnExit free_popped(call.trash(), popped);
  if (set) {
    ORRERY_ASSIGN_OR_RETURN(RedisDrawnRows drawn, DrawRows(call, *set, static_cast<uint64_t>(count), false));
    const TrashOnExit free_rows(call.trash(), drawn.rows);
    for (const KeyValue& row : drawn.rows) {
      popped.insert(set->MemberOf(row.key));
      YieldAfterWork(WorkOfBytes(row.key.size()));
    }
  }
  if (call.size() == 3) {
    Tell(call, popped);
  } else {
    popped.empty() ? call.reply.Null() : call.reply.Bulk(*popped.begin());
  }
  if (popped.empty()) return Status::Ok();
  for (const Bytes& member : popped) ORRERY_RETURN_IF_ERROR(set->Erase(member));
  return set->Save(set->size() - popped.size());
}

Status Move(RedisCall& call) {
  const Bytes& member = call[3];
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> source, RedisCollection::Find(call, 1, RedisType::kSet));
  std::optional<Bytes> found;
  if (source) {
    ORRERY_RETURN_IF_ERROR(call.Find(2, RedisType::kSet).status());
    ORRERY_ASSIGN_OR_RETURN(found, source->Get(member));
  }
  call.reply.Integer(found ? 1 : 0);
  if (!found || call[1] == call[2]) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(source->Erase(member));
  ORRERY_RETURN_IF_ERROR(source->Save(source->size() - 1));
  ORRERY_ASSIGN_OR_RETURN(RedisCollection target, RedisCollection::FindOrMake(call, 2, RedisType::kSet));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> old, target.Get(member));
  if (old) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(target.Put(member, kRedisMember));
  return target.SaveAdded(target.size() + 1, 1);
}

enum class Operation : uint8_t { kIntersect, kUnite, kSubtract };

/// Keeps the members that are in `other`, or those that are not. It looks them up if that reads fewer rows.
Status Filter(RedisCall& call, const RedisCollection& other, bool keeps_common, Members& members) {
  constexpr uint64_t kRowsPerLookup = 2;
  Members present;
  const TrashOnExit free_present(call.trash(), present);
  if (other.size() <= members.size() * kRowsPerLookup) {
    ORRERY_ASSIGN_OR_RETURN(present, MembersOf(call, other));
  } else {
    for (auto next = members.begin(); next != members.end();) {
      std::vector<Bytes> asked;
      for (size_t bytes = 0; next != members.end() && asked.size() < kRedisRowsPerRead && bytes < kScanBytesMax;) {
        bytes += asked.emplace_back(*next++).size();
      }
      ORRERY_ASSIGN_OR_RETURN(const auto found, other.GetMany(asked));
      for (const auto& [member, value] : found) present.insert(present.end(), member);
    }
  }
  std::erase_if(members, [&](const Bytes& member) {
    YieldAfterWork();
    return present.contains(member) != keeps_common;
  });
  return Status::Ok();
}

/// Of the keys from word `first` on, up to the word `end`.
Result<Members> Combine(RedisCall& call, Operation operation, size_t first, size_t end) {
  std::vector<RedisCollection> sets;
  bool is_empty = false;
  for (size_t i = first; i < end; ++i) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> set, RedisCollection::Find(call, i, RedisType::kSet));
    is_empty |= !set && (operation == Operation::kIntersect || (operation == Operation::kSubtract && i == first));
    if (set) sets.push_back(*std::move(set));
  }
  if (is_empty || sets.empty()) return Members();
  if (operation == Operation::kIntersect) std::ranges::stable_sort(sets, {}, &RedisCollection::size);
  ORRERY_ASSIGN_OR_RETURN(Members result, MembersOf(call, sets.front()));
  const TrashOnExit free_result(call.trash(), result);
  size_t added_bytes = 0;
  for (size_t i = 1; i < sets.size(); ++i) {
    if (operation != Operation::kUnite) {
      ORRERY_RETURN_IF_ERROR(Filter(call, sets[i], operation == Operation::kIntersect, result));
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(Members other, MembersOf(call, sets[i]));
    const TrashOnExit free_other(call.trash(), other);
    while (!other.empty()) {
      const auto added = result.insert(other.extract(other.begin()));
      if (added.inserted) added_bytes += added.position->size();
      ORRERY_RETURN_IF_ERROR(call.transaction.Hold(added_bytes));
      YieldAfterWork(WorkOfBytes(added.position->size()));
    }
  }
  return result;
}

/// SINTER, SUNION and SDIFF.
template <Operation kOperation>
Status TellCombined(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(Members members, Combine(call, kOperation, 1, call.size()));
  const TrashOnExit free_members(call.trash(), members);
  Tell(call, members);
  return Status::Ok();
}

template <Operation kOperation>
Status StoreCombined(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(Members members, Combine(call, kOperation, 2, call.size()));
  const TrashOnExit free_members(call.trash(), members);
  ORRERY_ASSIGN_OR_RETURN(RedisCollection set, RedisCollection::Replace(call, call.Place(1), RedisType::kSet));
  call.reply.Integer(static_cast<int64_t>(members.size()));
  if (members.empty()) return Status::Ok();
  for (const Bytes& member : members) ORRERY_RETURN_IF_ERROR(set.Put(member, kRedisMember));
  return set.Save(members.size());
}

Status CountCommon(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t keys, RequireAtLeast(1, call[1], "ERR numkeys should be greater than 0"));
  const auto end = 2 + static_cast<uint64_t>(keys);
  if (end > call.size()) return RedisError("ERR Number of keys can't be greater than number of args");
  ORRERY_ASSIGN_OR_RETURN(const int64_t limit, ParseCountLimit(call, end));
  ORRERY_ASSIGN_OR_RETURN(Members members, Combine(call, Operation::kIntersect, 2, end));
  const TrashOnExit free_members(call.trash(), members);
  return call.ReplyInteger(std::min(limit, static_cast<int64_t>(members.size())));
}

constexpr RedisCommand kCommands[] = {
    {"sadd", -3, kRedisWrites | kRedisRecords | kRedisMembers, Add, 1, 1, 1},
    {"scard", 2, kRedisReads | kRedisRecords, TellSize, 1, 1, 1},
    {"sdiff", -2, kRedisReads, TellCombined<Operation::kSubtract>, 1, -1, 1},
    {"sdiffstore", -3, kRedisWrites, StoreCombined<Operation::kSubtract>, 1, -1, 1},
    {"sinter", -2, kRedisReads, TellCombined<Operation::kIntersect>, 1, -1, 1},
    {"sintercard", -3, kRedisReads, CountCommon, 0, 0, 0, 1},
    {"sinterstore", -3, kRedisWrites, StoreCombined<Operation::kIntersect>, 1, -1, 1},
    {"sismember", 3, kRedisReads | kRedisRecords | kRedisMembers, IsMember, 1, 1, 1},
    {"smembers", 2, kRedisReads, TellCollection, 1, 1, 1},
    {"smismember", -3, kRedisReads | kRedisRecords | kRedisMembers, IsMember, 1, 1, 1},
    {"smove", 4, kRedisWrites, Move, 1, 2, 1},
    {"spop", -2, kRedisWrites, Pop, 1, 1, 1},
    {"srem", -3, kRedisWrites | kRedisRecords | kRedisMembers, Remove, 1, 1, 1},
    {"sscan", -3, kRedisReads, ScanCollection, 1, 1, 1},
    {"sunion", -2, kRedisReads, TellCombined<Operation::kUnite>, 1, -1, 1},
    {"sunionstore", -3, kRedisWrites, StoreCombined<Operation::kUnite>, 1, -1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisSetCommands() {
  return kCommands;
}

}  // namespace orrery
