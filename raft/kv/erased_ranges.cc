#include "raft/kv/erased_ranges.h"

#include <algorithm>

namespace orrery {
namespace {

void Widen(ErasedRange& range, const ErasedRange& other) {
  range.keys.begin = std::min(range.keys.begin, other.keys.begin);
  range.keys.end = std::max(range.keys.end, other.keys.end);
  range.at = std::max(range.at, other.at);
}

}  // namespace

void EncodeErasedRange(const ErasedRange& range, Encoder& encoder) {
  encoder.LengthPrefixed(range.keys.begin).LengthPrefixed(range.keys.end).Varint(range.at.value());
}

Result<ErasedRange> DecodeErasedRange(Decoder& decoder) {
  ErasedRange range;
  range.keys.begin = decoder.LengthPrefixed();
  range.keys.end = decoder.LengthPrefixed();
  range.at = Timestamp(decoder.Varint());
  if (decoder.ok() && range.keys.begin < range.keys.end) return range;
  return Status(StatusCode::kCorruption, "an erased range is malformed");
}

void ErasedRanges::Add(ErasedRange range) {
  std::erase_if(ranges_, [&range](const ErasedRange& other) {
    if (!other.keys.Overlaps(range.keys.begin, range.keys.end)) return false;
    Widen(range, other);
    return true;
  });
  const auto is_before = [&range](const ErasedRange& other) { return other.keys.begin < range.keys.begin; };
  const auto place = std::ranges::partition_point(ranges_, is_before);
  ranges_.insert(place, std::move(range));
  if (ranges_.size() <= kRangesMax) return;
  // Feeds are likeliest to have passed the oldest two neighbours.
  const auto later_of = [](auto pair) { return std::max(pair[0].at, pair[1].at); };
  auto oldest = ranges_.begin();
  for (auto pair = oldest; pair + 1 != ranges_.end(); ++pair) {
    if (later_of(pair) < later_of(oldest)) oldest = pair;
  }
  Widen(oldest[0], oldest[1]);
  ranges_.erase(oldest + 1);
}

void ErasedRanges::KeepWithin(ByteView begin, ByteView end) {
  std::erase_if(ranges_, [&](const ErasedRange& range) { return !range.keys.Overlaps(begin, end); });
}

void ErasedRanges::DropUpTo(Timestamp safe) {
  std::erase_if(ranges_, [safe](const ErasedRange& range) { return range.at <= safe; });
}

const ErasedRange* ErasedRanges::FirstAfter(const KeySpan& keys, Timestamp from) const {
  const auto found = std::ranges::find_if(
      ranges_, [&](const ErasedRange& range) { return range.at > from && range.keys.Overlaps(keys.begin, keys.end); });
  return found == ranges_.end() ? nullptr : &*found;
}

Bytes ErasedRanges::Encode() const {
  Bytes bytes;
  Encoder encoder(bytes);
  for (const ErasedRange& range : ranges_) EncodeErasedRange(range, encoder);
  return bytes;
}

Result<ErasedRanges> ErasedRanges::Decode(ByteView bytes) {
  ErasedRanges all;
  for (Decoder decoder(bytes); !decoder.AtEnd();) {
    ORRERY_ASSIGN_OR_RETURN(ErasedRange range, DecodeErasedRange(decoder));
    all.Add(std::move(range));
  }
  return all;
}

}  // namespace orrery
