#include <algorithm>
#include <bit>
#include <cmath>
#include <set>

#include "server/redis/commands/collections/hash.h"
#include "server/redis/commands/collections/list.h"
#include "server/redis/commands/collections/sorted_set.h"
#include "server/redis/commands/dump/packs.h"
#include "server/redis/commands/dump/rdb.h"
#include "server/redis/commands/dump/stream_payload.h"

// RESTORE reads all encodings that Redis has written since release 5 for the types that we have, and Valkey's too.

namespace orrery {
namespace {

/// How the members of a collection lie in a payload.
struct RdbEncoding {
  RdbType code;
  RedisType type;
  std::optional<RdbPack> pack = {};  ///< Nothing: one by one, behind their number.
  bool has_nodes = false;            ///< Several packs, behind their number.
  bool has_expiries = false;
};

constexpr RdbEncoding kRdbEncodings[] = {
    {RdbType::kList, RedisType::kList},
    {RdbType::kListZiplist, RedisType::kList, RdbPack::kZiplist},
    {RdbType::kListOfZiplists, RedisType::kList, RdbPack::kZiplist, true},
    {RdbType::kListOfListpacks, RedisType::kList, RdbPack::kListpack, true},
    {RdbType::kSet, RedisType::kSet},
    {RdbType::kSetIntset, RedisType::kSet, RdbPack::kIntset},
    {RdbType::kSetListpack, RedisType::kSet, RdbPack::kListpack},
    {RdbType::kSortedSet, RedisType::kSortedSet},
    {RdbType::kSortedSetZiplist, RedisType::kSortedSet, RdbPack::kZiplist},
    {RdbType::kSortedSetListpack, RedisType::kSortedSet, RdbPack::kListpack},
    {RdbType::kHash, RedisType::kHash},
    {RdbType::kHashZiplist, RedisType::kHash, RdbPack::kZiplist},
    {RdbType::kHashListpack, RedisType::kHash, RdbPack::kListpack},
    {RdbType::kHashWithExpiries, RedisType::kHash, std::nullopt, false, true},
    {RdbType::kHashListpackWithExpiries, RedisType::kHash, RdbPack::kListpack, false, true},
    {RdbType::kValkeyHashWithExpiries, RedisType::kHash},
};

struct RdbMember {
  Bytes name = {};
  Bytes value = {};
  double score = 0;
  uint64_t expires_ms = 0;
};

/// Reads the members of one collection, and refuses what none can hold.
class RdbMemberReader {
 public:
  /// The arguments outlive it.
  RdbMemberReader(RedisCall& call, const RdbEncoding& encoding, RdbReader& in)
      : call_(call), encoding_(encoding), in_(in), free_names_(call.trash(), names_) {}

  Status ForEach(FunctionRef<Status(RdbMember& member)> add) {
    constexpr uint64_t kPlainNode = 1;
    const uint64_t first_ms = encoding_.has_expiries ? in_.Fixed64() : 0;
    for (uint64_t left = encoding_.pack && !encoding_.has_nodes ? 1 : in_.Length(); left > 0; --left) {
      const bool is_plain =
          !encoding_.pack || (encoding_.code == RdbType::kListOfListpacks && in_.Length() == kPlainNode);
      ORRERY_RETURN_IF_ERROR(is_plain ? ReadPlain(first_ms, add) : ReadPack(add));
    }
    return is_empty_ ? RedisBadPayload() : Status::Ok();
  }

 private:
  using Add = FunctionRef<Status(RdbMember&)>;

