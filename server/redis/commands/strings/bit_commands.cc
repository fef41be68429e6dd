#include <algorithm>
#include <bit>
#include <cstring>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/strings/bits.h"
#include "server/redis/commands/strings/string.h"

// Strings as rows of bits, one by one and all together. See bit_field_commands.cc for numbers in them.

namespace orrery {
namespace {

constexpr uint64_t kByteBits = 8;
/// Long strings are processed in steps of this size, each worth so many units of work.
constexpr size_t kBitStepBytes = 4096;
constexpr size_t kBitStepWork = 16;
constexpr uint64_t kWordBits = 64;

/// The bits from `index` on, in any order.
uint64_t WordAt(ByteView value, uint64_t index) {
  uint64_t word = 0;
  std::memcpy(&word, &value[index / kByteBits], sizeof(word));
  return word;
}

Status Get(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t index, ParseBitOffset(call[2]));
  ORRERY_ASSIGN_OR_RETURN(RedisString string, RedisString::Find(call, 1));
  ORRERY_ASSIGN_OR_RETURN(const Bytes byte, string.Read(index / kByteBits, 1));
  return call.ReplyInteger(BitAt(byte, index % kByteBits) ? 1 : 0);
}

Status Set(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t index, ParseBitOffset(call[2]));
  if (call[3] != "0" && call[3] != "1") return RedisError("ERR bit is not an integer or out of range");
  const bool bit = call[3] == "1";
  ORRERY_ASSIGN_OR_RETURN(RedisString string, RedisString::Find(call, 1));
  ORRERY_ASSIGN_OR_RETURN(Bytes byte, string.Read(index / kByteBits, 1));
  const bool was = BitAt(byte, index % kByteBits);
  call.reply.Integer(was ? 1 : 0);
  const bool grows = string.size() <= index / kByteBits;
  if (was == bit && !grows) return Status::Ok();  // Filters set most of their bits again and again.
  SetBitAt(byte, index % kByteBits, bit);
  ORRERY_RETURN_IF_ERROR(string.Write(index / kByteBits, byte));
  return string.Save();
}

/// Shows `visit` the pieces that hold some bits, each with its first bit and the part of it that is meant, for as long
/// as it returns true.
Status VisitBits(const RedisString& string, const Slice& bits,
                 FunctionRef<bool(uint64_t first, ByteView piece, uint64_t begin, uint64_t end)> visit) {
  if (bits.size() <= 0) return Status::Ok();
  const auto begin = static_cast<uint64_t>(bits.begin);
  const auto end = static_cast<uint64_t>(bits.end);
  return string.Visit(begin / kByteBits, (end + kByteBits - 1) / kByteBits, [&](uint64_t offset, ByteView piece) {
    const uint64_t first = offset * kByteBits;
    return visit(first, piece, std::max(begin, first) - first, std::min(end - first, piece.size() * kByteBits));
  });
}

/// The part of a string that two indexes and perhaps BYTE or BIT mean, in bits.
struct BitRange {
  int64_t first = 0;
  int64_t last = -1;
  bool in_bits = false;

  Slice In(const RedisString& string) const {
    const auto bytes = static_cast<int64_t>(string.size());
    if (in_bits) return StringSliceOf(first, last, bytes * static_cast<int64_t>(kByteBits));
    const Slice slice = StringSliceOf(first, last, bytes);
    return {.begin = slice.begin * static_cast<int64_t>(kByteBits), .end = slice.end * static_cast<int64_t>(kByteBits)};
  }
};

/// `at`: the word that is the first index, if there is one.
Result<BitRange> ParseBitRange(const RedisCall& call, size_t at) {
  BitRange range;
  if (call.size() > at + 3) return RedisSyntaxError();
  if (call.size() == at + 3) {
    range.in_bits = IsWord(call[at + 2], "BIT");
    if (!range.in_bits && !IsWord(call[at + 2], "BYTE")) return RedisSyntaxError();
  }
  for (size_t i = at; i < std::min(call.size(), at + 2); ++i) {
    ORRERY_ASSIGN_OR_RETURN((i == at ? range.first : range.last), RequireInteger(call[i]));
  }
  return range;
}

Status Count(RedisCall& call) {
  if (call.size() == 3) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const BitRange range, ParseBitRange(call, 2));
  ORRERY_ASSIGN_OR_RETURN(const RedisString string, RedisString::Find(call, 1));
  uint64_t count = 0;
  ORRERY_RETURN_IF_ERROR(
      VisitBits(string, range.In(string), [&](uint64_t, ByteView piece, uint64_t begin, uint64_t end) {
        count += CountBits(piece, begin, end);
        return true;
      }));
  return call.ReplyInteger(count);
}

/// BITPOS.
Status Locate(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t wanted, RequireInteger(call[2]));
  if (wanted != 0 && wanted != 1) return RedisError("ERR The bit argument must be 1 or 0.");
  ORRERY_ASSIGN_OR_RETURN(BitRange range, ParseBitRange(call, 3));
  ORRERY_ASSIGN_OR_RETURN(const RedisString string, RedisString::Find(call, 1));
  if (range.first < 0 && range.last < 0) {
    // Unlike BITCOUNT, it moves both indexes into the string before it compares them.
    const auto units = static_cast<int64_t>(string.size() * (range.in_bits ? kByteBits : 1));
    range.first = std::max(range.first, -units);
    range.last = std::max(range.last, -units);
  }
  const Slice slice = range.In(string);
  int64_t found = string.exists() || wanted == 1 ? -1 : 0;
  if (wanted == 0 && call.size() <= 4 && slice.size() > 0) found = slice.end;  // Without an end, zeros follow.
  ORRERY_RETURN_IF_ERROR(VisitBits(string, slice, [&](uint64_t first, ByteView piece, uint64_t begin, uint64_t end) {
    const uint64_t at = FindBit(piece, begin, end, wanted == 1);
    if (at < end) found = static_cast<int64_t>(first + at);
    return at == end;
  }));
  return call.ReplyInteger(found);
}

