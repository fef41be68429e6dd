#include <optional>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/strings/bits.h"
#include "server/redis/commands/strings/string.h"

// Strings as rows of numbers, each of as many bits as one likes.

namespace orrery {
namespace {

/// What a sum of two numbers, signed or not, fits into.
using Wide = __int128;

struct Field {
  bool is_signed = false;
  uint32_t bits = 0;
  uint64_t offset = 0;

  Wide lowest() const { return is_signed ? -(Wide{1} << (bits - 1)) : 0; }
  Wide highest() const { return lowest() + (Wide{1} << bits) - 1; }
};

/// What becomes of a number that has no room.
enum class Overflow : uint8_t { kWraps, kSaturates, kFails };

struct Order {
  enum class Kind : uint8_t { kGet, kSet, kIncrement };
  Kind kind = Kind::kGet;
  Field field;
  int64_t number = 0;
  Overflow overflow = Overflow::kWraps;
};

Result<Field> ParseField(ByteView type, ByteView offset) {
  constexpr int64_t kBitsMax = 64;
  Field field{.is_signed = type.starts_with('i')};
  const std::optional<int64_t> bits = type.empty() ? std::nullopt : ParseInteger(type.substr(1));
  const bool known = field.is_signed || type.starts_with('u');
  if (!known || !bits || *bits < 1 || *bits > (field.is_signed ? kBitsMax : kBitsMax - 1)) {
    return RedisError(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
  }
  field.bits = static_cast<uint32_t>(*bits);
  ORRERY_ASSIGN_OR_RETURN(field.offset, ParseBitOffset(offset, field.bits));
  return field;
}

Result<Overflow> ParseOverflow(ByteView word) {
  if (IsWord(word, "WRAP")) return Overflow::kWraps;
  if (IsWord(word, "SAT")) return Overflow::kSaturates;
  if (IsWord(word, "FAIL")) return Overflow::kFails;
  return RedisError("ERR Invalid OVERFLOW type specified");
}

Result<std::vector<Order>> ParseOrders(const RedisCall& call) {
  std::vector<Order> orders;
  Overflow overflow = Overflow::kWraps;
  for (size_t i = 2; i < call.size();) {
    const size_t left = call.size() - i - 1;
    if (IsWord(call[i], "OVERFLOW") && left >= 1) {
      ORRERY_ASSIGN_OR_RETURN(overflow, ParseOverflow(call[i + 1]));
      i += 2;
      continue;
    }
    Order order{.overflow = overflow};
    if (IsWord(call[i], "GET") && left >= 2) {
      order.kind = Order::Kind::kGet;
    } else if (IsWord(call[i], "SET") && left >= 3) {
      order.kind = Order::Kind::kSet;
    } else if (IsWord(call[i], "INCRBY") && left >= 3) {
      order.kind = Order::Kind::kIncrement;
    } else {
      return RedisSyntaxError();
    }
    ORRERY_ASSIGN_OR_RETURN(order.field, ParseField(call[i + 1], call[i + 2]));
    i += 3;
    if (order.kind != Order::Kind::kGet) {
      ORRERY_ASSIGN_OR_RETURN(order.number, RequireInteger(call[i++]));
    }
    PushInSlices(orders, order);
  }
  return orders;
}

int64_t Read(ByteView value, const Field& field) {
  uint64_t number = 0;
  for (uint32_t i = 0; i < field.bits; ++i) number = number << 1 | (BitAt(value, field.offset + i) ? 1 : 0);
  const auto wide = static_cast<Wide>(number);
  return static_cast<int64_t>(wide > field.highest() ? wide - (Wide{1} << field.bits) : wide);
}

void Write(Bytes& value, const Field& field, int64_t number) {
  const auto bits = static_cast<uint64_t>(number);
  const uint64_t end = field.offset + field.bits;
  for (uint32_t i = 0; i < field.bits; ++i) SetBitAt(value, end - 1 - i, (bits >> i & 1) != 0);
}

/// nullopt: it has no room, and is to fail then.
std::optional<int64_t> Fit(Wide number, const Field& field, Overflow overflow) {
  const Wide lowest = field.lowest();
  const Wide highest = field.highest();
  if (number >= lowest && number <= highest) return static_cast<int64_t>(number);
  if (overflow == Overflow::kFails) return std::nullopt;
  if (overflow == Overflow::kSaturates) return static_cast<int64_t>(number < lowest ? lowest : highest);
  const Wide count = Wide{1} << field.bits;
  const Wide above = (number - lowest) % count;
  return static_cast<int64_t>(lowest + (above < 0 ? above + count : above));
}

/// Carries one out and answers it. True: the string is another one now.
Result<bool> Apply(Order order, RedisString& string, RespWriter& reply) {
  const uint64_t first = order.field.offset / 8;
  order.field.offset %= 8;
  ORRERY_ASSIGN_OR_RETURN(Bytes value, string.Read(first, (order.field.offset + order.field.bits + 7) / 8));
  const int64_t old = Read(value, order.field);
  if (order.kind == Order::Kind::kGet) {
    reply.Integer(old);
    return false;
  }
  const bool sets = order.kind == Order::Kind::kSet;
  // A negative number is a very large one where there are none.
  const Wide given = order.field.is_signed || !sets ? Wide{order.number} : Wide{static_cast<uint64_t>(order.number)};
  const std::optional<int64_t> number = Fit(sets ? given : given + old, order.field, order.overflow);
  number ? reply.Integer(sets ? old : *number) : reply.Null();
  // The string grows even if the number does not fit.
  if (number.value_or(old) == old && first + value.size() <= string.size()) return false;
  Write(value, order.field, number.value_or(old));
  ORRERY_RETURN_IF_ERROR(string.Write(first, value));
  return true;
}

/// BITFIELD and BITFIELD_RO.
Status Run(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Order> orders, ParseOrders(call));
  const bool only_reads = call.command.name == "bitfield_ro";
  for (const Order& order : orders) {
    if (only_reads && order.kind != Order::Kind::kGet) {
      return RedisError("ERR BITFIELD_RO only supports the GET subcommand");
    }
  }
  ORRERY_ASSIGN_OR_RETURN(RedisString string, RedisString::Find(call, 1));
  call.reply.Array(orders.size());
  bool changed = false;
  for (const Order& order : orders) {
    ORRERY_ASSIGN_OR_RETURN(const bool changes, Apply(order, string, call.reply));
    changed |= changes;
  }
  return changed ? string.Save() : Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"bitfield", -2, kRedisWrites | kRedisRecords, Run, 1, 1, 1},
    {"bitfield_ro", -2, kRedisReads | kRedisRecords, Run, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisBitFieldCommands() {
  return kCommands;
}

}  // namespace orrery
