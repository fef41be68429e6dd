"""Random Redis commands over a few keys."""
import re

# A capital letter is a key that mostly has that type; [a|b] is one of them or nothing, {a|b} one of them.
FORMS = """\
set S $v [nx|xx] [get] [exat $t|pxat $T|keepttl];set S $v;get S;getset S $v;getdel S;getex S [persist|exat $t|pxat $T]
setnx S $v;append S $v;strlen S;getrange S $i $i;setrange S $n $v;mget S K S;mset S $v S $v;msetnx S $v S $v;incr S;decr S
incrby S $I;decrby S $I;incrbyfloat S $f;setbit S $b {0|1};getbit S $b;bitcount S [$i $i|$i $i bit|$i $i byte]
bitpos S {0|1} [$i|$i $i|$i $i bit];bitop {and|or|xor} S S S;bitop not S S
bitfield S [overflow sat|overflow fail] {get $y $b|set $y $b $I|incrby $y $b $I};lcs S S [len|idx|idx withmatchlen];del K [K]
unlink K;exists K K;type K;touch K;rename K K;renamenx K K;copy K K [replace];move K 1;expireat K $t [nx|xx|gt|lt]
pexpireat K $T [nx|xx|gt|lt];expire K {0|-1} [nx|xx|gt|lt];persist K;expiretime K;pexpiretime K;keys $g;dbsize
scan 0 count 5000 [match $g] [type zset];hset H $m $v [$m $v];hset H $m $v $m $v;hsetnx H $m $v;hmset H $m $v;hget H $m
hmget H $m $m;hdel H $m [$m];hlen H;hexists H $m;hstrlen H $m;hgetall H;hkeys H;hvals H;hincrby H $m $I;hincrbyfloat H $m $f
hrandfield H {0|99};hscan H 0 count 999 [match $g];lpush L $m [$m $m];rpush L $m $m $m;rpush L $n $n;lpushx L $m
rpushx L $m $m;lpop L [$n];rpop L [$n];llen L;lindex L $i;lrange L $i $i;lset L $i $m;lrem L $i $m;ltrim L $i $i
linsert L {before|after} $m $m;lpos L $m [rank $i] [count $n] [maxlen $n];rpoplpush L L;lmove L L {left|right} {left|right}
lmpop 2 L L {left|right} [count $n];sort {L|E|Z} [limit $i $i] [desc] alpha [store L];sort L [desc]
sort {L|Z} by nosort [limit $n $i] [desc] [get #|get s*|get h*->a];sadd E $m [$m $m];sadd E $m $m $m;srem E $m [$m];scard E
smembers E;sismember E $m;smismember E $m $m;smove E E $m;{sinter|sunion|sdiff} E E [E]
{sinterstore|sunionstore|sdiffstore} E E [E];sintercard 2 E E [limit $n];spop E {0|99};srandmember E {0|99}
sscan E 0 count 999 [match $g];zadd Z [nx|xx] [gt|lt] [ch] [incr] $s $m;zadd Z $s $m $s $m $s $m
zadd Z [nx|xx|gt|lt] [ch] $s $m $s $m;zincrby Z $s $m;zrem Z $m [$m];zcard Z;zscore Z $m;zmscore Z $m $m;zrank Z $m
zrevrank Z $m;zcount Z $r $r;zrange Z $i $i [rev] [withscores];zrevrange Z $i $i [withscores]
zrange Z $r $r byscore [rev] [limit $i $i] [withscores];{zrangebyscore|zrevrangebyscore} Z $r $r [withscores] [limit $n $i]
zremrangebyrank Z $i $i;zremrangebyscore Z $r $r;{zpopmin|zpopmax} Z [$n];zmpop 2 Z Z {min|max} [count $n]
zrangestore Z Z {$i $i|$r $r byscore} [rev]
{zunionstore|zinterstore} Z 2 Z {Z|E} [weights $s $s] [aggregate min|aggregate max]
{zunion|zinter|zdiff} 2 Z {Z|E} [withscores];zdiffstore Z 2 Z Z;zintercard 2 Z Z [limit $n];zadd lex 0 $m 0 $m
{zrangebylex|zrevrangebylex} lex $l $l [limit $n $i];zlexcount lex $l $l;zremrangebylex lex $l $l
xadd X [nomkstream] [maxlen $n|minid $d] $D $m $v;xadd X $D $m $v $m $v;xlen X;{xrange|xrevrange} X $x $x [count $n]
xdel X $d [$d];xtrim X {maxlen $n|minid $d};xread [count $n] streams {X $d|X X $d $d};xgroup create X $G {$d|$} [mkstream]
xgroup create X $G 0 mkstream;xgroup {destroy X $G|setid X $G $d|createconsumer X $G $C|delconsumer X $G $C}
xreadgroup group $G $C [count $n] [noack] streams X {>|>|$d};xack X $G $d [$d];xpending X $G
xclaim X $G $C 0 $d $d [force] [justid];xautoclaim X $G $C 0 $d [count $n] [justid];xinfo groups X;pfadd P [$m $m]
pfcount P [P];pfmerge P P [P];geoadd geo [nx|xx] [ch] $o $a $m $o $a $m;{geopos|geohash} geo $m $m;geodist geo $m $m [$u]
geosearch geo {frommember $m|fromlonlat $o $a} {byradius $e $u|bybox $e $e $u} {asc|desc} [count $n] [withdist withhash withcoord]
{georadius geo $o $a|georadiusbymember geo $m} $e $u {asc|desc} [count $n] [withdist|store Z]
geosearchstore Z geo fromlonlat $o $a byradius $e $u [count $n]\
""".replace("\n", ";").split(";")
# For Redis 7.4 and later.
FIELD_EXPIRY_FORMS = ["{hexpireat H $t|hpexpireat H $T} [nx|xx|gt|lt] fields {1 $m|3 $m $m $m}", "hpexpireat H $T fields 3 a b c",
                      "{hpersist|hexpiretime|hpexpiretime} H fields {1 $m|3 a b c}", "hset H a $v b $v c $v"]
