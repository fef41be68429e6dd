#include "server/store/raw/raw_keys.h"

#include <algorithm>

#include "api/keys/keys.h"
#include "api/limits.h"

namespace orrery {
namespace {

constexpr size_t kPrefixBytes = 4;  // Mode and keyspace.

bool IsRaw(ByteView plain_key) {
  return plain_key.size() >= kPrefixBytes && plain_key.front() == static_cast<char>(KeyMode::kRaw);
}

Status NoPrefix() {
  return Status(StatusCode::kInvalidArgument,
                "key does not begin with the raw mode and a keyspace, as API V2 requires");
}

/// The first row behind the keyspace of a plain key.
Bytes EndOfKeyspace(ByteView plain_key) {
  Bytes next(plain_key.substr(0, kPrefixBytes));
  for (size_t i = kPrefixBytes; i-- > 0;) {
    next[i] = static_cast<char>(static_cast<uint8_t>(next[i]) + 1);
    if (next[i] != 0) break;
  }
  return Memcomparable(next);
}

/// A border of a region as a client of V1 knows it: empty where it lies outside of the default keyspace.
Bytes BareBorder(const Bytes& border, const KeySpan& keyspace) {
  if (border <= keyspace.begin || border >= keyspace.end) return Bytes();
  Result<Bytes> key = RawKeys::UserKeyOf(border);
  // A border need not be a whole key: nothing a client can send lies between it and what is left of it.
  return key.ok() ? *std::move(key) : Bytes();
}

}  // namespace

Result<Bytes> RawKeys::Row(ByteView key) const {
  if (v2_ && !IsRaw(key)) return NoPrefix();
  ORRERY_RETURN_IF_ERROR(ValidateKey(Bare(key)));
  Bytes row = v2_ ? Memcomparable(key) : RowKey(KeyMode::kRaw, Keyspace(), key);
  AppendRawFamily(family_, row);
  return row;
}

ByteView RawKeys::Bare(ByteView key) const {
  return v2_ ? key.substr(kPrefixBytes) : key;
}

Result<KeySpan> RawKeys::Range(ByteView first, ByteView behind) const {
  constexpr size_t kBoundBytesMax = kPrefixBytes + kKeyBytesMax + 1;  // Scans resume at the last key plus a zero byte.
  if (first.size() > kBoundBytesMax || behind.size() > kBoundBytesMax) {
    return Status(StatusCode::kTooLarge, "a bound of the range exceeds the maximum key length");
  }
  if (!v2_) {
    const Bytes start = PlainKey(KeyMode::kRaw, Keyspace(), first);
    return KeySpan{.begin = Memcomparable(start),
                   .end = behind.empty() ? EndOfKeyspace(start) : RowKey(KeyMode::kRaw, Keyspace(), behind)};
  }
  if (!IsRaw(first)) return NoPrefix();
  Bytes end = EndOfKeyspace(first);
  if (!behind.empty()) end = std::min(end, Memcomparable(behind));
  return KeySpan{.begin = Memcomparable(first), .end = std::move(end)};
}

Result<Bytes> RawKeys::KeyOf(ByteView row_key) const {
  return v2_ ? TakeMemcomparable(&row_key) : UserKeyOf(row_key);
}

Result<Bytes> RawKeys::UserKeyOf(ByteView row_key) {
  const Result<Bytes> key = TakeMemcomparable(&row_key);
  if (!key.ok()) return key.status();
  if (!IsRaw(key.value())) return Status(StatusCode::kCorruption, "the row is not raw data");
  return key.value().substr(kPrefixBytes);
}

void RawKeys::Translate(errorpb::Error& error) const {
  if (v2_) return;
  const Bytes start = PlainKey(KeyMode::kRaw, Keyspace(), ByteView());
  const KeySpan keyspace{.begin = Memcomparable(start), .end = EndOfKeyspace(start)};
  const auto translate = [&](auto& holder) {
    holder.set_start_key(BareBorder(holder.start_key(), keyspace));
    holder.set_end_key(BareBorder(holder.end_key(), keyspace));
  };
  if (error.has_key_not_in_region()) translate(*error.mutable_key_not_in_region());
  if (!error.has_epoch_not_match()) return;
  errorpb::EpochNotMatch seen;
  for (metapb::Region& region : *error.mutable_epoch_not_match()->mutable_current_regions()) {
    const bool outside =
        region.start_key() >= keyspace.end || (!region.end_key().empty() && region.end_key() <= keyspace.begin);
    if (outside) continue;
    translate(region);
    *seen.add_current_regions() = std::move(region);
  }
  *error.mutable_epoch_not_match() = std::move(seen);
}

}  // namespace orrery