  Status ReadPlain(uint64_t first_ms, Add add) {
    RdbMember member;
    const uint64_t later = encoding_.has_expiries ? in_.Length() : 0;
    if (later != 0) member.expires_ms = first_ms + later - 1;
    ORRERY_ASSIGN_OR_RETURN(member.name, in_.String());
    if (encoding_.type == RedisType::kSortedSet) member.score = std::bit_cast<double>(in_.Fixed64());
    if (encoding_.type == RedisType::kHash) {
      ORRERY_ASSIGN_OR_RETURN(member.value, in_.String());
    }
    if (encoding_.code == RdbType::kValkeyHashWithExpiries) {
      // Valkey writes -1 for no expiry, and allows later times than we can store.
      const auto expires_ms = static_cast<int64_t>(in_.Fixed64());
      if (!in_.ok() || expires_ms < -1) return RedisBadPayload();
      if (expires_ms >= 0)
        member.expires_ms = std::clamp<uint64_t>(static_cast<uint64_t>(expires_ms), 1, kRedisFieldExpiryMax);
    }
    return Admit(member, add);
  }

  Status ReadPack(Add add) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes bytes, in_.String());
    RdbPackReader pack(*encoding_.pack, bytes);
    while (!pack.AtEnd()) {
      RdbMember member{.name = pack.Next()};
      if (encoding_.type == RedisType::kSortedSet) member.score = ParseDouble(pack.Next()).value_or(NAN);
      if (encoding_.type == RedisType::kHash) member.value = pack.Next();
      if (encoding_.has_expiries) member.expires_ms = static_cast<uint64_t>(pack.NextInteger());
      if (pack.ok()) ORRERY_RETURN_IF_ERROR(Admit(member, add));
    }
    return pack.ok() ? Status::Ok() : RedisBadPayload();
  }

  Status Admit(RdbMember& member, Add add) {
    if (std::isnan(member.score) || member.expires_ms > kRedisFieldExpiryMax) return RedisBadPayload();
    is_empty_ = false;
    if (encoding_.type != RedisType::kList) {
      if (!names_.insert(member.name).second) return RedisBadPayload();
      ORRERY_RETURN_IF_ERROR(call_.transaction.Hold(names_bytes_ += member.name.size() + kRedisRowOverheadBytes));
    }
    return add(member);
  }

  RedisCall& call_;
  const RdbEncoding& encoding_;
  RdbReader& in_;
  std::set<Bytes> names_;
  TrashOnExit<std::set<Bytes>> free_names_;
  size_t names_bytes_ = 0;
  bool is_empty_ = true;
};

Status RestoreList(RedisCall& call, RdbMemberReader& members) {
  ORRERY_ASSIGN_OR_RETURN(RedisList list, RedisList::FindOrMake(call, 1));
  ORRERY_RETURN_IF_ERROR(
      members.ForEach([&list](RdbMember& member) { return list.Push(false, std::move(member.name)); }));
  return list.Save();
}

Status RestoreSet(RedisCall& call, RdbMemberReader& members) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection set, RedisCollection::FindOrMake(call, 1, RedisType::kSet));
  uint64_t count = 0;
  ORRERY_RETURN_IF_ERROR(members.ForEach([&](RdbMember& member) {
    ++count;
    return set.Put(member.name, kRedisMember);
  }));
  return set.Save(count);
}

Status RestoreSortedSet(RedisCall& call, RdbMemberReader& members) {
  ORRERY_ASSIGN_OR_RETURN(RedisSortedSet set, RedisSortedSet::FindOrMake(call, 1));
  ORRERY_RETURN_IF_ERROR(
      members.ForEach([&set](RdbMember& member) { return set.Set(member.name, std::nullopt, member.score); }));
  return set.Save();
}

Status RestoreHash(RedisCall& call, RdbMemberReader& members) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::FindOrMake(call));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  ORRERY_RETURN_IF_ERROR(members.ForEach([&](RdbMember& member) {
    if (member.expires_ms != 0 && member.expires_ms <= now_ms) return Status::Ok();
    RedisHash::Field absent;
    return hash.Set(member.name, absent, std::move(member.value), member.expires_ms);
  }));
  return hash.Save();
}

