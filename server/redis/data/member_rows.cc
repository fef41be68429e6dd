#include "server/redis/data/member_rows.h"

// These functions are pure. Their replacements load providers and configuration files at first use.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "runtime/base/span_set.h"
#include "runtime/base/tunable_size.h"
#include "server/redis/data/errors.h"

namespace orrery {
namespace {

constexpr ByteView kShortenedMarker =
    "\xff\xfe"
    "orrery:sha256\xff";
static_assert(kRedisStemBytes + kShortenedMarker.size() + SHA256_DIGEST_LENGTH == kKeyBytesMax);

/// A stem must reach past the kind, the incarnation and the score: the sweeper and score ranges see only stored keys.
constexpr size_t kBytesBeforeMember = 17;

/// Whether rows of the collection that `key` belongs to can be shortened.
bool HasRoomForStem(ByteView key) {
  if (key.size() + kBytesBeforeMember <= kRedisStemBytes) return true;
  const ByteView stem = key.substr(0, kRedisStemBytes);
  YieldAfterWork(WorkOfBytes(stem.size()));
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(stem);
  return parts && stem.size() - parts->rest.size() + kBytesBeforeMember <= kRedisStemBytes;
}

bool NeedsShortening(ByteView full_key) {
  return full_key.size() > kKeyBytesMax ? HasRoomForStem(full_key) : IsShortenedRow(full_key);
}

Bytes Sha256Of(ByteView bytes) {
  constexpr size_t kStepBytes = size_t{64} << 10;
  SHA256_CTX context;
  SHA256_Init(&context);
  for (size_t at = 0; at < bytes.size(); at += kStepBytes) {
    const ByteView step = bytes.substr(at, kStepBytes);
    SHA256_Update(&context, step.data(), step.size());
    YieldAfterWork(WorkOfBytes(step.size()));
  }
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256_Final(digest.data(), &context);
  return {digest.begin(), digest.end()};
}

/// Takes the tail off the value of a shortened row, and returns it.
Result<Bytes> TakeTail(Bytes& value) {
  Decoder decoder(value);
  Bytes tail(decoder.LengthPrefixed());
  if (!decoder.ok()) return Status(StatusCode::kCorruption, "the row of a long member does not hold the member");
  value = Bytes(decoder.Rest());
  YieldAfterWork(WorkOfBytes(tail.size() + value.size()));
  return tail;
}

/// The first key behind all that share the stem of `key`.
Bytes BehindStem(ByteView key) {
  return SpanOfPrefix(key.substr(0, kRedisStemBytes)).end;  // It has one: no place begins with 0xff.
}

}  // namespace

Bytes StoredRowKey(ByteView full_key) {
  if (!NeedsShortening(full_key)) return Bytes(full_key);
  return Bytes(full_key.substr(0, kRedisStemBytes)).append(kShortenedMarker) +
         Sha256Of(full_key.substr(kRedisStemBytes));
}

bool IsShortenedRow(ByteView stored_key) {
  return stored_key.size() == kKeyBytesMax && stored_key.substr(kRedisStemBytes).starts_with(kShortenedMarker) &&
         HasRoomForStem(stored_key);
}

Status ExpandRow(KeyValue& row) {
  if (!IsShortenedRow(row.key)) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const Bytes tail, TakeTail(row.value));
  row.key.replace(kRedisStemBytes, Bytes::npos, tail);
  return Status::Ok();
}

Result<std::optional<Bytes>> GetMemberRow(RedisTransaction& transaction, const Bytes& full_key) {
  if (!NeedsShortening(full_key)) return transaction.GetRow(full_key);
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, transaction.GetRow(StoredRowKey(full_key)));
  if (value) ORRERY_RETURN_IF_ERROR(TakeTail(*value).status());
  return value;
}

Result<std::map<Bytes, Bytes>> GetMemberRows(RedisTransaction& transaction, const Bytes& prefix,
                                             const std::vector<Bytes>& members) {
  std::vector<Bytes> keys;
  for (const Bytes& member : members) {
    Bytes& key = keys.emplace_back(prefix + member);
    YieldAfterWork(WorkOfBytes(key.size()));
    if (NeedsShortening(key)) StoredRowKey(key).swap(key);
  }
  ORRERY_ASSIGN_OR_RETURN(auto found, transaction.GetRows(keys));
  std::map<Bytes, Bytes> values;
  for (auto& [key, value] : found) {
    KeyValue row{.key = key, .value = std::move(value)};
    ORRERY_RETURN_IF_ERROR(ExpandRow(row));
    values.emplace(row.key.substr(prefix.size()), std::move(row.value));
  }
  return values;
}

Status PutMemberRow(RedisTransaction& transaction, const Bytes& full_key, Bytes value) {
  if (!NeedsShortening(full_key)) return transaction.PutRow(full_key, std::move(value));
  const ByteView tail = ByteView(full_key).substr(kRedisStemBytes);
  if (tail.size() + value.size() > kValueBytesMax) {
    return RedisError("ERR a member, or a field with its value, exceeds the maximum size of " +
                      std::to_string(kValueBytesMax >> 20) + " MiB");
  }
  Bytes stored;
  Encoder(stored).LengthPrefixed(tail).Raw(value);
  return transaction.PutRow(StoredRowKey(full_key), std::move(stored));
}

Status EraseMemberRow(RedisTransaction& transaction, const Bytes& full_key) {
  return NeedsShortening(full_key) ? transaction.EraseRow(StoredRowKey(full_key)) : transaction.EraseRow(full_key);
}

