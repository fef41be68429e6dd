#include "workloads/redis/command_patterns.h"

#include "runtime/base/assert.h"

namespace orrery::command_patterns {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view kIntegers = "#integer";
constexpr std::string_view kFloats = "#float|#float|#integer";
/// The reference has no limit on the length of a row's key, so names as long as a key appear only among kOthers.
constexpr std::string_view kNames = "#text";
constexpr std::string_view kTexts = "#text|#text|#text|#text|#text|#edge";
constexpr std::string_view kScores = "%float|(0|(inf|(-inf|(";
constexpr std::string_view kLexBounds = "-|+|[|(|[\xff|x|_";
constexpr std::string_view kIds = "#id|#id|#id|#integer";
constexpr std::string_view kIdBounds =
    "-|+|(0-0|(18446744073709551615|(18446744073709551615-18446744073709551615|(|%id";

constexpr ArgumentClass kArgumentClasses[] = {
    {"any", "_|x|0|-1", kIntegers},
    {"index", "0|0|1|2|3|-1|-1|-2|-4|100|-100", kIntegers},
    {"count", "0|1|1|2|2|3|100", kIntegers},
    {"offset", "0|1|7|8|9|63|300", kIntegers},
    {"bit_field_offset", "%offset|%offset|#1", "#0|#-1|#9223372036854775807|#"},
    {"float", "0|1|2|3|-1|2.5|0.1", kFloats},
    {"text", "a|b|1", kTexts},
    {"member", "a|b|c|d|e|f|1|2|10|_|a\0b|#stem|#stem"sv, kTexts},
    {"members", "%member|%member,%member|%member,%member,%member,%member,%member,%member,%member", "a,a"},
    {"value", "%member|%member|41|-7|two\r\nlines|#long", kIntegers},
    {"glob", "*|[a-d]*|*a*a*|?", "[|[^|[a-|\\|%text"},
    {"min", "-inf|-inf|0|1|(1|2.5", kScores},
    {"max", "+inf|+inf|2|3|(3", kScores},
    {"lexmin", "-|-|[a|(a|[c", kLexBounds},
    {"lexmax", "+|+|[c|(c|[f", kLexBounds},
    {"limit", "|LIMIT,%index,%count", "LIMIT,%index,-1"},
    {"side", "LEFT|RIGHT", "left|UP"},
    {"seconds", "1|1|2|1000", kIntegers},
    {"ms", "1|2|5|20|100|300|1000|100000", kIntegers},
    {"at_s", "@s", kIntegers},
    {"at_ms", "@ms", kIntegers},
    {"when", "||||NX|XX|GT|LT", "NX,GT|XX,LT|GT,LT|%text"},
    {"unit", "|BYTE|BIT", "bit|%text"},
    {"field", "u8|i8|i13", "u1|i1|u63|i64|u64|i65|u0"},
    {"zsets", "1,$z|2,$z,$z|2,$z,$z|2,$z,$m|2,$m,$z", "3,$z,$m,$z"},
    {"combine", "|WEIGHTS,%float,%float|AGGREGATE,MIN|AGGREGATE,MAX", "WEIGHTS,%float,%float,AGGREGATE,SUM"},
    {"by", "||BY,nosort|BY,$s*|BY,$h*->a", "BY,$h*->|BY,_"},
    {"get", "||GET,#|GET,$s*|GET,$h*->b", "GET,$h*->|GET,_"},
    {"id", "1-1|2|2-1|3-0|5|5-1", kIds},
    {"next_id", "5-*|6-*|8-*", "0-*|18446744073709551615-*|-*"},
    {"first_id", "-|-|(1-1|%id", kIdBounds},
    {"last_id", "+|+|(5-0|%id", kIdBounds},
    {"trim", "MAXLEN,%count|MAXLEN,~,%count,LIMIT,%count|MINID,%id|MINID,~,%id,LIMIT,%count", "MAXLEN,=,%count"},
    {"group", "g|g|g|h", kNames},
    {"consumer", "a|b", kNames},
    {"idle", "0|0|0|1|200", kIntegers},
    {"claim", "||IDLE,%idle|TIME,%at_ms|RETRYCOUNT,%count", "IDLE,%idle,TIME,%at_ms,RETRYCOUNT,%count"},
    {"cursor", "0", kIntegers},
    {"fields", "FIELDS,1,%member|FIELDS,2,a,%member|FIELDS,4,a,b,c,%member",
     "FIELDS,0,a|FIELDS,2,a|FIELDS,2,a,a|x,1,a"},
    {"point", "13.4,52.5|13.5,52.4|2.35,48.9|-179.9,0|179.9,0.1",
     "180,85.05112878|-180,-85.05112878|0,90|%float,%float"},
    {"extent", "1|20|1000|30000", kFloats},
    {"length_unit", "km|km|m|mi|ft", "KM|%text"},
    {"geo_order", "||ASC|DESC|COUNT,%count|COUNT,%count,ANY|COUNT,%count,DESC", "ANY|COUNT"},
    {"geo_extras", "|WITHDIST|WITHHASH,WITHCOORD", "WITHDIST,WITHHASH,WITHCOORD"},
    {"geo_area", "BYRADIUS,%extent,%length_unit|BYBOX,%extent,%extent,%length_unit", "BYBOX,1,km"},
    // The first value is CommandGrammar::kOtherDatabase.
    {"database", "14|14|14|14|16", "15|16|#integer", true},
    {"wait", "0.001|0.001|0.01|0.01|-1|x", kFloats, true},
    {"block", "5|5|5|-1", kIntegers, true},
    {"all_or_none", "0|10000|-1", kIntegers, true},
};

constexpr std::string_view kFills[] = {
    "SET $s %value",
    "SET $n 10",
    "PFADD $p a %member",
    "HSET $h a 1 b %value c 2.5 %member %value %member %value",
    "SADD $m a b %member %member %member %member",
    "RPUSH $l a|2 %member 2 a|3 %member 1",
    "RPUSH $l 4 5 b 6 %member 2 a 7 3 a|1 8 %member c 9",
    "ZADD $z 1 a 1 d 1 e 2 b 2 c 2 f 3 g 3 h 4 i 0 j 0 k 5 l 2.5 %member",
    "ZADD $z 1 a 2 b 2 c 3 %member -1 %member 2.5 %member",
    "ZADD $z 0 a 0 c 0 #stem 0 #stem 0 #stem 0 %member",
    "GEOADD $z %point a %point b %point %member %point %member",
    "XADD $x 1-1|2-* a %value",
};

constexpr std::string_view kSmallFills[] = {
    "SET $s a|_",   "SET $n 1",        "PFADD $p |a",          "HSET $h a 1 |b,2",
    "SADD $m a |b", "RPUSH $l a |a|b", "ZADD $z 1 a |1,b|2,b", "XADD $x 1-1 a 1",
};

constexpr std::string_view kEndings[] = {
    "DEL|UNLINK $k",
    "DEL $k",
    "PEXPIREAT $k 1",
    "RENAME $k $s2|$m2|$l2|$z2|$x2",
};

constexpr std::string_view kResizings[] = {
    "SETRANGE $s 255|600 #long",  "PFADD $p #nth ...",
    "HSET $h #nth,1 ...",         "HSET $h #nth,%value ...",
    "HDEL $h #nth ...",           "HPEXPIRE $h %ms FIELDS #count #nth ...",
    "SADD|SADD|SREM $m #nth ...", "RPUSH|LPUSH $l #nth|a ...",
    "ZADD $z 0,#nth ...",         "ZADD $z 1,#nth|2,#nth|2.5,#nth ...",
    "ZREM $z #nth ...",           "XADD $x 5-* a 1",
};

constexpr std::string_view kGroupFills[] = {
    "XADD $x 2-1|3-0 b 1",
    "XADD $x 3-*|5-* c 2",
    "XADD $x 5-* d 3",
    "XGROUP CREATE $x g 0",
    "XREADGROUP GROUP g a COUNT 1|2|3 STREAMS $x >",
    "XREADGROUP GROUP g a|b COUNT 1 STREAMS $x >",
};

constexpr std::string_view kUntimed[] = {
    // Strings, counters and bits.
    "APPEND $s %value",
    "GET|GETDEL|STRLEN $s",
    "GETEX $s |PERSIST|PXAT,%at_ms|EXAT,%at_s",
    "GETRANGE|SUBSTR $s %index %index",
    "GETSET|SETNX $s %value",
    "MGET $s $k $n",
    "MSET|MSETNX $s %value $s|$k %value",
    "SET $s|$s|$k %value |NX|XX |GET |KEEPTTL|PXAT,%at_ms|EXAT,%at_s",
    "SETRANGE $s %offset %value",
    "LCS $s $s |LEN|IDX|IDX,MINMATCHLEN,%count,WITHMATCHLEN",
    "INCR|DECR $n|$n|$s",
    "INCRBY|DECRBY $n %index",
    "INCRBYFLOAT $n|$s %float",
    "BITCOUNT $s |%index,%index,%unit",
    "BITOP AND|OR|XOR|NOT $s|$k $s |$n",
    "BITPOS $s 0|1 |%index|%index,%index,%unit",
    "GETBIT $s %offset",
    "SETBIT $s %offset 0|1|1|2",
    "BITFIELD $s |OVERFLOW,SAT|OVERFLOW,FAIL SET|INCRBY %field %bit_field_offset %index |GET,%field,%bit_field_offset",
    "BITFIELD_RO $s GET %field %bit_field_offset",
    // HyperLogLog.
    "PFADD $p |%member|%member,%value",
    "PFCOUNT|PFMERGE $p |$p|$p,$k",
    // Keys.
    "COPY $h,$k|$m,$m|$l,$l|$z,$z|$x,$x|$s,$s|$k,$k |REPLACE |DB,%database",
    "DEL|UNLINK $k |$k",
    "EXISTS|TOUCH $k $k",
    "EXPIREAT $k %at_s %when",
    "PEXPIREAT $k %at_ms %when",
    "EXPIRETIME|PEXPIRETIME|PERSIST|TYPE $k",
    "DUMP $k",
    "RESTORE $k 0|0|%at_ms #dump ABSTTL REPLACE|REPLACE| ||IDLETIME,%count|FREQ,%count",
    "OBJECT ENCODING|REFCOUNT|FREQ $k",
    "KEYS $*",
    "MEMORY USAGE $k |SAMPLES,%count",
    "MOVE $k %database",
    "RENAME|RENAMENX $s,$s|$m,$m|$l,$l|$z,$z|$x,$x|$k,$k",
    "SORT $l|$m|$z %by %limit %get |%get |DESC |ALPHA|ALPHA |STORE,$l|STORE,$k",
    "SORT_RO $l|$m|$z %by %limit %get |DESC |ALPHA|ALPHA",
    // Hashes.
    "HDEL|HMGET $h %members",
    "HEXISTS|HGET|HSTRLEN $h %member",
    "HGETALL|HKEYS|HVALS|HLEN $h",
    "HINCRBY $h %member %index",
    "HINCRBYFLOAT $h %member %float",
    "HSET|HMSET $h %member %value |%member,%value|%member,1,%member,2,%member,3",
    "HSETNX $h %member %value",
    "HRANDFIELD $h |%index|%index,WITHVALUES",
    "HPERSIST|HEXPIRETIME|HPEXPIRETIME $h %fields",
    // Sets.
    "SADD|SREM|SMISMEMBER $m %members",
    "SCARD|SMEMBERS $m",
    "SDIFF|SINTER|SUNION $m |$m",
    "SDIFFSTORE|SINTERSTORE|SUNIONSTORE $m|$m|$k $m |$m",
    "SINTERCARD 1,$m|2,$m,$m |LIMIT,%count",
    "SISMEMBER $m %member",
    "SMOVE $m $m %member",
    "SPOP $m %all_or_none",
    "SRANDMEMBER $m |%index",
    // Lists.
    "LPUSH|RPUSH|LPUSHX|RPUSHX $l %member |%value",
    "LPOP|RPOP $l |%count",
    "BLPOP|BRPOP $l |$l %wait",
    "LMOVE $l $l %side %side",
    "BLMOVE $l $l %side %side %wait",
    "RPOPLPUSH $l $l",
    "BRPOPLPUSH $l $l %wait",
    "LMPOP|BLMPOP,%wait 1,$l|2,$l,$l %side |COUNT,%count",
    "LINDEX $l %index",
    "LINSERT $l BEFORE|AFTER %member %value",
    "LLEN $l",
    "LPOS $l a|%member |RANK,%index |COUNT,%count |MAXLEN,%count",
    "LRANGE|LTRIM $l %index %index",
    "LREM|LSET $l %index a|%member",
    // Sorted sets.
    "ZADD $z ||NX|XX|GT|LT |CH|INCR %float %member ||%float,%member,%float,%member,%float,%member",
    "ZINCRBY $z %float %member",
    "ZCARD $z",
    "ZREM|ZMSCORE $z %members",
    "ZSCORE $z %member",
    "ZRANK|ZREVRANK $z %member |WITHSCORE",
    "ZPOPMIN|ZPOPMAX $z |%count",
    "BZPOPMIN|BZPOPMAX $z |$z %wait",
    "ZMPOP|BZMPOP,%wait 1,$z|2,$z,$z MIN|MAX |COUNT,%count",
    "ZCOUNT|ZREMRANGEBYSCORE $z %min %max",
    "ZLEXCOUNT|ZREMRANGEBYLEX $z %lexmin %lexmax",
    "ZREMRANGEBYRANK $z %index %index",
    "ZRANGE|ZRANGESTORE,$z|ZRANGESTORE,$k $z %index,%index|%min,%max,BYSCORE|%lexmin,%lexmax,BYLEX %limit",
    "ZRANGE|ZRANGESTORE,$z $z %index,%index|%max,%min,BYSCORE|%lexmax,%lexmin,BYLEX REV %limit",
    "ZRANGE|ZREVRANGE $z %index %index |WITHSCORES",
    "ZRANGEBYSCORE,$z,%min,%max|ZREVRANGEBYSCORE,$z,%max,%min |WITHSCORES %limit",
    "ZRANGEBYLEX,$z,%lexmin,%lexmax|ZREVRANGEBYLEX,$z,%lexmax,%lexmin %limit",
    "ZDIFF %zsets |WITHSCORES",
    "ZDIFFSTORE $z|$k %zsets",
    "ZINTER|ZUNION %zsets %combine |WITHSCORES",
    "ZINTERSTORE|ZUNIONSTORE $z|$z|$k %zsets %combine",
    "ZINTERCARD %zsets |LIMIT,%count",
    "ZRANDMEMBER $z |%index|%index,WITHSCORES",
    // Places.
    "GEOADD $z ||NX|XX |CH %point %member |%point,%member",
    "GEOPOS|GEOHASH $z %members",
    "GEODIST $z a %member |%length_unit",
    "GEOSEARCH $z FROMMEMBER,%member|FROMLONLAT,%point %geo_area %geo_order %geo_extras",
    "GEOSEARCHSTORE $z|$k $z FROMMEMBER,a|FROMLONLAT,%point %geo_area %geo_order",
    "GEORADIUS|GEORADIUS_RO $z %point %extent %length_unit %geo_order %geo_extras|STORE,$z",
    "GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO $z a|%member %extent %length_unit %geo_order %geo_extras|STORE,$z",
    // Streams.
    "XADD $x |NOMKSTREAM ||%trim %id|%next_id|%next_id %member %value |%member,%value",
    "XDEL $x %id |%id",
    "XLEN $x",
    "XRANGE,$x,%first_id,%last_id|XREVRANGE,$x,%last_id,%first_id |COUNT,%count",
    "XREAD |COUNT,%count |BLOCK,%block STREAMS $x,0|$x,$|$x,%id|$x,$x,%id,0",
    "XTRIM $x %trim",
    "XSETID $x %id|7-7 |ENTRIESADDED,%count |MAXDELETEDID,%id",
    // Consumer groups.
    "XGROUP CREATE $x %group %id|$|0 |MKSTREAM |ENTRIESREAD,%count",
    "XGROUP SETID,$x,%group,%id|SETID,$x,%group,$|SETID,$x,%group,0 |ENTRIESREAD,%count",
    "XGROUP DESTROY,$x,%group|DELCONSUMER,$x,%group,%consumer|DELCONSUMER,$x,%group,%consumer",
    "XACK $x %group %id |%id|%id,%id,%id",
    "XPENDING $x %group",
    "XINFO STREAM,$x|STREAM,$x,FULL|STREAM,$x,FULL,COUNT,%count|GROUPS,$x",
    // The server.
    "ECHO,%value|PING|PING,%value|CONFIG,GET,max*|COMMAND,COUNT|COMMAND,INFO,get,x|COMMAND,GETKEYS,MSET,a,1,b,2",
};

constexpr std::string_view kTimed[] = {
    "SET $s %value EX,%seconds|PX,%ms |NX|GET",
    "SETEX $s %seconds %value",
    "PSETEX $s %ms %value",
    "GETEX $s EX,%seconds|PX,%ms",
    "EXPIRE $k %seconds %when",
    "PEXPIRE $k %ms %when",
    "TTL|PTTL $k",
    "HEXPIRE,$h,%seconds|HEXPIREAT,$h,%at_s %when %fields",
    "HPEXPIRE $h %ms %when %fields",
    "HPEXPIRE,$h,%ms|HPEXPIREAT,$h,%at_ms %when %fields",
    "HTTL|HPTTL $h %fields",
    "RESTORE $k %ms #dump |REPLACE",
    "XADD $x ||%trim * %member %value",
    "XGROUP CREATECONSUMER $x %group %consumer",
    "XREADGROUP GROUP %group %consumer |COUNT,%count ||BLOCK,%block |||NOACK STREAMS $x,>|$x,$x,>,>",
    "XREADGROUP GROUP %group %consumer |COUNT,%count STREAMS $x >|0|%id",
    "XPENDING $x %group |IDLE,%idle %first_id %last_id %count |%consumer",
    "XCLAIM $x %group %consumer %idle %id |%id,%id %claim |FORCE |JUSTID |LASTID,%id",
    "XAUTOCLAIM $x %group %consumer %idle %first_id |COUNT,%count |JUSTID",
    "XINFO CONSUMERS $x %group",
    "TIME",
};

constexpr std::string_view kScans[] = {
    "SCAN 0 COUNT 5|10|40 MATCH $* ||TYPE,zset",
    "HSCAN $h 0 COUNT 1|2|3 |MATCH,[a-d]* |NOVALUES",
    "SSCAN $m 0 COUNT 1|2|3 |MATCH,[a-d]*",
    "ZSCAN $z 0 COUNT 1|2|3 |MATCH,[a-d]*",
};

constexpr std::string_view kOthers[] = {
    // Keys.
    "SPOP $m |%count",
    "DBSIZE|RANDOMKEY",
    "KEYS %glob",
    "FLUSHDB|FLUSHALL |SYNC|ASYNC",
    "SCAN %cursor |MATCH,%glob |COUNT,%count |TYPE,set|TYPE,%text",
    "HSCAN $h %cursor |MATCH,%glob |COUNT,%count |NOVALUES",
    "SSCAN,$m|ZSCAN,$z %cursor |MATCH,%glob |COUNT,%count",
    "SORT|SORT_RO $l|$m|$z BY,%glob|GET,%glob |ALPHA",
    "XGROUP CREATE,$x,%text,0|CREATECONSUMER,$x,g,%text",
    "XREADGROUP GROUP g %text STREAMS $x >|0",
    "XAUTOCLAIM $x g %text 0 -",
    "OBJECT IDLETIME,$k|HELP|%text",
    // The last bits of a distance may differ between machines.
    "GEOSEARCHSTORE $z $z FROMLONLAT %point %geo_area STOREDIST",
    // The connection.
    "MULTI|EXEC|DISCARD|UNWATCH|RESET|QUIT|ASKING|READONLY|READWRITE",
    "WATCH $k |$k",
    "AUTH default|root %text",
    "HELLO |2|3|2,SETNAME,%text|2,%text",
    "SELECT %database",
    "CLIENT KILL,ID,%count|UNBLOCK,%count|ID|INFO|LIST|GETNAME|SETNAME,%text|SETINFO,%text,%text|%text",
    "CLIENT REPLY,ON|NO-EVICT,ON|NO-EVICT,%text|LIST,ID,%count,%count|KILL,LADDR,%text",
    "ACL WHOAMI|CAT|CAT,read|CAT,%text|USERS|%text",
    "MONITOR",
    "WAIT 0|%count %block",
    // Channels.
    "SUBSCRIBE|PSUBSCRIBE|SSUBSCRIBE|UNSUBSCRIBE|PUNSUBSCRIBE|SUNSUBSCRIBE %glob",
    "PUBLISH|SPUBLISH %text %text",
    "PUBSUB CHANNELS,%glob|NUMSUB,%text|SHARDCHANNELS,%glob|SHARDNUMSUB,%text|NUMPAT|%text",
    // Scripts. The digest is that of "return(1)".
    "EVAL|EVAL_RO return{KEYS[1]}|%text 1|%count $k |%text",
    "EVALSHA|EVALSHA_RO 930269f31393d0be681588b6ab08dccee7d6bb67|%text 0|%count |$k",
    "SCRIPT LOAD,return(1)|LOAD,%text|EXISTS,%text|FLUSH|HELP|%text",
    "FCALL|FCALL_RO first_key|%text 0|1|%count $k",
    "FUNCTION LOAD,#library|LOAD,REPLACE,#library|LOAD,%text|DELETE,drawn|DELETE,%text|FLUSH|DUMP|STATS|KILL|%text",
    "FUNCTION LIST|LIST,WITHCODE,LIBRARYNAME,%glob|RESTORE,#dump|RESTORE,%text,FLUSH",
    // The server.
    "COMMAND DOCS,%text|LIST|INFO,%text|GETKEYS,zunion,%count,$k|GETKEYS,xread,a,b,STREAMS|%text",
    "CONFIG GET,%glob|RESETSTAT|SET,slowlog-max-len,%count|SET,slowlog-log-slower-than,%index",
    "CLUSTER SLOTS|SHARDS|NODES|INFO|MYID|KEYSLOT,%text|%text",
    "SENTINEL MYID|MASTERS|MASTER,%text|REPLICAS,%text|%text",
    "SLOWLOG LEN|RESET|GET|GET,%count|%text",
    "LATENCY LATEST|RESET|HISTORY,%text|%text",
    "INFO |%text",
    "BGSAVE |SCHEDULE|INCREMENTAL|%text",
    "LASTSAVE|ROLE",
};

}  // namespace

const ArgumentClass& ClassNamed(std::string_view name) {
  for (const ArgumentClass& known : kArgumentClasses) {
    if (known.name == name) return known;
  }
  ORRERY_UNREACHABLE("argument class");
}

Patterns Fills() {
  return kFills;
}

Patterns Endings() {
  return kEndings;
}

Patterns SmallFills() {
  return kSmallFills;
}

Patterns Resizings() {
  return kResizings;
}

Patterns GroupFills() {
  return kGroupFills;
}

Patterns Untimed() {
  return kUntimed;
}

Patterns Timed() {
  return kTimed;
}

Patterns Scans() {
  return kScans;
}

Patterns Others() {
  return kOthers;
}

}  // namespace orrery::command_patterns