/// Requires: the key does not exist.
Status RestoreValue(RedisCall& call, RdbReader& in) {
  const RdbType code = in.Type();
  if (code == RdbType::kString) {
    ORRERY_ASSIGN_OR_RETURN(Bytes value, in.String());
    return call.PutString(call.Place(1), {.value = std::move(value)});
  }
  constexpr RdbType kStreamTypes[] = {RdbType::kStream, RdbType::kStreamWithCounters, RdbType::kStreamWithActiveTimes,
                                      RdbType::kStreamWithProducers, RdbType::kStreamWithReleases};
  if (std::ranges::count(kStreamTypes, code) != 0 && !in.IsAmbiguous(code)) return RestoreRedisStream(call, code, in);
  if (code == RdbType::kArray && !in.IsAmbiguous(code))
    return RedisError("ERR Bad data format: arrays are not supported");
  const auto* encoding = std::ranges::find(kRdbEncodings, code, &RdbEncoding::code);
  if (encoding == std::end(kRdbEncodings) || in.IsAmbiguous(code)) {
    return RedisError("ERR Bad data format: the RDB type " + std::to_string(static_cast<int>(code)) +
                      " is not supported; copy the key with `orrery redis-import`");
  }
  RdbMemberReader members(call, *encoding, in);
  if (encoding->type == RedisType::kList) return RestoreList(call, members);
  if (encoding->type == RedisType::kSet) return RestoreSet(call, members);
  return encoding->type == RedisType::kHash ? RestoreHash(call, members) : RestoreSortedSet(call, members);
}

struct RestoreOptions {
  bool replaces = false;
  bool is_absolute = false;
};

/// IDLETIME and FREQ serve eviction, so they are only checked.
Result<RestoreOptions> ParseRestoreOptions(const RedisCall& call) {
  RestoreOptions options;
  std::optional<bool> by_frequency;
  for (size_t i = 4; i < call.size(); ++i) {
    const bool is_frequency = IsWord(call[i], "FREQ");
    if (IsWord(call[i], "REPLACE")) {
      options.replaces = true;
    } else if (IsWord(call[i], "ABSTTL")) {
      options.is_absolute = true;
    } else if ((is_frequency || IsWord(call[i], "IDLETIME")) && i + 1 < call.size() && by_frequency != !is_frequency) {
      by_frequency = is_frequency;
      ORRERY_ASSIGN_OR_RETURN(const int64_t number, RequireInteger(call[++i]));
      if (is_frequency && (number < 0 || number > 255))
        return RedisError("ERR Invalid FREQ value, must be >= 0 and <= 255");
      if (number < 0) return RedisError("ERR Invalid IDLETIME value, must be >= 0");
    } else {
      return RedisSyntaxError();
    }
  }
  return options;
}

Status RestoreKey(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RestoreOptions options, ParseRestoreOptions(call));
  const Bytes place = call.Place(1);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> old, call.transaction.Find(place));
  if (old && !options.replaces) return RedisError("BUSYKEY Target key name already exists.");
  if (ParseInteger(call[2]).value_or(0) < 0) return RedisError("ERR Invalid TTL value, must be >= 0");
  ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms,
                          call[2] == "0" ? uint64_t{0} : ParseMoment(call, {.absolute = options.is_absolute}, call[2]));
  ORRERY_ASSIGN_OR_RETURN(RdbReader in, RdbReader::Open(call[3], call.transaction));
  if (old) ORRERY_RETURN_IF_ERROR(call.transaction.Remove(place, *old));
  ORRERY_RETURN_IF_ERROR(RestoreValue(call, in));
  if (!in.ok() || !in.AtEnd()) return RedisBadPayload();
  call.reply.Ok();
  if (expires_ms == 0) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> made, call.transaction.Find(place));
  return made ? call.SetExpiry(*made, expires_ms) : Status::Ok();  // All fields of a hash may have expired.
}

constexpr RedisCommand kRestoreCommands[] = {{"restore", -4, kRedisWrites | kRedisPushes, RestoreKey, 1, 1, 1}};

}  // namespace

std::span<const RedisCommand> RedisRestoreCommands() {
  return kRestoreCommands;
}

}  // namespace orrery