# Around the length at which a member no longer fits into a row's key, and beyond it.
LONG = ["m" * 4040, "m" * 4070 + "a", "m" * 4080, "m" * 5000 + "a", "m" * 5000 + "b"]
WORDS = {
    "G": ["g1", "g1", "g2"], "C": ["c1", "c2"],
    "v": ["", "0", "1", "-7", "10", "3.5", "abc", "hello world", "a\0b", "é", "007", " 1", "9223372036854775807", "x" * 70],
    "m": ["a", "b", "c", "ab", "", "1", "2", "10", "a\0", "é", "B", "m" * 50, "m" * 50 + "n", *LONG],
    "i": [0, 0, 1, 2, 3, 5, -1, -1, -2, -3, 100, -100, 11111111111], "n": [0, 1, 1, 2, 3, 10], "b": [0, 1, 7, 8, 13, 100],
    "I": [0, 1, -1, 5, 200, -1000, 2**63 - 1], "f": [1, -1, 0.1, 0.25, 19.99, "1e3", "1e-5"],
    "y": ["u8", "i8", "u4", "i16", "i64", "u63"],
    "s": [0, 1, 1, 2, 3, -1, 0.1, 2.5, "inf", "-inf", 1700000000000, 1700000000.123, 100000], "t": [4000000000, 4000000100, 1],
    "T": [4000000000000, 4000000000700, 4000000100200], "r": ["-inf", "+inf", 0, 1, "(1", 2, "(3", -1, "(0", 2.5, "(inf"],
    "l": ["-", "+", "[a", "(a", "[b", "(c", "[", "(", "[m", "[" + LONG[1], "(" + LONG[3]],
    "g": ["*", "s*", "?1", "[a-h]*", "[^a]", "a*", "*\\1"],
    "d": [0, 1, "2-0", "3-1", 5, "8-0", 20], "x": ["-", "+", 0, 2, "(2", "3-1", "(3-1", 9],
    "o": [f"{n * 0.3719:.4f}" for n in range(-60, 60)] + [181], "a": [f"{n * 0.2473:.4f}" for n in range(200)] + [86],
    "e": [0, 500, 1500, 4000, 100000, -1], "u": ["km", "km", "m", "ft", "mi"],
    "D": [f"{n}{end}" for n in range(12) for end in ("", "-1", "-*")],
}
KEYS = [kind + n for kind in "shlezx" for n in "12"]
# These tell everything that the commands can have stored.
READ_ALL = [words for key in KEYS + ["lex", "geo"] for words in (["get", key], ["hgetall", key], ["lrange", key, 0, -1],
            ["smembers", key],
            ["zrange", key, 0, -1, "withscores"], ["xrange", key, "-", "+"], ["pexpiretime", key])]


def forms_of(version):
    """Those that this version of Redis knows."""
    return FORMS + (FIELD_EXPIRY_FORMS * 3 if version >= (7, 4) else [])


def draw(dice, forms):
    """The words of one command."""
    form = re.sub(r"\[(.*?)]", lambda m: dice.choice(m[1].split("|")) if dice.random() < 0.5 else "", dice.choice(forms))
    words = re.sub(r"{(.*?)}", lambda m: dice.choice(m[1].split("|")), form).split()
    for at, word in enumerate(words):
        if word[0] == "$" and len(word) == 2:
            words[at] = dice.choice(WORDS[word[1]])
        elif word.isupper():
            words[at] = dice.choice(KEYS) if word == "K" or dice.random() < 0.03 else word.lower() + dice.choice("12")
    return words
