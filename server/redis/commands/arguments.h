#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

/// What words of a command mean. Clients control how many words there are and how long, so these may yield to the event
/// loop.
namespace orrery {

struct RedisCall;

/// Whether `word` is `option`, in capitals or not. Requires: `option` is in capitals.
bool IsWord(ByteView word, std::string_view option);
Bytes ToLower(ByteView word);

/// A client's word for an error message: bounded, and ASCII whatever its bytes are.
std::string EchoedWord(ByteView word);

/// As Redis prints it, and no other way: "01" and "+1" are none.
std::optional<int64_t> ParseInteger(ByteView text);
/// The same for an argument. kInvalidArgument with Redis' usual words.
Result<int64_t> RequireInteger(ByteView text);
/// kInvalidArgument with the words `error` if it is no integer, or less than `least`.
Result<int64_t> RequireAtLeast(int64_t least, ByteView text, std::string_view error);
/// Any digits, as in cursors and the IDs of streams.
std::optional<uint64_t> ParseUnsigned(ByteView text);
/// Not NaN.
std::optional<double> ParseDouble(ByteView text);
/// As SORT and score ranges read numbers: white space may come first, a zero byte ends it, and nothing at all is 0.
std::optional<double> ParseLenientDouble(ByteView text);

/// The sum of two decimal numbers as Redis prints it: "10.6", not "10.59999999999999964". kInvalidArgument with Redis'
/// words.
Result<Bytes> AddDecimals(ByteView a, ByteView b);
/// kInvalidArgument with Redis' words if it overflows.
Result<int64_t> AddIntegers(int64_t a, int64_t b);

/// The number of a database. kInvalidArgument with Redis' words.
Result<uint32_t> ParseDatabase(ByteView text);

/// EX, PX, EXAT and PXAT, or what a command's name says.
struct RedisMoment {
  int64_t ms_per_unit = 1;
  bool absolute = false;  ///< Since 1970, not from now on.

  /// nullopt: `word` is none of the four.
  static std::optional<RedisMoment> Named(ByteView word);
  /// Of a command that sets or reports an expiry, such as PSETEX, EXPIREAT or HPTTL.
  static RedisMoment OfCommand(std::string_view name);
};
/// The milliseconds since 1970 that are meant, perhaps in the past: then it is at least 1. kInvalidArgument with Redis'
/// words.
Result<uint64_t> ParseMoment(RedisCall& call, const RedisMoment& moment, ByteView text);

/// NX, XX, GT and LT.
struct RedisCondition {
  bool only_new = false;
  bool only_old = false;
  bool greater = false;
  bool less = false;

  /// False: `word` is none of the four.
  bool Add(ByteView word);
  /// An old expiry of 0 means none, which counts as the latest.
  bool AllowsExpiry(uint64_t old_ms, uint64_t new_ms) const;
};

/// For how long a command waits, in seconds; 0: for ever. kInvalidArgument with Redis' words.
Result<Duration> ParseTimeout(ByteView text);
/// The same in whole milliseconds.
Result<Duration> ParseTimeoutMs(ByteView text);

/// A part of `count` things, first and behind the last, from two indexes that count from the end if negative.
struct Slice {
  int64_t begin = 0;
  int64_t end = 0;  ///< At least `begin`.
  int64_t size() const { return end - begin; }
};
Slice SliceOf(int64_t first, int64_t last, int64_t count);
/// Of the bytes or bits of a string: there a last one before the first means the first, as in Redis.
Slice StringSliceOf(int64_t first, int64_t last, int64_t count);

/// Keys that a command counts ("2 a b"): the words from `begin` up to `end`.
struct RedisKeyWords {
  size_t begin = 0;
  size_t end = 0;
};
/// `counted_at`: the word that says how many. kInvalidArgument with Redis' words.
Result<RedisKeyWords> ParseKeyWords(const RedisCall& call, size_t counted_at);

/// "LIMIT 3" from word `at` on, or nothing: how far SINTERCARD and ZINTERCARD count. kInvalidArgument with Redis'
/// words.
Result<int64_t> ParseCountLimit(const RedisCall& call, size_t at);

/// The count that may follow the key of LPOP, SPOP and their like; 1 without it. kInvalidArgument with Redis' words.
Result<int64_t> ParsePopCount(const RedisCall& call);

/// What a pop from the first of several keys is asked for.
struct RedisPopMany {
  std::optional<Duration> patience;  ///< nullopt: does not wait.
  RedisKeyWords keys;
  bool lowest = false;  ///< The first of the two ends.
  int64_t count = 1;
  bool is_counted = false;  ///< The reply lists the elements, even a single one.
};
/// Of LMPOP, BLMPOP, BLPOP and BRPOP, or those for sorted sets. `lowest` and `highest`: the names of the ends.
/// kInvalidArgument with Redis' words.
Result<RedisPopMany> ParsePopMany(const RedisCall& call, std::string_view lowest, std::string_view highest);

}  // namespace orrery
