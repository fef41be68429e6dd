#include "workloads/redis/command_grammar.h"

#include <algorithm>
#include <span>
#include <utility>

#include "api/limits.h"
#include "runtime/base/assert.h"

// A pattern is a list of words. In a word, `|` separates alternatives, of which one is drawn, and `,` separates the
// arguments of an alternative; an empty alternative has none. An argument is a literal or one of these:
//
//   $s $n $h $m $l $z $x   a key that usually holds a string, number, hash, set, list, sorted set or stream
//   $p                     likewise, a HyperLogLog
//   $k                     any key
//   $*                     a glob for all keys
//   %name                  a word of kArgumentClasses
//   @s @ms                 a time near the present, in seconds or milliseconds since 1970
//   _                      the empty string

namespace orrery {
namespace {

using namespace std::string_view_literals;

/// The first letter is the type.
constexpr std::string_view kKeyNames[] = {"s1", "s2", "n1", "h1", "m1", "m2", "l1", "l2", "z1", "z2", "x1", "p1", "p2"};
constexpr double kOtherTypeShare = 0.04;
constexpr double kRefillShare = 0.5;

constexpr std::pair<std::string_view, std::string_view> kArgumentClasses[] = {
    {"edge", "9223372036854775807|-9223372036854775808|9223372036854775808|1.5|x|_"},
    {"index", "0|0|1|2|3|-1|-1|-2|-4|100|-100|%edge"},
    {"count", "0|1|1|2|2|3|100|-1|%edge"},
    {"offset", "0|1|7|8|9|63|300|-1|%edge"},
    {"float", "0|1|2|3|-1|2.5|0.1|1e300|inf|-inf|nan|%edge"},
    {"member", "a|b|c|d|e|f|1|2|10|_|a\0b|\xff|%payload"sv},
    {"value", "%member|%member|41|-7|9223372036854775807|two\r\nlines|%long"},
    {"min", "-inf|-inf|0|1|(1|2.5|%float"},
    {"max", "+inf|+inf|2|3|(3|%float"},
    {"lexmin", "-|-|[a|(a|[c|[|+|x"},
    {"lexmax", "+|+|[c|(c|[f|-|x"},
    {"limit", "|LIMIT,%index,%count"},
    {"side", "LEFT|RIGHT"},
    {"wait", "0.001|0.001|0.01|0.01|-1|x"},
    {"seconds", "1|1|2|1000|0|-1|%edge"},
    {"ms", "1|20|100|300|1000|100000|0|%edge"},
    {"when", "||||NX|XX|GT|LT|NX,GT"},
    {"unit", "|BYTE|BIT"},
    {"field", "u1|u8|i8|i13|u63|i64|u64"},
    {"combine", "|WEIGHTS,%float,%float|AGGREGATE,MIN|AGGREGATE,MAX"},
    {"id", "0|1-1|2|2-1|3-0|5|18446744073709551615|x"},
    {"trim", "MAXLEN,%count|MAXLEN,~,1,LIMIT,1|MINID,%id"},
    {"sort", "|ALPHA|ALPHA,DESC|BY,nosort|ALPHA,GET,#"},
};

constexpr std::string_view kFills[] = {
    "SET $s %value",
    "SET $n 10",
    "HSET $h a 1 b %value c 2.5 %member %value %member %value",
    "SADD $m a b %member %member %member %member",
    "RPUSH $l a %member 2 a %member 1",
    "ZADD $z 1 a 2 b 2 c 3 %member -1 %member 2.5 %member",
    "XADD $x 1-1|2-*|3-*|5-* a %value",
};

constexpr std::string_view kAnywhere[] = {
    // Strings, counters and bits.
    "APPEND $s %value",
    "GET|GETDEL|STRLEN $s",
    "GETEX $s |PERSIST|PXAT,@ms|EXAT,@s",
    "GETRANGE|SUBSTR $s %index %index",
    "GETSET|SETNX $s %value",
    "MGET $s $k $n",
    "MSET|MSETNX $s %value $s|$k %value",
    "SET $s|$s|$k %value |NX|XX |GET |KEEPTTL|PXAT,@ms|EXAT,@s",
    "SETRANGE $s %offset %value",
    "LCS $s $s |LEN|IDX|IDX,MINMATCHLEN,%count,WITHMATCHLEN",
    "INCR|DECR $n|$n|$s",
    "INCRBY|DECRBY $n %index",
    "INCRBYFLOAT $n|$s %float",
    "BITCOUNT $s |%index,%index,%unit",
    "BITOP AND|OR|XOR|NOT $s $s |$n",
    "BITPOS $s 0|1 |%index|%index,%index,%unit",
    "GETBIT $s %offset",
    "SETBIT $s %offset 0|1|1|2",
    "BITFIELD $s |OVERFLOW,SAT|OVERFLOW,FAIL SET|INCRBY %field %offset %index |GET,%field,#1",
    "BITFIELD_RO $s GET %field %offset",
    // HyperLogLog.
    "PFADD $p |%member|%member,%value",
    "PFCOUNT|PFMERGE $p |$p|$p,$k",
    // Keys.
    "COPY $h,$k|$m,$m|$l,$l|$z,$z|$x,$x|$s,$s |REPLACE |DB,%other",
    "DEL|UNLINK $k |$k",
    "EXISTS|TOUCH $k $k",
    "EXPIREAT $k @s %when",
    "PEXPIREAT $k @ms %when",
    "EXPIRETIME|PEXPIRETIME|PERSIST|TYPE $k",
    "KEYS $*",
    "MEMORY USAGE $k |SAMPLES,%count",
    "MOVE $k %other|%other|16",
    "RENAME|RENAMENX $s,$s|$m,$m|$l,$l|$z,$z|$k,$k",
    "SORT $l|$m|$z %sort %limit |STORE,$l",
    "SORT_RO $l|$m|$z %sort %limit",
    // Hashes.
    "HDEL|HMGET $h %member |%member",
    "HEXISTS|HGET|HSTRLEN $h %member",
    "HGETALL|HKEYS|HVALS|HLEN $h",
    "HINCRBY $h %member %index",
    "HINCRBYFLOAT $h %member %float",
    "HSET|HMSET $h %member %value |%member,%value",
    "HSETNX $h %member %value",
    "HRANDFIELD $h |%index|%index,WITHVALUES",
    // Sets.
    "SADD|SREM|SMISMEMBER $m %member |%member",
    "SCARD|SMEMBERS $m",
    "SDIFF|SINTER|SUNION $m |$m",
    "SDIFFSTORE|SINTERSTORE|SUNIONSTORE $m $m |$m",
    "SINTERCARD 2 $m $m |LIMIT,%count",
    "SISMEMBER $m %member",
    "SMOVE $m $m %member",
    "SPOP $m 0|100|-1",
    "SRANDMEMBER $m |%index",
    // Lists.
    "LPUSH|RPUSH|LPUSHX|RPUSHX $l %member |%value",
    "LPOP|RPOP $l |%count",
    "BLPOP|BRPOP $l |$l %wait",
    "LMOVE $l $l %side %side",
    "BLMOVE $l $l %side %side %wait",
    "RPOPLPUSH $l $l",
    "BRPOPLPUSH $l $l %wait",
    "LMPOP|BLMPOP,%wait 2 $l $l %side |COUNT,%count",
    "LINDEX $l %index",
    "LINSERT $l BEFORE|AFTER %member %value",
    "LLEN $l",
    "LPOS $l a|%member |RANK,%index |COUNT,%count |MAXLEN,%count",
    "LRANGE|LTRIM $l %index %index",
    "LREM|LSET $l %index a|%member",
    // Sorted sets.
    "ZADD $z ||NX|XX|GT|LT |CH|INCR %float %member",
    "ZINCRBY $z %float %member",
    "ZCARD $z",
    "ZREM|ZMSCORE $z %member |%member",
    "ZSCORE $z %member",
    "ZRANK|ZREVRANK $z %member |WITHSCORE",
    "ZPOPMIN|ZPOPMAX $z |%count",
    "BZPOPMIN|BZPOPMAX $z |$z %wait",
    "ZMPOP|BZMPOP,%wait 2 $z $z MIN|MAX |COUNT,%count",
    "ZCOUNT|ZREMRANGEBYSCORE $z %min %max",
    "ZLEXCOUNT|ZREMRANGEBYLEX $z %lexmin %lexmax",
    "ZREMRANGEBYRANK $z %index %index",
    "ZRANGE|ZRANGESTORE,$z $z %index,%index|%min,%max,BYSCORE,%limit|%lexmax,%lexmin,BYLEX,REV",
    "ZRANGE|ZREVRANGE $z %index %index |WITHSCORES",
    "ZRANGEBYSCORE,$z,%min,%max|ZREVRANGEBYSCORE,$z,%max,%min |WITHSCORES %limit",
    "ZRANGEBYLEX,$z,%lexmin,%lexmax|ZREVRANGEBYLEX,$z,%lexmax,%lexmin %limit",
    "ZDIFF 2 $z $z|$m |WITHSCORES",
    "ZDIFFSTORE $z 2 $z $z|$m",
    "ZINTER|ZUNION 2 $z $z|$m %combine |WITHSCORES",
    "ZINTERSTORE|ZUNIONSTORE $z 2 $z $z|$m %combine",
    "ZINTERCARD 2 $z $z|$m |LIMIT,%count",
    "ZRANDMEMBER $z |%index|%index,WITHSCORES",
    // Streams.
    "XADD $x |NOMKSTREAM ||%trim %id|5-* %member %value",
    "XDEL $x %id |%id",
    "XLEN $x",
    "XRANGE,$x,-,+|XRANGE,$x,(1-1,%id|XREVRANGE,$x,+,%id |COUNT,%count",
    "XREAD |COUNT,%count |BLOCK,5 STREAMS $x 0|$|%id",
    "XTRIM $x %trim",
    // The server.
    "ECHO,%value|PING|PING,%value|CONFIG,GET,max*|COMMAND,COUNT|COMMAND,INFO,get,x|COMMAND,GETKEYS,MSET,a,1,b,2",
};

/// Their reply or effect depends on the exact time.
constexpr std::string_view kInTransactions[] = {
    "SET $s %value EX,%seconds|PX,%ms |NX|GET",
    "SETEX $s %seconds %value",
    "PSETEX $s %ms %value",
    "GETEX $s EX,%seconds|PX,%ms",
    "EXPIRE $k %seconds %when",
    "PEXPIRE $k %ms %when",
    "TTL|PTTL $k",
    "XADD $x ||%trim * %member %value",
    "TIME",
};

/// The server chooses its effect.
constexpr std::string_view kAlone = "SPOP $m";

constexpr std::string_view kScans[] = {
    "SCAN 0 COUNT 5|10|40 MATCH $* ||TYPE,zset",
    "HSCAN $h 0 COUNT 1|2|3 |MATCH,[a-d]* |NOVALUES",
    "SSCAN $m 0 COUNT 1|2|3 |MATCH,[a-d]*",
    "ZSCAN $z 0 COUNT 1|2|3 |MATCH,[a-d]*",
};

std::vector<std::string_view> SplitAt(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (size_t end = 0; end != std::string_view::npos; text.remove_prefix(std::min(text.size(), end + 1))) {
    end = text.find(separator);
    parts.push_back(text.substr(0, end));
  }
  return parts;
}

std::string_view PickFrom(std::span<const std::string_view> choices, Random& random) {
  return choices[random.Below(choices.size())];
}

std::string_view ArgumentClass(std::string_view name) {
  for (const auto& [known, word] : kArgumentClasses) {
    if (known == name) return word;
  }
  ORRERY_UNREACHABLE("argument class");
}

}  // namespace

Bytes GlobOfPrefix(std::string_view prefix) {
  Bytes glob;
  for (const char byte : prefix) {
    if ("*?[]\\"sv.find(byte) != std::string_view::npos) glob += '\\';
    glob += byte;
  }
  return glob + '*';
}

CommandGrammar::CommandGrammar(Bytes prefix, uint64_t now_ms, Random& random)
    : prefix_(std::move(prefix)), now_ms_(now_ms), random_(random) {}

std::vector<Bytes> CommandGrammar::Keys(const Bytes& prefix) {
  std::vector<Bytes> keys;
  for (const std::string_view name : kKeyNames) keys.push_back(prefix + Bytes(name));
  return keys;
}

Bytes CommandGrammar::DrawKey(char type) {
  const bool any = type == 'k' || random_.Chance(kOtherTypeShare);
  while (true) {
    const std::string_view name = PickFrom(kKeyNames, random_);
    if (any || name.front() == type) return prefix_ + Bytes(name);
  }
}

void CommandGrammar::ExpandWord(std::string_view word, RedisWords& words) {
  constexpr size_t kLongValueBytes = 300;  // Too long to be stored inside a lock or a commit record.
  for (const std::string_view argument : SplitAt(PickFrom(SplitAt(word, '|'), random_), ',')) {
    if (argument.empty()) continue;
    if (argument == "_") {
      words.emplace_back();
    } else if (argument == "%long") {
      words.emplace_back(kLongValueBytes, 'v');
    } else if (argument == "%payload") {  // Too long for a row's key, and alike up to the last byte.
      words.push_back(Bytes(kKeyBytesMax, 'c') + std::to_string(random_.Below(3)));
    } else if (argument == "%other") {
      words.push_back(std::to_string(kOtherDatabase));
    } else if (argument.front() == '%') {
      ExpandWord(ArgumentClass(argument.substr(1)), words);
    } else if (argument.front() == '@') {
      const uint64_t time_ms = now_ms_ + random_.Below(2000);
      words.push_back(std::to_string(argument == "@s" ? time_ms / 1000 : time_ms));
    } else if (argument.front() == '$' && argument.size() == 2) {
      words.push_back(argument[1] == '*' ? GlobOfPrefix(prefix_) : DrawKey(argument[1]));
    } else {
      words.emplace_back(argument);
    }
  }
}

RedisWords CommandGrammar::Expand(std::string_view pattern) {
  RedisWords words;
  for (const std::string_view word : SplitAt(pattern, ' ')) ExpandWord(word, words);
  return words;
}

RedisWords CommandGrammar::DrawSingle() {
  return Expand(random_.Below(std::size(kAnywhere)) == 0 ? kAlone : PickFrom(kAnywhere, random_));
}

RedisCommands CommandGrammar::DrawTransaction() {
  RedisCommands commands;
  if (random_.Chance(kRefillShare)) {
    const RedisWords fill = Expand(PickFrom(kFills, random_));
    if (fill[0] != "XADD" || random_.Chance(kRefillShare)) commands.push_back({"DEL", fill[1]});
    commands.push_back(fill);
  }
  for (int64_t left = random_.Between(1, 6); left > 0; --left) {
    const size_t drawn = random_.Below(std::size(kAnywhere) + std::size(kInTransactions));
    commands.push_back(Expand(drawn < std::size(kAnywhere) ? kAnywhere[drawn] : PickFrom(kInTransactions, random_)));
  }
  return commands;
}

RedisCommands CommandGrammar::DrawPopulation() {
  RedisCommands commands;
  for (const std::string_view name : kKeyNames) {
    for (const std::string_view fill : kFills) {
      if (fill[fill.find('$') + 1] != name.front()) continue;
      commands.push_back(Expand(fill));
      commands.back()[1] = prefix_ + Bytes(name);
    }
  }
  return commands;
}

RedisCommands CommandGrammar::DrawFlush(uint32_t database) {
  RedisCommands commands = {{"SELECT", std::to_string(kScratchDatabase)}, Expand("FLUSHDB |SYNC|ASYNC")};
  for (uint64_t left = random_.Below(4); left > 0; --left) commands.push_back(Expand(PickFrom(kFills, random_)));
  for (const std::string_view pattern : {"DBSIZE", "RANDOMKEY", "KEYS *|*1"}) commands.push_back(Expand(pattern));
  commands.push_back({"SELECT", std::to_string(database)});
  return commands;
}

RedisWords CommandGrammar::DrawScan() {
  return Expand(PickFrom(kScans, random_));
}

RedisWords CommandGrammar::DrawChangeOf(const RedisWords& scan) {
  if (scan[0] == "SCAN") return Expand("DEL,$k|SADD,$m,%member|ZADD,$z,1,%member");
  RedisWords words = Expand(scan[0] == "HSCAN"   ? "HSET,$h,%member,%value|HDEL,$h,%member"
                            : scan[0] == "SSCAN" ? "SADD,$m,%member|SREM,$m,%member|SUNIONSTORE,$m,$m,$m"
                                                 : "ZADD,$z,%float,%member|ZREM,$z,%member|ZUNIONSTORE,$z,2,$z,$z");
  words[1] = scan[1];
  return words;
}

}  // namespace orrery
