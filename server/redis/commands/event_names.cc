#include "server/redis/commands/event_names.h"

#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/event_setting.h"

// A command's events follow from its name and from the records that it has written, so no command knows of them.

namespace orrery {
namespace {

using RecordWrite = RedisTransaction::RecordWrite;

enum class EventStyle : uint8_t {
  kChanges,        ///< The event, and then "del" if the key is gone.
  kStores,         ///< The event, or "del" instead if the key is gone.
  kSets,           ///< The event, and then "expire" if it has set a TTL.
  kRenames,        ///< NAME_from for the key that is gone, and NAME_to for the other.
  kMoves,          ///< An element from the first key to the second.
  kExpiresFields,  ///< As kChanges: "hexpire", or "hdel" for a time that has passed.
  kSilent,
};

struct EventRule {
  std::string_view commands;  ///< Each between spaces.
  char kind;
  EventStyle style = EventStyle::kChanges;
  std::string_view name = {};  ///< Empty: as EventName says.
};

constexpr EventRule kEventRules[] = {
    {" set setex psetex ", '$', EventStyle::kSets, "set"},
    {" setnx getset mset msetnx bitop ", '$', EventStyle::kStores, "set"},
    {" incr decr incrby decrby ", '$', EventStyle::kChanges, "incrby"},
    {" incrbyfloat append setrange ", '$'},
    {" setbit bitfield ", '$', EventStyle::kChanges, "setbit"},
    {" pfadd pfmerge ", '$', EventStyle::kChanges, "pfadd"},
    {" del unlink getdel expire pexpire expireat pexpireat persist getex ", 'g', EventStyle::kStores},
    {" rename renamenx ", 'g', EventStyle::kRenames, "rename"},
    {" move copy ", 'g', EventStyle::kRenames},
    {" hset hsetnx hmset ", 'h', EventStyle::kChanges, "hset"},
    {" hdel hincrby hincrbyfloat hpersist ", 'h'},
    {" hexpire hpexpire hexpireat hpexpireat ", 'h', EventStyle::kExpiresFields},
    {" lpush lpushx ", 'l', EventStyle::kChanges, "lpush"},
    {" rpush rpushx ", 'l', EventStyle::kChanges, "rpush"},
    {" lpop rpop blpop brpop lmpop blmpop linsert lset lrem ltrim ", 'l'},
    {" lmove blmove rpoplpush brpoplpush ", 'l', EventStyle::kMoves},
    {" sort ", 'l', EventStyle::kStores, "sortstore"},
    {" sadd srem spop ", 's'},
    {" smove ", 's', EventStyle::kMoves},
    {" sinterstore sunionstore sdiffstore ", 's', EventStyle::kStores},
    {" zadd zrem zremrangebyscore zremrangebyrank zremrangebylex zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop ", 'z'},
    {" zincrby ", 'z', EventStyle::kChanges, "zincr"},
    {" zinterstore zunionstore zdiffstore zrangestore ", 'z', EventStyle::kStores},
    {" geoadd ", 'z', EventStyle::kChanges, "zadd"},
    {" georadius georadiusbymember ", 'z', EventStyle::kStores, "georadiusstore"},
    {" geosearchstore ", 'z', EventStyle::kStores},
    {" restore ", 'g', EventStyle::kStores, "restore"},
    {" xadd xdel xtrim xsetid xgroup ", 't'},
    {" flushall flushdb xack xclaim xautoclaim xreadgroup eval evalsha fcall ", 'g', EventStyle::kSilent},
};

const EventRule* FindEventRule(const RedisCommand& command) {
  const std::string word = " " + std::string(command.name) + " ";
  const auto* rule = std::ranges::find_if(
      kEventRules, [&word](const EventRule& each) { return each.commands.find(word) != std::string_view::npos; });
  return rule == std::end(kEventRules) ? nullptr : rule;
}

/// Among the first options of SET or ZADD, which begin at word `first`.
bool HasLeadingOption(const RedisCall& call, size_t first, std::string_view option) {
  constexpr std::string_view kOthers[] = {"NX", "XX", "GT", "LT", "CH", "GET"};
  const auto is_other = [&](const Bytes& word) {
    YieldAfterWork();
    return std::ranges::any_of(kOthers, [&word](std::string_view other) { return IsWord(word, other); });
  };
  const auto found = std::find_if_not(call.words.begin() + static_cast<ptrdiff_t>(first), call.words.end(), is_other);
  return found != call.words.end() && IsWord(*found, option);
}

/// Requires: the command has succeeded, so its words are valid.
std::string EventName(const RedisCall& call, const EventRule& rule, const RecordWrite& write) {
  std::string_view command = call.command.name;
  if (!rule.name.empty()) return std::string(rule.name);
  if (rule.kind == kRedisGenericEvent && rule.style == EventStyle::kStores) return write.expires ? "expire" : "persist";
  if (rule.style == EventStyle::kExpiresFields) return call.has_deleted_fields ? "hdel" : "hexpire";
  if (command == "xgroup") return "xgroup-" + ToLower(call[1]);
  if (command == "zadd" && HasLeadingOption(call, 2, "INCR")) return "zincr";
  if ((call.command.flags & kRedisBlocks) != 0) command.remove_prefix(1);
  if (!command.ends_with("mpop")) return std::string(command);
  const std::string end = ToLower(call[call.command.KeysIn(call.words).back() + 1]);
  return command == "zmpop" ? "zpop" + end : end.front() + std::string("pop");
}

class EventWriter {
 public:
  EventWriter(RedisCall& call, const EventRule& rule, RedisEventFlags flags)
      : call_(call), rule_(rule), flags_(flags) {}

