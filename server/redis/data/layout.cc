#include "server/redis/data/layout.h"
#include "api/keys/txn_value.h"
#include "runtime/fiber/long_work.h"

#include <bit>
#include <cmath>
#include <utility>

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "redis/";
constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr uint64_t kSignBit = uint64_t{1} << 63;
/// Behind a zero byte that belongs to the key. No kind of rows is as large.
constexpr char kZeroFollows = '\xff';
constexpr char kCapitalsBelow = 'a' - 'A';

/// Gaps are only hints, so unusable ones are dropped.
void AppendGapIfUsable(RedisGaps& gaps, RedisGap gap) {
  constexpr size_t kGapsMax = 64;
  const bool in_order = gap.begin < gap.end && (gaps.all().empty() || gaps.all().back().end <= gap.begin);
  if (in_order && gaps.all().size() < kGapsMax) gaps.Append(std::move(gap));
}

}  // namespace

std::string_view RedisTypeName(RedisType type) {
  switch (type) {
    case RedisType::kString: return "string";
    case RedisType::kHash: return "hash";
    case RedisType::kSet: return "set";
    case RedisType::kSortedSet: return "zset";
    case RedisType::kList: return "list";
    case RedisType::kStream: return "stream";
  }
  ORRERY_UNREACHABLE("type");
}

uint64_t RedisRecord::first_field_ms() const {
  return expiring == 0 ? UINT64_MAX : NumberOf(first_field);
}

Status ValidateRedisRecord(const RedisRecord& record) {
  if (record.length > kRedisStringBytesMax || record.page_bytes > kRedisPageBytesMax) {
    return Status(StatusCode::kCorruption, "the length of a string or of its pages is out of range");
  }
  if (!record.has_rows()) return Status::Ok();
  if (record.count > kRedisMembersMax ||
      (record.count == 0 && record.type != RedisType::kStream && !record.is_paged())) {
    return Status(StatusCode::kCorruption, "a collection cannot have " + std::to_string(record.count) + " members");
  }
  if (record.expiring > record.count) return Status(StatusCode::kCorruption, "more fields expire than there are");
  if (record.incarnation == UINT64_MAX) return Status(StatusCode::kCorruption, "the incarnation is out of range");
  if (record.end != 0 ? record.first >= record.end : record.first > UINT64_MAX - record.count)
    return Status(StatusCode::kCorruption, "list positions are out of range");
  return Status::Ok();
}

Bytes EncodeRedisRecord(const RedisRecord& record) {
  Bytes bytes;
  bytes.reserve(kRecordBytesMax + (record.is_paged() ? 0 : record.value.size()));
  Encoder encoder(bytes);
  const bool is_extended = record.is_paged() || record.has_index || record.end != 0 || record.expiring != 0;
  encoder.Fixed8(static_cast<uint8_t>(static_cast<char>(record.type) - (is_extended ? kCapitalsBelow : 0)));
  encoder.BigEndian64(record.changed).BigEndian64(record.expires_ms);
  if (record.is_paged()) {
    encoder.BigEndian64(record.incarnation).BigEndian64(record.length).BigEndian64(record.page_bytes);
    return bytes;
  }
  if (record.type == RedisType::kString) {
    encoder.Raw(record.value);
    return bytes;
  }
  encoder.BigEndian64(record.incarnation).BigEndian64(record.count);
  if (record.type == RedisType::kList) encoder.BigEndian64(record.first);
  if (record.end != 0) encoder.BigEndian64(record.end).BigEndian64(record.has_index ? 1 : 0);
  if (record.expiring != 0)
    encoder.BigEndian64(record.expiring).BigEndian64(record.last_field_ms).Raw(record.first_field);
  for (const RedisGap& gap : record.gaps.all()) {
    encoder.LengthPrefixed(gap.begin).LengthPrefixed(gap.end).Varint(gap.removed);
  }
  if (record.type == RedisType::kStream) {
    for (const RedisStreamId& id : {record.begin, record.last}) encoder.BigEndian64(id.ms).BigEndian64(id.sequence);
  }
  return bytes;
}

