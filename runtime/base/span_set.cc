#include "runtime/base/span_set.h"

#include <algorithm>
#include <vector>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kSpanOverheadBytes = 128;

size_t CommonPrefixBytes(ByteView a, ByteView b) {
  return static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

}  // namespace

KeySpan SpanOfPrefix(ByteView prefix) {
  KeySpan span{.begin = Bytes(prefix), .end = Bytes(prefix)};
  while (!span.end.empty() && span.end.back() == '\xff') span.end.pop_back();
  if (!span.end.empty()) span.end.back() = static_cast<char>(static_cast<uint8_t>(span.end.back()) + 1);
  return span;
}

KeySpan ShortenedSpan(ByteView begin, ByteView end, size_t bytes) {
  return {.begin = Bytes(begin.substr(0, bytes)),
          .end = end.size() <= bytes ? Bytes(end) : SpanOfPrefix(end.substr(0, bytes)).end};
}

SpanSet::Spans::const_iterator SpanSet::Reaching(ByteView key) const {
  const auto next = spans_.upper_bound(key);
  return next != spans_.begin() && std::prev(next)->second > key ? std::prev(next) : next;
}

void SpanSet::Insert(Spans::const_iterator before, Bytes begin, Bytes end) {
  bytes_ += kSpanOverheadBytes + begin.size() + end.size();
  spans_.emplace_hint(before, std::move(begin), std::move(end));
}

SpanSet::Spans::const_iterator SpanSet::Erase(Spans::const_iterator span) {
  bytes_ -= kSpanOverheadBytes + span->first.size() + span->second.size();
  return spans_.erase(span);
}

void SpanSet::Add(const KeySpan& span) {
  ORRERY_ASSERT(span.begin < span.end);
  auto at = Reaching(span.begin);
  if (at != spans_.end() && at->first <= span.begin && span.end <= at->second) return;
  if (at != spans_.begin() && std::prev(at)->second == span.begin) --at;
  KeySpan joined = span;
  for (; at != spans_.end() && at->first <= span.end; at = Erase(at)) {
    if (at->first < joined.begin) joined.begin = at->first;
    if (at->second > joined.end) joined.end = at->second;
  }
  Insert(at, std::move(joined.begin), std::move(joined.end));
}

void SpanSet::Add(const SpanSet& other) {
  for (const auto& [begin, end] : other.spans_) Add({.begin = begin, .end = end});
}

void SpanSet::Remove(const KeySpan& span) {
  ORRERY_ASSERT(span.begin < span.end);
  for (auto at = Reaching(span.begin); at != spans_.end() && at->first < span.end;) {
    KeySpan old{.begin = at->first, .end = at->second};
    at = Erase(at);
    if (old.begin < span.begin) Insert(at, std::move(old.begin), span.begin);
    if (span.end < old.end) Insert(at, span.end, std::move(old.end));
  }
}

void SpanSet::Coarsen() {
  if (spans_.size() < 2) return;
  std::vector<size_t> common;
  for (auto right = std::next(spans_.begin()); right != spans_.end(); ++right) {
    common.push_back(CommonPrefixBytes(std::prev(right)->second, right->first));
  }
  std::vector<size_t> sorted = common;
  std::ranges::sort(sorted, std::greater());
  const size_t joins = spans_.size() / 2;
  const size_t shortest = sorted[joins - 1];
  auto ties_left = std::count(sorted.begin(), sorted.begin() + static_cast<ptrdiff_t>(joins), shortest);
  auto left = spans_.begin();
  for (const size_t length : common) {
    const auto right = std::next(left);
    if (length < shortest || (length == shortest && ties_left-- <= 0)) {
      left = right;
      continue;
    }
    left->second.swap(right->second);
    Erase(right);
  }
}

std::optional<KeySpan> SpanSet::FirstIn(const KeySpan& within) const {
  const auto at = Reaching(within.begin);
  if (within.begin >= within.end || at == spans_.end() || at->first >= within.end) return std::nullopt;
  return KeySpan{.begin = std::max(at->first, within.begin), .end = std::min(at->second, within.end)};
}

bool SpanSet::Contains(ByteView key) const {
  const auto at = Reaching(key);
  return at != spans_.end() && at->first <= key;
}

bool SpanSet::Covers(const KeySpan& span) const {
  const auto at = Reaching(span.begin);
  return at != spans_.end() && at->first <= span.begin && span.end <= at->second;
}

}  // namespace orrery