Result<std::vector<KeyValue>> ScanMemberRows(RedisTransaction& transaction, const RedisRange& stored) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, transaction.Scan(stored));
  const TrashOnExit free_rows(transaction.trash(), rows);
  for (KeyValue& row : rows) ORRERY_RETURN_IF_ERROR(ExpandRow(row));
  return rows;
}

Status CopyMemberRows(RedisTransaction& transaction, const RedisRange& from, const Bytes& to) {
  for (RedisRowReader reader(transaction, from, RedisRowReader::Order::kStored, UINT64_MAX); !reader.ended();) {
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, reader.Next(kRedisRowsPerRead, kScanBytesMax));
    for (KeyValue& row : rows) {
      row.key.replace(0, from.begin.size(), to);
      ORRERY_RETURN_IF_ERROR(PutMemberRow(transaction, row.key, std::move(row.value)));
    }
  }
  return Status::Ok();
}

RedisRowReader::RedisRowReader(RedisTransaction& transaction, RedisRange range, Order order, uint64_t wanted)
    : transaction_(transaction),
      range_(std::move(range)),
      order_(order),
      wanted_(wanted),
      has_stems_(HasRoomForStem(range_.begin)) {
  if (range_.begin >= range_.end) return;
  const bool keys_only = range_.keys_only && order_ == Order::kStored;
  const auto add = [this](Bytes begin, Bytes end, bool without_values) {
    if (begin >= end) return;
    left_.push_back(
        {.begin = std::move(begin), .end = std::move(end), .reverse = range_.reverse, .keys_only = without_values});
  };
  // A bound that lies within a stem takes all rows of that stem, whose tails then decide.
  const bool cuts_first = has_stems_ && range_.begin.size() > kRedisStemBytes;
  const bool cuts_last = has_stems_ && range_.end.size() > kRedisStemBytes;
  const Bytes inner_begin = cuts_first ? BehindStem(range_.begin) : range_.begin;
  const Bytes inner_end = cuts_last ? range_.end.substr(0, kRedisStemBytes) : range_.end;
  if (cuts_first) add(range_.begin.substr(0, kRedisStemBytes), inner_begin, false);
  add(inner_begin, inner_end, keys_only);
  if (cuts_last) add(std::max(inner_begin, inner_end), BehindStem(range_.end), false);
  if (!range_.reverse) std::ranges::reverse(left_);
}

Status RedisRowReader::ReadPage(RedisRange& stored, std::vector<KeyValue>& rows) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> page, transaction_.Scan(stored));
  if (ReachedEnd(stored, page)) {
    stored.begin = stored.end;
  } else {
    stored.reverse ? stored.end = page.back().key : stored.begin = page.back().key + '\0';
  }
  for (KeyValue& row : page) {
    if (!stored.keys_only && row.key.size() >= kRedisStemBytes) {
      ORRERY_RETURN_IF_ERROR(ExpandRow(row));
      if (row.key < range_.begin || row.key >= range_.end) continue;
    }
    PushInSlices(rows, std::move(row));
  }
  return Status::Ok();
}

Status RedisRowReader::FinishStem(ByteView stem, std::vector<KeyValue>& rows) {
  constexpr TunableSize kStemPageRows("size.redis.stem_rows", 32);
  RedisRange& left = left_.back();
  RedisRange rest = left;
  rest.limit = kStemPageRows.Cap(UINT32_MAX);
  if (left.reverse) {
    left.end = rest.begin = std::max(left.begin, Bytes(stem));
  } else {
    left.begin = rest.end = std::min(left.end, BehindStem(stem));
  }
  size_t counted = 0;
  size_t bytes = 0;
  while (rest.begin < rest.end) {
    ORRERY_RETURN_IF_ERROR(ReadPage(rest, rows));
    if (rows.size() / 2 > wanted_) {
      SortAndTrim(rows);
      counted = bytes = 0;
    }
    for (; counted < rows.size(); ++counted) bytes += rows[counted].key.size() + rows[counted].value.size();
    ORRERY_RETURN_IF_ERROR(transaction_.Hold(bytes));
  }
  return Status::Ok();
}

void RedisRowReader::SortAndTrim(std::vector<KeyValue>& rows) const {
  const auto is_long = [](const KeyValue& row) { return row.key.size() > kRedisStemBytes; };
  if (order_ == Order::kSorted && std::ranges::any_of(rows, is_long)) {
    std::sort(rows.begin(), rows.end(), [this](const KeyValue& a, const KeyValue& b) {
      YieldAfterWork(WorkOfBytes(std::min(a.key.size(), b.key.size()) / 8));
      return range_.reverse ? b.key < a.key : a.key < b.key;
    });
  }
  if (rows.size() > wanted_) rows.resize(wanted_);
}

Result<std::vector<KeyValue>> RedisRowReader::Next(uint32_t rows, size_t bytes) {
  constexpr TunableSize kReaderPageRows("size.redis.reader_rows", UINT32_MAX);
  RedisRange& left = left_.back();
  left.limit = static_cast<uint32_t>(kReaderPageRows.Cap(std::min<uint64_t>(rows, wanted_)));
  left.bytes_enough = bytes;
  std::vector<KeyValue> found;
  const TrashOnExit free_found(transaction_.trash(), found);
  ORRERY_RETURN_IF_ERROR(ReadPage(left, found));
  if (order_ == Order::kSorted && has_stems_ && left.begin < left.end) {
    const Bytes& position = left.reverse ? left.end : left.begin;
    if (position.size() > kRedisStemBytes) {
      ORRERY_RETURN_IF_ERROR(FinishStem(position.substr(0, kRedisStemBytes), found));
    }
  }
  if (left.begin >= left.end) left_.pop_back();
  SortAndTrim(found);
  wanted_ -= found.size();
  return found;
}

}  // namespace orrery
