#include "workloads/redis/operations/payload_draws.h"

#include <bit>

#include "server/redis/commands/dump/packs.h"
#include "server/redis/commands/dump/rdb.h"
#include "server/redis/commands/streams/stream_ids.h"

namespace orrery {
namespace {

using namespace std::string_view_literals;

constexpr uint64_t kFarFutureMs = uint64_t{1} << 45;
constexpr double kDamagedPayloadShare = 0.3;

/// Words of digits become integers.
Bytes ListpackOf(std::initializer_list<ByteView> words) {
  ListpackWriter pack;
  for (const ByteView word : words) {
    const bool is_integer = !word.empty() && word.find_first_not_of("0123456789") == ByteView::npos;
    is_integer ? pack.AddInteger(std::stoll(Bytes(word))) : pack.Add(word);
  }
  return pack.Finish();
}

/// Two entries with a deleted one between them, and a group with one that is pending.
void WriteSampleStream(RdbType type, RdbWriter& out) {
  const auto lengths = [&out](std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) out.Length(number);
  };
  lengths({1});
  out.String(OrderedStreamId({1, 1}));
  out.String(ListpackOf(
      {"2", "1", "1", "a", "0", "2", "0", "0", "x", "4", "3", "1", "0", "y", "4", "0", "2", "0", "1", "b", "z", "6"}));
  lengths({2, 3, 1});
  if (type != RdbType::kStream) lengths({1, 1, 2, 1, 3});
  lengths({1});
  out.String("g");
  lengths({1, 1});
  if (type != RdbType::kStream) lengths({1});
  lengths({1});
  out.Raw(OrderedStreamId({1, 1}));
  out.Fixed64(1000);
  lengths({2, 1});
  out.String("a");
  out.Fixed64(1000);
  if (type >= RdbType::kStreamWithActiveTimes) out.Fixed64(1000);
  lengths({1});
  out.Raw(OrderedStreamId({1, 1}));
  if (type == RdbType::kStreamWithReleases) lengths({0});
  if (type >= RdbType::kStreamWithProducers) lengths({100, 100, 0, 0, 0});
}

void WriteSample(RdbType type, RdbWriter& out) {
  // "a", 1, "b", 300.
  constexpr ByteView kZiplist =
      "\x17\0\0\0\x12\0\0\0\4\0"
      "\0\1a"
      "\3\xf2"
      "\2\1b"
      "\3\xc0\x2c\1"
      "\xff"sv;
  const Bytes pairs = ListpackOf({"a", "1", "b", "300"});
  const auto counted = [&out](uint64_t count, std::initializer_list<ByteView> strings) {
    out.Length(count);
    for (const ByteView string : strings) out.String(string);
  };
  switch (type) {
    case RdbType::kString: return out.Raw("\xc3\6\x0c\1ab\xe0\1\1"sv);  // Compressed: "ab" six times.
    case RdbType::kList: return counted(3, {"a", "2", "a"});
    case RdbType::kSet: return counted(2, {"a", "b"});
    case RdbType::kHash: return counted(2, {"a", "1", "b", "x"});
    case RdbType::kSortedSet: counted(1, {"a"}); return out.Fixed64(std::bit_cast<uint64_t>(2.5));
    case RdbType::kSetIntset: return out.String("\2\0\0\0\2\0\0\0\xff\xff\2\0"sv);
    case RdbType::kListZiplist:
    case RdbType::kSortedSetZiplist:
    case RdbType::kHashZiplist: return out.String(kZiplist);
    case RdbType::kListOfZiplists: return counted(2, {kZiplist, kZiplist});
    case RdbType::kListOfListpacks:
      out.Length(2);
      counted(2, {pairs});
      return counted(1, {"plain"});
    case RdbType::kSetListpack:
    case RdbType::kSortedSetListpack:
    case RdbType::kHashListpack: return out.String(pairs);
    case RdbType::kHashWithExpiries:
      out.Fixed64(kFarFutureMs);
      out.Length(2);
      counted(1, {"a", "1"});
      return counted(0, {"b", "x"});
    case RdbType::kHashListpackWithExpiries:
      out.Fixed64(1);
      return out.String(ListpackOf({"a", "1", "1", "b", "x", std::to_string(kFarFutureMs), "c", "y", "0"}));
    case RdbType::kStream:
    case RdbType::kStreamWithCounters:
    case RdbType::kStreamWithProducers:
    case RdbType::kStreamWithReleases:
    case RdbType::kStreamWithActiveTimes: return WriteSampleStream(type, out);
    case RdbType::kFunctionLibrary: return out.String("#!lua name=restored\nredis.register_function('restored', type)");
    case RdbType::kValkeyHashWithExpiries:
    case RdbType::kArray: ORRERY_UNREACHABLE("a type on which Redis and Orrery differ");
  }
}

}  // namespace

Bytes DrawRedisPayload(Random& random) {
  constexpr uint8_t kTypes[] = {0, 1, 2, 4, 5, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 24, 25, 26, 27, 245};
  constexpr size_t kFooterBytes = 10;
  const auto type = static_cast<RdbType>(kTypes[random.Below(std::size(kTypes))]);
  RdbWriter whole;
  whole.Type(type);
  WriteSample(type, whole);
  Bytes payload = whole.Seal(RdbVersion::kRedis74);
  if (!random.Chance(kDamagedPayloadShare)) return payload;
  payload.resize(payload.size() - kFooterBytes);
  // A changed expiry could come to lie in the present, and the reply would then depend on the time.
  const bool has_expiries = type == RdbType::kHashWithExpiries || type == RdbType::kHashListpackWithExpiries;
  const size_t at = random.Below(payload.size());
  if (has_expiries || random.Chance(0.2)) {
    payload.resize(at);
  } else {
    const uint64_t most = random.Chance(0.5) ? 255 : 1;
    payload[at] = static_cast<char>(static_cast<uint8_t>(payload[at]) + 1 + random.Below(most));
  }
  RdbWriter damaged;
  damaged.Raw(payload);
  return damaged.Seal(RdbVersion::kRedis74);
}

}  // namespace orrery