  void WriteAll(std::vector<RecordWrite>& writes) {
    if (writes.empty()) return;
    if (rule_.style == EventStyle::kMoves) return Move(writes);
    if (rule_.style == EventStyle::kRenames && writes.back().is_removal) std::swap(writes.front(), writes.back());
    for (const RecordWrite& write : writes) Write(write);
  }

 private:
  void Add(const RecordWrite& write, char kind, std::string name) {
    if (flags_.Announces(kind)) call_.transaction.AddEvent(write.place, kind, std::move(name));
  }
  void Change(const RecordWrite& write, std::string name) {
    if (!write.is_removal || (rule_.style != EventStyle::kStores && rule_.style != EventStyle::kSets)) {
      Add(write, rule_.kind, std::move(name));
    }
    if (write.is_removal) Add(write, kRedisGenericEvent, "del");
  }
  void Write(const RecordWrite& write) {
    YieldAfterWork(WorkOfBytes(write.place.size()));
    const std::string name = EventName(call_, rule_, write);
    if (rule_.style == EventStyle::kRenames) return Add(write, rule_.kind, name + (write.is_removal ? "_from" : "_to"));
    Change(write, name);
    if (rule_.style == EventStyle::kSets && write.expires && !HasLeadingOption(call_, 3, "KEEPTTL")) {
      Add(write, kRedisGenericEvent, "expire");
    }
  }
  void Move(const std::vector<RecordWrite>& writes) {
    const auto source = std::ranges::find(writes, call_.Place(1), &RecordWrite::place);
    const auto target = std::ranges::find(writes, call_.Place(2), &RecordWrite::place);
    const bool is_list = rule_.kind == 'l';
    const bool has_sides = call_.command.name.ends_with("lmove");
    if (is_list && target != writes.end()) Change(*target, !has_sides || IsWord(call_[4], "LEFT") ? "lpush" : "rpush");
    const char* const popped = has_sides && IsWord(call_[3], "LEFT") ? "lpop" : "rpop";
    if (source != writes.end()) Change(*source, is_list ? popped : "srem");
    if (!is_list && target != writes.end()) Change(*target, "sadd");
  }

  RedisCall& call_;
  const EventRule& rule_;
  const RedisEventFlags flags_;
};

}  // namespace

bool HasRedisEventRule(const RedisCommand& command) {
  return FindEventRule(command) != nullptr;
}

Status RunWithRedisEvents(RedisCall& call) {
  const bool writes = (call.command.flags & kRedisWrites) != 0 && call.shared.events != nullptr;
  const RedisEventFlags flags = writes ? call.shared.events->ForWriter() : RedisEventFlags();
  const EventRule* const rule = flags.announces_any() ? FindEventRule(call.command) : nullptr;
  if (rule == nullptr || rule->style == EventStyle::kSilent) return call.command.run(call);
  RedisTransaction::RecordTrace trace(call.transaction);
  const size_t before = call.transaction.Save();
  ORRERY_RETURN_IF_ERROR(call.command.run(call));
  // A stream's groups change without its record.
  if (call.command.name == "xgroup" && call.transaction.Save() != before) trace.writes = {{.place = call.Place(2)}};
  EventWriter(call, *rule, flags).WriteAll(trace.writes);
  return Status::Ok();
}

}  // namespace orrery