Result<RedisRecord> DecodeRedisRecord(ByteView bytes) {
  Decoder decoder(bytes);
  RedisRecord record;
  const uint8_t type = decoder.Fixed8();
  const bool is_extended = type == 'S' || type == 'L' || type == 'Z' || type == 'H';
  record.type = static_cast<RedisType>(type + (is_extended ? kCapitalsBelow : 0));
  record.changed = decoder.BigEndian64();
  record.expires_ms = decoder.BigEndian64();
  switch (record.type) {
    case RedisType::kString:
      if (is_extended) {
        record.incarnation = decoder.BigEndian64();
        record.length = decoder.BigEndian64();
        record.page_bytes = decoder.BigEndian64();
      } else {
        record.value = decoder.Rest();
      }
      break;
    case RedisType::kHash:
    case RedisType::kSet:
    case RedisType::kSortedSet:
    case RedisType::kList:
    case RedisType::kStream:
      record.incarnation = decoder.BigEndian64();
      record.count = decoder.BigEndian64();
      if (record.type == RedisType::kList) record.first = decoder.BigEndian64();
      if (type == 'L') record.end = decoder.BigEndian64();
      record.has_index = type == 'L' ? decoder.BigEndian64() != 0 : type == 'Z';
      if (type == 'H') {
        record.expiring = decoder.BigEndian64();
        record.last_field_ms = decoder.BigEndian64();
        record.first_field = decoder.Rest();
      }
      for (RedisStreamId* id : {&record.begin, &record.last}) {
        if (record.type != RedisType::kStream) break;
        id->ms = decoder.BigEndian64();
        id->sequence = decoder.BigEndian64();
      }
      while (record.type == RedisType::kSortedSet && decoder.ok() && !decoder.AtEnd()) {
        RedisGap gap{.begin = Bytes(decoder.LengthPrefixed()), .end = Bytes(decoder.LengthPrefixed())};
        gap.removed = decoder.Varint();
        AppendGapIfUsable(record.gaps, std::move(gap));
        YieldAfterWork();
      }
      break;
    default: return Status(StatusCode::kCorruption, "a Redis key has the unknown type " + std::to_string(type));
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("the record of a Redis key"));
  if ((type == 'S' && !record.is_paged()) || (type == 'L' && record.end == 0) ||
      (type == 'H' && record.expiring == 0)) {
    return Status(StatusCode::kCorruption, "the record of a Redis key lacks what its type needs");
  }
  ORRERY_RETURN_IF_ERROR(ValidateRedisRecord(record));
  return record;
}

Result<RedisRecord> TakeRedisRecord(Bytes bytes) {
  constexpr size_t kHeadBytes = 1 + 2 * sizeof(uint64_t);
  if (!bytes.starts_with(static_cast<char>(RedisType::kString))) return DecodeRedisRecord(bytes);
  ORRERY_ASSIGN_OR_RETURN(RedisRecord record, DecodeRedisRecord(ByteView(bytes).substr(0, kHeadBytes)));
  record.value = std::move(bytes.erase(0, kHeadBytes));
  return record;
}

Bytes RedisDatabase(uint32_t database) {
  ORRERY_ASSERT(database < kRedisDatabases);
  Bytes place(kPrefix);
  place += kHexDigits[database / 16];
  place += kHexDigits[database % 16];
  place += '/';
  return place;
}

Bytes RedisPlace(uint32_t database, ByteView key) {
  Bytes place = RedisDatabase(database);
  constexpr size_t kBytesPerWorkUnit = 256;
  place.reserve(place.size() + key.size() + 1);
  for (size_t i = 0; i < key.size(); ++i) {
    if (i % kBytesPerWorkUnit == 0) YieldAfterWork();
    place += key[i];
    if (key[i] == '\0') place += kZeroFollows;
  }
  place += '\0';
  return place;
}

Bytes BehindRedisKey(const Bytes& place) {
  return place + kZeroFollows;
}

std::optional<RedisPlaceParts> ParseRedisPlace(ByteView place) {
  const size_t prefix = RedisDatabase(0).size();
  if (place.size() < prefix || !place.starts_with(kPrefix) || place[prefix - 1] != '/') return std::nullopt;
  const size_t high = kHexDigits.find(place[kPrefix.size()]);
  const size_t low = kHexDigits.find(place[kPrefix.size() + 1]);
  if (high == std::string_view::npos || low == std::string_view::npos) return std::nullopt;
  RedisPlaceParts parts{.database = static_cast<uint32_t>(high * 16 + low)};
  if (parts.database >= kRedisDatabases) return std::nullopt;
  for (size_t at = prefix; at < place.size(); ++at) {
    if (place[at] != '\0') {
      parts.key += place[at];
    } else if (at + 1 < place.size() && place[at + 1] == kZeroFollows) {
      parts.key += '\0';
      ++at;
    } else {
      parts.rest = place.substr(at + 1);
      return parts;
    }
  }
  return std::nullopt;
}

Bytes RedisRows(const Bytes& place, uint64_t incarnation, char kind) {
  return place + kind + NumberBytes(incarnation);
}

Bytes OrderedScore(double score) {
  const auto bits = std::bit_cast<uint64_t>(score == 0 ? 0.0 : score);  // Both zeros are one score.
  return NumberBytes((bits & kSignBit) != 0 ? ~bits : bits | kSignBit);
}

double ScoreOf(ByteView ordered) {
  const uint64_t number = NumberOf(ordered);
  const auto score = std::bit_cast<double>((number & kSignBit) != 0 ? number & ~kSignBit : ~number);
  return std::isnan(score) ? 0 : score;
}

Bytes NumberBytes(uint64_t number) {
  Bytes bytes;
  Encoder(bytes).BigEndian64(number);
  return bytes;
}

uint64_t NumberOf(ByteView bytes) {
  Decoder decoder(bytes);
  const uint64_t number = decoder.BigEndian64();
  return decoder.ok() ? number : 0;
}

}  // namespace orrery