/// BITOP: missing keys are empty, and zeros follow the shorter strings.
Status Combine(RedisCall& call) {
  const bool inverts = IsWord(call[1], "NOT");
  const bool all = IsWord(call[1], "AND");
  const bool any = IsWord(call[1], "OR");
  if (!inverts && !all && !any && !IsWord(call[1], "XOR")) return RedisSyntaxError();
  if (inverts && call.size() != 4) return RedisError("ERR BITOP NOT must be called with a single source key.");
  const auto combine = [all, any](char a, char b) { return static_cast<char>(all ? a & b : any ? a | b : a ^ b); };
  Bytes result;
  size_t size = 0;
  const auto grow = [&result](size_t until, char filler) {
    result.reserve(until);
    while (result.size() < until) {
      YieldAfterWork(WorkOfBytes(kBitStepBytes));
      result.append(std::min(kBitStepBytes, until - result.size()), filler);
    }
  };
  for (size_t i = 3; i < call.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const RedisString source, RedisString::Find(call, i));
    size = std::max(size, source.size());
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(size));
    // NOT is XOR with ones. Zeros follow the result, too, so that a short source costs little.
    if (i == 3 || !all) grow(source.size(), all || inverts ? '\xff' : '\0');
    const size_t end = std::min(result.size(), source.size());
    if (all) result.resize(end);
    ORRERY_RETURN_IF_ERROR(source.Visit(0, end, [&](uint64_t offset, ByteView piece) {
      for (size_t at = 0; at < piece.size(); ++at) {
        if (at % kBitStepBytes == 0) YieldAfterWork(kBitStepWork);
        result[offset + at] = combine(result[offset + at], piece[at]);
      }
      return true;
    }));
  }
  grow(size, '\0');
  call.reply.Integer(static_cast<int64_t>(size));
  if (size > 0) return call.PutString(call.Place(2), {.value = std::move(result)});
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> old, call.transaction.Find(call.Place(2)));
  return old ? call.transaction.Remove(call.Place(2), *old) : Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"bitcount", -2, kRedisReads | kRedisRecords, Count, 1, 1, 1},
    {"bitop", -4, kRedisWrites, Combine, 2, -1, 1},
    {"bitpos", -3, kRedisReads | kRedisRecords, Locate, 1, 1, 1},
    {"getbit", 3, kRedisReads | kRedisRecords, Get, 1, 1, 1},
    {"setbit", 4, kRedisWrites | kRedisRecords, Set, 1, 1, 1},
};

}  // namespace

bool BitAt(ByteView value, uint64_t index) {
  const uint64_t byte = index / kByteBits;
  return byte < value.size() && ((static_cast<uint8_t>(value[byte]) >> (kByteBits - 1 - index % kByteBits)) & 1U) != 0;
}

void SetBitAt(Bytes& value, uint64_t index, bool bit) {
  char& byte = value[index / kByteBits];
  const auto mask = static_cast<uint8_t>(1U << (kByteBits - 1 - index % kByteBits));
  byte = static_cast<char>(bit ? static_cast<uint8_t>(byte) | mask : static_cast<uint8_t>(byte) & ~mask);
}

uint64_t CountBits(ByteView value, uint64_t begin, uint64_t end) {
  uint64_t count = 0;
  while (begin < end) {
    if (begin % (kBitStepBytes * kByteBits) == 0) YieldAfterWork(kBitStepWork);
    if (begin % kWordBits == 0 && end - begin >= kWordBits) {
      count += static_cast<uint64_t>(std::popcount(WordAt(value, begin)));
      begin += kWordBits;
    } else {
      count += BitAt(value, begin++) ? 1 : 0;
    }
  }
  return count;
}

uint64_t FindBit(ByteView value, uint64_t begin, uint64_t end, bool bit) {
  const uint64_t other = bit ? 0 : UINT64_MAX;
  while (begin < end) {
    if (begin % (kBitStepBytes * kByteBits) == 0) YieldAfterWork(kBitStepWork);
    if (begin % kWordBits == 0 && end - begin >= kWordBits && WordAt(value, begin) == other) {
      begin += kWordBits;
    } else if (BitAt(value, begin) == bit) {
      return begin;
    } else {
      ++begin;
    }
  }
  return end;
}

Result<uint64_t> ParseBitOffset(ByteView text, uint64_t field_bits) {
  constexpr uint64_t kBitsMax = kRedisStringBytesMax * kByteBits;
  const bool in_fields = field_bits > 0 && text.starts_with('#');
  const std::optional<int64_t> number = ParseInteger(text.substr(in_fields ? 1 : 0));
  const uint64_t unit = in_fields ? field_bits : 1;
  if (number && *number >= 0 && static_cast<uint64_t>(*number) < kBitsMax / unit) {
    return static_cast<uint64_t>(*number) * unit;
  }
  return RedisError("ERR bit offset is not an integer or out of range");
}

std::span<const RedisCommand> RedisBitCommands() {
  return kCommands;
}

}  // namespace orrery
