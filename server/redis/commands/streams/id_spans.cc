#include "server/redis/commands/streams/id_spans.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

/// A span stops growing at so many rows: one entry that is never acknowledged keeps only these in later scans.
constexpr TunableSize kSpanRows("size.redis.span_rows", 128);
/// Bounds the encoded size, to about 700 bytes.
constexpr size_t kSpansMax = 32;
constexpr TunableSize kSpansKept("size.redis.pending_spans", kSpansMax);
/// To pass over so many removed rows costs about as much as another request.
constexpr TunableSize kRowsPerRequest("size.redis.span_distance", 512);

}  // namespace

uint64_t RedisIdSpans::size() const {
  uint64_t live = 0;
  for (const Span& span : spans_) live += span.live;
  return live;
}

size_t RedisIdSpans::IndexOf(const RedisStreamId& id) const {
  return static_cast<size_t>(std::ranges::lower_bound(spans_, id, {}, &Span::last) - spans_.begin());
}

bool RedisIdSpans::MayContain(const RedisStreamId& id) const {
  const size_t index = IndexOf(id);
  return index < spans_.size() && spans_[index].first <= id;
}

std::vector<RedisIdSpans::Part> RedisIdSpans::PartsOf(const RedisStreamId& first, const RedisStreamId& last) const {
  std::vector<Part> parts;
  for (size_t i = IndexOf(first); first <= last && i < spans_.size() && spans_[i].first <= last; ++i) {
    if (parts.empty() || kRowsPerRequest.ReachedBy(spans_[i - 1].removed_after)) {
      parts.push_back({.first = std::max(first, spans_[i].first)});
    }
    parts.back().last = std::min(last, spans_[i].last);
    parts.back().live_max += spans_[i].live;
  }
  return parts;
}

void RedisIdSpans::Add(const RedisStreamId& id) {
  const size_t index = IndexOf(id);
  if (MayContain(id)) {
    ++spans_[index].live;
    ++spans_[index].rows;
    return;
  }
  // Nothing is known of the rows before the first span.
  const uint64_t removed = index == 0 ? kRowsPerRequest.Get() : spans_[index - 1].removed_after;
  if (index > 0 && !kSpanRows.ReachedBy(spans_[index - 1].rows + removed)) {
    Span& before = spans_[index - 1];
    before = {.first = before.first, .last = id, .live = before.live + 1, .rows = before.rows + removed + 1};
    return;
  }
  const Span added{.first = id, .last = id, .live = 1, .rows = 1, .removed_after = index < spans_.size() ? removed : 0};
  spans_.insert(spans_.begin() + static_cast<std::ptrdiff_t>(index), added);
  if (kSpansKept.ReachedBy(spans_.size() - 1)) MergeCheapestPair();
}

void RedisIdSpans::Remove(const RedisStreamId& id) {
  if (!MayContain(id)) return;  // Any transactional client may have written the row.
  const size_t index = IndexOf(id);
  if (--spans_[index].live > 0) return;
  if (index > 0) spans_[index - 1].removed_after += spans_[index].rows + spans_[index].removed_after;
  spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(index));
}

void RedisIdSpans::NoteFirst(const RedisStreamId& from, const RedisStreamId& found) {
  if (!MayContain(found)) return;
  Span& span = spans_[IndexOf(found)];
  if (from <= span.first) span.first = found;
}

void RedisIdSpans::MergeCheapestPair() {
  const auto merged_rows = [this](size_t i) { return spans_[i].rows + spans_[i].removed_after + spans_[i + 1].rows; };
  size_t best = 0;
  for (size_t i = 1; i + 1 < spans_.size(); ++i) {
    if (merged_rows(i) < merged_rows(best)) best = i;
  }
  Span& second = spans_[best + 1];
  second.rows = merged_rows(best);
  second.first = spans_[best].first;
  second.live += spans_[best].live;
  spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(best));
}

void RedisIdSpans::Encode(Encoder& encoder) const {
  encoder.Varint(spans_.size());
  for (const Span& span : spans_) {
    EncodeStreamId(encoder, span.first);
    EncodeStreamId(encoder, span.last);
    encoder.Varint(span.live).Varint(span.rows).Varint(span.removed_after);
  }
}

Result<RedisIdSpans> RedisIdSpans::Decode(Decoder& decoder) {
  RedisIdSpans decoded;
  const uint64_t count = decoder.Varint();
  bool valid = count <= kSpansMax;
  for (uint64_t i = 0; valid && i < count; ++i) {
    const Span span{.first = DecodeStreamId(decoder),
                    .last = DecodeStreamId(decoder),
                    .live = decoder.Varint(),
                    .rows = decoder.Varint(),
                    .removed_after = decoder.Varint()};
    valid = span.first <= span.last && span.live > 0 && span.live <= kRedisMembersMax &&
            (i == 0 || decoded.spans_.back().last < span.first);
    decoded.spans_.push_back(span);
  }
  if (!valid || !decoder.ok()) return Status(StatusCode::kCorruption, "the spans of a pending list are malformed");
  return decoded;
}

}  // namespace orrery
